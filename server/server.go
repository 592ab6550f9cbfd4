package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"sync"
	"time"

	"go.uber.org/zap"

	"pando/auth"
	"pando/config"
	"pando/discovery"
	"pando/eventhistory"
	"pando/httpapi"
	"pando/internal/cluster/bootstrap"
	"pando/internal/cluster/consistency"
	"pando/internal/cluster/enroll"
	"pando/internal/cluster/etcd3"
	"pando/internal/cluster/founding"
	"pando/internal/cluster/peer"
	"pando/internal/cluster/rollcall"
	"pando/internal/guard/access"
	"pando/internal/guard/budget"
	"pando/internal/history/autobackup"
	"pando/internal/history/past"
	"pando/internal/history/tracing"
	"pando/internal/host"
	"pando/internal/host/datadir"
	"pando/internal/member/machine"
	"pando/internal/ports"
	"pando/metrics"
	"pando/raft"
	"pando/raft/recovery"
	"pando/raft/transport"
	"pando/share"
	"pando/store"
	v3 "pando/v3"
)

// noContext marks the few calls that nobody can give up on.
var noContext = context.Background()

// server is one running node: the engine, the state machine and the ports. It
// is what httpapi asks for (httpapi.Server).
type server struct {
	service
	cfg     *config.Config
	store   *store.Store
	auth    *auth.Service
	guard   *access.Guard
	machine *machine.Machine
	node    *raft.Node
	first   bool // the data directory was empty
	peers   *peers
	equal   *consistency.Checker
	backups *autobackup.Schedule // nil without scheduled backups
	lockout *etcdLockout
	beside  *etcd3.Etcd3
	budget  *budget.Budget
	past    *past.Past
	metrics *metrics.Metrics
	tracer  *tracing.Tracer // nil without traces
	syncs   syncTimes

	resumeCollector func() // ends the garbage collector's pause at the start; later calls do nothing

	keySurvey keySurvey
	audit     auditing

	rollCall *rollcall.Monitor
	// Both are nil unless the member is self-managed.
	identity   *enroll.Identity
	enrollment *enroll.Service

	// transport is the way to the other members; peers decides who they are.
	transport *transport.Transport

	wg         sync.WaitGroup  // its goroutines
	life       context.Context // ends when the server begins to stop
	cancel     context.CancelFunc
	open       chan struct{} // closed when keys may be served
	restricted chan struct{} // closed when the restrictions of a takeover are in force
	inheriting bool          // they are not in the log yet; housekeeping's own
	// published: this member's attributes are in the tree. Housekeeping's own, as settled is.
	published bool
	v3        v3Gate
	settled   func()        // see Options.Settled; nil once it was called
	elected   chan struct{} // capacity 1: another leader, or none; wakes housekeeping
	synced    time.Time     // when the clock was last proposed; housekeeping's own
	mixed     mixedReport
	etcd3     besideEtcd3
	shareWork sync.WaitGroup // goroutines that use the v3 database, and end with life
}

// start binds the ports, opens the data directory and begins to serve. Keys wait
// until the log has been replayed; version, health and members answer at once.
func start(begin *bootstrap.Start, o Options) (*server, error) {
	cfg := begin.Config
	s := &server{
		cfg: cfg, identity: begin.Identity,
		store: store.New(store.Options{HistorySize: cfg.EventHistory, Now: host.Now}),
		open:  make(chan struct{}), restricted: make(chan struct{}), elected: make(chan struct{}, 1),
	}
	s.life, s.cancel = context.WithCancel(noContext)
	if err := s.openPorts(s.life, cfg, ports.Member, o.Logger); err != nil {
		return nil, err
	}
	if err := s.openAudit(); err != nil {
		s.ports.Close()
		return nil, err
	}
	s.metrics = metrics.New(config.Version, s.store.Hub().Span, s.state)
	s.budget = s.newBudget()
	s.preparePeers(begin.Mark)
	s.lockout = &etcdLockout{snapDir: cfg.SnapDir, log: s.log}
	s.past = s.newPast()
	s.machine = machine.New(machine.Options{
		Store: s.store, Database: filepath.Join(cfg.SnapDir, datadir.Database), V3: s.databaseOptions(),
		Logger: s.log, Published: s.afterBatch, Checkpoint: s.equal.Checkpoint, Lockout: s.lockout,
		BesideEtcd3: s.beside.Live, Synced: begin.Mark.Applied, Audit: s.audit.log, V2ByDefault: !cfg.APIs.V2On,
	})
	s.peers.database = s.machine.Database()
	if err := s.startNode(begin); err != nil {
		s.equal.Close()
		s.audit.log.Close()
		s.ports.Close()
		return nil, errors.Join(err, s.machine.Database().Close())
	}
	o.opening()
	s.past.Open(s.machine.LastAtStart())
	s.shareWork.Go(func() { s.past.Run(s.life) })
	s.startGuard()
	s.startAudit()
	s.scheduleBackups()
	s.startTracing()
	api := s.api(o.SetLogLevel)
	s.ports.ServeClients(api, s.startV3(), s, s.budget, s.logs.Named(logAPI))
	s.ports.ServePeers(s.guardPeerPort(s.peerHandler()))
	s.settled = func() { o.settled(s.ports.ClientURLs(), s.first) }
	s.wg.Add(1)
	go s.housekeeping()
	s.shareWork.Go(s.reclaimRoom)
	s.shareWork.Go(s.resumeShares)
	s.shareWork.Go(s.keepComparing)
	s.wg.Go(s.callRoll)
	return s, nil
}

