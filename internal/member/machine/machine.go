package machine

import (
	"cmp"
	"errors"
	"sync"
	"sync/atomic"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/internal/monitoring/audit"
	"pando/internal/v3db"
	"pando/raft"
	"pando/store"
	"pando/store/share"
	"pando/store/txn"
	"pando/tree"
)

// Options say what a Machine is made of.
type Options struct {
	Store    *store.Store // the v2 state, as store.New returned it
	Database string       // the file of the v3 state, which need not exist
	V3       v3db.Options
	Logger   *zap.Logger
	// Published is called after each batch has become visible. It may be nil.
	Published func()
	// Checkpoint is called with both halves at each store.Checkpoint that is not replayed. It may
	// be nil.
	Checkpoint func(*store.View, *v3db.Database)
	// Synced is called with each SYNC that carries a value. It may be nil.
	Synced func(term uint64, path, value string)
	// Lockout keeps out etcd 3, and LockoutEtcd2 etcd 2.3. Both may be nil.
	Lockout, LockoutEtcd2 Lockout
	// BesideEtcd3 reports whether a live etcd 3 takes part, which the log of a member that joins does
	// not say yet. It may be nil.
	BesideEtcd3 func() bool
	// Audit gets a record of each change. It may be nil.
	Audit *audit.Log
	// V2ByDefault is true in a server that was not given --enable-v2=true; see MendCopy.
	V2ByDefault bool
}

// Machine implements raft.StateMachine, which says how its methods are called.
type Machine struct {
	store   *store.Store
	v3      *v3db.Database
	v3State v3State // v3, unless the past is replayed
	share   *share.Sharing
	log     *zap.Logger
	options Options
	skipped skipped
	witness *witness // nil without Options.Audit

	lastUnportable atomic.Uint64 // see LastUnportable
	loggedUpdate   atomic.Bool   // the log may have the update of a directory; see BarsEtcd35

	joinBySnapshot atomic.Bool // a new member would not replay the log as this one did

	founders sync.Map // the name for each ID; see LoggedName

	// Owned by whoever applies.
	lastAtStart      uint64            // the end of the log when the process began
	fromStart        bool              // the member began empty and has applied every entry since the first
	oldRulesUntil    uint64            // see Preview; 0 once that index is reached
	snapshotWanted   bool              // see SnapshotWanted
	adopted          bool              // no snapshot says yet that the database belongs to the state
	updatedDirectory bool              // some entry since the start has; see noteUnportable
	doubtful         map[string]bool   // see reportLostWrite; nil unless etcdctl has copied the log
	conf             *raftpb.ConfState // see MembersAre
	members          *tree.Node        // the records that levels was read from
	levels           raft.Levels
}

var (
	_ raft.StateMachine = (*Machine)(nil)
	_ raft.Restricting  = (*Machine)(nil)
)

// New returns an empty Machine. It touches no file before Restored.
func New(o Options) *Machine {
	sharing := share.New(o.Store)
	o.V3.Store = o.Store
	o.Lockout = cmp.Or[Lockout](o.Lockout, noLockout{})
	o.LockoutEtcd2 = cmp.Or[Lockout](o.LockoutEtcd2, noLockout{})
	m := &Machine{store: o.Store, share: sharing, log: o.Logger, options: o}
	m.skipped.counts = map[string]int{}
	if o.Audit != nil {
		m.witness = &witness{log: o.Audit}
		o.V3.Witness = m.witness
		o.Store.Witness(m.witness.changedV2)
	}
	o.V3.EtcdRules = m.etcdRulesForV3
	m.v3 = v3db.New(o.Database, sharing, o.V3)
	m.v3State = m.v3
	return m
}

// Database is the v3 state.
func (m *Machine) Database() *v3db.Database { return m.v3 }

// Apply carries out an entry. The result of a v2 command is a store.Result or a Provisional, that of
// a transaction a txn.Result, and that of a v3 request what v3db.Database.Apply returns.
func (m *Machine) Apply(index, term uint64, data []byte) (id uint64, result any, err error) {
	return m.apply(index, term, data, true)
}

// Replay is Apply for an entry whose result nobody waits for, and whose data never changes.
func (m *Machine) Replay(index, term uint64, data []byte) error {
	_, _, err := m.apply(index, term, data, false)
	return err
}

