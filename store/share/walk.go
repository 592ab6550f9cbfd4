package share

import (
	"iter"
	"strings"

	"pando/store"
	"pando/tree"
)

// Keys lists the keys of the v3 side in [from, end) with their values, in byte order.
type Keys func(from, end string) iter.Seq2[string, string]

func (k Keys) below(dir string) iter.Seq2[string, string] {
	all := keysBelow(dir)
	return k(all.Key, all.End)
}

// filesFrom lists the files below a v2 directory with their values, in the byte order of their
// whole paths. It starts at the path from, which begins with dir and a slash.
func (st State) filesFrom(dir, from string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		if n := store.Keys(st.root, dir); n != nil {
			walk(n, dir+"/", from[len(dir)+1:], yield)
		}
	}
}

// walk yields the files below a directory from the relative path from on. It returns false if
// yield did.
func walk(dir *tree.Node, prefix, from string, yield func(string, string) bool) bool {
	first, rest, _ := strings.Cut(from, "/")
	for n := range inKeyOrder(dir, first) {
		more := true
		switch name := n.Name(); {
		case n.Dir() && name == first:
			more = walk(n, prefix+name+"/", rest, yield)
		case n.Dir() && name+"/" > from:
			more = walk(n, prefix+name+"/", "", yield)
		case !n.Dir() && name >= from:
			more = yield(prefix+name, n.Value())
		}
		if !more {
			return false
		}
	}
	return true
}

// inKeyOrder lists children from a name on, as if the names of directories ended with a slash: the
// key a/x sorts after a-1 and a.b, although the name a sorts before them.
func inKeyOrder(dir *tree.Node, from string) iter.Seq[*tree.Node] {
	return func(yield func(*tree.Node) bool) {
		var later []*tree.Node // a stack of directories; each name is a prefix of the next
		for i := 1; i < len(from); i++ {
			if from[i] >= '/' {
				continue
			}
			if n := dir.Child(from[:i]); n != nil && n.Dir() {
				later = append(later, n)
			}
		}
		pop := func() bool {
			n := later[len(later)-1]
			later = later[:len(later)-1]
			return yield(n)
		}
		for n := range dir.ChildrenFrom(from) {
			for len(later) > 0 && later[len(later)-1].Name()+"/" < n.Name() {
				if !pop() {
					return
				}
			}
			if n.Dir() {
				later = append(later, n)
			} else if !yield(n) {
				return
			}
		}
		for len(later) > 0 && pop() {
		}
	}
}

// pair is one key on both sides, each as the write that would copy that side.
type pair struct{ v2, v3 Write }

func (p pair) key() string { return p.v2.Key }

func (p pair) side(keep string) Write {
	if keep == KeepV3 {
		return p.v3
	}
	return p.v2
}

func (p pair) size() int { return len(p.key()) + len(p.v2.Value) + len(p.v3.Value) }

// pairs lists the keys that either side has below a directory, in byte order, starting at from.
func (st State) pairs(keys Keys, dir, from string) iter.Seq[pair] {
	return func(yield func(pair) bool) {
		next, stop := iter.Pull2(st.filesFrom(dir, from))
		defer stop()
		file, content, more := next()
		takeFile := func() pair {
			p := pair{Write{Key: file, Value: content}, Write{Key: file, Delete: true}}
			file, content, more = next()
			return p
		}
		for key, value := range keys(from, keysBelow(dir).End) {
			for more && file < key {
				if !yield(takeFile()) {
					return
				}
			}
			p := pair{v2: Write{Key: key, Delete: true}}
			if more && file == key {
				p = takeFile()
			}
			if p.v3 = (Write{Key: key, Value: value}); !yield(p) {
				return
			}
		}
		for more && yield(takeFile()) {
		}
	}
}

func isEmpty(list iter.Seq2[string, string]) bool {
	for range list {
		return false
	}
	return true
}
