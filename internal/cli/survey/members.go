package survey

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/client"
	"pando/internal/cli/v3conn"
	"pando/internal/cluster/status/overview"
)

// list uses the v3 API if v2 is off.
func (s *surveyor) list(ctx context.Context, at string) (all []overview.Member, _ error) {
	var v2 struct{ Members []client.Member }
	s.read(ctx, at+"/v2/members", &v2)
	for _, m := range v2.Members {
		all = append(all, overview.Member{
			ID: m.ID, Name: m.Name, ClientURLs: m.ClientURLs, PeerURLs: m.PeerURLs,
			Learner: m.Role != "", Replica: m.Role == "replica", Site: m.Site,
		})
	}
	if all != nil {
		return all, nil
	}
	cfg := s.cfg
	cfg.Endpoints = []string{at}
	conn, err := v3conn.New(cfg)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	v3, err := pb.NewClusterClient(conn).MemberList(ctx, &pb.MemberListRequest{})
	for _, m := range v3.GetMembers() {
		all = append(all, overview.Member{
			ID: strconv.FormatUint(m.ID, 16), Name: m.Name, ClientURLs: m.ClientURLs, PeerURLs: m.PeerURLs,
			Learner: m.IsLearner,
		})
	}
	return all, err
}

// report is what a server says about itself.
type report struct {
	view      *overview.Cluster // nil if the server has no overview
	unhealthy string            // why /health fails
	// These fields come from the routes that etcd has too.
	status         *overview.Status
	leads, learner bool
	peers          []string // the IDs of the members that it is connected to
}

// activePeer finds the ID of a connected member in the metrics of etcd 3 and of Pando.
var activePeer = regexp.MustCompile(`(?m)^(?:etcd_network_active_peers\{.*Remote|pando_peer_active\{peer)="(\w+)"\} 1$`)

// examine asks for the health and the overview at once, because each can take seconds.
func (s *surveyor) examine(ctx context.Context, at string) (r report) {
	var said struct {
		Health any // etcd 2.3 says "true", and etcd 3.3 says true
		Reason string
	}
	var asking sync.WaitGroup
	asking.Go(func() { s.read(ctx, at+"/health?serializable=false", &said) }) // the parameter gets the reason
	var view overview.Cluster
	asking.Go(func() { s.read(ctx, at+"/ui/cluster.json", &view) })
	r = s.readFigures(ctx, at)
	asking.Wait()
	if view.Self != "" {
		r.view = &view
	}
	hidden := said.Health == nil && r.view != nil // as by a reverse proxy
	if fmt.Sprint(said.Health) != "true" && !hidden {
		r.unhealthy = cmp.Or(said.Reason, "/health fails")
	}
	return r
}

// readFigures uses the routes that etcd has too.
func (s *surveyor) readFigures(ctx context.Context, at string) (r report) {
	var said struct{ Etcdserver, State string }
	s.read(ctx, at+"/version", &said)
	s.read(ctx, at+"/v2/stats/self", &said)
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
	for _, found := range activePeer.FindAllSubmatch(page.Body, -1) {
		r.peers = append(r.peers, string(found[1]))
	}
	r.learner = metric("etcd_server_is_learner") == 1
	r.status = &overview.Status{
		Version: "etcd " + said.Etcdserver, Applied: uint64(metric("etcd_server_proposals_applied_total")),
		V3Bytes: metric("etcd_mvcc_db_total_size_in_bytes"), V3Quota: metric("etcd_server_quota_backend_bytes"),
	}
	if pando := find(`pando_build_info.*version="(.+?)"`); pando != "" { // its quota omits free pages
		r.status.Version, r.status.V3Bytes = pando, metric("etcd_mvcc_db_total_size_in_use_in_bytes")
	}
	r.leads = said.State == "StateLeader" || metric("etcd_server_is_leader") == 1
	return r
}

// read leaves its result unchanged if the server lacks the route, or fails.
func (s *surveyor) read(ctx context.Context, target string, into any) {
	answer, _ := s.get(ctx, target)
	_ = json.Unmarshal(answer.Body, into)
}
