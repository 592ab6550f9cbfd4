package raft

import (
	"bytes"
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// waiters holds the proposals whose callers wait, by ID. An applied entry wakes one only if its
// bytes are equal: IDs of two members can collide.
type waiters struct {
	mu    sync.Mutex
	byID  map[uint64]*proposal
	bytes int // of their data
	limit int // of bytes, but for a proposal that waits alone

	answered atomic.Uint64 // counts the batches that had a proposal of this member
	crowd    atomic.Int64  // how many wait at a time, in eighths; the last proposal counts an eighth
}

// crowded is the value of crowd above which Node.Crowded is true. The size of batches would not
// do: a follower forwards each proposal as it comes.
const crowded = 3 * 8

func newWaiters(limit int) *waiters { return &waiters{limit: limit, byID: make(map[uint64]*proposal)} }

// add registers a proposal. It returns false if a proposal with this ID already waits, or if the
// waiting ones are too large together.
func (w *waiters) add(p *proposal) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, taken := w.byID[p.id]; taken || w.bytes+len(p.data) > w.limit && w.bytes > 0 {
		return false
	}
	w.byID[p.id] = p
	w.bytes += len(p.data)
	w.crowd.Store(7*w.crowd.Load()/8 + int64(len(w.byID)))
	return true
}

// none reports whether nobody waits.
func (w *waiters) none() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.byID) == 0
}

// has reports whether a proposal with an ID waits.
func (w *waiters) has(id uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.byID[id] != nil
}

// forget removes a proposal. The caller holds the lock.
func (w *waiters) forget(p *proposal) {
	delete(w.byID, p.id)
	w.bytes -= len(p.data)
}

// remove forgets a proposal whose caller has left. It returns false if that has an outcome already.
func (w *waiters) remove(p *proposal) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	waits := w.byID[p.id] == p
	if waits {
		w.forget(p)
	}
	return waits
}

// refuse ends a proposal that never enters the log, if its caller waits here.
func (w *waiters) refuse(p *proposal, err error) {
	waited := w.remove(p)
	if waited {
		p.end(outcome{err: err})
	}
}

// applied is the result of one entry, kept until its batch is published.
type applied struct {
	id       uint64
	data     []byte
	result   any
	proposal *proposal // set by claim; nil if nobody waits here
}

// claim finds the proposals of a batch, and removes them. The caller has to end them.
func (w *waiters) claim(batch []applied) {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := len(w.byID)
	for i, a := range batch {
		if p, ok := w.byID[a.id]; ok && bytes.Equal(p.data, a.data) {
			w.forget(p)
			batch[i].proposal = p
		}
	}
	if len(w.byID) < before {
		w.answered.Add(1)
	}
}

// expire removes and returns the proposals whose deadline has passed.
func (w *waiters) expire(now time.Time) []*proposal {
	w.mu.Lock()
	defer w.mu.Unlock()
	var late []*proposal
	for _, p := range w.byID {
		if !p.deadline.IsZero() && now.After(p.deadline) {
			w.forget(p)
			late = append(late, p)
		}
	}
	return late
}

// waiting returns those of ps whose callers still wait.
func (w *waiters) waiting(ps []*proposal) []*proposal {
	w.mu.Lock()
	defer w.mu.Unlock()
	kept := ps[:0]
	for _, p := range ps {
		if w.byID[p.id] == p {
			kept = append(kept, p)
		}
	}
	return kept
}

// stampedBefore returns the waiting proposals that were last proposed before a term, oldest first,
// and marks them as queued. Only the loop calls it.
func (w *waiters) stampedBefore(term uint64) []*proposal {
	w.mu.Lock()
	defer w.mu.Unlock()
	var ps []*proposal
	for _, p := range w.byID {
		if p.stamp != 0 && p.stamp < term && !p.unknown {
			p.stamp = 0
			ps = append(ps, p)
		}
	}
	slices.SortFunc(ps, func(a, b *proposal) int { return cmp.Compare(a.id, b.id) })
	return ps
}

// forgetUpTo marks the proposals that were last proposed up to a term as unknown, so that they are
// not proposed again: this member has not seen the entries up to that term, and they may be among
// them. Only the loop calls it.
func (w *waiters) forgetUpTo(term uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.byID {
		if p.stamp != 0 && p.stamp <= term {
			p.unknown = true
		}
	}
}

// fail gives every proposer the same error; used when the node stops.
func (w *waiters) fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.byID {
		w.forget(p)
		p.end(outcome{err: err})
	}
}
