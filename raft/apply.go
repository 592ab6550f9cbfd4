package raft

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"pando/internal/wait"
	"pando/raft/wal"
	"pando/snapshot"
)

// StateMachine is what committed entries are applied to. Its methods are called one at a time, unless
// they say otherwise. Start installs a snapshot before anything is applied.
type StateMachine interface {
	// Apply carries out one normal entry with data. It returns the ID that the
	// proposer gave the entry (0 if it has none) and the result for the proposer.
	// An error stops the node: it is for entries that must not be skipped.
	Apply(index, term uint64, data []byte) (id uint64, result any, err error)
	// Replay is Apply for an entry of which nobody waits for the result, and whose data
	// never changes. Before it is published nobody sees anything of the state.
	Replay(index, term uint64, data []byte) error
	// Light reports whether applying data takes no longer than a write of one key. Any
	// goroutine may call it.
	Light(data []byte) bool
	// ApplyConfChange carries out a membership change on the tree and reports
	// whether it is valid there; raft ignores an invalid one.
	ApplyConfChange(cc *raftpb.ConfChange) (valid bool)
	// Levels returns the levels that members have published (see compat.go), as of what was
	// applied. Start calls it before anything is applied.
	Levels() Levels
	// Publish makes everything applied so far visible to readers. It is called at
	// the end of each batch, with the index and term of its last entry, before any
	// proposer of the batch is woken.
	Publish(index, term uint64)
	// Notify wakes watchers of what was published, after the proposers that wait.
	Notify()
	// Image is an immutable picture of the published state, to be written as a
	// snapshot from another goroutine while applying goes on. It is a snapshot.Paired if it is half of the state,
	// and a History if it has recent events.
	Image() snapshot.Payload
	// Prepare decodes a snapshot. Any goroutine may call it, and nothing changes.
	// install, called by whoever applies, replaces the state by what was
	// decoded; Publish and Notify follow.
	Prepare(r io.Reader) (install func(), err error)
	// InstallDatabase comes after an install, with the file in which the other half of the state came, "" if there was
	// none. It takes the place of the one there is. An error stops the node.
	InstallDatabase(file string) error

	// JoinBySnapshot reports whether a new member must get a snapshot even if the whole log is
	// there, because the log alone may not lead to this state. Any goroutine may call it.
	JoinBySnapshot() bool
	// SnapshotWanted is asked after each batch. If it says so, a snapshot will cover that batch.
	SnapshotWanted() bool
	// MembersAre says who votes as of an entry: at the start, after a snapshot was installed, and
	// after each membership change.
	MembersAre(index, term uint64, conf *raftpb.ConfState)
	// WillLog is called before an entry is written to the log, by the goroutine that writes it.
	WillLog(e *raftpb.Entry)
	// BarsEtcd35 reports whether the log must keep etcd 3.5 from starting, because of an entry that
	// was given to WillLog or applied. Any goroutine may call it.
	BarsEtcd35() bool
	// Paused returns an error while the state machine's own files wait for room. Any goroutine may call it.
	Paused() error
}

// applier owns the state machine. Its goroutine applies batches that are too large for whoever runs
// the loop.
type applier struct {
	mu    sync.Mutex // held by whoever applies
	n     *Node
	work  chan applyWork // capacity 1; closed by the loop when it ends
	done  chan published // capacity 1; one for each batch of work
	image chan struct{}  // capacity 1: take a snapshot if one is due, even if no entry comes (see nudge)

	at         wal.Position      // of the last applied entry
	conf       *raftpb.ConfState // as of that entry
	rules      ruleSet           // of the cluster, as last published
	levels     Levels            // of its members
	selfAdded  bool              // conf has this member as a learner that nobody added (see incoming.invite)
	voterless  bool              // the only voter was removed and another is still to be added
	results    []applied         // of the batch under way
	unattended bool              // nobody waits for the results of the batch under way: it is replayed
	begun      time.Time         // when the batch under way began to be applied
	count      uint64            // entries applied since the last snapshot
}

// applyWork is either entries or a snapshot.
type applyWork struct {
	messages []*raftpb.Message
	install  *incoming
}

// published is a batch that has been applied and can be read.
type published struct {
	index, term uint64 // of its last entry
	messages    []*raftpb.Message
	installed   *incoming // it was a snapshot
	rules       ruleSet   // of the cluster
	levels      Levels    // of its members
	fence       uint64    // see Node.LastFence
}

