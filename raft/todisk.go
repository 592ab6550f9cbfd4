package raft

import (
	"errors"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/internal/logging"
	"pando/raft/wal"
)

// toDisk is what the loop has for the disk, and what it knows about the disk.
type toDisk struct {
	waiting   []*raftpb.Message // MsgStorageAppend not yet given to the disk
	bytes     int               // of the entries in waiting
	writing   []*raftpb.Message // those the disk has, or a snapshot that is durable and not installed yet
	busy      bool
	busySince uint64 // a tick
	ballot    ballot // as of what the disk has carried out
	noSpace   error  // see disk.room

	voteRequests []*raftpb.Message // of the latest campaign, until its ballot is durable
}

// ballot is the part of a hard state that must be durable before anything is sent that depends on
// it.
type ballot struct{ term, vote uint64 }

// stuckTimeouts is after how many election timeouts a write is stuck.
const stuckTimeouts = 3

func (d *toDisk) stuck(now *liveness) bool {
	return d.busy && now.timeoutsSince(d.busySince) >= stuckTimeouts
}

// warnIfStuck logs a stuck write once. No metric has a sync before it has ended. Each tick calls it.
func (l *loop) warnIfStuck() {
	d := &l.toDisk
	if d.busy && d.noSpace == nil && l.liveness.ticks == d.busySince+stuckTimeouts*l.liveness.timeout {
		l.log.Warn("the disk does not answer: a write to the log has not ended",
			zap.Duration("waited", stuckTimeouts*l.cfg.Election))
	}
}

// holdVoteRequest keeps a request for a vote until its term is durable.
// The library would send it at once. A member could then win a term, forget it in a power cut, and
// win it again with other entries.
func (d *toDisk) holdVoteRequest(m *raftpb.Message) {
	outdated := func(held *raftpb.Message) bool { return held.GetTerm() < m.GetTerm() }
	d.voteRequests = append(slices.DeleteFunc(d.voteRequests, outdated), m)
}

// feedDisk gives the disk everything that waits for it as one batch, if somebody waits for that. A
// commit index alone is written with the next batch.
func (l *loop) feedDisk() {
	if anyResponse(l.toDisk.waiting) || l.membership.needsSync() {
		l.feedDiskNow()
	}
}

// feedDiskNow gives the disk everything that waits for it, if the disk is idle. Each tick calls it,
// so that a commit index does not wait for ever.
func (l *loop) feedDiskNow() {
	if len(l.toDisk.writing) > 0 {
		return
	}
	if len(l.toDisk.waiting) == 0 {
		if !l.membership.needsSync() {
			return
		}
		l.toDisk.waiting = []*raftpb.Message{{}} // what was written is to be durable
	}
	// A snapshot is a batch of its own: the log breaks off in front of it.
	n := slices.IndexFunc(l.toDisk.waiting, hasSnapshot)
	var w diskWork
	switch n {
	case -1:
		n = len(l.toDisk.waiting)
	case 0:
		n, w.install = 1, l.snapshots.incoming
	}
	w.messages = l.toDisk.waiting[:n:n]
	if n == len(l.toDisk.waiting) {
		w.syncAll = l.membership.needsSync()
		l.membership.syncBegins()
	}
	w.commits = l.commitsAlone(w.messages)
	if !w.syncAll {
		w.note = l.toDisk.onlyCommit(w.messages)
	}
	l.toDisk.writing, l.toDisk.waiting = w.messages, slices.Clone(l.toDisk.waiting[n:])
	l.toDisk.busy, l.toDisk.busySince, l.toDisk.bytes = true, l.liveness.ticks, entryBytes(l.toDisk.waiting...)
	if l.runner.shared {
		l.runner.toWrite = &w // the rounds end first
	} else {
		l.n.disk.work <- w
	}
}

// anyResponse reports whether somebody waits for what is to be written.
func anyResponse(ms []*raftpb.Message) bool {
	for _, m := range ms {
		if len(m.GetResponses()) > 0 || len(m.GetEntries()) > 0 {
			return true
		}
	}
	return false
}

// onlyCommit returns the commit index in a batch that has nothing else, and 0 for any other batch.
func (d *toDisk) onlyCommit(batch []*raftpb.Message) (index uint64) {
	if anyResponse(batch) {
		return 0
	}
	for _, m := range batch {
		if hasSnapshot(m) || m.Term != nil && d.ballot != (ballot{m.GetTerm(), m.GetVote()}) {
			return 0
		}
		index = max(index, m.GetCommit())
	}
	return index
}

// entryBytes is the size of the entries in messages.
func entryBytes(ms ...*raftpb.Message) (n int) {
	for _, m := range ms {
		n += dataBytes(m.GetEntries())
	}
	return n
}

