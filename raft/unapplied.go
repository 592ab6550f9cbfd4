package raft

import (
	"math"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// Unapplied returns the entries of this member's log that follow the last published batch, whether
// they are committed or not. Entries that are being replaced are among them. It does not wait for
// the state machine, and may be called after Close. The caller must not change the entries.
func (n *Node) Unapplied() []*raftpb.Entry {
	l := n.loop
	l.runner.mu.Lock()
	var stored []*raftpb.Entry
	first, _ := l.storage.FirstIndex() // never fails, nor does the next
	last, _ := l.storage.LastIndex()
	if from := max(l.applied+1, first); from <= last {
		stored, _ = l.storage.Entries(from, last+1, math.MaxUint64) // the range is held
	}
	all := slices.Concat(stored, l.toDisk.unwritten())
	l.runner.mu.Unlock()
	n.nudge() // for those who found the loop taken meanwhile
	return all
}

// unwritten returns the entries that are on their way to the disk.
func (d *toDisk) unwritten() (entries []*raftpb.Entry) {
	for _, m := range slices.Concat(d.writing, d.waiting) {
		entries = append(entries, m.GetEntries()...)
	}
	return entries
}
