package keysapi

import (
	"bytes"
	"encoding/base64"
	"unicode/utf8"

	"pando/httpapi/internal/wire"
	"pando/store"
	"pando/store/jsonstring"
	"pando/tree"
)

// An answer is shaped if it shows another part of the tree than etcd would. A directory that is not
// opened then says how many children it has.

// shapedNode appends a node whose key is in e.path. levels is how many levels below it are shown: 0 for all, less than 0
// for none. top is the node that was asked for, the only one whose children come in pages.
func (e *encoder) shapedNode(n *tree.Node, levels int, a *additions, top bool) {
	if len(e.path) > 0 { // the root has no key
		e.key()
	}
	switch {
	case n.Dir() && len(e.path) > 0:
		e.raw(",")
		e.dir()
	case n.Dir():
		e.dir()
	case a.excerpt > 0:
		e.excerpt(n.Value(), a)
	case !a.names:
		e.raw(",")
		e.value(n.Value())
	}
	e.expiration(n.Expiration())
	if n.Expiration() != 0 {
		e.ttl(store.RemainingTTL(n.Expiration(), e.now))
	}
	switch {
	case !n.Dir():
	case levels < 0:
		e.raw(`,"count":`)
		e.uint(uint64(visible(n, a.hidden)))
	case top && a.search.asked():
		e.matches(n, levels, a)
	default:
		e.shapedChildren(n, levels, a, top)
	}
	if top && n.Dir() && a.filtered() {
		e.raw(`,"partial":true`)
	}
	e.indexes(n.Modified(), n.Created())
	e.raw("}")
	e.spill()
}

func (e *encoder) shapedChildren(n *tree.Node, levels int, a *additions, top bool) {
	below := levels - 1
	switch levels {
	case 0:
		below = 0
	case 1:
		below = -1
	}
	after, limit := "", 0
	if top {
		after, limit = a.after, a.limit
	}
	separator, above, shown, last := `,"nodes":[`, len(e.path), 0, ""
	for child := range n.ChildrenFrom(after) {
		if e.err != nil {
			break
		}
		node := e.listed(child, a.hidden)
		if node == nil || child.Name() == after {
			continue
		}
		if limit > 0 && shown >= limit && utf8.ValidString(last) { // JSON cannot carry another name
			e.raw(`],"next":"`)
			e.string(last)
			e.raw(`"`)
			return
		}
		e.raw(separator)
		separator = ","
		e.enter(child.Name())
		e.raw("{")
		e.shapedNode(node, below, a, false)
		e.leave(above)
		shown, last = shown+1, child.Name()
	}
	if shown > 0 {
		e.raw("]")
	}
}

// standIns maps each child of a made-up directory to the node that is listed under the child's name.
type standIns map[*tree.Node]*tree.Node

// listed returns the node that a listing shows under a child's name, or nil if the child is omitted.
func (e *encoder) listed(child *tree.Node, withHidden bool) *tree.Node {
	if e.mapped != nil && e.mapped[child] != nil {
		return e.mapped[child]
	}
	if child.Hidden() && !withHidden {
		return nil
	}
	return child
}

// visible is how many children of a directory are shown. Hidden names lie side by side.
func visible(n *tree.Node, hidden bool) int {
	count := n.Len()
	if hidden {
		return count
	}
	for child := range n.ChildrenFrom("_") {
		if !child.Hidden() {
			break
		}
		count--
	}
	return count
}

// beginAt sets the path to the key that was asked for.
func (e *encoder) beginAt(key string) {
	e.top, e.path = key, jsonstring.Append(e.path[:0], key)
	if e.exact {
		e.exactPath = []byte(key)
	}
}

// enter extends the path by the name of a child.
func (e *encoder) enter(name string) {
	e.path = jsonstring.Append(append(e.path, '/'), name)
	if e.exact {
		e.exactPath = append(append(e.exactPath, '/'), name...)
	}
}

// leave undoes enter; above is the length that the path had before.
func (e *encoder) leave(above int) {
	e.path = e.path[:above]
	if e.exact {
		e.exactPath = e.exactPath[:bytes.LastIndexByte(e.exactPath, '/')]
	}
}

// key appends the path as a node's key.
func (e *encoder) key() {
	e.raw(`"key":"`)
	e.buf = append(e.buf, e.path...)
	e.raw(`"`)
	if e.exact {
		e.key64(e.exactPath)
	}
}

// key64 appends a key once more if it is no UTF-8, and so was not whole the first time.
func (e *encoder) key64(key []byte) {
	if !utf8.Valid(key) {
		e.raw(`,"key64":"`)
		e.buf = base64.StdEncoding.AppendEncode(e.buf, key)
		e.raw(`"`)
	}
}

// value appends a value with its name. One that is no UTF-8 is whole only in base64, if that was asked for.
func (e *encoder) value(v string) {
	if e.exact && !utf8.ValidString(v) {
		e.raw(`"value64":"`)
		const piece = wire.ChunkSize / 4 * 3
		for len(v) > piece {
			e.buf = base64.StdEncoding.AppendEncode(e.buf, []byte(v[:piece]))
			v = v[piece:]
			e.spill()
		}
		e.buf = base64.StdEncoding.AppendEncode(e.buf, []byte(v))
	} else {
		e.raw(`"value":"`)
		e.string(v)
	}
	e.raw(`"`)
}