// preparePeers makes what deals with the other members. Nothing is connected yet.
func (s *server) preparePeers(mark *founding.Mark) {
	s.peers = newPeers(s.store, mark, s.log)
	s.equal, s.beside = s.newChecker(), s.newBeside()
	s.peers.beside, s.peers.awaitMembers = s.beside, awaitMembers(s.cfg)
	s.peers.metrics, s.peers.heartbeat = s.metrics, s.cfg.Heartbeat
	s.peers.equal, s.peers.maySend = s.equal, s.maySendSnapshot
	s.peers.certs, s.peers.transportLog = s.ports.PeerTLS(), s.logs.Named(logTransport)
}

// Drive implements ports.Batcher.
func (s *server) Drive() { s.node.Drive() }

// Brief reports whether the handler of a request does not wait: it writes while others do, and keys are served.
func (s *server) Brief(r *http.Request) bool {
	select {
	case <-s.open:
		return s.Crowded() && httpapi.IsWrite(r) && !s.slowToReserve(r)
	default:
		return false
	}
}

// startNode opens the data directory, starts the engine and connects it to the
// other members.
func (s *server) startNode(begin *bootstrap.Start) error {
	cfg := s.cfg
	s.resumeCollector = pauseCollector() // what v2 reads from the disk stays: there is nothing to collect
	defer s.wg.Go(s.resumeCollectorSoon)
	network := bootstrap.Network{
		Peers: peer.Client{HTTP: s.ports.PeerClient(joinTimeout)}, Etcd3: s.beside,
		Discovery: func() discovery.Service { return tokenOf(cfg, s.log) },
	}
	node, err := raft.Start(raft.Config{
		FS: host.FS(), DataDir: cfg.DataDir, WALDir: cfg.WALDir,
		Bootstrap: func() (raft.Bootstrap, error) { return begin.First(s.life, network) },
		BeforeForce: func(c recovery.Abandoned) error {
			_, restored := s.store.Members()
			return begin.CheckForce(s.life, network.Peers, c, restored())
		},
		ForceNewCluster: begin.ForceNewCluster(), TakeOver: machine.NewChecker,
		Restored: s.openDatabase, DatabaseIndex: v3.IndexOf, BeforeTakeOver: s.beforeTakeOver,
		DatabaseReaches: s.machine.Database().Applied,
		Heartbeat:       cfg.Heartbeat, Election: cfg.Election,
		Transport: s.peers, Snapshots: s.peers,
		Barrier: barrier, Barred: s.peers.barred, IsFence: machine.ChangesRules, Voting: s.voting(),
		SnapshotCount: cfg.SnapshotCount, MaxSnapshots: cfg.MaxSnapshots, MaxWALs: cfg.MaxWALs, Retire: s.past.Retire,
		Logger: s.logs.Named(logEngine), Observer: engineObserver{s.metrics, s.elected, &s.syncs, &s.v3.leader},
	}, s.machine)
	if err != nil {
		return err
	}
	if err := begin.Begun(s.ports); err != nil {
		return errors.Join(err, node.Close())
	}
	s.node = node
	s.rollCall = rollcall.New(begin, s, s.peers, s.greeter(), s.log)
	if s.first = begin.Empty; !s.first {
		notFirst("member", s.log)
	}
	if cfg.Discovery.URL != "" && !s.first {
		s.log.Warn(fmt.Sprintf("discovery token ignored since a cluster has already been initialized. Valid log found at %q", cfg.WALDir))
	}
	if !cfg.ForceNewCluster && (!cfg.SelfManaged() || s.first) {
		s.peers.Connect()
	}
	if s.transport, err = s.peers.start(node, cfg.AdvertisePeer, cfg.Election, begin.Joined); err != nil {
		return errors.Join(err, node.Close())
	}
	if err := s.equal.Start(compared{s}); err != nil {
		s.transport.Stop()
		return errors.Join(err, node.Close())
	}
	return nil
}

// drain is how long requests that are under way may take when the server stops.
const drain = 3 * time.Second

