package raft

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/internal/host"
	"pando/internal/host/diskspace"
	"pando/internal/wait"
	"pando/raft/wal"
	"pando/snapshot"
)

// snapshotter writes snapshots on a goroutine of its own, one at a time, from an immutable image.
type snapshotter struct {
	n    *Node
	dir  string
	jobs chan snapshotJob // capacity 1: startSnapshot never waits

	busy    atomic.Bool   // a snapshot is being written
	awaited atomic.Bool   // the loop takes no entries until it has ended
	asked   atomic.Bool   // somebody wants one now
	early   atomic.Bool   // writes have paused, so the next one is due now
	begun   atomic.Uint64 // the index of the last one that was begun
	size    atomic.Int64  // bytes of the last one
	lastLog atomic.Int64  // log bytes when the image of the last one was taken
	memory  int64         // see Config.memory
	newest  atomic.Pointer[snapshot.File]
	tidyNow chan struct{} // capacity 1: a snapshot was added from elsewhere, or a sender has ended

	// The applied index and the log bytes when the writing of the last snapshot began.
	appliedAtStart atomic.Uint64
	logAtStart     atomic.Int64

	late    atomic.Pointer[lateSnapshot] // nil while busy; only the applier changes it, or looks inside
	lateLog int64                        // see host.MemoryLimit.LateLog

	wantWhole atomic.Bool  // the next one has its database beside it, for a sender
	whole     atomic.Bool  // the one that is being written has
	senders   atomic.Int64 // senders at work

	mu        sync.Mutex
	databases map[uint64]int // indexes of the snapshots that have their database beside them, and how many senders need each
	keep      []uint64       // indexes of the newest readable snapshots, oldest first; at most two
	changed   chan struct{}  // closed when the next snapshot is written or has failed
	err       error          // of the last one
}

type snapshotJob struct {
	meta     snapshot.Meta
	image    snapshot.Payload
	paired   bool              // image is half of the state
	database snapshot.Database // the other half, if it was asked for
	asked    bool              // somebody waits for the snapshot
	log      int64             // log bytes when the image was taken
	entries  uint64            // between the last snapshot and the image
}

// RequestSnapshot asks for a snapshot after the next applied entries, however small the log is. It
// is for a log whose beginning other programs cannot read.
func (n *Node) RequestSnapshot() { n.snaps.asked.Store(true) }

// AwaitSnapshot returns when a durable snapshot covers an entry that has been applied here.
func (n *Node) AwaitSnapshot(ctx context.Context, index uint64) error {
	for {
		changed := n.snaps.next()
		if f := n.snaps.newest.Load(); f != nil && f.Meta.Index >= index {
			return nil
		}
		if n.snaps.begun.Load() < index {
			n.RequestSnapshot()
			n.apply.nudge()
		}
		if err := n.snaps.await(ctx, changed); err != nil {
			return err
		}
	}
}

// await returns the outcome of the snapshot that closes a channel from next.
func (s *snapshotter) await(ctx context.Context, changed <-chan struct{}) error {
	select {
	case <-changed:
		return s.failure()
	case <-ctx.Done():
		return ctx.Err()
	case <-s.n.stop:
		return ErrStopped
	}
}

func newSnapshotter(n *Node, st *opened) *snapshotter {
	s := &snapshotter{
		n: n, dir: st.SnapshotDir, memory: int64(n.cfg.memory()),
		lateLog: cmp.Or(n.cfg.lateLog, host.ProcessMemoryLimit().LateLog()),
		jobs:    make(chan snapshotJob, 1),
		tidyNow: make(chan struct{}, 1),
		changed: make(chan struct{}), databases: map[uint64]int{},
	}
	s.size.Store(st.Snapshot.Size)
	if at := st.Snapshot.Meta.Index; at > 0 {
		s.keep = []uint64{at}
		newest := st.Snapshot
		_, newest.Paired = n.sm.Image().(snapshot.Paired)
		s.newest.Store(&newest)
	}
	// The log that was replayed counts: a node that restarts often must not
	// replay more and more.
	s.lastLog.Store(-int64(st.storage.bytes))
	return s
}

// snapshotIfDue takes the image of a snapshot that is due, and has it written now or later.
func (a *applier) snapshotIfDue() {
	if a.voterless {
		return
	}
	if a.at.Index < a.n.loop.replayTo {
		return // the log that remains to be replayed would count as covered
	}
	s := a.n.snaps
	if s.asked.Load() {
		s.late.Store(nil) // a request is for the present state
	}
	if s.late.Load() == nil && s.due(a.count) {
		j := s.newJob(snapshotMeta(a.at.Index, a.at.Term, a.members()), a.count)
		if !s.postpone(j) {
			a.startSnapshot(j)
		}
	}
	if late := s.late.Load(); late != nil && s.endsWait(late, a.count) {
		a.n.cfg.fired("late snapshot")
		a.startSnapshot(late.job)
		s.late.Store(nil)
	}
}

