package access

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// forRoot are requests that a stranger may make only while there are no passwords.
var forRoot = []string{
	`PUT /v2/auth/roles/late {"role":"late"}`, `POST /v3/auth/role/add {"name":"late"}`,
	"PUT /v2/shares/late", "DELETE /v2/shares/shut/s", "POST /v3/auth/role/list {}",
	`POST /v2/members {"peerURLs":["http://127.0.0.1:1"]}`,
	`POST /v3/cluster/member/add {"peerURLs":["http://127.0.0.1:2"]}`,
}

// oneForEachAPI are the restrictions that `make test-short` imposes on a cluster.
var oneForEachAPI = []string{"v3 protects a share", "v2 protects a share"}

// A member that is cut off admits requests by rules that have changed since. None gets through.
func TestRequestsThatALaggingMemberAdmitted(t *testing.T) {
	need.Long(t)
	for _, name := range oneForEachAPI {
		t.Run(name, restrictions[name].imposeBehindAMember)
	}
}

func TestOtherRestrictionsAtALaggingMember(t *testing.T) {
	need.Long(t)
	for name, r := range restrictions {
		if !slices.Contains(oneForEachAPI, name) {
			t.Run(name, r.imposeBehindAMember)
		}
	}
}

func (r restriction) imposeBehindAMember(t *testing.T) {
	t.Parallel()
	members := cluster.Start(t, cluster.Options{
		Size: 3, Args: []string{"--bcrypt-cost=4", "--self", "--request-timeout=2m"},
	})
	lead := members.AwaitLeader()
	out := members.Without(lead)[0]
	g, lagging := at(t, lead), at(t, out)
	g.fill()
	r.before(g)
	const forbiddenKeys = "GET /v2/keys/shut?recursive=true&quorum=true"
	before := lagging.want(200, r.root, forbiddenKeys)
	client := lagging.as(r.login)
	// A wait that keeps its right may still end at a member that is cut off.
	r.requests = slices.DeleteFunc(slices.Clone(r.requests), func(k keyRequest) bool { return !r.refuses(k) })
	checkWaits := r.beginWaits(client)

	members.Isolate(out)
	r.impose(g)
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	proposals := r.refused(writes, local)
	for _, request := range slices.Concat(forRoot, r.refused(current, 0), proposals) {
		wg.Go(func() { client.isRefused(request) })
	}
	wg.Go(func() { lagging.want(201, r.root, "POST /v2/keys/open value=once") })
	// The deletion of a range waits for the leader before it is proposed, and so do a few other requests.
	prompt := slices.DeleteFunc(proposals, func(request string) bool {
		return strings.Contains(request, "delete") && strings.Contains(request, "range_end")
	})
	lagging.awaitProposals(len(prompt) * 3 / 4)
	members.Heal()
	wg.Wait()

	if after := g.want(200, r.root, forbiddenKeys); after != before {
		t.Errorf("refused requests have changed\n%sto\n%s", before, after)
	}
	state := g.want(200, r.root, "GET /v2/keys/open") + g.want(200, r.root, "GET /v2/shares") +
		g.want(200, r.root, "GET /v2/auth/roles")
	if strings.Contains(state, "late") || strings.Count(state, "once") != 1 || len(lead.List()) != 3 {
		t.Errorf("%s\n%v", state, lead.List())
	}
	checkWaits()
}

func at(t *testing.T, m *cluster.Member) *rig {
	return &rig{m.Process(), t, t.Context(), nil}
}

// startSharingCluster starts three members that share /shut/s, and whose requests outlast a partition.
func startSharingCluster(t *testing.T) (members *cluster.Cluster, leader *rig, follower *cluster.Member) {
	members = cluster.Start(t, cluster.Options{Size: 3, Args: []string{"--bcrypt-cost=4", "--request-timeout=2m"}})
	lead := members.AwaitLeader()
	leader = at(t, lead)
	leader.want(200, stranger, "PUT /v2/shares/shut/s")
	return members, leader, members.Without(lead)[0]
}

// awaitProposals returns when at least n proposals wait at a member.
func (g *rig) awaitProposals(n int) {
	server.Until(g.t, "the requests are admitted", func() bool {
		return int(server.Metric(g.t, g.Endpoint, "etcd_server_proposals_pending")) >= n
	})
}

// A member that still knows a deleted root does not switch passwords on: they would lock everybody out.
func TestPasswordsThroughALaggingMember(t *testing.T) {
	need.Long(t)
	members := cluster.Start(t, cluster.Options{
		Size: 3, Binary: cluster.Chosen(t), Args: []string{"--bcrypt-cost=4", "--request-timeout=2m"},
	})
	lead := members.AwaitLeader()
	out := members.Without(lead)[0]
	g, lagging := at(t, lead), at(t, out)
	g.want(201, stranger, `PUT /v2/auth/roles/guest {"role":"guest"}`)
	lagging.want(201, stranger, `PUT /v2/auth/users/root {"user":"root","password":"r2"}`)
	members.Isolate(out)
	g.want(200, stranger, "DELETE /v2/auth/users/root")
	var wg sync.WaitGroup
	wg.Go(func() { lagging.want(409, stranger, "PUT /v2/auth/enable") })
	lagging.awaitProposals(1)
	members.Heal()
	wg.Wait()
	lagging.want(200, stranger, "GET /v2/keys/?quorum=true")
}

// A member that has not heard of a lease's shared key yet does not let a stranger delete that key.
// The stranger may still revoke a lease without shared keys there.
func TestRevocationThroughALaggingMember(t *testing.T) {
	need.Long(t)
	t.Parallel()
	members, g, out := startSharingCluster(t)
	lagging := at(t, out)
	g.protect("v2")
	lagging.want(200, root2, "GET /v2/keys/?quorum=true")

	members.Isolate(out)
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	for dir, status := range map[string]int{allowedDir: 200, forbiddenDir: 403} {
		g.want(200, root2, keyRequest{text: `POST /v3/lease/grant {"ID":#,"TTL":6000}`}.in(dir))
		g.want(200, root2, keyRequest{text: `POST /v3/kv/put {` + oneKey + `,"lease":#}`}.in(dir))
		wg.Go(func() { lagging.want(status, stranger, keyRequest{text: `POST /v3/lease/revoke {"ID":#}`}.in(dir)) })
	}
	const begun = `grpc_server_started_total{grpc_method="LeaseRevoke",grpc_service="etcdserverpb.Lease",grpc_type="unary"}`
	server.Until(t, "the revocations have arrived", func() bool {
		n, _ := server.ParseMetric(server.Get(t, out.Endpoint+"/metrics"), begun)
		return n == 2
	})
	members.Heal()
	wg.Wait()
	g.want(200, root2, "GET /v2/keys/shut/s/k?quorum=true")
}
