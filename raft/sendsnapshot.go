package raft

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"go.uber.org/zap"

	"pando/internal/wait"
	"pando/snapshot"
)

// A member that needs entries which are not in memory any more gets a snapshot. It is the newest
// one on disk, if the log in memory continues it, and otherwise a new one. It is streamed from the
// file, so nothing large is ever in memory. Each member has one sender at a time.

// SnapshotSender streams snapshots to other members.
type SnapshotSender interface {
	// SendSnapshot streams a snapshot to a member and returns when that has installed
	// it. m is the MsgSnap without data; open gives the bytes of the .snap file and
	// their number, each time from the beginning. ErrOneMessage means that this
	// member takes snapshots only within the message, by Transport.Send: its outcome
	// comes with ReportSnapshot, or never.
	SendSnapshot(ctx context.Context, to uint64, m *raftpb.Message, open func() (io.ReadCloser, int64, error)) error
}

// ErrOneMessage is the answer of SendSnapshot for a member that is not Pando.
var ErrOneMessage = errors.New("the member takes snapshots only within a message")

var (
	errNoSnapshot = errors.New("no snapshot could be taken that is recent enough")
	errOutgrown   = errors.New("the member cannot catch up: while it took the snapshot, more was written than is kept for it")
)

const (
	// The pause after a failed snapshot doubles from the first to the longest. It stays short while
	// writes wait, because the quorum may need the receiver.
	firstSnapshotPause, urgentSnapshotPause, longestSnapshotPause = time.Second, 4 * time.Second, 30 * time.Second
	// oneMessageTimeout is how long the outcome of a snapshot within a message is waited for.
	oneMessageTimeout = 5 * time.Minute
	// freshTries is how many snapshots are waited for until one is recent enough.
	freshTries = 3
)

// snapshots are on their way from or to other members.
type snapshots struct {
	*view
	recall *recall
	files  *snapshotter
	sm     StateMachine
	start  func(context.Context, *sender)

	incoming  *incoming            // from the leader
	transfers map[uint64]*transfer // to other members
	failures  map[uint64]int       // how many transfers in a row have failed, while their member was connected
}

// transfer is a snapshot on its way to a member, until the member follows the log again. The loop
// owns it, except for err, which the sender sets before it ends.
type transfer struct {
	to       uint64
	index    uint64    // the log is kept from here; 0 when it is not any more
	ended    time.Time // when its sender ended; zero before
	outgrown bool      // see compact
	over     bool      // nobody wants it any more
	cancel   context.CancelFunc

	reported chan bool     // capacity 1: what the transport said, for one that went within a message
	done     chan struct{} // closed by the sender at its end
	err      error
}

// beginTransfer starts a sender for a snapshot that the library wants to send.
func (s *snapshots) beginTransfer(m *raftpb.Message) {
	to := m.GetTo()
	ctx, cancel := context.WithCancel(context.Background())
	t := &transfer{to: to, index: s.applied, cancel: cancel, reported: make(chan bool, 1), done: make(chan struct{})}
	next := &sender{transfer: t, message: m, replayed: s.replayTo}
	if before := s.transfers[to]; before != nil {
		before.cancel()
		next.after = before.done
	}
	first, _ := s.storage.FirstIndex() // never fails
	next.least = first - 1
	if f := s.files.newest.Load(); next.good(f) {
		t.index = f.Meta.Index
	} else {
		next.least = s.applied
	}
	s.transfers[to] = t
	s.pin()
	s.fired("streamed snapshot")
	s.start(ctx, next)
}

// transferEnded is called when a sender has ended. After a failure the library hears of that only when
// the pause is over, and asks for no other snapshot until then.
func (s *snapshots) transferEnded(t *transfer) {
	if s.transfers[t.to] != t {
		return // another one has taken its place
	}
	if t.err == nil && t.outgrown {
		t.err = errOutgrown
	}
	t.ended = s.cfg.env.now()
	switch {
	case t.over:
		delete(s.transfers, t.to)
	case t.err == nil:
		s.log.Info("a member has received its snapshot", zap.String("member", s.cfg.Roster.Name(t.to)))
		s.lib.ReportSnapshot(t.to, etcdraft.SnapshotFinish)
	default:
		t.index = 0
		s.failures[t.to]++
		s.fired("snapshot pause")
		s.log.Warn("a snapshot did not reach its member; it is sent again if it is needed",
			zap.String("member", s.cfg.Roster.Name(t.to)), zap.Duration("pause", s.pause(t.to, false)), zap.Error(t.err))
		if errors.Is(t.err, errNoSnapshot) || s.cfg.Roster.Barred(s.self) {
			s.recall.begin(t.to)
		}
	}
	s.pin()
}

