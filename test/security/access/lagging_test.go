//go:build long

package access

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
)

// Requests for /s/k in JSON.
const (
	putV3   = `POST /v3/kv/put {"key":"L3Mvaw==","value":"bGF0ZQ=="}`
	rangeV3 = `POST /v3/kv/range {"key":"L3Mvaw=="}`
)

// A member that is cut off admits requests by rules that have changed since. None gets through.
func TestRequestsThatALaggingMemberAdmitted(t *testing.T) {
	everything := []string{
		"PUT /v2/keys/s/k value=late", putV3, "GET /v2/keys/s/k?quorum=true", rangeV3,
		`PUT /v2/auth/roles/late {"role":"late"}`, `POST /v3/auth/role/add {"name":"late"}`,
		"PUT /v2/shares/late", "DELETE /v2/shares/s", "POST /v3/auth/role/list {}",
		`POST /v2/members {"peerURLs":["http://127.0.0.1:1"]}`,
		`POST /v3/cluster/member/add {"peerURLs":["http://127.0.0.1:2"]}`,
	}
	share := func(g *rig) { g.want(200, root2, "PUT /v2/shares/s") }
	for name, c := range map[string]struct {
		before, change func(*rig)
		requests       []string
		root           string
	}{
		"passwords in v2": {share, func(g *rig) {
			g.protect("v2")
			g.want(200, root2, "DELETE /v2/auth/roles/guest")
		}, everything, root2},
		"passwords in v3": {share, func(g *rig) { g.protect("v3") }, everything, root3},
		"a share":         {func(g *rig) { g.protect("both") }, share, []string{everything[0], everything[2]}, root2},
	} {
		t.Run(name, func(t *testing.T) {
			members := cluster.Start(t, cluster.Options{
				Size: 3, Binary: cluster.Chosen(t), Args: []string{"--bcrypt-cost=4", "--enable-v3", "--request-timeout=2m"},
			})
			at := func(m *cluster.Member) *rig { return &rig{&server.Server{Endpoint: m.Endpoint}, t, t.Context(), nil} }
			lead := members.AwaitLeader()
			out := members.Without(lead)[0]
			g, lagging := at(lead), at(out)
			c.before(g)
			lagging.want(201, stranger, "PUT /v2/keys/s/k value=early")
			watch, err := lagging.open(stranger, "GET /v2/keys/s/k?wait=true")
			g.ok(nil, err)
			defer watch.Body.Close()

			members.Isolate(out)
			c.change(g)
			var wg sync.WaitGroup
			for _, request := range c.requests {
				wg.Go(func() { lagging.refuses(request) })
			}
			wg.Go(func() { lagging.want(201, c.root, "POST /v2/keys/s value=once") })
			lagging.awaitProposals(min(len(c.requests), 4))
			members.Heal()
			wg.Wait()

			state := g.want(200, c.root, "GET /v2/keys/s?quorum=true") + g.want(200, c.root, "GET /v2/shares") +
				g.want(200, c.root, "GET /v2/auth/roles")
			if strings.Contains(state, "late") || strings.Count(state, "once") != 1 || len(lead.List()) != 3 {
				t.Errorf("%s\n%v", state, lead.List())
			}
			g.want(200, c.root, "PUT /v2/keys/s/k value=secret")
			if seen, _ := io.ReadAll(watch.Body); len(seen) > 0 {
				t.Errorf("the stranger's watch shows %s", seen)
			}
		})
	}
}

// refuses checks that a stranger's request is denied, in the way of either API.
func (g *rig) refuses(request string) {
	answer, err := g.open(stranger, request)
	if err != nil {
		g.t.Errorf("%s: %v", request, err)
		return
	}
	defer answer.Body.Close()
	body, _ := io.ReadAll(answer.Body)
	if answer.StatusCode != 401 && !isDenial(fmt.Errorf("%s", body)) {
		g.t.Errorf("%s: %d %s", request, answer.StatusCode, body)
	}
}

// awaitProposals returns when at least n proposals wait at a member.
func (g *rig) awaitProposals(n int) {
	server.Until(g.t, "the requests are admitted", func() bool {
		_, rest, _ := strings.Cut(g.want(200, stranger, "GET /metrics"), "\netcd_server_proposals_pending ")
		var pending int
		_, err := fmt.Sscan(rest, &pending)
		return err == nil && pending >= n
	})
}

// A member that still knows a deleted root does not switch passwords on: they would lock everybody out.
func TestPasswordsThroughALaggingMember(t *testing.T) {
	members := cluster.Start(t, cluster.Options{
		Size: 3, Binary: cluster.Chosen(t), Args: []string{"--bcrypt-cost=4", "--request-timeout=2m"},
	})
	at := func(m *cluster.Member) *rig { return &rig{&server.Server{Endpoint: m.Endpoint}, t, t.Context(), nil} }
	lead := members.AwaitLeader()
	out := members.Without(lead)[0]
	g, lagging := at(lead), at(out)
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
