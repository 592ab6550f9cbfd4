//go:build long

package access

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/internal/guard/access"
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
	binary := filepath.Join(t.TempDir(), "pando")
	server.WriteProgram(t, binary, fmt.Sprintf("#!/bin/sh\nulimit -n %d && exec %s \"$@\"\n", descriptors, server.Build(t)))
	peers := []any{server.FreeAddr(t), server.FreeAddr(t), server.FreeAddr(t)}
	var all []*rig
	for i, peer := range peers {
		all = append(all, &rig{t: t, ctx: t.Context(), Server: server.Launch(t, server.Options{
			Binary: binary, Name: fmt.Sprint("m", i), Client: server.FreeAddr(t), Peer: peer.(string),
			Args: []string{
				fmt.Sprintf("--initial-cluster=m0=http://%s,m1=http://%s,m2=http://%s", peers...), "--bcrypt-cost=4",
				"--election-timeout=5000", "--snapshot-count=100", "--enable-pprof", "--enable-v3", "--self",
			},
		})})
	}
	server.AwaitReady(t, all[0].Server, all[1].Server, all[2].Server)
	all[0].protect("both")
	i := slices.IndexFunc(all, func(g *rig) bool {
		g.want(200, root2, "GET /v2/keys?quorum=true")
		return strings.Contains(g.want(200, stranger, "GET /v2/stats/self"), "StateLeader")
	})
	frozen := all[(i+2)%3]
	frozen.Signal(syscall.SIGSTOP)
	t.Cleanup(frozen.Kill)
	return all[i], all[(i+1)%3]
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
	open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", g.PID()))
	if err != nil || len(open) > crowd+ownDescriptors || strings.Contains(g.Log(), "too many open files") {
		g.t.Fatalf("%s: %d descriptors are open (%v), or there were too few", name, len(open), err)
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
		open, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", g.PID()))
		return len(open) < ownDescriptors/2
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
	for _, pattern := range access.Patterns() {
		route, login := access.RouteOf(pattern), stranger
		if route.Read.Cost == 0 || route.Change.Cost == 0 {
			t.Errorf("%s has no cost", pattern)
		}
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