// pause returns how long a member waits after its last failed snapshot.
func (s *snapshots) pause(to uint64, writesWait bool) time.Duration {
	limit := longestSnapshotPause
	if writesWait {
		limit = urgentSnapshotPause
	}
	pause := firstSnapshotPause
	for n := 1; n < s.failures[to] && pause < limit; n++ {
		pause *= 2
	}
	return min(pause, limit)
}

// checkTransfers forgets the transfers of members that follow the log again or are gone, and ends the
// pauses that are over. Each tick calls it.
func (s *snapshots) checkTransfers(writesWait bool) {
	if len(s.transfers) == 0 && len(s.failures) == 0 {
		return
	}
	behind := map[uint64]bool{}
	s.lib.WithProgress(func(id uint64, _ etcdraft.ProgressType, pr tracker.Progress) {
		behind[id] = !s.liveness.silent(id) && pr.State != tracker.StateReplicate
	})
	maps.DeleteFunc(s.failures, func(id uint64, _ int) bool { return !behind[id] })
	for id, t := range s.transfers {
		switch {
		case t.ended.IsZero():
		case t.err == nil && !behind[id]:
			delete(s.transfers, id)
		case t.err != nil && s.cfg.env.now().Sub(t.ended) >= s.pause(id, writesWait):
			delete(s.transfers, id)
			// After SnapshotFailure the library would not try entries again, which may have been recalled.
			s.lib.ReportSnapshot(id, etcdraft.SnapshotFinish)
		}
	}
	s.pin()
}

// endTransfers cancels all transfers, because this member does not lead any more.
func (s *snapshots) endTransfers() {
	for id, t := range s.transfers {
		t.over = true
		t.cancel()
		if !t.ended.IsZero() {
			delete(s.transfers, id)
		}
	}
	clear(s.failures)
	s.pin()
}

// pin has the log kept from the snapshot of the slowest transfer on.
func (s *snapshots) pin() {
	s.storage.pinned = 0
	for _, t := range s.transfers {
		if i := t.index; !t.over && i > 0 && (s.storage.pinned == 0 || i < s.storage.pinned) {
			s.storage.pinned = i
		}
	}
}

// compact bounds the log in memory. If it outgrows what is kept for a transfer, the member needs
// another snapshot.
func (s *snapshots) compact(applied uint64) {
	lost, err := s.storage.compact(applied)
	if err == nil && s.sole() {
		err = s.storage.compactAlone(applied)
	}
	if err == nil && applied > 0 && s.sm.JoinBySnapshot() {
		err = s.storage.dropFirstEntry()
	}
	if err != nil {
		s.node.fail(err)
	}
	if !lost {
		return
	}
	for id, t := range s.transfers {
		if t.index > 0 && !t.over {
			t.index, t.outgrown = 0, true
			s.log.Warn("more was written than is kept for a member that takes a snapshot: it will need another one",
				zap.String("member", s.cfg.Roster.Name(id)), zap.Int("limit", s.storage.pinLimit()))
		}
	}
}

// report takes the transport's outcome of a snapshot that went within a message.
func (s *snapshots) report(id uint64, ok bool) {
	if t := s.transfers[id]; t != nil {
		select {
		case t.reported <- ok:
		default:
		}
	} else if !ok {
		s.lib.ReportSnapshot(id, etcdraft.SnapshotFailure)
	}
}

// forgetFailures shortens the pause of a member that restarts: the cause may have been fixed.
func (s *snapshots) forgetFailures(id uint64) { delete(s.failures, id) }

// hasFileOf reports whether m belongs to the snapshot that has been received.
func (s *snapshots) hasFileOf(m *raftpb.Message) bool {
	return s.incoming != nil && s.incoming.message == m
}

