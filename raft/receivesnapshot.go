package raft

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"pando/internal/wait"
	"pando/raft/wal"
	"pando/snapshot"
)

// How a snapshot from the leader is installed: The receiving goroutine writes it to a temporary
// file, verifies and decodes it, while this member goes on. When all entries that were committed
// before are applied, the loop steps the message into the library. If the library accepts it, the
// disk goroutine writes the snapshot's record, names the file and writes the hard state. Then the
// applier replaces the state, and the library's responses are sent.

// Errors of a snapshot that is not taken. Nothing was changed.
var (
	// ErrSnapshotOld means that this member has all that the snapshot holds, is not
	// in its membership, or knows that its sender does not lead any more.
	ErrSnapshotOld = errors.New("the snapshot is refused: this member already has its entries, is not in its membership, or follows another leader")
	// ErrSnapshotBusy means that another snapshot is being received.
	ErrSnapshotBusy = errors.New("another snapshot is being received")
)

// incoming is a snapshot from the leader. The receiving goroutine owns the file.
type incoming struct {
	message   *raftpb.Message // without data
	file      *snapshot.Received
	install   func()
	conf      *raftpb.ConfState
	selfAdded bool       // conf has this member as a learner, although the snapshot does not know it
	answer    chan error // capacity 1

	taken bool // the library wants it written; the loop's
}

func (in *incoming) position() wal.Position {
	return wal.Position{Index: in.file.Meta.Index, Term: in.file.Meta.Term}
}

// metadata describes the snapshot for the library, as its file does.
func (in *incoming) metadata() *raftpb.SnapshotMetadata {
	at := in.position()
	return &raftpb.SnapshotMetadata{ConfState: in.conf, Index: &at.Index, Term: &at.Term}
}

// ReceiveSnapshot takes a snapshot from the leader: m is the MsgSnap without data, r the bytes of
// the .snap file. It returns nil when the snapshot is durable and installed. One snapshot at a time
// is received. When the node stops, it returns after the next Read of r; Close does not wait for
// that. Any goroutine may call it.
//
// From etcd 3, m has the v2 tree as its data, and r is the bare database.
func (n *Node) ReceiveSnapshot(ctx context.Context, m *raftpb.Message, r io.Reader) error {
	r = wait.Checked(r, func() error {
		if wait.Closed(n.stop) {
			return ErrStopped
		}
		return ctx.Err()
	})
	return n.receiveSnapshot(ctx, m, func() (*snapshot.Received, error) {
		if len(m.GetSnapshot().GetData()) > 0 {
			return n.receiveFromEtcd3(m, r)
		}
		return snapshot.Receive(n.cfg.FS, n.snaps.dir, r)
	})
}

// receiveFromEtcd3 stores both halves. No checksum comes with the database, so all of it is read.
func (n *Node) receiveFromEtcd3(m *raftpb.Message, database io.Reader) (*snapshot.Received, error) {
	file, err := n.receivePayload(m)
	if err != nil {
		return nil, err
	}
	var index uint64
	if err = file.ReceiveDatabase(database); err == nil {
		index, err = n.cfg.DatabaseIndex(file.Database())
	}
	if err == nil && index < file.Meta.Index {
		err = fmt.Errorf("its database ends at index %d, before %d", index, file.Meta.Index)
	}
	if err != nil {
		return nil, errors.Join(err, file.Discard())
	}
	return file, nil
}

// receiveWhole takes a snapshot that came inside its message, as from etcd 2.3.
func (n *Node) receiveWhole(ctx context.Context, m *raftpb.Message) error {
	return n.receiveSnapshot(ctx, m, func() (*snapshot.Received, error) { return n.receivePayload(m) })
}

// receivePayload stores the data of a snapshot message.
func (n *Node) receivePayload(m *raftpb.Message) (*snapshot.Received, error) {
	meta := m.GetSnapshot().GetMetadata()
	at := snapshotMeta(meta.GetIndex(), meta.GetTerm(), meta.GetConfState())
	return snapshot.ReceivePayload(n.cfg.FS, n.snaps.dir, at, whole(m.GetSnapshot().GetData()))
}

// whole is the data of a snapshot in memory.
type whole []byte

