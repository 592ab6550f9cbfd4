package member

import (
	"context"
	"errors"
	"time"

	"pando/eventhistory"
	"pando/internal/member/outcome"
	"pando/internal/v3db"
	"pando/raft"
	"pando/snapshot"
	"pando/store"
)

// View is the v2 half of the state, as last published.
func (m *Member) View() *store.View { return m.Store.View() }

// Database is the v3 half.
func (m *Member) Database() *v3db.Database { return m.Machine.Database() }

// ReadBarrier waits until both halves show every write that was acknowledged before the call.
func (m *Member) ReadBarrier(ctx context.Context) error {
	if m.Current() {
		return nil // and no time limit is made
	}
	patience := m.RequestTimeout()
	full := m.Status().DiskFull && m.follows()
	if full { // the member may be unable to store the entries that the read waits for
		patience = m.Config.Election
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	began := time.Now()
	err := m.ReadIndex(ctx)
	m.Metrics.ReadWaited(time.Since(began), err != nil && !errors.Is(err, context.Canceled))
	if full && errors.Is(err, context.DeadlineExceeded) {
		err = raft.ErrDiskFull
	}
	err = m.explain(err, began)
	if kind := outcome.KindOf(err); kind == outcome.Busy || kind == outcome.DiskFull {
		return outcome.New(outcome.Unavailable, err.Error()) // so that a client reads from another member
	}
	return err
}

// CatchUp is ReadBarrier for a decision that can be made without a quorum, too. It gives up after
// an election timeout, and reports whether it has succeeded.
func (m *Member) CatchUp(ctx context.Context) bool {
	if m.Leader() == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, m.Config.Election)
	defer cancel()
	return m.ReadIndex(ctx) == nil
}

// barrier is what reads wait for in a cluster with etcd members: a SYNC at a time
// before every expiration, which all of them take and which changes nothing.
func barrier(id uint64) []byte {
	c := store.Command{ID: id, Method: store.MethodSync}
	return c.Marshal()
}

// Watch registers a watcher.
func (m *Member) Watch(targets []eventhistory.Target, stream bool, waitIndex uint64, wake func()) (*eventhistory.Watcher, error) {
	return m.Store.Watch(targets, stream, waitIndex, wake)
}

// Freeze returns both halves at one index. The caller closes the second, unless it is nil.
func (m *Member) Freeze() (view *store.View, database *v3db.Frozen) {
	m.WhileStill(func() {
		view = m.View()
		database = m.Database().Freeze(view.RaftIndex)
	})
	return view, database
}

type image struct {
	snapshot.Whole
	index    uint64
	outgrown func() bool // nil without a database
}

func (i *image) Halves() snapshot.Whole { return i.Whole }
func (i *image) Index() uint64          { return i.index }
func (i *image) Outgrown() bool         { return i.outgrown != nil && i.outgrown() }

// Image returns the published state, and holds it until the caller closes it. Writes wait only for
// the moment in which the database is committed. A damaged database is refused.
func (m *Member) Image() (_ snapshot.Backup, err error) {
	v, whole := m.View(), &image{}
	if v.V3 {
		var pages *v3db.Image
		m.WhileStill(func() { v, pages = m.Machine.Both() })
		whole.Database, whole.outgrown = pages, m.Database().Outgrown()
		if err := pages.Verify(); err != nil {
			return nil, outcome.New(outcome.Unavailable, errors.Join(err, pages.Close()).Error())
		}
	}
	whole.index = v.Index
	meta := snapshot.Meta{Index: v.RaftIndex, Term: v.RaftTerm}
	for _, member := range v.Members() {
		meta.Voters = append(meta.Voters, member.ID)
	}
	if whole.Stream, err = snapshot.NewStream(meta, m.Store.ImageOf(v)); err != nil {
		return nil, errors.Join(err, whole.Close())
	}
	return whole, nil
}