// sender brings one snapshot to one member.
type sender struct {
	n        *Node
	transfer *transfer
	message  *raftpb.Message
	least    uint64        // index that the snapshot must reach
	replayed uint64        // below this index the database may be ahead of a snapshot
	after    chan struct{} // optional: the sender before this one
}

func (n *Node) startSender(ctx context.Context, s *sender) {
	s.n = n
	n.snaps.senders.Add(1)
	n.cfg.env.startSender(ctx, s)
}

func (s *sender) run(ctx context.Context) {
	t := s.transfer
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.n.wg.Go(func() { // the node's end is the transfer's
		wait.For(ctx, s.n.stop)
		cancel()
	})
	t.err = s.send(ctx)
	s.n.snaps.senderEnded()
	close(t.done)
	// A stopped node needs no outcome.
	_ = s.n.onLoop(context.Background(), func(l *loop) { l.snapshots.transferEnded(t) })
}

func (s *sender) send(ctx context.Context) error {
	if s.after != nil {
		<-s.after
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	f, err := s.file(ctx)
	if err != nil {
		return err
	}
	defer s.n.snaps.release(f)
	m := snapshotMessage(s.message, f.Meta)
	s.n.log.Info("sending a snapshot", zap.String("to", s.n.cfg.Roster.Name(s.transfer.to)), zap.Uint64("index", f.Meta.Index), zap.Int64("bytes", f.Size))
	if s.n.cfg.Snapshots == nil {
		return s.sendWhole(ctx, m, f)
	}
	err = s.n.cfg.Snapshots.SendSnapshot(ctx, s.transfer.to, m, func() (io.ReadCloser, int64, error) {
		return snapshot.OpenWhole(s.n.cfg.FS, *f)
	})
	if errors.Is(err, ErrOneMessage) {
		return s.sendWhole(ctx, m, f)
	}
	return err
}

// good reports whether a snapshot is recent enough and knows the receiver as a member.
func (s *sender) good(f *snapshot.File) bool {
	return f != nil && f.Meta.Index >= s.least && (!f.Paired || f.Database && f.Meta.Index >= s.replayed) &&
		(slices.Contains(f.Meta.Voters, s.transfer.to) || slices.Contains(f.Meta.Learners, s.transfer.to))
}

// file returns the newest snapshot if it is good. Otherwise it waits for a new one. The caller releases it.
func (s *sender) file(ctx context.Context) (*snapshot.File, error) {
	snaps := s.n.snaps
	for range freshTries {
		changed := snaps.next()
		if f := snaps.choose(s.good); f != nil {
			return f, nil
		}
		snaps.askForWhole()
		if !wait.For(ctx, changed) {
			return nil, ctx.Err()
		}
		if snaps.failure() != nil {
			break
		}
	}
	if f := snaps.choose(s.good); f != nil {
		return f, nil
	}
	if err := snaps.failure(); err != nil {
		return nil, fmt.Errorf("%w: %w", errNoSnapshot, err)
	}
	return nil, errNoSnapshot
}

// sendWhole sends a snapshot inside its message. Only one at a time is in memory.
func (s *sender) sendWhole(ctx context.Context, m *raftpb.Message, f *snapshot.File) error {
	if f.Paired {
		return errors.New("the member is not known to run pando, and no other can take a database with the snapshot")
	}
	if !wait.Send(ctx, s.n.oneMessage, struct{}{}) {
		return ctx.Err()
	}
	defer func() { <-s.n.oneMessage }()
	r, err := snapshot.Open(s.n.cfg.FS, *f)
	if err != nil {
		return err
	}
	m.Snapshot.Data = make([]byte, r.Len())
	_, err = io.ReadFull(r, m.Snapshot.Data)
	if err = errors.Join(err, r.Close()); err != nil {
		return err
	}
	s.n.transport.Send([]*raftpb.Message{m})
	ctx, cancel := context.WithTimeout(ctx, oneMessageTimeout)
	defer cancel()
	select {
	case ok := <-s.transfer.reported:
		if !ok {
			return errors.New("the message with the snapshot did not get through")
		}
		return nil
	case <-ctx.Done():
		return fmt.Errorf("waiting for the outcome: %w", ctx.Err())
	}
}