func (p whole) WriteTo(w io.Writer) (int64, error) { return bytes.NewReader(p).WriteTo(w) }

func (n *Node) receiveSnapshot(ctx context.Context, m *raftpb.Message, get func() (*snapshot.Received, error)) error {
	if !n.receiving.TryLock() {
		return ErrSnapshotBusy
	}
	defer n.receiving.Unlock()
	m = withoutData(m)
	if n.outdated(m) { // the answer tells a leader how far this member is
		return errors.Join(ErrSnapshotOld, n.Process(ctx, m))
	}
	if err := n.disk.displaced(); err != nil {
		return err
	}
	at := m.GetSnapshot().GetMetadata()
	n.log.Info("receiving a snapshot", zap.String("from", n.cfg.Roster.Name(m.GetFrom())), zap.Uint64("index", at.GetIndex()))
	file, err := get()
	if err != nil {
		return fmt.Errorf("receiving a snapshot: %w", err)
	}
	in, err := n.decode(m, file)
	if err == nil {
		err = n.awaitInstall(ctx, in)
	}
	return errors.Join(err, file.Discard())
}

// outdated reports whether this member needs the snapshot no more.
func (n *Node) outdated(m *raftpb.Message) bool {
	s := n.Status()
	return m.GetTerm() < s.Term || m.GetSnapshot().GetMetadata().GetIndex() <= s.Applied
}

// decode prepares a received file, and corrects in m what the file says differently.
func (n *Node) decode(m *raftpb.Message, file *snapshot.Received) (*incoming, error) {
	at := m.GetSnapshot().GetMetadata()
	if file.Meta.Index != at.GetIndex() || file.Meta.Term != at.GetTerm() {
		return nil, fmt.Errorf("the snapshot covers index %d of term %d, its message says %d of %d",
			file.Meta.Index, file.Meta.Term, at.GetIndex(), at.GetTerm())
	}
	// Only what the message says was checked: the library panics over a membership that cannot be.
	if cs := at.GetConfState(); !slices.Equal(file.Meta.Voters, cs.GetVoters()) || !slices.Equal(file.Meta.Learners, cs.GetLearners()) {
		return nil, fmt.Errorf("the snapshot at index %d has other members than its message says", file.Meta.Index)
	}
	install, err := n.sm.Prepare(file)
	if err != nil {
		return nil, fmt.Errorf("the snapshot at index %d cannot be decoded: %w", file.Meta.Index, err)
	}
	in := &incoming{
		message: m, file: file, install: install, answer: make(chan error, 1),
		conf: &raftpb.ConfState{Voters: file.Meta.Voters, Learners: file.Meta.Learners},
	}
	in.invite(n.meta.NodeID, n.conf.Load())
	m.Snapshot.Metadata = in.metadata()
	return in, nil
}

// awaitInstall gives a snapshot to the loop and waits until it is installed or refused.
func (n *Node) awaitInstall(ctx context.Context, in *incoming) error {
	if err := n.onLoop(ctx, func(l *loop) { l.snapshots.incoming = in }); err != nil {
		return err
	}
	select {
	case err := <-in.answer:
		return err
	case <-n.done: // nobody uses the file any more
		return ErrStopped
	}
}

// invite adds this member as a learner to a snapshot that does not know it. etcd 2.3 may send a
// snapshot that is older than the entry which adds its receiver, and the library would refuse it.
// That entry then makes the learner a voter. The learner is never written to a file.
func (in *incoming) invite(self uint64, now *raftpb.ConfState) {
	for _, conf := range []*raftpb.ConfState{in.conf, now} {
		if slices.Contains(conf.GetVoters(), self) || slices.Contains(conf.GetLearners(), self) {
			return
		}
	}
	in.selfAdded = true
	in.conf.Learners = append(slices.Clone(in.conf.Learners), self)
}

// withoutData copies what a snapshot message says about the snapshot.
func withoutData(m *raftpb.Message) *raftpb.Message {
	return &raftpb.Message{
		Type: m.Type, To: m.To, From: m.From, Term: m.Term,
		Snapshot: &raftpb.Snapshot{Metadata: raftpb.EnsureSnapshotMetadata(m.GetSnapshot().GetMetadata())},
	}
}

