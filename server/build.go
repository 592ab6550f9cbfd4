package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/httpapi"
	"pando/internal/api/ports"
	"pando/internal/backup/autobackup"
	"pando/internal/backup/offsite"
	"pando/internal/backup/past"
	"pando/internal/cluster/etcd3"
	"pando/internal/cluster/integrity/consistency"
	"pando/internal/cluster/integrity/fork"
	"pando/internal/cluster/integrity/repair"
	"pando/internal/cluster/integrity/scrub"
	"pando/internal/cluster/sites"
	"pando/internal/cluster/start/bootstrap"
	"pando/internal/cluster/start/enroll"
	"pando/internal/cluster/start/rollcall"
	"pando/internal/cluster/status"
	"pando/internal/host"
	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
	"pando/internal/logging"
	"pando/internal/member"
	"pando/internal/member/clock"
	"pando/internal/member/founding"
	"pando/internal/member/housekeeping"
	"pando/internal/member/machine"
	"pando/internal/member/membership"
	"pando/internal/member/outcome"
	"pando/internal/member/peerconn"
	"pando/internal/member/v3gate"
	"pando/internal/monitoring/audit"
	"pando/internal/monitoring/metrics"
	"pando/internal/monitoring/tracing"
	"pando/internal/network/peer"
	"pando/internal/security/access"
	"pando/internal/security/auth"
	"pando/internal/security/budget"
	"pando/internal/security/policy"
	"pando/internal/security/traffic"
	"pando/internal/wait"
	"pando/raft"
	"pando/store"
	"pando/store/quota"
)

// parts are those of a member. Each step of startMember sets its group, and uses the ones above.
type parts struct {
	*process
	begin *bootstrap.Start
	cfg   *config.Config

	// Set by prepare.
	tracer  *tracing.Tracer // nil without traces
	checker *consistency.Checker
	clock   *clock.Clock
	member  *member.Member
	links   *peerconn.Links
	peers   *peerconn.Port
	etcds   *etcd3.Etcd3
	past    *past.Past
	offsite *offsite.Writer // nil without --backup-url

	eventBytes int64       // the usual bound of v2's past events; see fitEvents
	connecting atomic.Bool // see awaitConnection

	// Set by connect.
	core     core
	gate     *v3gate.Gate
	forks    *fork.Detector
	rollCall *rollcall.Monitor
	earlier  *rollcall.EarlierClusterWatch

	// Set by buildGuard.
	auth         *auth.Service
	guard        *access.Guard
	restrictions *etcd3.Restrictions
	budget       *budget.Budget
	clients      *traffic.Table

	// Set by buildFeatures.
	v3         v3Server        // nil without the v3 API
	enrollment *enroll.Service // nil unless the member is self-managed
	policy     *policy.Service
	migration  *etcd3.Migration
	history    *audit.Cluster
	status     *status.Reporter
	repairs    repair.SelfRepair
}

// core is a member that can also change the membership.
type core struct {
	*member.Member
	*membership.Changes
}

// startMember returns when the ports are served. Requests for keys wait for open (open.go); those for the
// version, the health and the members are answered at once.
func startMember(begin *bootstrap.Start, o Options) (Process, error) {
	bound, err := newProcess(begin.Config, ports.Member, o)
	if err != nil {
		return nil, err
	}
	p := &parts{process: bound, begin: begin, cfg: begin.Config}
	for _, step := range []func() error{p.prepare, p.openLog, p.connect} {
		if err := step(); err != nil {
			return p.abort(err)
		}
	}
	p.buildGuard()
	if err := p.restrictions.OverruleWaivers(); err != nil {
		return p.abort(err)
	}
	o.Opening()
	p.buildFeatures()
	p.serve()
	return p, nil
}

