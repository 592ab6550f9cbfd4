package bootstrap

import (
	"context"
	"fmt"

	"go.uber.org/zap"

	"pando/config"
	"pando/fsys"
	"pando/internal/cluster/enroll"
	"pando/internal/cluster/founding"
	"pando/internal/cluster/repair"
	"pando/internal/host/datadir"
	"pando/raft"
	"pando/raft/recovery"
	"pando/store"
)

// Machine is what a start needs of the machine that it runs on.
type Machine struct {
	Disk fsys.FS
	// Hosts and CanServe are those of enroll.Start.
	Hosts    func() []string
	CanServe func() error
	// NoRepair is why the peers have just let an empty member begin as without --repair, or "".
	NoRepair string
}

// Start is a member or a proxy that is starting. The goroutine that starts it owns the Start, which
// is read only after Begun.
type Start struct {
	// Config lacks --force-new-cluster if that has acted before.
	Config *config.Config
	// Owner is datadir.MemberData or datadir.ProxyData, or datadir.Foreign if the directory has neither.
	Owner    datadir.Kind
	Identity *enroll.Identity // nil unless the member is self-managed
	Mark     *founding.Mark
	Journal  *repair.Journal
	// Empty says that the log had no entry.
	Empty bool
	// LastEntry is the index at which the log ended when it was opened.
	LastEntry uint64
	// Joined are the other members, as a member that has not caught up was told.
	Joined []store.Member

	disk      fsys.FS
	log       *zap.Logger
	mounts    [2]string       // of the log and the snapshots, before anything was read
	forceFlag bool            // the settings have --force-new-cluster
	noRepair  string          // see Machine
	founds    bool            // it makes the log of a new cluster
	initial   []config.Member // by the settings, or by DNS
}

// Prepare does what has to come before ports are bound and the log is opened. It may wait minutes
// for the cluster of a token. After an error, only Applicant may be called.
func Prepare(ctx context.Context, cfg *config.Config, m Machine, log *zap.Logger) (s *Start, err error) {
	s = &Start{mounts: mountsOf(cfg), Config: forceOnce(cfg, log), disk: m.Disk, log: log, forceFlag: cfg.ForceNewCluster}
	s.noRepair, s.initial, s.Journal = m.NoRepair, cfg.InitialCluster, repair.OpenJournal(m.Disk, cfg)
	dirs := recovery.Config{FS: m.Disk, DataDir: cfg.DataDir, WALDir: cfg.WALDir, Logger: zap.NewNop()}
	if err = recovery.CheckMount(dirs); err != nil {
		return s, err
	}
	if err = s.Journal.Resume(); err != nil {
		return s, err
	}
	s.Mark = founding.Load(m.Disk, cfg.DataDir, log)
	if s.Owner, err = owner(cfg.DataDir, log); err != nil {
		return s, err
	}
	if cfg.SelfManaged() {
		err = s.enroll(ctx, enroll.Start{Config: s.Config, Hosts: m.Hosts, CanServe: m.CanServe, Logger: log})
	}
	if err == nil {
		err = s.becomeRestored(ctx)
	}
	if err == nil && !s.IsProxy() {
		err = refuseV2InV3(cfg)
	}
	if d := cfg.Discovery; err == nil && s.Owner == datadir.ProxyData {
		if s.logResume("proxy"); d.URL+d.SRV != "" {
			log.Warn("discovery ignored since the proxy has already been initialized", zap.String("token", config.Redacted(d.URL)), zap.String("domain", d.SRV))
		}
	}
	if err == nil {
		err = s.condemned()
	}
	return s, err
}

// IsProxy reports whether the directory belongs to a proxy or, if it is empty, the flags ask for one.
func (s *Start) IsProxy() bool {
	return s.Owner == datadir.ProxyData || s.Owner != datadir.MemberData && s.Config.ProxyMode
}

// logResume says, in etcd's words, that the directory had data of a member or a proxy.
func (s *Start) logResume(who string) {
	s.log.Info("the server is already initialized as " + who + " before, starting as etcd " + who + "...")
}

