package bootstrap

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"

	"pando/config"
	"pando/internal/cluster/etcd3"
	"pando/internal/cluster/start/discovery"
	"pando/internal/network/peer"
	"pando/raft"
	"pando/raft/recovery"
)

// Network is how a member without a log finds its cluster.
type Network struct {
	Peers peer.Client
	Etcd3 *etcd3.Etcd3
}

// First finds the IDs for a log that has no entry. It is raft.Config.Bootstrap.
func (s *Start) First(ctx context.Context, n Network) (boot recovery.Bootstrap, err error) {
	s.Empty = true
	if d := s.look(); s.Config.SelfManaged() || d.successor {
		boot, err = s.byPlace(d)
	} else {
		boot, err = s.byEtcdFlags(ctx, n)
	}
	if err := cmp.Or(ctx.Err(), s.CheckMounts(), err); err != nil {
		return recovery.Bootstrap{}, err
	}
	s.founds = len(boot.Members) > 0
	if s.founds {
		s.warnOfOtherData()
	} else {
		s.log.Info("joining cluster " + raft.FormatID(boot.ClusterID))
	}
	return boot, s.Mark.Reset(len(boot.Members) == 1 && !s.Config.ForceNewCluster)
}

// byPlace takes the IDs from a repair or a join. Without either, --init makes random ones.
func (s *Start) byPlace(d directory) (recovery.Bootstrap, error) {
	if err := cmp.Or(d.checkEmpty(), d.checkLostLog()); err != nil {
		return recovery.Bootstrap{}, err
	}
	if place := s.place(); d.successor || d.Admitted {
		return recovery.Bootstrap{MemberID: place.New, ClusterID: place.Cluster}, nil
	}
	boot := newCluster(s.Config, rand.Text())
	return boot, s.mayFound(boot, "")
}

// checkLostLog refuses a self-managed member that has lost a log, and so may have promised what it
// no longer knows. A log that a crash has left without entries is not lost.
func (d directory) checkLostLog() error {
	// A joiner may have parts of its first snapshot. Any other member with such files has had entries.
	cutShort := d.logFiles && (d.Admitted || !d.snapFiles)
	hasNoPlace := d.cfg.Enrollment.Join != "" && !d.Admitted
	if (d.Begun && !cutShort || hasNoPlace) && !d.successor {
		return fmt.Errorf("this member's log is missing from %s. If it is lost and the cluster still "+
			"runs, run `pando rejoin`", d.cfg.WALDir)
	}
	return nil
}

// byEtcdFlags takes the silence of the other members for consent to a new cluster, as etcd's scripts
// expect. Package founding protects the data of a silent member.
func (s *Start) byEtcdFlags(ctx context.Context, n Network) (boot recovery.Bootstrap, err error) {
	cfg, err := s.initialCluster(ctx)
	if err != nil {
		return boot, err
	}
	if cfg.Discovery.URL == "" { // that service lets no member register twice
		s.initial = othersURLs(cfg)
	}
	if err := s.look().checkEmpty(); err != nil {
		return boot, err
	}
	if s.Config.JoinExisting {
		return s.joinExisting(ctx, n, cfg)
	}
	boot = newCluster(cfg, cfg.Token)
	replies := slices.Collect(peer.All(ctx, n.Peers.Limit(probeTimeout), slices.Concat(s.initial...), n.Peers.Members))
	switch ran, addedAgain := earlierLife(boot, cfg.AdvertisePeer, replies); {
	case addedAgain: // first, because a member that lags may still list the old ID
		s.log.Info("this member was removed and added again: joining as with --initial-cluster-state existing")
		return s.joinExisting(ctx, n, cfg)
	case ran != 0:
		return boot, fmt.Errorf("member %x has already been bootstrapped: its data directory is gone, "+
			"but the others know it. Remove it from the cluster, add it again, and start it with "+
			"--initial-cluster-state existing. %s", ran, repairAdvice(s.noRepair, "--repair does all that"))
	}
	if err := cfg.CheckFounding(); err != nil && !slices.ContainsFunc(replies, hasBegun) {
		return boot, err
	}
	boot, err = s.unlessBackedUp(ctx, n, cfg, boot)
	if err != nil || len(boot.Members) == 0 { // without members, it joins a restored cluster
		return boot, err
	}
	return boot, s.mayFound(boot, rivalAmong(cfg.InitialCluster, boot.ClusterID, replies))
}

// hasBegun reports whether a peer's cluster has served already, so that this member is merely late.
func hasBegun(r peer.Reply) bool {
	return slices.ContainsFunc(r.Members, func(m peer.Member) bool { return len(m.ClientURLs) > 0 })
}

// earlierLife looks in the peers' lists for a member that is about to bootstrap a cluster. ran is the
// ID under which it has run. addedAgain says that its cluster waits for it under a new ID.
func earlierLife(self recovery.Bootstrap, urls []string, replies []peer.Reply) (ran uint64, addedAgain bool) {
	for _, r := range replies {
		for _, m := range r.Members {
			sameURLs := r.Cluster == self.ClusterID && m.IsAt(urls)
			switch sameID := m.ID == self.MemberID; {
			case (sameID || sameURLs) && len(m.ClientURLs) > 0:
				ran = m.ID
			case !sameID && sameURLs && !m.Started():
				addedAgain = true
			}
		}
	}
	return ran, addedAgain
}

// initialCluster returns the configuration with the members that DNS or a discovery service names.
func (s *Start) initialCluster(ctx context.Context) (*config.Config, error) {
	cfg := s.Config
	if d := cfg.Discovery; d.SRV != "" {
		domain := discovery.DNS{Domain: d.SRV, Suffix: d.SRVName, Founding: !cfg.JoinExisting, Logger: s.log}
		members, err := domain.Members(ctx, cfg.Name, cfg.AdvertisePeer)
		if err == nil {
			cfg, err = cfg.FromDNS(members)
		}
		if err != nil {
			return nil, err
		}
	}
	if err := cfg.CheckBootstrap(ctx); err != nil || cfg.Discovery.URL == "" {
		return cfg, err
	}
	if err := cmp.Or(cfg.CheckFounding(), s.mayRegister()); err != nil { // a later refusal would use up the member's registration
		return nil, err
	}
	members, err := Discovery(cfg, s.network, s.log).Join(ctx, config.MemberID(cfg.AdvertisePeer, cfg.Token), cfg.Name, cfg.AdvertisePeer)
	if err != nil {
		return nil, err
	}
	return cfg.Discovered(members)
}

// newCluster makes the IDs and the initial members out of the flags.
func newCluster(cfg *config.Config, token string) recovery.Bootstrap {
	var b recovery.Bootstrap
	var ids []uint64
	for _, m := range cfg.InitialCluster {
		id := config.MemberID(m.PeerURLs, token)
		if m.Name == cfg.Name {
			b.MemberID = id
		}
		ids = append(ids, id)
		b.Members = append(b.Members, recovery.Member{ID: id, Context: config.MemberContext(id, m.Name, m.PeerURLs)})
	}
	b.ClusterID = config.ClusterID(ids)
	return b
}
