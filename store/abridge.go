package store

import "pando/tree"

// Abridge makes a store that keeps and compares short(path, value) in place of each value, and reads
// no events from a snapshot. It is for replays that need few values, and comes before Prepare and
// Apply. short must keep different values apart, and return its own results unchanged. Prepare
// calls it once for each node, with the path as JSON has it.
func (s *Store) Abridge(short func(path, value string) string) { s.abridge = short }

// stored is what the tree has in place of a value.
func (s *Store) stored(path, value string) string {
	if s.abridge == nil {
		return value
	}
	return s.abridge(path, value)
}

// child reads a node whose name is texts[at:].
func (d *decoder) child(at int) *tree.Node {
	if d.abridge == nil {
		return d.node(at)
	}
	above := len(d.path)
	d.path = append(append(d.path, '/'), d.texts[at:]...)
	n := d.node(at)
	if short := d.abridge(string(d.path), n.Value()); short != n.Value() {
		n = tree.NewFile(n.Name(), short, n.Attr())
	}
	d.path = d.path[:above]
	return n
}
