package raft

// Committed returns the index of the last entry that this member knows to be committed. Any
// goroutine may call it.
func (n *Node) Committed() uint64 { return max(n.disk.commit.Load(), n.Status().Applied) }
