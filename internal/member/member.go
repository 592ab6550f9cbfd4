package member

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/host"
	"pando/internal/host/datadir"
	"pando/internal/host/diskspace"
	"pando/internal/member/machine"
	"pando/internal/monitoring/audit"
	"pando/internal/monitoring/metrics"
	"pando/internal/v3db"
	"pando/internal/wait"
	"pando/raft"
	"pando/store"
	"pando/store/compat"
	"pando/store/quota"
)

// Options are what a Member is made of. They never change.
type Options struct {
	Config  *config.Config
	Store   *store.Store   // the v2 half, empty
	Quota   *quota.Quota   // of that half; nil if there is none
	Account *quota.Account // of both halves; nil: any amount of memory
	Metrics *metrics.Metrics
	Audit   *audit.Log // nil if nothing is recorded
	Verdict Verdict
	Log     *zap.Logger
	// Connected reports whether a stream to another member is open.
	Connected func(id uint64) bool
}

// Verdict is what comparing the member with the others has found.
type Verdict interface {
	// Refusal is the error for clients while the member is quarantined, and otherwise nil.
	Refusal() error
}

// Member is the replicated log of one member, with the state that follows from it.
type Member struct {
	Options
	Compat     *compat.Cluster
	Machine    *machine.Machine // set by Start
	*raft.Node                  // likewise

	life          context.Context // ends when the member begins to stop
	wg            sync.WaitGroup  // Close waits for it
	guarded, open chan struct{}   // closed at those stages
	started       time.Time       // when Start returned
	listSettled   chan struct{}   // see SettleMemberList
	ruleTurn      chan struct{}   // holds a token while an overtaken change of the rules is proposed again
	observer      observer
	noQuorum      atomic.Pointer[string] // see SetNoQuorum
	keepsClients  atomic.Bool            // see SetKeepsClients
	lockout       lockout
	lockoutEtcd2  lockout
	collector     collectorPause
}

// New returns a Member in which nothing runs. ctx ends when it has to stop.
func New(ctx context.Context, o Options) *Member {
	return &Member{
		Options: o, Compat: &compat.Cluster{Store: o.Store}, life: ctx,
		guarded: make(chan struct{}), open: make(chan struct{}), ruleTurn: make(chan struct{}, 1),
		observer:     observer{Metrics: o.Metrics, changed: make(chan struct{})},
		lockout:      lockout{dir: o.Config.SnapDir, log: o.Log},
		lockoutEtcd2: lockout{dir: filepath.Dir(o.Config.SnapDir), log: o.Log}, listSettled: make(chan struct{}),
	}
}

// Start opens the data directory, and begins to replay the log. The caller sets the hooks of the
// features in state and engine, and Start sets the rest. After an error nothing has to be closed.
func (m *Member) Start(state machine.Options, engine raft.Config) (err error) {
	cfg := m.Config
	state.Store, state.Database = m.Store, filepath.Join(cfg.SnapDir, datadir.Database)
	state.V3.TreeQuota, state.V3.Account, state.V3.Serving = m.Quota, m.Account, m.open
	state.V3.Patience = m.RequestTimeout()
	state.V3.Unchecked = !cfg.Compare.AtStart && cfg.ScrubEvery() == 0
	state.Lockout, state.LockoutEtcd2, state.Audit, state.Logger = &m.lockout, &m.lockoutEtcd2, m.Audit, m.Log
	state.BesideEtcd3, state.V2ByDefault = m.Compat.Migrating, !cfg.APIs.V2On
	m.Machine = machine.New(state)

	engine.FS, engine.DataDir, engine.WALDir = host.FS(), cfg.DataDir, cfg.WALDir
	engine.Heartbeat, engine.Election, engine.Observer = cfg.Heartbeat, cfg.Election, &m.observer
	engine.SnapshotCount, engine.MaxSnapshots, engine.MaxWALs = cfg.SnapshotCount, cfg.MaxSnapshots, cfg.MaxWALs
	engine.TakeOver, engine.IsFence, engine.Barrier = machine.NewChecker, machine.ChangesRules, barrier
	engine.Restored, engine.DatabaseIndex, engine.DatabaseReaches = m.openDatabase, v3db.UncheckedIndexOf, m.Database().Applied
	engine.RequestTimeout = m.RequestTimeout()
	if cfg.SelfManaged() {
		engine.Voting = m.votingPolicy
	}

	m.collector.begin() // what v2 reads from the disk stays: there is nothing to collect
	if m.Node, err = raft.Start(engine, m.Machine); err != nil {
		m.collector.end()
		return errors.Join(err, m.Database().Close())
	}
	m.wg.Go(func() {
		wait.Sleep(m.life, startPause)
		m.collector.end()
	})
	m.wg.Go(m.releaseGarbage)
	m.started = time.Now()
	return nil
}

// MarkGuarded closes Guarded.
func (m *Member) MarkGuarded() { close(m.guarded) }

// Guarded is closed after Ready, when the guard's rules are in force.
func (m *Member) Guarded() <-chan struct{} { return m.guarded }

// Open closes Opened.
func (m *Member) Open() {
	m.collector.end()
	close(m.open)
}

// Opened is closed when keys may be served.
func (m *Member) Opened() <-chan struct{} { return m.open }

// RequestTimeout bounds a write or a quorum read: 5 s and two election timeouts, as in etcd
// (docs/dev/spec/cluster.md), unless --request-timeout says otherwise.
func (m *Member) RequestTimeout() time.Duration {
	return cmp.Or(m.Config.Limits.RequestTimeout, 5*time.Second+2*m.Config.Election)
}

// FreeBytes is how much can be written to the fuller of the member's disks.
func (m *Member) FreeBytes() int64 {
	if m.Status().DiskFull { // a quota does not show in the free bytes
		return 0
	}
	return diskspace.Free(m.Config.DataDir, m.Config.WALDir)
}

// Close stops the log, and lets go of the data directory. All that was acknowledged is durable.
func (m *Member) Close() error {
	err := errors.Join(m.Node.Close(), m.Database().Close())
	m.settleLockout()
	m.wg.Wait()
	return err
}