// Close implements Process. The order matters: the leadership is handed over while
// this member can still vouch for it; watches are ended, because nothing else
// would end them; the requests under way get their answers, which need the
// engine and its connections; then the engine writes its last word and lets go
// of the data directory.
func (s *server) Close() error {
	s.cancel()
	s.machine.Database().Stop() // or a full disk would hold up the steps below
	s.equal.Close()
	ctx, cancel := context.WithTimeout(noContext, drain+host.ExtraDrain())
	defer cancel()
	defer context.AfterFunc(ctx, s.budget.CutStreams)() // closing TLS would wait for each client
	s.handOver(ctx)
	s.store.StopWatches()
	s.v3.close()
	s.ports.ShutdownClients(ctx)
	s.shareWork.Wait()
	s.transport.Stop()
	s.ports.ShutdownPeers(ctx)
	covered := s.writeLastSnapshot()
	s.past.Close()
	err := errors.Join(s.node.Close(), s.machine.Database().Close())
	s.settleLockout(covered)
	s.audit.log.Close()
	s.ports.Close()
	s.wg.Wait()
	s.stopTracing()
	if err = s.why(err); err == nil {
		s.log.Info("stopped: everything that was acknowledged is on disk")
	}
	return err
}

// handOver gives the leadership away before a planned stop, so that the others
// need no election.
func (s *server) handOver(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Election)
	defer cancel()
	if err := s.node.HandOver(ctx); err != nil && !errors.Is(err, raft.ErrStopped) {
		s.log.Warn("the leadership was not handed over", zap.Error(err))
	}
}

// requestTimeout bounds a write or quorum read: 5 s and two election timeouts,
// as in the reference (docs/spec/cluster.md), unless --request-timeout says otherwise.
func (s *server) requestTimeout() time.Duration {
	if t := s.cfg.Limits.RequestTimeout; t > 0 {
		return t
	}
	return 5*time.Second + 2*s.cfg.Election
}

// Do proposes a write and waits until it has been applied here.
func (s *server) Do(ctx context.Context, c store.Command) (store.Result, error) {
	if share.BeginsSharing(&c) {
		return s.beginShare(ctx, c)
	}
	result, err := s.doOnce(ctx, c)
	if result.Err == share.ErrBusy {
		return s.doAfterShare(ctx, c)
	}
	return result, err
}

// doOnce is Do with exactly one entry.
func (s *server) doOnce(ctx context.Context, c store.Command) (store.Result, error) {
	release, err := s.reserveShared(&c)
	if err != nil {
		return store.Result{}, err
	}
	defer release()
	c.ID = s.node.NextID()
	s.expect(ctx, c.ID, c.Caller)
	began := time.Now()
	var t raft.Timing
	r, err := s.proposeAdmitted(ctx, c.AsOf, c.ID, c.Marshal(), &t)
	if err != nil {
		return store.Result{}, s.failure(err, began)
	}
	if p, ok := r.(machine.Provisional); ok {
		return s.confirm(ctx, p)
	}
	return r.(store.Result), nil
}

// confirm returns a provisional result once a snapshot covers it.
func (s *server) confirm(ctx context.Context, p machine.Provisional) (store.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, s.requestTimeout())
	defer cancel()
	began := time.Now()
	if err := s.node.AwaitSnapshot(ctx, p.Index); err != nil {
		return store.Result{}, s.failure(err, began)
	}
	return p.Result, nil
}

// DoThen sends a command through the log and calls then with what came of it. After an error it does not.
func (s *server) DoThen(c store.Command, then func(store.Result, httpapi.Timing, error)) error {
	release, err := s.reserveShared(&c)
	if err != nil {
		return err
	}
	c.ID = s.node.NextID()
	s.expect(noContext, c.ID, c.Caller)
	began := time.Now()
	data, asOf, caller := c.Marshal(), c.AsOf, c.Caller
	err = s.node.AsOf(asOf).ProposeThen(c.ID, data, s.requestTimeout(), func(r any, t raft.Timing, err error) {
		release()
		if errors.Is(err, raft.ErrOvertaken) {
			then(store.Result{}, httpapi.Timing{}, access.ErrOutdated)
			return
		}
		s.metrics.Proposed(time.Since(began), err)
		if err != nil {
			then(store.Result{}, httpapi.Timing{}, s.failure(err, began))
			return
		}
		if p, ok := r.(machine.Provisional); ok {
			s.wg.Go(func() { // one for each waiting connection at most
				result, err := s.confirm(noContext, p)
				then(result, httpapi.Timing(t), err)
			})
			return
		}
		if r.(store.Result).Err == share.ErrBusy {
			s.wg.Go(func() {
				again, _ := store.Unmarshal(data) // keeping c would cost each write an allocation
				again.AsOf, again.Caller = asOf, caller
				result, err := s.doAfterShare(noContext, again)
				then(result, httpapi.Timing(t), err)
			})
			return
		}
		then(r.(store.Result), httpapi.Timing(t), nil)
	})
	if err != nil {
		release()
		s.metrics.Proposed(time.Since(began), err)
		return s.failure(err, began)
	}
	return nil
}

