package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/beside"
	"pando/raft"
	"pando/store"
	v3 "pando/v3"
)

const (
	probeTimeout = time.Second      // for each of the others, before a new cluster starts
	joinTimeout  = 10 * time.Second // for each of the others, before a member joins
	maxAnswer    = 1 << 20          // bytes of a member list
)

// remoteCluster is what one member says of its cluster on its peer port.
type remoteCluster struct {
	id      uint64
	members []store.Member
}

var errNoOthers = errors.New("no other member is listed")

// askMembers reads /members from the first of the URLs that answers.
func askMembers(ctx context.Context, client *http.Client, urls []string, timeout time.Duration) (*remoteCluster, error) {
	failed := errNoOthers
	if len(urls) > 0 {
		failed = nil
	}
	for _, url := range urls {
		c, err := askMember(ctx, client, url, timeout)
		if err == nil {
			return c, nil
		}
		failed = errors.Join(failed, err)
	}
	return nil, failed
}

func askMember(ctx context.Context, client *http.Client, url string, timeout time.Duration) (*remoteCluster, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var list []struct {
		ID         uint64   `json:"id"`
		Name       string   `json:"name"`
		PeerURLs   []string `json:"peerURLs"`
		ClientURLs []string `json:"clientURLs"`
	}
	header, err := ask(ctx, client, url+"/members", &list)
	if err != nil {
		return nil, err
	}
	c := &remoteCluster{}
	if c.id, err = strconv.ParseUint(header.Get("X-Etcd-Cluster-Id"), 16, 64); err != nil {
		return nil, fmt.Errorf("%s/members names no cluster: %w", url, err)
	}
	for _, m := range list {
		c.members = append(c.members, store.Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs})
	}
	return c, nil
}

// ask reads JSON from the peer port of a member.
func ask(ctx context.Context, client *http.Client, url string, answer any) (http.Header, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	req.Close = true
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", url, resp.Status)
	}
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxAnswer)).Decode(answer); err != nil {
		return nil, fmt.Errorf("%s: %w", url, err)
	}
	return resp.Header, nil
}

// versionForPeers answers what everybody asks who wants to join. Versions of Pando without the v3 API take members with v3 keys for
// etcd 3, do not join, and write this version into their log.
func (s *server) versionForPeers(without http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		view := s.View()
		if !view.V3 || r.Method != http.MethodGet {
			without.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]string{
			"etcdserver":  v3.Version + " (" + beside.InFactPando + config.Version + ": start that version here, or a later one)",
			"etcdcluster": view.ClusterVersion(),
		})
	})
}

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

// errAddedAgain says that the cluster has replaced this member by a new one at the same peer URLs,
// and waits for that one.
var errAddedAgain = errors.New("this member was removed and added again")

// refuseSecondLife asks the others whether this member has lived before: then its
// data is lost, and beginning again under the same ID could lose what it has
// acknowledged. The others are asked at the same time.
func refuseSecondLife(ctx context.Context, client *http.Client, cfg *config.Config, boot raft.Bootstrap) error {
	urls := othersURLs(cfg)
	verdicts := make(chan error, len(urls))
	for _, url := range urls {
		go func() {
			c, err := askMember(ctx, client, url, probeTimeout)
			if err != nil {
				verdicts <- nil
				return
			}
			verdicts <- c.earlierLife(boot, sorted(cfg.AdvertisePeer))
		}()
	}
	var lived error
	for range urls {
		switch err := <-verdicts; {
		case err == errAddedAgain: // a member that lags behind may still list the old one
			return err
		case err != nil:
			lived = err
		}
	}
	return lived
}

// earlierLife returns nil unless the cluster has known the member that is about to begin.
func (c *remoteCluster) earlierLife(boot raft.Bootstrap, peerURLs []string) error {
	for _, m := range c.members {
		switch {
		case m.ID == boot.MemberID && len(m.ClientURLs) > 0:
			return fmt.Errorf("member %x has already been bootstrapped: its data directory is gone, but the others know it. "+
				"Remove it from the cluster, add it again, and start it with --initial-cluster-state existing", m.ID)
		case m.ID != boot.MemberID && c.id == boot.ClusterID && !started(m) && slices.Equal(sorted(m.PeerURLs), peerURLs):
			return errAddedAgain
		}
	}
	return nil
}

// findCluster asks the listed members for the cluster to join, and finds this member in it by its
// peer URLs. A member that lags may not have applied the addition yet. So they are asked in turn
// until one expects this member: it has been added, and has never started. If none does, the first
// answer counts. --initial-cluster may be out of date if the cluster expects this member.
func findCluster(ctx context.Context, client *http.Client, cfg *config.Config, log *zap.Logger) (*remoteCluster, uint64, error) {
	var c *remoteCluster
	var self store.Member
	var differs, unanswered error
	for _, url := range othersURLs(cfg) {
		answer, err := askMember(ctx, client, url, joinTimeout)
		if err != nil {
			unanswered = errors.Join(unanswered, err)
			continue
		}
		found, err := answer.match(ctx, cfg)
		// If the first answer has that ID too, it has seen the member start, and this one lags.
		expected := found.ID != 0 && found.ID != self.ID && !started(found) && (c == nil || c.id == answer.id)
		if c == nil || expected {
			c, self, differs = answer, found, err
		}
		if expected {
			break
		}
	}
	switch {
	case c == nil:
		return nil, 0, fmt.Errorf("cannot fetch cluster info from peer urls: could not retrieve cluster information from the given urls: %w",
			cmp.Or(unanswered, errNoOthers))
	case differs == nil:
	case self.ID == 0:
		return nil, 0, fmt.Errorf("error validating peerURLs: %w. Add this member first, with the peer URLs that it advertises", differs)
	case started(self):
		return nil, 0, fmt.Errorf("error validating peerURLs: %w. Member %x has run at these peer URLs before: "+
			"remove it from the cluster and add it again", differs, self.ID)
	default:
		log.Info("--initial-cluster is out of date: taking the list of members from the cluster", zap.Int("members", len(c.members)))
	}
	return c, self.ID, nil
}

// match finds this member in the cluster; its ID is 0 if it is missing. The error says how
// --initial-cluster differs from the cluster.
func (c *remoteCluster) match(ctx context.Context, cfg *config.Config) (self store.Member, differs error) {
	for _, m := range cfg.InitialCluster {
		switch i := findByURLs(ctx, c.members, m.PeerURLs); {
		case i < 0 && (differs == nil || m.Name == cfg.Name):
			differs = fmt.Errorf("unmatched member while checking PeerURLs: no member of the cluster has %s", strings.Join(m.PeerURLs, ","))
		case i >= 0 && m.Name == cfg.Name:
			self = c.members[i]
		}
	}
	if len(c.members) != len(cfg.InitialCluster) {
		differs = fmt.Errorf("member count is unequal: the cluster has %d members, --initial-cluster has %d",
			len(c.members), len(cfg.InitialCluster))
	}
	return self, differs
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