// prepare builds the member, and the features that its log calls. No data is touched.
func (p *parts) prepare() error {
	cfg := p.cfg
	p.lastWords("stopped: everything that was acknowledged is on disk")
	p.startTracing()
	p.onClose(p.ports.Close) // handlers may wait for the log, so this comes after its end
	p.onClose(func() { p.options.warnings.StopSaving(context.Cause(p.failed)) })
	records, err := audit.New(audit.Options{
		FS: host.FS(), Dir: datadir.InMember(cfg.DataDir, datadir.Audit), Size: cfg.Audit.Size,
		Stream: cfg.Audit.Log, Member: cfg.Name, Now: host.Now, Logger: p.log,
	})
	if err != nil {
		return err
	}
	p.onClose(records.Close)
	p.checker = consistency.New(consistency.Options{
		AtStart: cfg.Compare.AtStart, Every: cfg.Compare.Every, Election: cfg.Election,
		DataDir: cfg.DataDir, Forget: cfg.ForceNewCluster, Logger: p.log,
		Damage: func() error { return p.member.Database().Damage() },
	})
	p.eventBytes = cmp.Or(cfg.Limits.EventBytes, defaultEventBytes(cfg.WALDir))
	p.clock = clock.New(p.life)
	tree := store.New(store.Options{HistorySize: cfg.EventHistory, HistoryBytes: p.eventBytes, Now: p.clock.Now})
	account := quota.NewAccount(tree, host.ReadLimits().Memory)
	p.member = member.New(p.life, member.Options{
		Config: cfg, Store: tree, Audit: records, Verdict: p.checker, Log: p.log, Account: account,
		Quota:     quota.New(account, cfg.Limits.QuotaV2, host.ProcessMemoryLimit(), p.log),
		Metrics:   metrics.New(config.Version, tree.Hub().Span, func() metrics.State { return p.status.State() }), // for scrapes
		Connected: func(id uint64) bool { return p.links.Active(id) },
	})
	p.links = peerconn.New(p.member, p.begin.Mark)
	p.peers = peerconn.NewPort(p.life, p.links)
	p.onClose(p.peers.Wait)

	client := p.peerClient(cfg)
	kept := client.HTTP.Transport.(*http.Transport)
	kept.DisableKeepAlives, kept.MaxIdleConnsPerHost, kept.IdleConnTimeout = false, 8, 3*time.Second
	p.onClose(kept.CloseIdleConnections)
	p.etcds = etcd3.New(etcd3.Options{
		Cluster: p.member.Compat, Member: p.member, Client: client, Ready: p.member.Guarded(),
		Joining: cfg.JoinExisting, LeaseCheckpoints: cfg.V3.LeaseCheckpoints, Logger: p.log,
	})
	p.past = past.New(p.member, past.Options{
		FS: host.FS(), SnapDir: cfg.SnapDir, WALDir: cfg.WALDir, Keep: cfg.Undo.Time, Bytes: cfg.Undo.Bytes,
		Now: host.Now, Peers: p.peers, Election: cfg.Election, Logger: p.log,
	})
	p.prepareOffsite()
	return nil
}

func (p *parts) prepareOffsite() {
	if p.begin.Bucket == nil {
		return
	}
	o := offsite.Options{
		Offsite: p.cfg.Offsite, Bucket: p.begin.Bucket, Member: p.member, Checker: p.checker,
		Mark: p.begin.Mark.String, ReadLog: p.past.ReadLog, Scratch: datadir.InMember(p.cfg.DataDir), Logger: p.log,
	}
	if p.begin.Identity != nil {
		o.CA = p.begin.Identity.Dir
	}
	p.offsite = offsite.NewWriter(o)
}

// startTracing starts traces if they are asked for. A member serves without them rather than not at all.
func (p *parts) startTracing() {
	t := p.cfg.Tracing
	if !t.On {
		return
	}
	var err error
	p.tracer, err = tracing.New(tracing.Options{
		Address: t.Address, TLS: t.TLS, PerMillion: t.PerMillion,
		Service: t.Service, Instance: cmp.Or(t.Instance, p.cfg.Name), Version: config.Version, Logger: p.log,
	})
	if err != nil {
		p.log.Error("no traces are sent: check --distributed-tracing-address", zap.Error(err))
		return
	}
	p.onClose(p.tracer.Close)
	p.log.Info("sending traces", zap.String("collector", t.Address), zap.Int("per million", t.PerMillion))
}

