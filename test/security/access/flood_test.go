//go:build long

package access

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/internal/security/access"
	"pando/test/harness/apitest"
	"pando/test/harness/cluster"
	"pando/test/harness/server"
)

const (
	descriptors = 600 // of each member; 350 are for clients
	crowd       = 250 // requests at a time
	// ownDescriptors is what a member may have open besides the connections of a crowd.
	ownDescriptors = 130
)

// scarceCluster returns the leader and a follower of three members with few descriptors and with
// passwords. The third is frozen.
func scarceCluster(t *testing.T) (leader, follower *rig) {
	c := cluster.Start(t, cluster.Options{
		Size: 3, Direct: true, Binary: cluster.Binary{Path: server.WithDescriptors(t, descriptors)},
		Args: []string{"--bcrypt-cost=4", "--election-timeout=5000", "--snapshot-count=100", "--enable-pprof", "--enable-v3", "--self"},
	})
	at(t, c.Members()[0]).protect("both")
	lead := c.Settle()
	others := c.Without(lead)
	others[1].Pause()
	leader, follower = at(t, lead), at(t, others[0])
	// In a crowd, a first login would time out in the queue for bcrypt.
	leader.want(200, root2, "GET /v2/keys")
	follower.want(200, root2, "GET /v2/keys")
	return leader, follower
}

// flood has a crowd repeat a request while root writes a key, deletes it and undoes that.
func (g *rig) flood(name string, request func(ctx context.Context, i int)) {
	ctx, cancel := context.WithCancel(g.ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	answered, pace := make(chan struct{}, crowd), time.NewTicker(2*time.Millisecond)
	defer pace.Stop()
	for i := range crowd {
		running.Go(func() {
			request(ctx, i)
			for answered <- struct{}{}; ctx.Err() == nil; request(ctx, i) {
				select {
				case <-pace.C:
				case <-ctx.Done():
				}
			}
		})
	}
	<-answered
	var written struct{ Node struct{ ModifiedIndex int } }
	g.ok(nil, json.Unmarshal([]byte(g.want(200, root2, "PUT /v2/keys/app/k value="+name)), &written))
	g.want(200, root2, "DELETE /v2/keys/app/k")
	g.ok(g.pando("--username", root2, "undo", "/app", "--before", fmt.Sprint(written.Node.ModifiedIndex+1), "--yes"))
	open := g.Descriptors(g.t)
	if open > crowd+ownDescriptors || strings.Contains(g.Log(), "too many open files") {
		g.t.Fatalf("%s: %d descriptors are open, or there were too few", name, open)
	}
}

// floodRoute returns when the member has noticed that the crowd has left.
func (g *rig) floodRoute(login, method, target string) {
	connections := &http.Transport{MaxIdleConnsPerHost: crowd, MaxConnsPerHost: crowd}
	g.flood(method+target, func(ctx context.Context, _ int) {
		r, _ := http.NewRequestWithContext(ctx, method, g.Endpoint+target, nil) // the URL is valid
		if name, password, ok := strings.Cut(login, ":"); ok {
			r.SetBasicAuth(name, password)
		}
		if answer, err := connections.RoundTrip(r); err == nil {
			_, _ = io.Copy(io.Discard, answer.Body) // the flood may end first
			answer.Body.Close()
		}
	})
	server.Until(g.t, "the work for "+target+" ends", func() bool {
		connections.CloseIdleConnections()
		return g.Descriptors(g.t) < ownDescriptors/2
	})
}

// dearest is what follows a pattern in its most costly requests.
var dearest = map[string][]string{
	"/v2/keys":      {"?recursive=true&quorum=true"},
	"/v2/past":      {"?ago=1h", "?ago=0s"},
	"/v2/past/keys": {"/app?ago=1h", "/app?index=10"},
	"/ui":           {"/cluster.json"},
	"/debug/pprof":  {"/goroutine"},
}

func TestEveryRouteUnderLoad(t *testing.T) {
	leader, follower := scarceCluster(t)
	leader.want(201, root2, "PUT /v2/keys/app/k")
	routes := apitest.Routes(t)
	for _, pattern := range slices.Sorted(maps.Keys(routes)) {
		route, login := routes[pattern], stranger
		if route.Read.Class != access.Public && route.Read.Class != access.Keys {
			login = root2
		}
		follower.floodRoute(login, "GET", pattern)
		for _, rest := range dearest[pattern] {
			leader.floodRoute(login, "GET", pattern+rest)
			follower.floodRoute(login, "GET", pattern+rest)
		}
		if route.Change.Cost != access.Cheap {
			follower.floodRoute(root2, "DELETE", pattern+"/1")
		}
	}
	clients := []*clientv3.Client{follower.v3(ann3), follower.v3(root3)}
	follower.ok(clients[0].Put(t.Context(), "/k/leader", "for Observe"))
	for some := range slices.Chunk(methods(), 3) {
		for _, method := range some {
			if access.CostOf(method) == 0 {
				t.Errorf("%s has no cost", method)
			}
		}
		follower.flood(strings.Join(some, ","), func(ctx context.Context, i int) {
			c, method := clients[i%2], some[i%len(some)]
			if strings.HasSuffix(method, "/AuthDisable") {
				c = clients[0] // root would succeed, and its next logins would be guesses at v2's root
			}
			_ = (&rig{ctx: ctx}).call(c, method) // most are refused
		})
	}
}