// stepSnapshot steps a received snapshot once nothing of the old log is being applied. Entries that
// are committed and not stored yet are covered by the snapshot.
func (l *loop) stepSnapshot() {
	in := l.snapshots.incoming
	if in == nil || in.taken || l.toApplier.busy || len(l.toApplier.waiting) > 0 {
		return
	}
	if l.admits(in.message) {
		if err := l.rn.Step(in.message); err != nil {
			l.log.Debug("snapshot not taken", zap.Error(err))
		}
	}
	l.handleReadies()
	if !in.taken {
		l.snapshots.incoming = nil
		in.answer <- ErrSnapshotOld
	}
}

// hasSnapshot reports whether a MsgStorageAppend installs a snapshot.
func hasSnapshot(m *raftpb.Message) bool { return !etcdraft.IsEmptySnap(m.GetSnapshot()) }

// install makes a snapshot durable: it writes its record and names its file. The caller writes the
// hard state, whose commit index needs the snapshot. If the process crashes before the file has its
// name, the next start ignores the record.
func (d *disk) install(in *incoming) error {
	if d.n.cfg.Replacing != nil {
		d.n.cfg.Replacing(d.n.Status().Applied, in.message.GetTerm())
	}
	at := in.position()
	b := wal.Batch{Snapshot: &at, Sync: true}
	if d.state != (wal.HardState{}) {
		b.State = new(d.state)
	}
	if err := d.appendWithRoom(b); err != nil {
		return err
	}
	if err := in.file.Name(); err != nil {
		return fmt.Errorf("naming the snapshot at index %d: %w", at.Index, err)
	}
	return nil
}

// install replaces the state by a snapshot.
func (a *applier) install(in *incoming) (published, error) {
	at := in.position()
	in.install()
	if err := a.n.sm.InstallDatabase(in.file.Database()); err != nil {
		return published{}, fmt.Errorf("installing the database of the snapshot at index %d: %w", at.Index, err)
	}
	a.conf, a.selfAdded, a.count = in.conf, in.selfAdded, 0
	a.at = at
	a.n.sm.MembersAre(at.Index, at.Term, a.members())
	a.n.snaps.late.Store(nil)
	a.n.snaps.lastLog.Store(a.n.disk.written.Load())
	p := published{index: at.Index, term: at.Term, installed: in}
	a.publish(&p, 0)
	return p, nil
}

// stored hands a durable snapshot to the applier. The responses wait until it is installed.
func (l *loop) stored(in *incoming) error {
	if err := l.storage.install(in.metadata()); err != nil {
		return err
	}
	for _, m := range l.toDisk.writing {
		if err := l.storage.append(m.GetEntries()); err != nil {
			return err
		}
	}
	l.toApplier.busy = true
	l.n.apply.work <- applyWork{install: in}
	return nil
}

// installed is called when the applier has published the state of a snapshot.
func (l *loop) installed(p published) {
	in, done := p.installed, l.toDisk.writing
	l.snapshots.incoming, l.toDisk.writing = nil, nil
	l.membership.snapshotInstalled()
	// What was proposed in time to be in the snapshot may have been carried out.
	l.n.waiters.forgetUpTo(p.term)
	l.appliedTerm = max(l.appliedTerm, p.term)
	l.respond(done)
	l.n.snaps.adopt(in.file.File())
	l.log.Info("installed a snapshot", zap.String("from", l.cfg.Roster.Name(in.message.GetFrom())),
		zap.Uint64("index", p.index), zap.Uint64("term", p.term), zap.Int64("bytes", in.file.Size))
	l.publishStatus() // whoever is answered sees it there
	in.answer <- nil
}

// snapshotMessage is m with the snapshot that is really sent.
func snapshotMessage(m *raftpb.Message, at snapshot.Meta) *raftpb.Message {
	out := withoutData(m)
	out.Snapshot.Metadata = &raftpb.SnapshotMetadata{
		ConfState: &raftpb.ConfState{Voters: at.Voters, Learners: at.Learners},
		Index:     proto.Uint64(at.Index), Term: proto.Uint64(at.Term),
	}
	return out
}
