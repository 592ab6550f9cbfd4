package status

import (
	"context"
	"slices"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/cluster/status/overview"
	"pando/internal/logging"
	"pando/internal/wait"
	"pando/raft"
)

// compareSettings compares etcd's flags with the stored members, once the log has been replayed.
func (r *Reporter) compareSettings() (d overview.Mismatch) {
	m, cfg := r.Member, r.Member.Config
	if cfg.SelfManaged() || !wait.Closed(m.Replayed()) {
		return d
	}
	// A cluster's ID is a hash of its founders' IDs. So the ID tells a shrunken or forced cluster even
	// if no removal is on record, as after `etcdctl backup`.
	soleFounder := m.ClusterID() == config.ClusterID([]uint64{m.MemberID()})
	alwaysAlone := soleFounder && m.Alone() && len(m.View().RemovedMembers()) == 0
	d.RunsAlone = alwaysAlone && len(cfg.InitialCluster) > 1

	findsOthers := cfg.JoinExisting || cfg.Discovery.URL+cfg.Discovery.SRV != ""
	d.NamesOnlyItself = !findsOthers && len(cfg.InitialCluster) == 1 && len(m.View().Members()) > 1

	own := m.Record()
	unlisted := func(url string) bool { return !slices.Contains(own.PeerURLs, url) }
	if own.ID != 0 && cfg.PeerURLsAreGiven() && slices.ContainsFunc(cfg.AdvertisePeer, unlisted) {
		d.ConfiguredPeerURLs = cfg.AdvertisePeer
	}
	return d
}

// LogMismatch logs once how the settings differ from the stored members. It waits until the member is
// ready, because the member list may have changed while the member was down.
func (r *Reporter) LogMismatch(ctx context.Context) {
	m := r.Member
	if !wait.For(ctx, m.Ready()) {
		return
	}
	d, level := r.compareSettings(), zap.InfoLevel
	if d.RunsAlone || (d.ConfiguredPeerURLs != nil && !m.Alone()) { // nobody dials a single server
		level = zap.WarnLevel
	}
	own := overview.Member{ID: raft.FormatID(m.MemberID()), Name: m.Config.Name, PeerURLs: m.Record().PeerURLs}
	if p, found := d.Worst(&own); found {
		m.Log.Log(level, p.Text, logging.Advice(p.Help+" See docs/"+p.Page))
	}
}
