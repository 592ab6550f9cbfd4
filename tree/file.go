package tree

// PutNode is PutFile for a file that the caller has made, and whose value it can thus share. The
// file's name is the last element of path.
func (t *Tree) PutNode(path string, file *Node) bool {
	parent, _ := t.parent(path, file.created, true)
	if parent != nil {
		t.put(parent, file)
	}
	return parent != nil
}

// WithAttr returns a file with other attributes, which shares the name and the value of the file n.
func (n *Node) WithAttr(a Attr) *Node { return newBox(n.text(), int(n.name), a) }