// openLog opens the data directory, and begins to replay the log. It has every hook by which the
// core calls a feature.
func (p *parts) openLog() error {
	state := machine.Options{
		V3: p.databaseOptions(), Checkpoint: p.checker.Checkpoint, Synced: p.begin.Mark.Applied,
		Published: func() {
			p.fitEvents()
			p.links.Update()
			p.past.Published()
			if p.offsite != nil {
				p.offsite.Published()
			}
		},
	}
	patient := peer.Client{HTTP: p.ports.PeerClient(joinTimeout), Election: p.cfg.Election}
	others := bootstrap.Network{Peers: patient, Etcd3: p.etcds}
	engine := p.begin.Hooks(others, p.member.Store)
	engine.Transport, engine.Snapshots, engine.Retire = p.links, p.links, p.past.Retire
	engine.ForHistory = p.member.Account.ForHistory
	engine.Replacing = func(applied, term uint64) { p.forks.SetAside(applied, term) }
	engine.Cautious, engine.CaughtUpBefore, engine.Connecting = p.cfg.Repair, p.caughtUpBefore, p.connecting.Load
	if p.begin.MayHaveLostData() {
		engine.Opposes = p.links.Opposes
	}
	p.connecting.Store(p.cfg.SelfManaged())
	engine.Logger, engine.Roster = p.options.Logger.Named(logEngine), roster{p}
	if err := p.member.Start(state, engine); err != nil {
		return err
	}
	p.onClose(func() {
		p.checker.Close() // it may hold a view of the database
		p.check(p.member.Close())
	})
	p.log.Info(fmt.Sprintf("this is member %s (%x) of cluster %x", p.cfg.Name, p.member.MemberID(), p.member.ClusterID()))
	p.begin.LastEntry = p.member.Machine.LastAtStart()
	return p.begin.LogOpened(p.member.Node, p.ports)
}

// defaultEventBytes bounds v2's event history by the memory, and by the log's disk. Snapshots wait for a heavy
// history, so the log grows to three times its size, and a full disk would refuse the entries that shorten the log.
func defaultEventBytes(walDir string) int64 {
	return min(host.ProcessMemoryLimit().Events(), max(fsys.Size(walDir)/16, host.MinEvents))
}

// fitEvents lets v2's past events give way to the keys, unless the operator has set their bound.
func (p *parts) fitEvents() {
	account := p.member.Account
	account.Recount()
	if p.cfg.Limits.EventBytes == 0 {
		p.member.Store.Hub().SetMaxBytes(account.ForHistory(p.eventBytes))
	}
}

// connect starts the transport.
func (p *parts) connect() error {
	p.core = core{p.member, membership.NewChanges(p.member, p.peers, p.etcds)}
	p.gate = v3gate.New(p.life, p.member, p.peers)
	p.rollCall = rollcall.New(p.begin, p.core, p.links, p.peerClient(p.cfg), p.log)
	p.earlier = rollcall.NewEarlierClusterWatch(p.begin, p.core, p.links.Strangers(), p.peerClient(p.cfg), p.log)
	if !p.begin.Isolated() {
		p.links.Connect()
	}
	p.forks = fork.New(fork.Options{
		FS: host.FS(), Database: p.member.Database(), DataDir: p.cfg.DataDir, WALDir: p.cfg.WALDir,
		Peers: p.peers, Patience: p.cfg.Election / 2, Stop: p.fail, Log: p.log,
	})
	p.run(p.forks.Run)
	err := p.links.Start(peerconn.Options{
		Network: p.options.Network, Failure: p.failureForPeers, Checked: p.rollCall.Checked(),
		TLS: p.ports.PeerTLS(), Joined: p.begin.Joined, Etcd3: p.etcds, Checker: p.checker, Forks: p.forks,
		Vetoes: []peerconn.Veto{p.checker, p.gate, p.etcds}, Log: p.options.Logger.Named(logTransport),
	})
	if err != nil {
		return err
	}
	if err := p.checker.Start(p.member, p.peers); err != nil {
		p.links.Stop()
		return err
	}
	p.onClose(func() { // once no more entries arrive, the last of them are recorded
		p.links.Stop()
		p.ports.ShutdownPeers(p.drain)
		p.member.WriteLastSnapshot()
		p.past.Close()
	})
	return nil
}

// failureForPeers returns the error that stops this member, without its advice. It returns "" if
// the member was told to stop, was removed, or is about to start again by itself.
func (p *parts) failureForPeers() string {
	err := context.Cause(p.failed)
	ordered := err == nil || errors.Is(err, context.Canceled) || errors.Is(err, raft.ErrRemoved)
	restarts := errors.Is(err, bootstrap.ErrDisksChanged) || (p.cfg.Repair && repair.CauseOf(err) != "")
	if ordered || restarts {
		return ""
	}
	finding, _ := logging.SplitAdvice(err.Error())
	return finding
}

