package raft

import (
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"

	"pando/internal/wait"
)

// maxWaitingReads bounds the reads that wait for an index, a count.
const maxWaitingReads = 100_000

// readQueue batches linearizable reads. A batch is answered by one question to the leader: what is
// committed? Reads that come while a question is on its way join the next one.
type readQueue struct {
	mu      sync.Mutex
	waiting []read       // for the next question
	asked   []askedReads // in the order of their questions
	count   int          // of all reads
	refuse  error
	sole    atomic.Bool // no question is needed: see reads.noteSole
}

// askedReads are the reads of one question. The answer to a later question is good for them, too.
type askedReads struct {
	question uint64
	reads    []read
}

// read is a caller that waits for the answer to a question.
type read struct {
	done  chan error // has room for the result
	early bool       // it does not wait until the index is applied
}

func (q *readQueue) put(c chan error) error { return q.add(read{done: c}) }

func (q *readQueue) add(r read) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case q.refuse != nil:
		return q.refuse
	case q.count >= maxWaitingReads:
		return ErrTooManyRequests
	case q.sole.Load():
		r.done <- nil
		return nil
	}
	q.waiting = append(q.waiting, r)
	q.count++
	return nil
}

// ask assigns the waiting reads to a question. It returns false if there is nothing to ask for.
func (q *readQueue) ask(question uint64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) > 0 {
		q.asked = append(q.asked, askedReads{question, q.waiting})
		q.waiting = nil
	}
	return len(q.asked) > 0
}

// hasWaiting reports whether a read waits for the next question.
func (q *readQueue) hasWaiting() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waiting) > 0
}

// answered removes and returns the reads that the answer to a question is good for.
func (q *readQueue) answered(question uint64) []read {
	q.mu.Lock()
	defer q.mu.Unlock()
	var out []read
	for len(q.asked) > 0 && q.asked[0].question <= question {
		out = append(out, q.asked[0].reads...)
		q.asked = q.asked[1:]
	}
	q.count -= len(out)
	return out
}

func (q *readQueue) setRefuse(err error) {
	q.mu.Lock()
	q.refuse = err
	q.mu.Unlock()
}

func (q *readQueue) fail(err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, a := range append(q.asked, askedReads{reads: q.waiting}) {
		for _, r := range a.reads {
			r.done <- err
		}
	}
	q.waiting, q.asked, q.count = nil, nil, 0
}

// Current reports whether a read of the state machine is linearizable without a ReadIndex. Any goroutine may call it.
func (n *Node) Current() bool { return !wait.Closed(n.stop) && n.reads.sole.Load() }

// ReadIndex waits until everything that was committed when it was called has
// been applied here. A read of the state machine after it is linearizable.
func (n *Node) ReadIndex(ctx context.Context) error { return n.awaitRead(ctx, false) }

// ConfirmLeader waits until a quorum has confirmed a leader after the call began. If Status names
// this member as the leader of one term before and after, it is the one that was confirmed. Unlike
// ReadIndex it does not wait for the state machine, except in a cluster with etcd 2.3 members.
func (n *Node) ConfirmLeader(ctx context.Context) error { return n.awaitRead(ctx, true) }

func (n *Node) awaitRead(ctx context.Context, early bool) error {
	c := make(chan error, 1)
	if err := n.reads.add(read{c, early}); err != nil {
		return err
	}
	n.loop.run()
	select {
	case err := <-c:
		return err
	case <-ctx.Done():
		return ctx.Err() // its channel has room, so whoever answers it is not held up
	}
}

// reads is what the loop knows of the questions.
type reads struct {
	*view
	queue *readQueue
	pace  readPace

	first    uint64         // see firstQuestion
	question uint64         // the number of the last question
	asked    bool           // it may still be answered
	answered []answeredRead // whose index is not applied yet
	barriers []barrier      // the questions where etcd members are, oldest first
}

type answeredRead struct {
	index uint64
	reads []read
}

// ask sends the next question, unless that has to wait for the last question's answer. After a tick
// it asks again with a new number, because the library drops a question silently when there is no
// leader or a message is lost. The answer to the old question still counts: on a slow network it
// always comes after a tick.
func (rs *reads) ask() {
	if !rs.compat.readIndex() && rs.cfg.Barrier != nil {
		rs.asked = false
		rs.askByBarrier()
		return
	}
	rs.forgetBarriers(len(rs.barriers))
	if rs.asked && !rs.mayOverlap() {
		return
	}
	if !rs.answerable() || !rs.queue.ask(rs.question+1) {
		return
	}
	if rs.asked {
		rs.fired("overlapping read")
	}
	rs.question++
	rs.asked = true
	rs.pace.noteQuestion(rs.question, rs.cfg.env.now())
	rs.lib.ReadIndex(binary.BigEndian.AppendUint64(nil, rs.question))
}

// mayOverlap reports whether new reads get a question now, although another question is on its way.
func (rs *reads) mayOverlap() bool {
	return rs.pace.overlaps() && rs.queue.hasWaiting() && rs.pace.due(rs.cfg.env.now())
}

