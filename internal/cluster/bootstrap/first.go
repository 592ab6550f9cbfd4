package bootstrap

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"

	"pando/config"
	"pando/discovery"
	"pando/internal/cluster/etcd3"
	"pando/internal/cluster/peer"
	"pando/raft"
	"pando/store"
)

// Network is how a member without a log finds its cluster.
type Network struct {
	Peers peer.Client
	Etcd3 *etcd3.Etcd3
}

// First finds the IDs for a log that has no entry. It is raft.Config.Bootstrap.
func (s *Start) First(ctx context.Context, n Network) (raft.Bootstrap, error) {
	s.Empty = true
	f := s.Facts()
	f.Holds = NoEntries
	begin := s.byEtcdFlags
	if f.SelfManaged || f.Successor {
		begin = s.enrolled
	}
	boot, d, err := begin(ctx, n, f)
	if err = cmp.Or(err, d.Err()); err != nil {
		return raft.Bootstrap{}, err
	}
	if d.Action == Join {
		s.log.Info("joining cluster " + raft.FormatID(boot.ClusterID) + ": " + d.Reason)
	}
	s.founds = d.Action == Found
	return boot, s.Mark.Drop()
}

func (s *Start) enrolled(_ context.Context, _ Network, f Facts) (raft.Bootstrap, Decision, error) {
	d := s.decide(f)
	if place := s.Journal.Notes().Place; f.Successor {
		return raft.Bootstrap{MemberID: place.New, ClusterID: place.Cluster}, d, nil
	}
	if d.Action == Join {
		place := s.Identity.Place()
		return raft.Bootstrap{MemberID: place.MemberID, ClusterID: place.ClusterID}, d, nil
	}
	cfg := *s.Config
	cfg.Token = clusterToken(s.Config)
	return newCluster(&cfg), d, nil
}

func (s *Start) byEtcdFlags(ctx context.Context, n Network, f Facts) (boot raft.Bootstrap, d Decision, err error) {
	cfg, err := s.initialCluster(ctx, n)
	if err != nil {
		return boot, d, err
	}
	if cfg.Discovery.URL == "" { // that service lets no member found a cluster twice
		s.initial = cfg.InitialCluster
	}
	if s.lookAtRepairs(&f); Decide(f).Action == Repair {
		return boot, Decide(f), nil
	}
	if !f.Existing {
		boot = newCluster(cfg)
		f.Self = peer.Identity{Cluster: boot.ClusterID, Member: boot.MemberID, URLs: cfg.AdvertisePeer}
		if cfg.Discovery.URL == "" { // a member that has run before could not register there again
			f.Replies = slices.Collect(peer.All(ctx, probeTimeout, othersURLs(cfg), n.Peers.Members))
		}
		if d = s.decide(f); d.Action != Join {
			return boot, d, nil
		}
		s.log.Info(d.Reason)
	}
	cluster, listing := findCluster(ctx, n.Peers, cfg)
	f.Existing, f.Listing = true, &listing
	if d = s.decide(f); d.Action != Join {
		return boot, d, nil
	}
	s.Joined = slices.DeleteFunc(membersOf(cluster), func(m store.Member) bool { return m.ID == listing.Member.ID })
	boot = raft.Bootstrap{MemberID: listing.Member.ID, ClusterID: cluster.Cluster}
	return boot, d, n.Etcd3.Survey(ctx, etcd3.Start{Others: s.Joined, Joins: true})
}

// initialCluster returns the configuration with the members that DNS or a discovery service names.
func (s *Start) initialCluster(ctx context.Context, n Network) (*config.Config, error) {
	cfg := s.Config
	if d := cfg.Discovery; d.SRV != "" {
		members, err := discovery.DNS{Domain: d.SRV, Suffix: d.SRVName, Logger: s.log}.Members(ctx, cfg.Name, cfg.AdvertisePeer)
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
	members, err := Discovery(cfg, s.log).Join(ctx, config.MemberID(cfg.AdvertisePeer, cfg.Token), cfg.Name, cfg.AdvertisePeer)
	if err != nil {
		return nil, err
	}
	return cfg.Discovered(members)
}

// clusterToken makes the IDs of a self-managed cluster differ from those of every other, also of one
// that was at the same address. It is "" for other clusters, whose members have to agree on it.
func clusterToken(cfg *config.Config) string {
	if !cfg.SelfManaged() {
		return ""
	}
	return rand.Text()
}

// newCluster makes the IDs and the initial members out of the flags.
func newCluster(cfg *config.Config) raft.Bootstrap {
	var b raft.Bootstrap
	var ids []uint64
	for _, m := range cfg.InitialCluster {
		id := config.MemberID(m.PeerURLs, cfg.Token)
		if m.Name == cfg.Name {
			b.MemberID = id
		}
		ids = append(ids, id)
		b.Members = append(b.Members, raft.Member{ID: id, Context: config.MemberContext(id, m.Name, m.PeerURLs)})
	}
	b.ClusterID = config.ClusterID(ids)
	return b
}