// apply carries out an entry. wanted says whether somebody may wait for its result.
func (m *Machine) apply(index, term uint64, data []byte, wanted bool) (id uint64, result any, err error) {
	e, err := Decode(data)
	if err != nil {
		return 0, nil, err
	}
	m.v3.AwaitCollection(len(data))
	if wanted || e.Kind != V2 || m.share.Active() { // only store.Replay can use the entry's own memory
		e.detach()
	}
	if err := m.joinEtcd3(index-1, term); err != nil {
		return 0, nil, err
	}
	if index >= m.oldRulesUntil {
		m.oldRulesUntil = 0
	}
	m.noteUnportable(index, &e)
	id = e.Command.ID
	m.witness.begin(index, &e)
	switch e.Kind {
	case V2:
		result, err = m.applyV2(index, term, &e, wanted)
		if wanted && e.Command.IsCheckpoint() && m.options.Checkpoint != nil {
			m.options.Checkpoint(m.store.AppliedView(index, term), m.v3)
		}
		if c := &e.Command; c.Method == store.MethodSync && c.Val != "" && m.options.Synced != nil {
			m.options.Synced(term, c.Path, c.Val)
		}
	case Txn:
		result, err = m.applyTxn(index, term, e.Ops)
	case Attributes:
		result = m.applyAttributes(index, term, e.Command)
	case OpenV3:
		result, err = m.openV3(index, term, e.Command)
	case Sharing:
		result, err = m.applySharing(index, term, e.Command)
	case V3:
		id, result, err = m.applyV3(index, term, e.Name, data, wanted)
	}
	m.witness.end(index, &e, result)
	if errors.Is(err, v3db.ErrStopped) {
		err = raft.ErrStopped
	}
	return id, result, err
}

func (m *Machine) applyV2(index, term uint64, e *Entry, wanted bool) (result any, err error) {
	if m.doubtful != nil {
		m.reportLostWrite(index, &e.Command)
	}
	switch {
	case m.store.Etcd35Refuses(&e.Command):
		e.detach()
		return m.updateDirectory(index, term, e.Command), nil
	case m.share.Active():
		result, err = m.applyShared(index, term, e.Command)
		if err == nil && !wanted { // or the events of the whole log would wait in memory
			m.store.Publish(index, term)
		}
		return result, err
	case wanted:
		return m.store.Apply(index, term, e.Command), nil
	}
	m.store.Replay(index, term, e.Command)
	return nil, nil
}

func (m *Machine) applyTxn(index, term uint64, ops txn.Ops) (txn.Result, error) {
	for i := 0; m.doubtful != nil && i < len(ops); i++ {
		m.reportLostWrite(index, &ops[i].Command)
	}
	result, writes := m.share.ApplyTxn(index, term, ops)
	err := m.v3State.Mirror(index, term, writes, nil)
	if err == nil {
		m.store.Publish(index, term)
	}
	return result, err
}

func (m *Machine) applyV3(index, term uint64, name string, data []byte, wanted bool) (uint64, any, error) {
	err := m.requireDatabase(index, term)
	if errors.Is(err, errNoDatabase) && m.store.WrittenByEtcd() {
		m.skipped.add(name)
		m.joinBySnapshot.Store(true)
		return 0, nil, nil
	}
	if err != nil {
		return 0, nil, err
	}
	if name == etcdPublishes {
		m.endShares()
	}
	if name == etcdPublishes || name == etcdSetsVersion {
		if err := m.applyClusterRequest(index, term, data); err != nil {
			return 0, nil, err
		}
	}
	return m.v3State.Apply(index, term, data, wanted)
}

// Light reports whether data writes one key.
func (m *Machine) Light(data []byte) bool { return store.Light(data) && !m.share.Any() }

// Publish makes a batch visible.
func (m *Machine) Publish(index, term uint64) {
	m.witness.published(index)
	m.store.Publish(index, term)
	if m.options.Published != nil {
		m.options.Published()
	}
}

// Notify wakes watchers.
func (m *Machine) Notify() { m.store.Notify() }

// Paused tells raft why entries wait for room on the disk, if they do. Any goroutine may call it.
func (m *Machine) Paused() error { return m.v3.Paused() }
