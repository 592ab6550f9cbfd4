package store

import "pando/tree"

// Replaced is about how many bytes of the tree have been overwritten or removed since the store was
// made. An older View keeps about the difference in memory at most.
func (v *View) Replaced() int64 { return v.replaced }

const (
	replacedNode = 64 // bytes of a node besides its name and value
	// replacedPath is what a change copies of the directories on its way, for each byte of its path.
	replacedPath = 16
)

// noteReplaced counts a node that leaves the tree, with all that is below it.
func (s *Store) noteReplaced(n *tree.Node) { s.replaced += subtreeBytes(n) }

func subtreeBytes(n *tree.Node) int64 {
	below := n.Below()
	return int64(len(n.Value())) + below.Bytes + (below.Nodes+1)*replacedNode
}
