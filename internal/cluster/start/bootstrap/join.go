package bootstrap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pando/config"
	"pando/internal/cluster/etcd3"
	"pando/internal/network/peer"
	"pando/raft/recovery"
	"pando/store"
)

const (
	probeTimeout = time.Second      // for the others, before a cluster is founded or forced
	joinTimeout  = 10 * time.Second // for each of the others, before a member joins
)

// othersURLs returns the peer URLs of each other initial member.
func othersURLs(cfg *config.Config) (urls [][]string) {
	for _, m := range cfg.InitialCluster {
		if m.Name != cfg.Name {
			urls = append(urls, m.PeerURLs)
		}
	}
	return urls
}

// joinExisting finds the IDs for --initial-cluster-state existing.
func (s *Start) joinExisting(ctx context.Context, n Network, cfg *config.Config) (recovery.Bootstrap, error) {
	l, err := findCluster(ctx, n.Peers, cfg)
	if err := cmp.Or(err, l.check(s.noRepair)); err != nil {
		return recovery.Bootstrap{}, err
	}
	if l.differs != nil {
		s.log.Info("--initial-cluster is out of date: taking the list of members from the cluster")
	}
	others := slices.DeleteFunc(l.Members, func(m peer.Member) bool { return m.ID == l.self.ID })
	s.Joined = storeMembers(others)
	err = n.Etcd3.Survey(ctx, etcd3.Arrival{Cluster: l.Cluster, Others: s.Joined, Joins: true})
	return recovery.Bootstrap{MemberID: l.self.ID, ClusterID: l.Cluster}, err
}

// listing is how a cluster lists a member that is about to join it.
type listing struct {
	peer.Reply
	self    peer.Member // has this member's peer URLs; its ID is 0 if no member has them
	differs error       // how --initial-cluster differs from the cluster
}

// check refuses in etcd's words, which scripts look for.
func (l listing) check(noRepair string) error {
	switch {
	case l.differs != nil && l.self.ID == 0:
		return fmt.Errorf("error validating peerURLs: %v. Add this member first, with the peer URLs "+
			"that it advertises. The list of members came from cluster %x at %s", l.differs, l.Cluster, l.At)
	case l.differs != nil && l.self.Started():
		return fmt.Errorf("error validating peerURLs: %v. Member %x has run at these peer URLs before: "+
			"remove it from the cluster and add it again. %s",
			l.differs, l.self.ID, repairAdvice(noRepair, "--repair does all that"))
	}
	return nil
}

// findCluster asks the listed members for the cluster to join, and finds this member in it by its
// peer URLs. A member that lags may not have applied the addition yet. So they are asked in turn
// until one expects this member: it has been added, and has never started. If none does, the first
// answer counts.
func findCluster(ctx context.Context, client peer.Client, cfg *config.Config) (l listing, failures error) {
	for _, url := range sorted(slices.Concat(othersURLs(cfg)...)) {
		limited, cancel := context.WithTimeout(ctx, joinTimeout)
		answer, err := client.Members(limited, url)
		cancel()
		if err != nil {
			failures = errors.Join(failures, err)
			continue
		}
		found, differs := match(ctx, answer, cfg)
		first := l.At == ""
		// If the first answer has that ID too, it has seen the member start, and this one lags.
		awaited := found.ID != 0 && found.ID != l.self.ID && !found.Started()
		// A cluster that does not list this member may be a stranger at a member's address, and decides nothing.
		expected := awaited && (l.self.ID == 0 || l.Cluster == answer.Cluster)
		if first || expected {
			l = listing{answer, found, differs}
		}
		if expected {
			break
		}
	}
	if l.At == "" {
		return l, fmt.Errorf("cannot fetch cluster info from peer urls: could not retrieve cluster "+
			"information from the given urls: %v", cmp.Or(failures, errors.New("no other member is listed")))
	}
	return l, nil
}

// match finds this member in the cluster; its ID is 0 if it is missing. The error says how
// --initial-cluster differs from the cluster.
func match(ctx context.Context, c peer.Reply, cfg *config.Config) (self peer.Member, differs error) {
	for _, m := range cfg.InitialCluster {
		switch i := findByURLs(ctx, storeMembers(c.Members), m.PeerURLs); {
		case i < 0 && (differs == nil || m.Name == cfg.Name):
			differs = fmt.Errorf("unmatched member while checking PeerURLs: no member of the cluster has %s", strings.Join(m.PeerURLs, ","))
		case i >= 0 && m.Name == cfg.Name:
			self = c.Members[i]
		}
	}
	if len(c.Members) != len(cfg.InitialCluster) {
		differs = fmt.Errorf("member count is unequal: the cluster has %d members, --initial-cluster has %d",
			len(c.Members), len(cfg.InitialCluster))
	}
	return self, differs
}

func storeMembers(listed []peer.Member) (members []store.Member) {
	for _, m := range listed {
		members = append(members, store.Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs})
	}
	return members
}

// findByURLs returns the index of the member that has the peer URLs, which are sorted, or -1. Names are resolved only if
// no member has the URLs as they are written.
func findByURLs(ctx context.Context, members []store.Member, urls []string) int {
	i := slices.IndexFunc(members, func(m store.Member) bool { return slices.Equal(sorted(m.PeerURLs), urls) })
	if i < 0 {
		i = slices.IndexFunc(members, func(m store.Member) bool { return config.SameAddresses(ctx, sorted(m.PeerURLs), urls) })
	}
	return i
}

func sorted(urls []string) []string { return slices.Sorted(slices.Values(urls)) }
