package tree

// PutNode is PutFile for a file that the caller has made, and whose value it can thus share. The
// file's name is the last element of path.
func (t *Tree) PutNode(path string, file *Node) {
	if parent, _ := t.parent(path, file.created, true); parent != nil {
		t.put(parent, file)
	}
}

// WithAttr returns a file with other attributes. It has the name, the value and the Changed of the file n.
func (n *Node) WithAttr(a Attr) *Node {
	file := newBox(n.text(), int(n.name), a)
	file.box().changed = n.Changed()
	return file
}