// due reports whether it is time for a snapshot. Only the applier calls it.
func (s *snapshotter) due(entries uint64) bool {
	if s.busy.Load() {
		return false
	}
	if s.asked.Load() || s.early.Load() || s.uncovered(entries) >= s.memory {
		return true
	}
	if n := s.n.cfg.SnapshotCount; n > 0 {
		return entries >= n
	}
	return s.logged() >= logPerSnapshot(s.size.Load()) && !s.mayWait(entries)
}

// mayWait reports whether a log that is long enough for a snapshot may grow further. Its replay has
// to be cheap, and the disks need ample room.
func (s *snapshotter) mayWait(entries uint64) bool {
	size := s.size.Load()
	return replayCost(entries, s.logged()) < size && diskspace.Free(s.dir, s.n.cfg.WALDir) >= roomForLongLog(size)
}

// logged is how many bytes of log were written since the image of the last snapshot that was begun.
func (s *snapshotter) logged() int64 { return s.n.disk.written.Load() - s.lastLog.Load() }

// uncovered is how much memory a start would need for that log.
func (s *snapshotter) uncovered(entries uint64) int64 {
	return s.logged() + int64(entries)*entryCost
}

// newJob takes an image of the published state, which serves all requests so far. Only the applier calls it.
func (s *snapshotter) newJob(meta snapshot.Meta, entries uint64) snapshotJob {
	s.early.Store(false)
	j := snapshotJob{meta: meta, asked: s.asked.Swap(false), log: s.n.disk.written.Load(), entries: entries}
	j.image = s.n.sm.Image()
	if p, ok := j.image.(snapshot.Paired); ok {
		j.paired = true
		if s.wantWhole.Load() {
			s.whole.Store(true)
			s.wantWhole.Store(false)
			j.database, j.asked = p.Database(), true
		}
	}
	return j
}

// startSnapshot hands a job to the snapshot goroutine.
func (a *applier) startSnapshot(j snapshotJob) {
	s := a.n.snaps
	s.appliedAtStart.Store(a.at.Index)
	s.logAtStart.Store(a.n.disk.written.Load())
	s.busy.Store(true)
	s.begun.Store(j.meta.Index)
	s.lastLog.Store(j.log)
	a.count -= j.entries
	s.jobs <- j
}

// dropJob is called at the end of the node, when nobody takes up the last job any more.
func (s *snapshotter) dropJob() error {
	select {
	case j := <-s.jobs:
		if j.database != nil {
			return j.database.Close()
		}
	default:
	}
	return nil
}

func (s *snapshotter) run() {
	for {
		select {
		case j := <-s.jobs:
			s.carryOut(j)
		case <-s.tidyNow:
			s.tidy()
		case <-s.n.stop:
			return
		}
	}
}

func (s *snapshotter) carryOut(j snapshotJob) {
	err := s.take(j)
	s.whole.Store(false) // before senders look again
	s.finished(err)
	s.busy.Store(false)
	if s.awaited.Swap(false) {
		s.n.nudge()
	}
	if s.asked.Load() {
		s.n.apply.nudge()
	}
}

// take writes one snapshot. After a failure the log still holds everything, and the next try comes
// after as much log again.
func (s *snapshotter) take(j snapshotJob) error {
	begin := s.n.cfg.env.now()
	f, err := s.write(j)
	if err != nil {
		if !errors.Is(err, ErrStopped) {
			s.n.log.Error("snapshot not written; the log is kept, will retry", zap.Error(err))
		}
		return err
	}
	s.size.Store(f.Size)
	took := s.n.cfg.env.now().Sub(begin)
	s.n.log.Info("snapshot written", zap.Uint64("index", j.meta.Index), zap.Int64("bytes", f.Size), zap.Duration("took", took))
	s.n.cfg.Observer.SnapshotWritten(f.Size, took)
	s.keepAlso(f)
	s.tidy()
	return nil
}

func (s *snapshotter) write(j snapshotJob) (snapshot.File, error) {
	if err := s.n.disk.displaced(); err != nil {
		if j.database != nil {
			err = errors.Join(err, j.database.Close())
		}
		return snapshot.File{}, err
	}
	if j.database != nil {
		if err := s.writeDatabase(j); err != nil {
			return snapshot.File{}, err
		}
	}
	at := wal.Position{Index: j.meta.Index, Term: j.meta.Term}
	image := wait.Stoppable{Content: j.image, Stop: s.n.stop, Err: ErrStopped}
	f, err := snapshot.Write(s.n.cfg.FS, s.dir, j.meta, image, func() error {
		return s.n.cfg.env.askDisk(s.n.disk, snapshotRecord{at: at})
	})
	f.Paired, f.Database = j.paired, j.database != nil
	return f, err
}

