package peerconn

import (
	"context"
	"errors"
	"io"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"pando/internal/host/fsys"
	"pando/internal/wait"
	"pando/raft"
	"pando/raft/transport"
	"pando/snapshot"
)

// Send implements raft.Transport.
func (l *Links) Send(ms []*raftpb.Message) {
	if t := l.transport.Load(); t != nil && !l.awaitsRollCall() {
		l.countSent(ms)
		t.Send(ms)
	}
}

// awaitsRollCall reports whether this member is a sole voter that may be an old copy. Its learners may
// be a quorum by now, and its entries would make them exit because of a fork.
func (l *Links) awaitsRollCall() bool {
	return !wait.Closed(l.o.Checked) && slices.Equal(l.m.Voters(), []uint64{l.m.MemberID()})
}

// Carries tells the engine whether entries are still on their way to a member.
func (l *Links) Carries(to uint64) bool {
	t := l.transport.Load()
	return t != nil && t.Carries(to)
}

// countSent counts the appends and the late heartbeats among messages to others.
func (l *Links) countSent(ms []*raftpb.Message) {
	for _, m := range ms {
		switch m.GetType() {
		case raftpb.MsgHeartbeat:
			if l.Stats.Heartbeat(m.GetTo(), m.GetTerm()) > 2*l.m.Config.Heartbeat {
				l.m.Metrics.LateHeartbeat()
			}
		case raftpb.MsgApp:
			last := uint64(0)
			if n := len(m.GetEntries()); n > 0 {
				last = m.GetEntries()[n-1].GetIndex()
			}
			l.Stats.Sent(m.GetTo(), last, sizeOf(m))
		}
	}
}

// sizeOf is about how many bytes an append takes.
func sizeOf(m *raftpb.Message) int {
	const head, entryHead = 40, 12
	size := head
	for _, e := range m.GetEntries() {
		size += entryHead + len(e.GetData())
	}
	return size
}

// Process implements transport.Handler.
func (l *Links) Process(ctx context.Context, m *raftpb.Message) error {
	switch {
	case m.GetType() == raftpb.MsgApp:
		l.Stats.Received(sizeOf(m))
		if err := l.o.Forks.MayAppend(ctx, m.GetFrom()); err != nil {
			return err
		}
	case m.GetType() == raftpb.MsgSnap: // etcd 2.3 sends it as one message
		if err := l.mayInstall(ctx, m); err != nil {
			return err
		}
		err := l.m.Process(ctx, m)
		l.received(err)
		return err
	case m.GetType() == raftpb.MsgAppResp && !m.GetReject():
		l.Stats.Acknowledged(m.GetFrom(), m.GetIndex())
	}
	err := l.m.Process(ctx, m)
	if errors.Is(err, raft.ErrStopped) {
		return nil // the message is lost, as it would be a moment later
	}
	return err
}

// ReportUnreachable implements transport.Handler.
func (l *Links) ReportUnreachable(id uint64) {
	l.Stats.Lost(id)
	l.m.ReportUnreachable(id)
}

// ReportSnapshot implements transport.Handler.
func (l *Links) ReportSnapshot(id uint64, ok bool) { l.m.ReportSnapshot(id, ok) }

// Removed implements transport.Handler.
func (l *Links) Removed(id uint64) bool { return l.m.View().Removed(id) }

// Member implements transport.Handler.
func (l *Links) Member(id uint64) bool {
	if !wait.Closed(l.joined) {
		return false
	}
	if _, listed := l.m.View().Member(id); listed {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.given[id] != nil
}

var errNotConnected = errors.New("this member is not connected to the others yet")

// SendSnapshot implements raft.SnapshotSender.
func (l *Links) SendSnapshot(ctx context.Context, to uint64, m *raftpb.Message, open func() (io.ReadCloser, int64, error)) error {
	t := l.transport.Load()
	if t == nil {
		return errNotConnected
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(l.o.Checker.Serving(), cancel)() // a quarantine ends what is under way
	for _, veto := range l.o.Vetoes {
		if err := veto.MaySendSnapshot(to); err != nil {
			return err
		}
	}
	if etcd3, err := l.o.Etcd3.RunsEtcd3(ctx, to); err != nil {
		return err
	} else if etcd3 {
		err := snapshotToEtcd3(ctx, t, to, m, open)
		l.m.Metrics.SnapshotSent(to, err)
		return err
	}
	err := t.SendSnapshot(ctx, to, m, open)
	if errors.Is(err, transport.ErrNotPando) {
		return raft.ErrOneMessage
	}
	l.m.Metrics.SnapshotSent(to, err)
	return err
}

// snapshotToEtcd3 sends a snapshot in etcd's format. whole is Pando's.
func snapshotToEtcd3(ctx context.Context, t *transport.Transport, to uint64, m *raftpb.Message, whole func() (io.ReadCloser, int64, error)) error {
	var payload []byte
	database := func() (io.ReadCloser, int64, error) {
		file, _, err := whole()
		if err != nil {
			return nil, 0, err
		}
		tree, bare, size, err := snapshot.Unpack(file)
		if err != nil {
			return nil, 0, errors.Join(err, file.Close())
		}
		payload = tree
		return struct {
			io.Reader
			io.Closer
		}{bare, file}, size, nil
	}
	first, _, err := database()
	if err != nil {
		return err
	}
	m.Snapshot.Data = payload
	return errors.Join(t.SendSnapshot(ctx, to, m, database), first.Close())
}

// receiveSnapshot notes that this member becomes a copy of the leader, and hands the snapshot to the engine.
func (l *Links) receiveSnapshot(ctx context.Context, m *raftpb.Message, r io.Reader) error {
	if err := l.mayInstall(ctx, m); err != nil {
		return err
	}
	if err := l.o.Checker.Copying(m.GetSnapshot().GetMetadata().GetIndex()); err != nil {
		l.noRoom.Store(fsys.NoRoom(err))
		return err
	}
	done := l.m.Metrics.ReceivingSnapshot(m.GetFrom())
	err := l.m.ReceiveSnapshot(ctx, m, r)
	done(err)
	l.received(err)
	return err
}

// received notes the outcome of a snapshot.
func (l *Links) received(outcome error) {
	l.noRoom.Store(fsys.NoRoom(outcome))
	l.o.Forks.Received(outcome)
}

// LacksRoomForSnapshot reports whether the leader's last snapshot did not fit on this member's disk.
func (l *Links) LacksRoomForSnapshot() bool { return l.noRoom.Load() }

// mayInstall comes before each snapshot. The transport passes on one at a time.
func (l *Links) mayInstall(ctx context.Context, m *raftpb.Message) error {
	if !wait.For(ctx, l.m.Replayed()) { // only the replay shows how much there is to lose
		return ctx.Err()
	}
	return l.o.Forks.MayInstall(ctx, m.GetFrom())
}
