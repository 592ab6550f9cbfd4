package machine

import (
	"io"

	"pando/internal/v3db"
	"pando/raft"
	"pando/snapshot"
	"pando/store"
)

// Image is what a snapshot of the published state holds.
func (m *Machine) Image() snapshot.Payload {
	v, image := m.store.View(), treeImage{m.store.Image(), m.store}
	if !v.V3 {
		return image
	}
	return &withDatabase{treeImage: image, settle: m.v3.Cover(v.RaftIndex, v.RaftTerm), db: m.v3}
}

// treeImage is the v2 half of a snapshot, and the store that has gone on since.
type treeImage struct {
	*store.Image
	live *store.Store
}

// Trim implements raft.History.
func (i treeImage) Trim() (left int64) {
	oldest, _ := i.live.Hub().Span()
	return i.DropEventsBefore(oldest)
}

// Live implements raft.History.
func (i treeImage) Live() int64 { return i.live.Hub().Bytes() }

// Pinned implements raft.History.
func (i treeImage) Pinned() int64 { return i.Image.Pinned(i.live.View()) }

// withDatabase is a snapshot to which a database belongs. It is not written before the database
// durably has what it covers.
type withDatabase struct {
	treeImage
	settle func()
	db     *v3db.Database
}

// Package raft finds these by type assertion.
var (
	_ snapshot.Paired = (*withDatabase)(nil)
	_ raft.History    = (*withDatabase)(nil)
	_ raft.History    = treeImage{}
)

// Database implements snapshot.Paired.
func (w *withDatabase) Database() snapshot.Database { return w.db.Pages() }

// WriteTo implements snapshot.Payload.
func (w *withDatabase) WriteTo(to io.Writer) (int64, error) {
	w.settle()
	return w.Image.WriteTo(to)
}

// Both returns the two halves of a state with View.V3, as of one entry. It is called between
// batches. The caller closes the database.
func (m *Machine) Both() (*store.View, *v3db.Image) {
	v := m.store.View()
	m.v3.Cover(v.RaftIndex, v.RaftTerm)
	return v, m.v3.Pages()
}

// Prepare reads a snapshot, on any goroutine. Whoever applies calls install to replace the tree.
func (m *Machine) Prepare(r io.Reader) (install func(), err error) { return m.store.Prepare(r) }

// InstallDatabase implements raft.StateMachine.
func (m *Machine) InstallDatabase(file string) error {
	m.fromStart, m.oldRulesUntil = false, 0
	m.witness.install()
	if file != "" && !m.store.HasV3() { // etcd does not mark its snapshots
		m.adopt()
	}
	return m.v3.Install(file)
}
