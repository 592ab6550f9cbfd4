package server

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/raft"
	"pando/share"
	"pando/snapshot"
	"pando/store"
	"pando/v3"
)

// machine is the state machine that raft applies the log to: the store, plus
// what a log may hold that the store does not know. raft.StateMachine says how its
// methods are called.
type machine struct {
	store *store.Store
	v3    *v3.Database // nil where a log is only tried out
	share *share.Sharing
	peers *peers
	log   *zap.Logger

	replaying bool        // nobody waits for the result of the entry at hand
	adopted   bool        // see adoptV3
	fromStart bool        // this member began with nothing, and has applied every entry since the first
	gaveUp    atomic.Bool // an entry of etcd 3 was skipped

	oldRulesUntil  uint64 // see Preview
	snapshotWanted bool

	members *store.Node // the records that levels was read from
	levels  raft.Levels

	mu      sync.Mutex
	skipped map[string]int // entries of etcd 3's own API, by kind
}

// Apply carries out a v2 request. Entries of etcd 3's API go to the v3 database if it
// is open; otherwise they are counted and skipped. Anything else that is not understood stops the node, because a
// member that skips what others apply would differ from them for ever.
func (m *machine) Apply(index, term uint64, data []byte) (uint64, any, error) {
	c, err := store.Unmarshal(data)
	if index >= m.oldRulesUntil {
		m.oldRulesUntil = 0
	}
	switch {
	case err == nil && m.store.Etcd35Refuses(&c):
		return c.ID, m.updateDirectory(index, term, c), nil
	case err == nil && c.OpensV3:
		return m.openV3(index, term, c)
	case err == nil && m.v3 != nil && (m.share.Any() || c.Method == store.MethodPando):
		return m.applyShared(index, term, c)
	case err == nil:
		return c.ID, m.store.Apply(index, term, c), nil
	case errors.Is(err, store.ErrNotCommand):
		kind, ok := v3Kind(data)
		if !ok {
			return 0, nil, fmt.Errorf("it is neither a v2 request nor one of etcd 3: %w", err)
		}
		if err := m.requireDatabase(index, term); err != nil {
			return 0, nil, err
		}
		if m.v3 != nil && m.v3.IsOpen() {
			if kind == etcdPublishes {
				m.endShares()
			}
			id, result, err := m.v3.Apply(index, term, data, !m.replaying)
			return id, result, stopped(err)
		}
		m.skip(kind)
		return 0, nil, nil
	default:
		return 0, nil, fmt.Errorf("it was written by a later version, which this one must not guess at: %w", err)
	}
}

// stopped makes the database's error the engine's when the server stops.
func stopped(err error) error {
	if errors.Is(err, v3.ErrStopped) {
		return raft.ErrStopped
	}
	return err
}

// Replay is Apply for an entry whose result nobody waits for.
func (m *machine) Replay(index, term uint64, data []byte) error {
	c, err := store.UnmarshalShared(data)
	if err != nil || index == m.oldRulesUntil || m.store.Etcd35Refuses(&c) || c.OpensV3 || m.share.Any() || c.Method == store.MethodPando {
		m.replaying = true
		_, _, err = m.Apply(index, term, data)
		m.replaying = false
		return err
	}
	m.store.Replay(index, term, c)
	return nil
}

// Light reports whether data writes one key.
func (m *machine) Light(data []byte) bool { return store.Light(data) && !m.share.Any() }

func (m *machine) skip(kind string) {
	m.gaveUp.Store(true)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.skipped == nil {
		m.skipped = map[string]int{}
	}
	m.skipped[kind]++
}

// takeSkipped returns the counts since the last call.
func (m *machine) takeSkipped() map[string]int {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.skipped
	m.skipped = nil
	return s
}

// ApplyConfChange writes a membership change into the tree, if it is valid there.
func (m *machine) ApplyConfChange(cc *raftpb.ConfChange) bool {
	apply := m.store.ApplyEtcd3Member
	if m.oldRulesUntil > 0 {
		apply = m.store.ApplyMember
	}
	return apply(store.MemberChange{
		Kind: store.MemberChangeKind(cc.GetType()), ID: cc.GetNodeId(), Context: cc.GetContext(),
	})
}

// Levels returns the levels that members have published (see raft.Levels).
func (m *machine) Levels() raft.Levels {
	records, members := m.store.Members()
	if m.levels == nil || records != m.members {
		m.members, m.levels = records, raft.Levels{}
		for _, member := range members() {
			if member.Pando > 0 {
				m.levels[member.ID] = member.Pando
			}
		}
	}
	return m.levels
}

// Publish makes a batch visible, and the connections follow its member list.
func (m *machine) Publish(index, term uint64) {
	m.store.Publish(index, term)
	m.peers.updateConnections()
}

// Notify wakes watchers.
func (m *machine) Notify() { m.store.Notify() }

// openV3 applies the entry behind which the log holds v3 requests.
func (m *machine) openV3(index, term uint64, c store.Command) (uint64, any, error) {
	_, members := m.store.Members()
	if why, _ := notCapable(members()); why != "" { // one joined after the entry was proposed
		return c.ID, store.Result{Err: store.NewError(store.CodeRaftInternal, "etcdserver: not capable: "+why, 0)}, nil
	}
	result := m.store.Apply(index, term, c)
	if m.v3 == nil {
		return c.ID, result, nil
	}
	return c.ID, result, m.v3.Open(index, term)
}

// restored implements raft.Config.Restored.
func (m *machine) restored(snapshot, last uint64) error {
	m.fromStart = last == 0
	if err := m.adoptV3(snapshot); err != nil {
		return err
	}
	return m.v3.Begin(snapshot, last, m.store.View().V3)
}

// Image is what a snapshot of the published state holds.
func (m *machine) Image() snapshot.Payload {
	v := m.store.View()
	if !v.V3 {
		return m.store.Image()
	}
	return &withDatabase{Image: m.store.Image(), settle: m.v3.Cover(v.RaftIndex, v.RaftTerm), pages: m.v3.Pages}
}

// InstallDatabase implements raft.StateMachine.
func (m *machine) InstallDatabase(file string) error {
	m.fromStart = false
	return m.v3.Install(file)
}

// withDatabase is a snapshot to which a database belongs. It is not written before the database has what it covers.
type withDatabase struct {
	*store.Image
	settle func()
	pages  func() snapshot.Database
}

// Database implements snapshot.Paired.
func (w *withDatabase) Database() snapshot.Database { return w.pages() }

// WriteTo implements snapshot.Payload.
func (w *withDatabase) WriteTo(to io.Writer) (int64, error) {
	w.settle()
	return w.Image.WriteTo(to)
}

// Prepare reads a snapshot, on any goroutine; install, called by the apply goroutine, replaces the state by it.
func (m *machine) Prepare(r io.Reader) (install func(), err error) { return m.store.Prepare(r) }

// MembersAre implements raft.Hooks.
func (m *machine) MembersAre(_, _ uint64, conf *raftpb.ConfState) {
	m.store.MarkVoters(conf.GetVoters())
}