func newApplier(n *Node, st *opened) *applier {
	return &applier{
		n:      n,
		at:     wal.Position{Index: st.Snapshot.Meta.Index, Term: st.Snapshot.Meta.Term},
		conf:   st.Members,
		rules:  ruleSet(n.Level()),
		levels: n.sm.Levels(),
		work:   make(chan applyWork, 1),
		done:   make(chan published, 1), image: make(chan struct{}, 1),
	}
}

func (a *applier) run() {
	for {
		select {
		case w, ok := <-a.work:
			if !ok {
				return
			}
			a.mu.Lock()
			a.applyAndUnlock(w)
			a.n.loop.run()
		case <-a.image:
			a.mu.Lock()
			a.nudged()
			a.mu.Unlock()
		}
	}
}

// applyAndUnlock applies a batch and tells the loop. The caller has locked mu, which it unlocks.
func (a *applier) applyAndUnlock(w applyWork) {
	p, ok := a.carryOut(w)
	a.mu.Unlock()
	if ok {
		a.done <- p
	}
}

const (
	// maxInline bounds the entries that are applied by whoever runs the loop (a count),
	// maxInlineBytes their size. More are worth waking the apply goroutine for.
	maxInline      = 16
	maxInlineBytes = 64 << 10
)

// light reports whether a batch is small enough to be applied by whoever runs the loop.
func (a *applier) light(w *applyWork) bool {
	count, size := 0, 0
	for _, m := range w.messages {
		for _, e := range m.GetEntries() {
			count++
			size += len(e.GetData())
			if count > maxInline || size > maxInlineBytes || e.GetType() != raftpb.EntryNormal || !a.n.sm.Light(e.GetData()) {
				return false
			}
		}
	}
	return w.install == nil
}

// carryOut applies a batch. It returns false if that failed: nothing may be applied behind a
// missing entry.
func (a *applier) carryOut(w applyWork) (published, bool) {
	if w.install != nil {
		a.n.fence.Store(w.install.message.GetSnapshot().GetMetadata().GetIndex())
		p, err := a.install(w.install)
		if err != nil {
			a.n.fail(err)
		}
		return p, err == nil
	}
	p, err := a.applyAll(w.messages)
	if err != nil && !errors.Is(err, ErrStopped) {
		a.n.fail(err)
	}
	return p, err == nil
}

// applyAll applies entries and publishes them, in several steps if there are many.
func (a *applier) applyAll(ms []*raftpb.Message) (published, error) {
	p := published{messages: ms, rules: a.rules, levels: a.levels}
	if a.n.failure.Load() != nil {
		return p, ErrStopped
	}
	a.n.disk.storeCommit(lastEntry(ms).GetIndex())
	unpublished := 0
	a.begun = time.Now()
	a.unattended = a.replays(ms) && a.n.waiters.none() // a caller begins to wait before its entry is proposed
	for _, m := range ms {
		for _, e := range m.GetEntries() {
			if err := a.applyEntry(e); err != nil {
				return p, err
			}
			p.index, p.term = e.GetIndex(), e.GetTerm()
			a.count++
			if unpublished++; unpublished >= maxPublished && a.watched() {
				a.publish(&p, unpublished)
				unpublished = 0
			}
		}
	}
	if unpublished > 0 {
		a.publish(&p, unpublished)
	}
	a.at = wal.Position{Index: p.index, Term: p.term}
	if a.n.sm.SnapshotWanted() {
		a.n.RequestSnapshot()
	}
	a.snapshotIfDue()
	return p, nil
}

// lastEntry is the last entry in messages; nil if there is none.
func lastEntry(ms []*raftpb.Message) *raftpb.Entry {
	for _, m := range slices.Backward(ms) {
		if ents := m.GetEntries(); len(ents) > 0 {
			return ents[len(ents)-1]
		}
	}
	return nil
}

func (a *applier) applyEntry(e *raftpb.Entry) error {
	switch e.GetType() {
	case raftpb.EntryConfChange:
		return a.applyConfChange(e)
	case raftpb.EntryConfChangeV2:
		return fmt.Errorf("log entry %d is a joint membership change, which no etcd 2 or Pando member writes: "+
			"the log comes from a cluster that cannot be taken over", e.GetIndex())
	}
	if len(e.GetData()) == 0 {
		return nil // the first entry of a leader's term
	}
	if a.n.cfg.isFence(e.GetData()) {
		a.n.fence.Store(e.GetIndex())
	}
	if a.unattended {
		if err := a.n.sm.Replay(e.GetIndex(), e.GetTerm(), e.GetData()); err != nil {
			return fmt.Errorf("log entry %d cannot be applied: %w", e.GetIndex(), err)
		}
		return nil
	}
	id, result, err := a.n.sm.Apply(e.GetIndex(), e.GetTerm(), e.GetData())
	if err != nil {
		return fmt.Errorf("log entry %d cannot be applied: %w", e.GetIndex(), err)
	}
	if id != 0 && a.n.waiters.has(id) { // the results of other members' entries may be large
		a.results = append(a.results, applied{id: id, data: e.GetData(), result: result})
	}
	return nil
}

