package client

import (
	"hash/maphash"
	"path"
	"strings"
)

// known is what Follow remembers of a key or a directory. It is a tree, so that forgetting a
// directory costs no more than forgetting a key.
type known struct {
	value uint64            // a hash
	below map[string]*known // by name; nil for a key
}

var valueSeed = maphash.MakeSeed()

func newKnownDir() *known { return &known{below: map[string]*known{}} }

func (k *known) isDir() bool { return k.below != nil }

func isSlash(r rune) bool { return r == '/' }

// find returns what is known of a key below the root k, or nil.
func (k *known) find(key string) *known {
	for name := range strings.FieldsFuncSeq(key, isSlash) {
		if k = k.below[name]; k == nil {
			return nil
		}
	}
	return k
}

// has reports whether a node is known, with its kind and its value.
func (k *known) has(n *Node) bool {
	was := k.find(n.Key)
	if was == nil || was.isDir() != n.Dir {
		return false
	}
	return n.Dir || was.value == maphash.String(valueSeed, n.Value)
}

// add remembers a node, and the directories above it. A directory keeps its contents.
func (k *known) add(n *Node) {
	for name := range strings.FieldsFuncSeq(n.Key, isSlash) {
		k.makeDir()
		if k.below[name] == nil {
			k.below[name] = &known{}
		}
		k = k.below[name]
	}
	if n.Dir {
		k.makeDir()
	} else {
		*k = known{value: maphash.String(valueSeed, n.Value)}
	}
}

func (k *known) makeDir() {
	if !k.isDir() {
		*k = *newKnownDir()
	}
}

// remove forgets a node with its contents.
func (k *known) remove(key string) {
	dir, name := path.Split(key)
	if parent := k.find(dir); parent != nil {
		delete(parent.below, name)
	}
}

// appendGone appends the nodes at and below k, whose key is given, that now lacks or has as another
// kind. k and now may be nil.
func (k *known) appendGone(gone []*Node, key string, now *known) []*Node {
	if k == nil {
		return gone
	}
	if now == nil || now.isDir() != k.isDir() {
		gone, now = append(gone, &Node{Key: key, Dir: k.isDir()}), &known{}
	}
	for name, child := range k.below {
		gone = child.appendGone(gone, path.Join(key, name), now.below[name])
	}
	return gone
}
