package survey

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/client"
	"pando/internal/cli/v3conn"
	"pando/internal/cluster/peer"
	"pando/internal/cluster/status/overview"
)

// askMembers makes an overview from the routes that etcd has too.
func (s surveyor) askMembers(ctx context.Context, first string) (*overview.Cluster, error) {
	members, err := s.list(ctx, first)
	if err != nil {
		return nil, fmt.Errorf("cannot list the members: %w", err)
	}
	ask := v3conn.Identify(s.cfg)
	origin, err := ask(ctx, first)
	if err != nil {
		return nil, err
	}
	leads := peer.Each(members, func(m *overview.Member) bool {
		urls := m.ClientURLs
		if m.ID == origin.Member { // behind a mapped port, its own URLs lead nowhere
			urls = append(urls, first)
		}
		at, err := ask.Find(ctx, urls, origin.Peer(m.ID))
		if err != nil {
			return false
		}
		return s.examine(ctx, m, at)
	})
	c := &overview.Cluster{}
	for i, m := range members {
		c.Members = append(c.Members, *m)
		switch {
		case leads[i]:
			c.Leader = m.ID
		case m.Connected && m.Unhealthy == "": // there is a leader, perhaps out of this client's reach
			c.Leader = cmp.Or(c.Leader, "unknown")
		}
	}
	return c, nil
}

// list uses the v3 API if v2 is off.
func (s surveyor) list(ctx context.Context, at string) (all []*overview.Member, _ error) {
	var v2 struct{ Members []client.Member }
	s.read(ctx, at+"/v2/members", &v2)
	for _, m := range v2.Members {
		all = append(all, &overview.Member{
			ID: m.ID, Name: m.Name, ClientURLs: m.ClientURLs, PeerURLs: m.PeerURLs,
			Learner: m.Role != "", Replica: m.Role == "replica", Site: m.Site,
		})
	}
	if all != nil {
		return all, nil
	}
	s.cfg.Endpoints = []string{at}
	conn, err := v3conn.New(s.cfg)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	v3, err := pb.NewClusterClient(conn).MemberList(ctx, &pb.MemberListRequest{})
	for _, m := range v3.GetMembers() {
		all = append(all, &overview.Member{
			ID: strconv.FormatUint(m.ID, 16), Name: m.Name, ClientURLs: m.ClientURLs, PeerURLs: m.PeerURLs,
			Learner: m.IsLearner,
		})
	}
	return all, err
}

// examine adds what a member says about itself, and reports whether the member leads.
func (s surveyor) examine(ctx context.Context, m *overview.Member, at string) (leads bool) {
	var said struct {
		Health                    any // etcd 2.3 says "true", and etcd 3.3 says true
		Reason, Etcdserver, State string
	}
	for _, route := range []string{"/health", "/version", "/v2/stats/self"} {
		s.read(ctx, at+route, &said)
	}
	if fmt.Sprint(said.Health) != "true" {
		m.Unhealthy = cmp.Or(said.Reason, "/health fails")
	}
	page, _ := s.get(ctx, at+"/metrics") // without metrics, the figures stay 0
	find := func(pattern string) string {
		if found := regexp.MustCompile("(?m)^" + pattern).FindSubmatch(page.Body); found != nil {
			return string(found[1])
		}
		return ""
	}
	metric := func(name string) int64 {
		value, _ := strconv.ParseFloat(find(name+" (.+)"), 64)
		return int64(value)
	}
	m.Connected, m.Learner = true, m.Learner || metric("etcd_server_is_learner") == 1
	m.Status = &overview.Status{
		Version: "etcd " + said.Etcdserver, Applied: uint64(metric("etcd_server_proposals_applied_total")),
		V3Bytes: metric("etcd_mvcc_db_total_size_in_bytes"), V3Quota: metric("etcd_server_quota_backend_bytes"),
	}
	if pando := find(`pando_build_info.*version="(.+?)"`); pando != "" { // its quota omits free pages
		m.Status.Version, m.Status.V3Bytes = pando, metric("etcd_mvcc_db_total_size_in_use_in_bytes")
	}
	return said.State == "StateLeader" || metric("etcd_server_is_leader") == 1
}

// read leaves its result unchanged if the server lacks the route, or fails.
func (s surveyor) read(ctx context.Context, target string, into any) {
	answer, _ := s.get(ctx, target)
	_ = json.Unmarshal(answer.Body, into)
}
