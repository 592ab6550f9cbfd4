package store

import "pando/tree"

// Atomically calls steps, which may call Check, and Apply with PUT, POST and DELETE until one fails.
// If steps returns false, nothing has happened: no change, event, index or count. It returns the
// index that the store has then. Only the apply goroutine calls it.
func (s *Store) Atomically(steps func() (keep bool)) (index uint64) {
	root, index, replaced, first := s.tree.Root(), s.index, s.replaced, len(s.records)
	s.tentative, s.uncounted = true, s.uncounted[:0]
	keep := steps()
	s.tentative = false
	if !keep {
		s.tree, s.index, s.replaced = tree.FromRoot(root), index, replaced
		clear(s.pending[first:])
		clear(s.records[first:])
		s.pending, s.records = s.pending[:first], s.records[:first]
		return index
	}
	for _, r := range s.records[first:] {
		s.settle(r)
	}
	for _, op := range s.uncounted {
		s.stats.count(op, true)
	}
	return s.index
}

// Check returns the node at a command's path, if that has its PrevValue and PrevIndex. The node never
// changes. Nothing is counted. Only the apply goroutine calls it.
func (s *Store) Check(c *Command) (*tree.Node, *Error) {
	path := cleanPath(c.Path)
	if c.compares() {
		return s.compare(path, c)
	}
	n, err := s.find(path)
	if err == nil && n.Dir() {
		s.tree.Root() // or the next write would change it in place
	}
	return n, err
}