// Crowded reports whether writes come several at a time.
func (s *server) Crowded() bool { return s.node.Crowded() }

// ReadBarrier waits until a read of the View is linearizable.
func (s *server) ReadBarrier(ctx context.Context) error {
	if s.node.Current() {
		return nil // and no time limit is made
	}
	ctx, cancel := context.WithTimeout(ctx, s.requestTimeout())
	defer cancel()
	began := time.Now()
	err := s.node.ReadIndex(ctx)
	s.metrics.ReadWaited(time.Since(began), err != nil && !errors.Is(err, context.Canceled))
	if err != nil {
		return s.failure(err, began)
	}
	return nil
}

// catchUp is ReadBarrier for a decision that can be made without a quorum, too. It gives up after
// an election timeout.
func (s *server) catchUp(ctx context.Context) {
	if s.Leader() == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Election)
	defer cancel()
	_ = s.node.ReadIndex(ctx)
}

// failure turns an error of the engine into the reference's answer (docs/spec/keys.md, sections 13 and 17). A
// request that never entered the log is 503: it may be repeated anywhere. An unknown outcome is 500.
func (s *server) failure(err error, began time.Time) error {
	const timedOut = "etcdserver: request timed out"
	switch {
	case errors.Is(err, raft.ErrStopped):
		return httpapi.ErrStopped
	case errors.Is(err, raft.ErrTooManyRequests):
		return &httpapi.Failure{Status: http.StatusServiceUnavailable, Cause: "etcdserver: too many requests"}
	case errors.Is(err, raft.ErrDiskFull):
		return &httpapi.Failure{Status: http.StatusServiceUnavailable, Cause: "etcdserver: no space left on the disk of the log: writes are refused, reads go on"}
	case errors.Is(err, raft.ErrTooLarge):
		return &httpapi.Failure{Status: http.StatusRequestEntityTooLarge, Cause: "etcdserver: request is too large"}
	case errors.Is(err, context.DeadlineExceeded):
		st := s.node.Status()
		if st.Leader == 0 || st.LeaderSince.After(began.Add(-s.cfg.Election)) {
			return &httpapi.Failure{Status: http.StatusInternalServerError, Cause: timedOut + ", possibly due to previous leader failure" + s.whyNoLeader()}
		}
		if st.OutOfTouch {
			return &httpapi.Failure{Status: http.StatusInternalServerError, Cause: timedOut + ", possibly due to connection lost"}
		}
		return &httpapi.Failure{Status: http.StatusInternalServerError, Cause: timedOut}
	default:
		return err // the client has left
	}
}

// awaitOpen waits until the log has been replayed and the members have been compared.
func (s *server) awaitOpen(ctx context.Context) error {
	select {
	case <-s.open:
		return nil
	default:
	}
	ctx, cancel := context.WithTimeout(ctx, s.requestTimeout())
	defer cancel()
	began := time.Now()
	select {
	case <-s.open:
		return nil
	case <-s.life.Done():
		return httpapi.ErrStopped
	case <-ctx.Done():
		return s.failure(ctx.Err(), began)
	}
}

// View is the published state.
func (s *server) View() *store.View { return s.store.View() }

// Watch registers a watcher.
func (s *server) Watch(targets []eventhistory.Target, stream bool, waitIndex uint64, wake func()) (*eventhistory.Watcher, error) {
	return s.store.Watch(targets, stream, waitIndex, wake)
}

// ClusterID is the cluster's ID.
func (s *server) ClusterID() uint64 { return s.node.Status().ClusterID }

// MemberID is this member's ID.
func (s *server) MemberID() uint64 { return s.node.Status().MemberID }

// Leader is the leader's ID, 0 if none is known.
func (s *server) Leader() uint64 { return s.node.Status().Leader }

// Healthy reports whether writes can be expected to succeed now: somebody leads,
// the log can grow, and this member has begun to serve keys and is not quarantined.
func (s *server) Healthy() bool {
	select {
	case <-s.open:
	default:
		return false
	}
	st := s.node.Status()
	return st.Leader != 0 && !st.DiskFull && !st.OutOfTouch && s.equal.Refusal() == nil
}

// barrier is what reads wait for in a cluster with etcd members: a SYNC at a time
// before every expiration, which all of them take and which changes nothing.
func barrier(id uint64) []byte {
	c := store.Command{ID: id, Method: store.MethodSync}
	return c.Marshal()
}