// writeDatabase writes the database for senders. One that is there already, for the same index, may be on its way to somebody.
func (s *snapshotter) writeDatabase(j snapshotJob) error {
	s.removeDatabases()
	at := j.meta.Index
	s.mu.Lock()
	_, there := s.databases[at]
	s.mu.Unlock()
	if there {
		return j.database.Close()
	}
	if err := snapshot.WriteDatabase(s.n.cfg.FS, s.dir, at, j.database); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.databases[at] = 0
	return nil
}

// askForWhole asks for a snapshot with its database, unless one is being written: the database may be large.
func (s *snapshotter) askForWhole() {
	if !s.whole.Load() {
		s.wantWhole.Store(true)
		s.asked.Store(true)
		s.n.apply.nudge()
	}
}

// choose returns the newest snapshot if it is good, and nil otherwise. Its database stays until release.
func (s *snapshotter) choose(good func(*snapshot.File) bool) *snapshot.File {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.newest.Load()
	if !good(f) {
		return nil
	}
	if f.Database {
		s.databases[f.Meta.Index]++
	}
	return f
}

func (s *snapshotter) release(f *snapshot.File) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f.Database {
		s.databases[f.Meta.Index]--
	}
}

// removeDatabases removes the databases that no sender has chosen.
func (s *snapshotter) removeDatabases() {
	s.mu.Lock()
	var unused []uint64
	for at, needed := range s.databases {
		if needed == 0 {
			unused = append(unused, at)
			delete(s.databases, at)
		}
	}
	if f := s.newest.Load(); f != nil && f.Database && slices.Contains(unused, f.Meta.Index) {
		alone := *f
		alone.Database = false
		s.newest.Store(&alone)
	}
	s.mu.Unlock()
	slices.Sort(unused)
	for _, at := range unused {
		if err := s.n.cfg.FS.Remove(snapshot.DatabaseName(s.dir, at)); err != nil {
			s.n.log.Warn("the copy of the database that was made for another member is not removed", zap.Error(err))
		}
	}
}

// senderEnded has what it needed removed, if no other sender needs it.
func (s *snapshotter) senderEnded() {
	if s.senders.Add(-1) == 0 {
		s.tidySoon()
	}
}

func (s *snapshotter) tidySoon() { wait.Signal(s.tidyNow) }

// keepAlso makes f the newest snapshot, unless there is a newer one.
func (s *snapshotter) keepAlso(f snapshot.File) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.keep)
	if n > 0 && f.Meta.Index < s.keep[n-1] {
		return
	}
	s.newest.Store(&f)
	if n > 0 && f.Meta.Index == s.keep[n-1] { // it was written again, with its database
		return
	}
	if s.keep = append(s.keep, f.Meta.Index); len(s.keep) > 2 {
		s.keep = s.keep[1:]
	}
}

// adopt takes over a snapshot that came from the leader. Only the loop calls it.
func (s *snapshotter) adopt(f snapshot.File) {
	s.size.Store(f.Size)
	s.keepAlso(f)
	s.tidySoon()
}

// next is closed when the next snapshot has been written or has failed.
func (s *snapshotter) next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.changed
}

// failure is why the last snapshot failed, nil if it did not.
func (s *snapshotter) failure() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// finished wakes those who wait for the end of a snapshot.
func (s *snapshotter) finished(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
	close(s.changed)
	s.changed = make(chan struct{})
}

// tidy removes old snapshots, and the log below the second newest one. So a damaged newest snapshot
// loses nothing.
func (s *snapshotter) tidy() {
	if s.n.disk.displaced() != nil {
		return
	}
	if s.senders.Load() == 0 {
		s.removeDatabases()
	}
	s.mu.Lock()
	keep := slices.Clone(s.keep)
	s.mu.Unlock()
	if n := s.n.cfg.MaxSnapshots; n > 0 {
		if err := snapshot.Purge(s.n.cfg.FS, s.dir, max(n, 2), s.n.cfg.Retire); err != nil {
			s.n.log.Warn("old snapshots not removed", zap.Error(err))
		}
	}
	if len(keep) < 2 {
		return
	}
	err := s.n.withLog(func(*wal.WAL) error { return s.n.disk.release(keep[0]) })
	if err != nil && !errors.Is(err, ErrStopped) {
		s.n.log.Warn("old log files not removed", zap.Error(err))
	}
}

func snapshotMeta(index, term uint64, cs *raftpb.ConfState) snapshot.Meta {
	return snapshot.Meta{Index: index, Term: term, Voters: cs.GetVoters(), Learners: cs.GetLearners()}
}