// enroll gives a self-managed member its CA, its place and its certificates.
func (s *Start) enroll(ctx context.Context, o enroll.Start) (err error) {
	defer func() { err = fsys.Advise(s.disk, err, s.Config.DataDir) }()
	if s.Identity, err = enroll.Open(o); err != nil {
		return err
	}
	f := s.Facts()
	switch d := s.decide(f); {
	case d.Action == Repair, f.Successor && d.Action == Join: // First goes on with these
		err = s.Identity.Resume()
	case f.Holds != Data && f.Damaged != nil: // a member with data writes its state anew
		err = f.Damaged
	case d.Action == Refuse:
		err = d.Err()
	case d.Action == Resume, d.Action == Wait: // for the peers, which it can ask once its log is open
		err = s.Identity.Resume()
	case d.Action == Join:
		err = s.joinByToken(ctx)
	default:
		err = s.Identity.Found()
	}
	if err != nil {
		return err
	}
	return s.Identity.Certify()
}

// joinByToken goes on as a repair if the member takes the place of one that has lost its disk.
func (s *Start) joinByToken(ctx context.Context) error {
	if err := s.WhileUnchanged(ctx, s.Identity.Join); err != nil {
		return err
	}
	s.noRepair, s.Journal = "the member has joined with its token", repair.OpenJournal(s.disk, s.Config)
	if p := s.Identity.Place(); p.Replaces != 0 {
		return s.Journal.Accept(&repair.Place{Cluster: p.ClusterID, Old: p.Replaces, New: p.MemberID}, repair.Empty)
	}
	return nil
}

// decide is Decide, and logs the warning.
func (s *Start) decide(f Facts) Decision {
	d := Decide(f)
	if d.Warning != "" {
		s.log.Warn(d.Warning)
	}
	return d
}

// Hooks returns the engine's hooks for opening the log. tree is the state that it restores.
func (s *Start) Hooks(ctx context.Context, n Network, tree *store.Store) raft.Config {
	return raft.Config{
		Bootstrap:       func() (raft.Bootstrap, error) { return s.First(ctx, n) },
		BeforeTakeOver:  func(database string) error { return s.beforeTakeOver(ctx, n, database) },
		ForceNewCluster: s.ForceNewCluster(),
		BeforeForce: func(c recovery.Abandoned) error {
			_, restored := tree.Members()
			return s.CheckForce(ctx, n.Peers, c, restored())
		},
	}
}

// Isolated reports whether the member must not talk to the others before a roll call: it may be a
// twin, or --force-new-cluster may be about to drop them.
func (s *Start) Isolated() bool {
	return s.Config.ForceNewCluster || s.Config.SelfManaged() && !s.Empty
}

// Begun records that the member has an open log. It comes before the member talks to others. A
// joiner listens to the members that it was told of, at each start until it has caught up.
func (s *Start) Begun(node *raft.Node, ports enroll.Ports) error {
	if s.founds && s.Journal.Notes().Blank != "" {
		select { // a crash before the first entries are durable must leave the directory blank
		case <-node.Replayed():
		case <-node.Done():
			return node.Err()
		}
	}
	if err := s.Journal.Begin(node.Status().ClusterID, node.Status().MemberID); err != nil {
		return err
	}
	if place := s.Journal.Notes().Place; place != nil {
		for _, m := range place.Others {
			s.Joined = append(s.Joined, store.Member{ID: m.ID, PeerURLs: m.PeerURLs})
		}
	}
	s.noteForce()
	if cfg := s.Config; !s.Empty {
		if s.logResume("member"); cfg.Discovery.URL != "" {
			s.log.Warn(fmt.Sprintf("discovery token ignored since a cluster has already been initialized. Valid log found at %q", cfg.WALDir))
		}
	}
	if s.Identity == nil {
		return nil
	}
	if place := s.Identity.Place(); place != nil {
		for _, m := range place.Others {
			s.Joined = append(s.Joined, store.Member{ID: m.ID, PeerURLs: m.URLs})
		}
	}
	return s.Identity.Begin(ports)
}
