package raft

import (
	"errors"
	"slices"
)

// Proposals that were decided by a state which may be out of date.
//
// A fence is an entry after which such decisions have to be made again: see Config.IsFence. A
// conditional proposal names the applied index that it was decided at. It enters the log only if no
// fence lies between that index and its own, so entries stay as they are and apply as they did.
//
// The proposer knows the fences of earlier terms, because it proposes nothing conditional before it
// has applied an entry of the leader's term. The leader knows those of its own term, and drops in
// silence what they have overtaken. The proposer finds out by applying the fence: what it has not
// seen applied by then never will be. If the fence is lost with its term, the proposal is proposed
// again like any other.
//
// In a forwarded batch the Index of an entry is its condition. Leaders below levelChecked get none.

// ErrOvertaken says that a fence came before a conditional proposal, which never enters the log.
var ErrOvertaken = errors.New("the state by which the proposal was decided is out of date")

// fences knows the indexes of the last fences.
type fences struct {
	*view
	waiters *waiters

	published uint64 // a snapshot counts as a fence, since it may hide any
	own       uint64 // the last one that this member appended as the leader of ownTerm
	ownTerm   uint64
}

// LastFence is the index of the last fence or snapshot. It is set before that is applied, so it is
// never behind the state that a caller has seen. Any goroutine may call LastFence.
func (n *Node) LastFence() uint64 { return n.fence.Load() }

// Conditional proposes what was decided by the state at an index. Each of its methods may end with
// ErrOvertaken.
type Conditional struct {
	n    *Node
	asOf uint64
}

// AsOf makes proposals conditional on an applied index. With 0 they have no condition.
func (n *Node) AsOf(index uint64) Conditional { return Conditional{n, index} }

func overtaken(asOf, fence uint64) bool { return asOf != 0 && asOf < fence }

func (c *Config) isFence(data []byte) bool { return c.IsFence != nil && c.IsFence(data) }

// last is the last fence in the log of a leader that has applied an entry of its term.
func (f *fences) last() uint64 { return max(f.published, f.lastOwn()) }

// lastOwn is the last fence that this leader has appended in its term, or 0.
func (f *fences) lastOwn() uint64 {
	if f.ownTerm != f.term {
		return 0
	}
	return f.own
}

// refuseOvertaken ends a proposal of this member that a known fence has overtaken in the queue.
func (f *fences) refuseOvertaken(p *proposal) bool {
	if p.leaderTerm != 0 || !overtaken(p.asOf, f.published) {
		return false
	}
	f.waiters.refuse(p, ErrOvertaken)
	return true
}

// awaitsOwnTerm reports whether a batch has to wait, because this leader may not know all fences of
// earlier terms yet.
func (f *fences) awaitsOwnTerm(ps []*proposal) bool {
	return f.appliedTerm < f.term && slices.ContainsFunc(ps, func(p *proposal) bool { return p.asOf != 0 })
}

// sift returns the proposals of a batch that this leader appends, and how many of them follow the
// last fence among them. That is -1 if there is none.
func (f *fences) sift(ps []*proposal) (kept []*proposal, afterFence int) {
	known := f.lastOwn()
	kept, afterFence = ps[:0], -1
	for i, p := range ps {
		p.checked = p.asOf != 0
		if p.checked && (afterFence >= 0 || p.asOf < known) {
			f.fired("fence")
			if len(kept) == i {
				kept = slices.Clone(kept) // the caller still needs ps
			}
			continue
		}
		kept = append(kept, p)
		if f.cfg.isFence(p.data) {
			afterFence = 0
		} else if afterFence >= 0 {
			afterFence++
		}
	}
	return kept, afterFence
}

// note records a fence that has just been appended. after counts the entries that follow the fence.
func (f *fences) note(after int) {
	f.own, f.ownTerm = f.appended-uint64(after), f.term
}

// pass ends the proposals that a published fence has overtaken on their way to the log.
func (f *fences) pass(p published) {
	if p.fence <= f.published {
		return
	}
	f.published = p.fence
	w := f.waiters
	w.mu.Lock()
	var ended []*proposal
	for _, waiting := range w.byID {
		if waiting.stamp != 0 && waiting.checked && !waiting.unknown && waiting.asOf < p.fence {
			w.forget(waiting)
			ended = append(ended, waiting)
		}
	}
	w.mu.Unlock()
	for _, waiting := range ended {
		waiting.end(outcome{err: ErrOvertaken})
	}
}