// publish shows what was applied, in the order that readers rely on: first the history and the
// View, then the writers and the watchers.
func (a *applier) publish(p *published, entries int) {
	a.n.disk.barNow()
	a.levels = a.n.sm.Levels()
	a.rules = rulesFor(a.conf, a.levels, a.n.meta.NodeID)
	p.rules, p.levels, p.fence = a.rules, a.levels, a.n.fence.Load()
	a.n.rules.Store(int32(a.rules))
	a.n.sm.Publish(p.index, p.term)
	a.announce()
	if entries > 0 { // else a snapshot was installed
		now := time.Now()
		a.n.cfg.Observer.Applied(entries, now.Sub(a.begun))
		a.begun = now
	}
}

// announce passes on what was published: first to the proposers that wait, then to the watchers,
// then to the callbacks of ProposeThen. So no watcher waits for the work that a callback starts.
func (a *applier) announce() {
	a.n.waiters.claim(a.results)
	now := time.Now()
	end := func(chosen func(*proposal) bool) {
		for _, r := range a.results {
			if p := r.proposal; p != nil && chosen(p) {
				p.end(outcome{result: r.result, timing: p.timing(a.begun, now)})
			}
		}
	}
	end(func(p *proposal) bool { return p.then == nil })
	a.n.sm.Notify()
	end(func(p *proposal) bool { return p.then != nil })
	clear(a.results)
	a.results = a.results[:0]
}

// watched reports whether somebody may see what is published. Nobody does while the log is
// replayed, and one large batch copies less of the state then.
func (a *applier) watched() bool { return wait.Closed(a.n.ready) }

// replays reports whether a batch begins with entries that were committed when this member was
// started. Ready is not closed before such a batch has been published. Of entries that came from a
// leader since, nobody knows that.
func (a *applier) replays(ms []*raftpb.Message) bool {
	for _, m := range ms {
		if ents := m.GetEntries(); len(ents) > 0 {
			return ents[0].GetIndex() <= a.n.loop.replayTo
		}
	}
	return false
}

// nudge has the applier check whether a snapshot is due. Any goroutine may call it.
func (a *applier) nudge() { wait.Signal(a.image) }

func (a *applier) nudged() {
	if a.n.failure.Load() == nil && a.at.Index > 0 {
		a.snapshotIfDue()
	}
}

// members is the membership for a snapshot.
func (a *applier) members() *raftpb.ConfState {
	if !a.selfAdded {
		return a.conf
	}
	self := a.n.meta.NodeID
	return &raftpb.ConfState{
		Voters:   a.conf.GetVoters(),
		Learners: slices.DeleteFunc(slices.Clone(a.conf.GetLearners()), func(id uint64) bool { return id == self }),
	}
}

// toApplier is what the loop has for the applier.
type toApplier struct {
	waiting []*raftpb.Message // MsgStorageApply not yet given to the applier
	busy    bool
}

func (l *loop) feedApplier() {
	if l.toApplier.busy || len(l.toApplier.waiting) == 0 {
		return
	}
	l.toApplier.busy = true
	w := applyWork{messages: l.toApplier.waiting}
	l.toApplier.waiting = nil
	if l.runner.shared {
		l.runner.toApply = &w // the rounds end first
	} else {
		l.n.apply.work <- w
	}
}

// publishedTo is called when the applier has published a batch. The library may hand out more
// entries then.
func (l *loop) publishedTo(p published) {
	l.toApplier.busy = false
	l.applied = p.index
	if p.installed != nil {
		l.conf = p.installed.conf
	}
	l.learnRules(p)
	l.storage.applied(p.index, p.term, l.conf)
	if p.installed != nil {
		l.installed(p)
	}
	l.respond(p.messages)
	if l.leading && p.term == l.term {
		l.leadership.ownTerm = true
	}
	l.proposeAgain(p.term)
	l.fences.pass(p)
	l.snapshots.compact(l.applied)
	l.reads.release(l.applied)
	l.reads.passBarrier()
	l.stall.noteProgress()
	l.checkReady()
	l.publishStatus()
	l.membership.advance() // what is answered now shows
	l.leaveIfRemoved()
}