// buildGuard builds what decides who may do what, and how much.
func (p *parts) buildGuard() {
	cfg, m := p.cfg, p.member
	p.auth = auth.NewService(m, p.log)
	o := access.Options{
		Member: m, Log: m, Cluster: m.Compat, V2: p.auth, V3: m.Database().Users(), StartTTL: p.clock.Await,
		V2On: cfg.APIs.V2On, V2Off: cfg.APIs.V2Off, IgnoreCertificates: !cfg.ClientTLS.ClientCertAuth,
		ClientCAAlone: cfg.ClientTLS.CAAlone(), PeerCAAlone: cfg.PeerTLS.CAAlone(), PeerAddresses: cfg.PeerTLS.ComparesAddresses(),
		ClientWaived: cfg.ClientTLS.Waived, PeerWaived: cfg.PeerTLS.Waived,
	}
	if cfg.SelfManaged() {
		o.Vouches = new(enroll.Generations).Vouches
	}
	p.guard = access.New(o)
	p.restrictions = &etcd3.Restrictions{
		Guard: p.guard, Member: m, Cluster: m.Compat, Config: cfg, TakenOver: bootstrap.WasTakenOver(cfg), Log: p.log,
	}
	limits := budgetOptions(cfg, p.log)
	limits.Data, limits.Heap, limits.AwaitCollection = m.Database().Size, budget.LiveHeap, m.AwaitCollection
	p.budget = budget.New(limits)
	m.Metrics.ShowBudget(p.budget)
	p.clients = traffic.NewTable()
	p.run(p.clients.Run)
}

// budgetOptions returns the limits for the clients of a member or a proxy.
func budgetOptions(cfg *config.Config, log *zap.Logger) budget.Options {
	return budget.Options{
		Process: debug.SetMemoryLimit(-1), // only reads it
		Memory:  cfg.Limits.ClientMemory, Streams: cfg.Limits.AllStreams, Watchers: cfg.Limits.Watchers,
		Logger: log,
	}
}

// buildFeatures builds and runs the features. Each adds its own routes to p.peers.
func (p *parts) buildFeatures() {
	cfg, m, identity := p.cfg, p.member, p.begin.Identity
	p.clock.Start(clock.Options{Member: m, Store: m.Store, Peers: p.peers, Connected: p.links.Active, Log: p.log})
	p.run(p.clock.Run)

	p.past.Open(m.Machine.LastAtStart())
	p.run(p.past.Run)

	m.Audit.Start(m.MemberID())
	p.history = audit.NewCluster(m, p.guard, p.peers, m.Audit, p.clients)
	p.history.Own = audit.WarningSource{List: p.options.warnings, Name: cfg.Name, Forming: p.forming}
	p.run(p.saveWarnings)

	p.buildV3()
	p.buildPolicy()
	p.run(func(ctx context.Context) { housekeeping.TendShares(ctx, m) })
	p.run(func(ctx context.Context) { housekeeping.DateLogins(ctx, m) })

	scrubber := scrub.New(m, p.checker.DamageChanged, p.diskHasReturned)
	p.run(func(ctx context.Context) { p.check(scrubber.Run(ctx)) })

	p.run(func(ctx context.Context) { p.check(p.etcds.AwaitFirstLeader(ctx)) })
	p.migration = etcd3.NewMigration(p.etcds, m)
	p.run(func(ctx context.Context) { p.check(p.migration.Run(ctx, cfg.Compare.Every)) })

	if identity != nil {
		p.enrollment = enroll.NewService(enroll.Options{
			Member: p.core, Identity: identity, Guard: p.guard, Audit: m.Audit, V2: p.auth, V3: p.v3.OwnUsers(),
			Policy: p.policy, Logger: p.log,
		})
		p.auth.Dismiss = p.enrollment.Dismiss
		p.run(identity.KeepRenewing)
	}

	p.buildRepairs()
	var backups *autobackup.Schedule
	if b := cfg.Backups; b.Dir != "" {
		backups = autobackup.New(autobackup.Options{
			Dir: b.Dir, Every: b.Every, Keep: b.Keep, Name: cfg.Name, DataDir: cfg.DataDir, WALDir: cfg.WALDir, Logger: p.log,
		}, m, p.checker)
		p.run(backups.Run)
	}
	if p.offsite != nil { // it outlasts the last request, so that a stop uploads every write
		serving, stop := context.WithCancel(context.Background())
		p.run(func(context.Context) { p.offsite.Run(serving) })
		p.onClose(stop)
	}

	p.status = status.New(status.Sources{
		Member: m, Links: p.links, Peers: p.peers, Gate: p.gate, Guard: p.guard, Checker: p.checker,
		Backups: backups, Offsite: p.offsite, Identity: identity, V3: p.v3, Clock: p.clock,
		Ports: p.ports, Files: scrubber.Findings, Budget: p.budget, Users: p.auth, EarlierCluster: p.earlier.EarlierCluster,
	})
	p.run(p.status.LogMismatch)
	p.run(sites.NewAvoider(m, p.status).Run)
}

