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
	"pando/internal/cluster/peer"
	"pando/store"
)

const (
	probeTimeout = time.Second      // for the others, before a cluster is founded or forced
	joinTimeout  = 10 * time.Second // for each of the others, before a member joins
)

// othersURLs are the peer URLs of all other initial members, sorted.
func othersURLs(cfg *config.Config) []string {
	var urls []string
	for _, m := range cfg.InitialCluster {
		if m.Name != cfg.Name {
			urls = append(urls, m.PeerURLs...)
		}
	}
	slices.Sort(urls)
	return urls
}

// findCluster asks the listed members for the cluster to join, and finds this member in it by its
// peer URLs. A member that lags may not have applied the addition yet. So they are asked in turn
// until one expects this member: it has been added, and has never started. If none does, the first
// answer counts.
func findCluster(ctx context.Context, client peer.Client, cfg *config.Config) (c peer.Reply, l Listing) {
	var failures error
	for _, url := range othersURLs(cfg) {
		limited, cancel := context.WithTimeout(ctx, joinTimeout)
		answer, err := client.Members(limited, url)
		cancel()
		if err != nil {
			failures = errors.Join(failures, err)
			continue
		}
		found, differs := match(ctx, answer, cfg)
		first := c.At == ""
		// If the first answer has that ID too, it has seen the member start, and this one lags.
		expected := found.ID != 0 && found.ID != l.Member.ID && !found.Started() && (first || c.Cluster == answer.Cluster)
		if first || expected {
			c, l = answer, Listing{Member: found, Differs: differs}
		}
		if expected {
			break
		}
	}
	if c.At == "" {
		l.Unanswered = cmp.Or(failures, errors.New("no other member is listed"))
	}
	return c, l
}

// match finds this member in the cluster; its ID is 0 if it is missing. The error says how
// --initial-cluster differs from the cluster.
func match(ctx context.Context, c peer.Reply, cfg *config.Config) (self peer.Member, differs error) {
	for _, m := range cfg.InitialCluster {
		switch i := FindByURLs(ctx, membersOf(c), m.PeerURLs); {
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

func membersOf(c peer.Reply) (members []store.Member) {
	for _, m := range c.Members {
		members = append(members, store.Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs})
	}
	return members
}

// FindByURLs returns the index of the member that has the peer URLs, which are sorted, or -1. Names are resolved only if
// no member has the URLs as they are written.
func FindByURLs(ctx context.Context, members []store.Member, urls []string) int {
	i := slices.IndexFunc(members, func(m store.Member) bool { return slices.Equal(sorted(m.PeerURLs), urls) })
	if i < 0 {
		i = slices.IndexFunc(members, func(m store.Member) bool { return config.SameAddresses(ctx, sorted(m.PeerURLs), urls) })
	}
	return i
}