// commitsAlone returns the index up to which entries are committed as soon as a batch is durable.
// Only a lone member that leads knows it in advance: its own disk is the quorum. The result is 0 in
// all other cases, also while a membership change is still to be applied.
func (l *loop) commitsAlone(batch []*raftpb.Message) uint64 {
	if !l.leading || !l.lone() || l.applied < l.membership.logged {
		return 0
	}
	if last := lastEntry(batch); last.GetTerm() == l.term {
		l.fired("lone commit")
		return last.GetIndex()
	}
	return 0
}

// answerDurable sends the answers that need no write, because what they confirm is durable already.
// A commit index that came with them stays for the next batch. It returns true if the library has
// something to say to that.
func (l *loop) answerDurable() bool {
	if len(l.toDisk.writing) > 0 {
		return false
	}
	var answers, states []*raftpb.Message
	n := 0
	for ; n < len(l.toDisk.waiting); n++ {
		m := l.toDisk.waiting[n]
		if len(m.GetEntries()) > 0 || hasSnapshot(m) || m.Term != nil && l.toDisk.ballot != (ballot{m.GetTerm(), m.GetVote()}) {
			break
		}
		answers = append(answers, m.GetResponses()...)
		if m.Term != nil {
			m.Responses = nil
			states = append(states[:0], m)
		}
	}
	if len(answers) == 0 {
		return false
	}
	l.toDisk.waiting = append(states, l.toDisk.waiting[n:]...)
	for _, r := range answers {
		l.route(r)
	}
	return l.rn.HasReady()
}

// patientWithDisk reports whether new proposals wait until the disk is done. They are then written,
// sent and applied together. On a slow disk they wait for one or two heartbeats; after that the
// other members go on without this disk, until a whole batch waits for it.
func (l *loop) patientWithDisk() bool {
	slow := l.toDisk.busy && l.liveness.ticks-l.toDisk.busySince > 1
	return len(l.toDisk.writing) > 0 && (!slow || l.toDisk.bytes >= maxBatch)
}

// diskDone is called when the disk has written its batch, or has failed to. It returns false if the
// loop has to end.
func (l *loop) diskDone(durable bool) bool {
	l.toDisk.busy = false
	if !durable {
		l.toDisk.writing, l.toDisk.waiting = nil, nil // nothing may be written over a hole
		return false
	}
	l.noteSpace()
	l.written()
	return true
}

// written puts the entries of a durable batch into the log in memory, and then sends the responses
// that depend on them.
func (l *loop) written() {
	done := l.toDisk.writing
	for _, m := range done {
		if m.Term != nil {
			l.toDisk.ballot = ballot{m.GetTerm(), m.GetVote()}
		}
	}
	if hasSnapshot(done[0]) {
		if err := l.stored(l.snapshots.incoming); err != nil {
			l.n.fail(err)
		}
		return
	}
	l.toDisk.writing = nil
	l.membership.syncEnded()
	for _, m := range done {
		if err := l.storage.append(m.GetEntries()); err != nil {
			l.n.fail(err)
			return
		}
	}
	l.respond(done)
	requests := l.toDisk.voteRequests
	l.toDisk.voteRequests = nil
	for _, m := range requests {
		l.send(m) // holds it again if a later batch has its term
	}
}

// noteSpace refuses proposals while the next log segment cannot be prepared, which is long before
// the current one is full, and while the state machine waits for room. It logs each change of the
// log's own room. It is called after each batch and at each tick.
func (l *loop) noteSpace() {
	was := l.toDisk.noSpace
	l.toDisk.noSpace = l.n.disk.room()
	switch full, wasFull := errors.Is(l.toDisk.noSpace, wal.ErrNoSpace), errors.Is(was, wal.ErrNoSpace); {
	case l.toDisk.noSpace == nil && was == nil:
		return
	case full && !wasFull:
		l.log.Error("the next log segment cannot be prepared: writes are refused until there is room", zap.Error(l.toDisk.noSpace))
	case l.toDisk.noSpace == nil && wasFull:
		l.log.Info("the next log segment could be prepared: writes are accepted again", logging.MarkKeep)
	}
	l.n.queue.setFull(l.toDisk.noSpace)
}

// probeDisks appends an empty entry while this leader waits for its disk, and has no entry under way
// by which the other disks could prove faster. Each tick calls it.
func (l *loop) probeDisks() {
	if !l.leading || l.lone() || l.compat.switching || l.liveness.ticks%l.liveness.timeout != 0 {
		return
	}
	if len(l.toDisk.unwritten()) == 0 && (l.toDisk.stuck(&l.liveness) || l.congested()) {
		l.fired("disk probe")
		_ = l.rn.Propose(nil) // it is refused only while the leadership is moving
	}
}