// askAgain has the last question repeated, because the library may have dropped it.
func (rs *reads) askAgain() { rs.asked = false }

// noteSole tells the readers whether they need no question. The only member of a cluster answers a
// write after it has applied it, so its state is always current. But it first has to apply all that
// is committed: a member that was just removed may have answered those writes. Each round calls
// noteSole before its messages leave, with which this member might give up the lead.
func (rs *reads) noteSole() {
	sole := rs.sole()
	if sole && !rs.queue.sole.Load() {
		sole = rs.applied >= rs.lib.BasicStatus().GetCommit()
	}
	rs.queue.sole.Store(sole)
}

// answerable reports whether a question can be answered now. A leader must have applied an entry
// of its own term first: before that its commit index may lag behind what was acknowledged. A
// single voter is taken for the leader by the library, which then asks nobody; but a removed member
// may still lead, and the voter may lead in a later term already.
func (rs *reads) answerable() bool {
	if !rs.leading {
		return rs.leader != 0
	}
	return rs.leadership.ownTerm && (rs.lone() || len(rs.conf.GetVoters()) > 1)
}

// firstQuestion is the number before the first question of a process. Numbers of different
// processes do not meet, because answers to an earlier process may still be on their way.
func firstQuestion(process uint64) uint64 { return process >> 1 }

// takeAnswer takes the index for a question.
func (rs *reads) takeAnswer(ctx []byte, index, applied uint64) {
	if len(ctx) != 8 {
		return
	}
	question := binary.BigEndian.Uint64(ctx)
	if question <= rs.first || question > rs.question {
		return
	}
	rs.asked = rs.asked && question < rs.question
	rs.pace.noteAnswer(question, rs.cfg.env.now())
	all := rs.queue.answered(question)
	later := all[:0]
	for _, r := range all {
		if r.early {
			r.done <- nil
		} else {
			later = append(later, r)
		}
	}
	if len(later) > 0 {
		rs.answered = append(rs.answered, answeredRead{index: index, reads: later})
	}
	rs.release(applied)
}

// release answers the reads whose index has been published.
func (rs *reads) release(applied uint64) {
	for len(rs.answered) > 0 && rs.answered[0].index <= applied {
		for _, r := range rs.answered[0].reads {
			r.done <- nil
		}
		rs.answered = rs.answered[1:]
	}
}

// fail answers the reads whose index will not be published any more.
func (rs *reads) fail() {
	for _, p := range rs.answered {
		for _, r := range p.reads {
			r.done <- ErrStopped
		}
	}
	rs.answered = nil
}

// barrier is a command that changes nothing. In a cluster with etcd members linearizable reads wait
// until it has been applied.
type barrier struct {
	p        *proposal
	question uint64 // the reads that it answers are those of this one and before
	since    uint64 // the last tick at which it was still queued
}

// maxBarriers bounds the barriers that are waited for (a count). The oldest is eight election timeouts old.
const maxBarriers = 16

// askByBarrier proposes a barrier for the reads that wait, unless one is under way. A barrier may be
// lost, so another follows after half an election timeout. The earlier ones still count: in a slow
// cluster every barrier takes longer than that.
func (rs *reads) askByBarrier() {
	if n := len(rs.barriers); n > 0 {
		last := &rs.barriers[n-1]
		if last.p.stamp == 0 {
			last.since = rs.liveness.ticks
		}
		if rs.liveness.ticks-last.since < rs.liveness.timeout/2 {
			return
		}
	}
	if !rs.queue.ask(rs.question + 1) {
		return
	}
	rs.question++
	rs.fired("read barrier")
	if p := rs.node.proposeBarrier(); p != nil {
		rs.barriers = append(rs.barriers, barrier{p: p, question: rs.question, since: rs.liveness.ticks})
	}
	rs.forgetBarriers(max(0, len(rs.barriers)-maxBarriers))
}

// proposeBarrier queues a command that changes nothing. It returns nil if the queue refuses it.
func (n *Node) proposeBarrier() *proposal {
	id := n.NextID()
	p := &proposal{id: id, data: n.cfg.Barrier(id), done: make(chan outcome, 1)}
	if n.add(p) != nil {
		return nil
	}
	n.nudge()
	return p
}

// passBarrier answers the reads of the last barrier that has been applied here.
func (rs *reads) passBarrier() {
	for _, b := range slices.Backward(rs.barriers) {
		select {
		case o := <-b.p.done:
			for _, r := range rs.queue.answered(b.question) {
				r.done <- o.err
			}
			rs.forgetBarriers(len(rs.barriers))
			rs.ask()
			return
		default:
		}
	}
}

// forgetBarriers leaves the reads of the n oldest barriers to a later question.
func (rs *reads) forgetBarriers(n int) {
	for _, b := range rs.barriers[:n] {
		rs.node.abandon(b.p)
	}
	rs.barriers = slices.Delete(rs.barriers, 0, n)
}