// saveWarnings waits for the replay, because a start that fails until then must change no file.
func (p *parts) saveWarnings(ctx context.Context) {
	if wait.For(ctx, p.member.Replayed()) {
		p.options.warnings.StartSaving(p.begin.FS(), datadir.InMember(p.cfg.DataDir, datadir.Warnings), p.log)
	}
}

// forming reports whether the member has no data, and still waits for its first leader.
func (p *parts) forming() bool {
	m := p.member
	return wait.Closed(m.Replayed()) && m.Leader() == 0 && !founding.HadLeader(m.View())
}

// buildRepairs lets other members be repaired and, with --repair, this one.
func (p *parts) buildRepairs() {
	p.repairs = repair.SelfRepair{Pause: p.cfg.Heartbeat, Service: repair.NewService(repair.Options{
		Member: p.core, Checker: p.checker, Journal: p.begin.Journal, Mark: p.begin.Mark,
		Client: p.peerClient(p.cfg), Log: p.log,
	})}
	if p.enrollment != nil {
		p.repairs.CheckDestination = p.enrollment.CheckDestination
	}
	p.run(func(ctx context.Context) { p.repairs.ReportStalemate(ctx, 5*p.cfg.Election) })
	p.member.Metrics.ShowRepairs(p.begin.Journal.Counts)
	if p.cfg.Repair {
		p.run(p.repairs.NoteMembers)
		p.run(func(ctx context.Context) { p.check(p.repairs.AwaitQuarantine(ctx, p.begin.Applicant)) })
	}
}

// serve answers on the ports, and begins to open the member for keys.
func (p *parts) serve() {
	p.ports.Enforce(p.restrictions, p.enrollment)
	p.member.Metrics.ShowCertificates(p.ports.ReviewCertificates)
	p.member.Metrics.ShowRefusedConnections(p.ports.RefusedConnections)
	p.ports.ServeClients(p.v2API(), p.v3, p.member, p.budget, p.options.Logger.Named(logAPI))

	routes := p.peers.Handler(p.rollCall, httpapi.NewPeer(p.core, host.Now))
	routes.Handle(repair.Path, p.repairs)
	peers := p.etcds.Routes(p.member, p.core, p.v3, routes)
	if p.enrollment != nil {
		peers = p.enrollment.GuardPeerPort(peers)
	}
	p.ports.ServePeers(peers)

	p.run(func(ctx context.Context) { p.check(p.rollCall.Run(ctx)) })
	p.run(func(ctx context.Context) { p.check(p.earlier.Run(ctx)) })
	p.run(p.rollCall.SettleMark)
	p.run(p.rollCall.GreetUnknown)
	p.run(p.links.ReportAbsences)
	p.run(p.awaitConnection)
	p.run(p.announceStart)
	p.run(p.member.SettleMemberList)
	p.run(p.recheckWatches)
	p.run(p.watchEngine)
	p.run(p.watchDisks)
	p.run(func(ctx context.Context) { p.check(p.open(ctx)) })
	p.onClose(p.stopServing)
}

// stopServing begins a stop. The leadership is handed over while this member can still vouch for it.
// Watches are ended, because nothing else would end them. The requests under way get their answers,
// for which the log and its connections are still there.
func (p *parts) stopServing() {
	context.AfterFunc(p.drain, p.budget.CutStreams) // closing TLS would wait for each client
	p.member.Database().Stop()                      // or a full disk would hold up the steps below
	p.checker.Close()                               // the end of a quarantine would let watches begin again
	successor := sites.Successor(p.drain, p.member, p.status)
	if err := p.member.Resign(p.drain, successor); err != nil && !errors.Is(err, outcome.ErrStopped) {
		p.log.Info("no member has taken the leadership over: the others will elect a leader", zap.Error(err))
	}
	p.member.Store.StopWatches()
	if p.v3 != nil {
		defer p.v3.Close() // requests in JSON need it until they are answered
		var calls sync.WaitGroup
		defer calls.Wait()
		calls.Go(func() { p.v3.Drain(p.drain) })
	}
	p.ports.ShutdownClients(p.drain)
}
