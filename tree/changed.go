package tree

// Changed is the index of the last change at or below the node, or of the write that made the node.
// Unlike Modified, it ignores WithAttr and counts MarkChanged.
func (n *Node) Changed() uint64 {
	if b := n.box(); b != nil {
		return b.changed
	}
	return n.modified
}

// MarkChanged sets the Changed of all directories above path, after a write or a removal there. With
// dir, it also marks the directory at path, if there is one.
func (t *Tree) MarkChanged(path string, dir bool, index uint64) {
	parent, name := t.parent(path, 0, false)
	for _, d := range t.way {
		d.box().changed = index
	}
	if !dir || parent == nil {
		return
	}
	if child := parent.Child(name); child != nil && child.Dir() {
		t.own(parent, child).box().changed = index
	}
}

// RestoreChanged returns a node from a snapshot with its Changed. It may alter n, which nobody else has seen yet.
func (n *Node) RestoreChanged(index uint64) *Node {
	if n.box() == nil {
		n = n.WithAttr(n.Attr())
	}
	n.box().changed = index
	return n
}
