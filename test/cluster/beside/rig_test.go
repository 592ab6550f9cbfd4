//go:build long

package etcd3

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/internal/cluster/compat/etcd3"
	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// rig is a cluster that began as etcd.
type rig struct {
	*cluster.Cluster
	t           *testing.T
	ctx         context.Context
	etcd, pando cluster.Binary
	clients     map[*cluster.Member]*clientv3.Client
}

func startEtcds(t *testing.T, size int, args ...string) *rig {
	t.Helper()
	name := cmp.Or(os.Getenv("PANDO_LIVES_ETCD"), "etcd")
	need.Test(t, need.Program(name))
	path, _ := exec.LookPath(name) // it is there
	ctx, cancel := context.WithTimeout(t.Context(), 10*server.Patience)
	t.Cleanup(cancel)
	g := &rig{t: t, ctx: ctx, etcd: cluster.At(t, path), pando: cluster.At(t, ""), clients: map[*cluster.Member]*clientv3.Client{}}
	g.Cluster = cluster.Start(t, cluster.Options{Size: size, Binary: g.etcd, Insist: true, Args: append(args, "--enable-v2")})
	return g
}

// at is a v3 client of one member.
func (g *rig) at(m *cluster.Member) *clientv3.Client {
	if g.clients[m] == nil {
		g.clients[m] = content.Connect(g.t, m.Endpoint)
	}
	return g.clients[m]
}

// eventually repeats a request until it succeeds.
func (g *rig) eventually(what string, request func(context.Context) error) {
	g.t.Helper()
	g.Await(what, server.Patience, func() error {
		ctx, cancel := context.WithTimeout(g.ctx, cluster.Request)
		defer cancel()
		return request(ctx)
	})
}

func (g *rig) put(m *cluster.Member, key, value string, o ...clientv3.OpOption) {
	g.t.Helper()
	g.eventually("a put at "+m.Name, func(ctx context.Context) error {
		_, err := g.at(m).Put(ctx, key, value, o...)
		return err
	})
}

// exchange stops a member and starts another program on its directory.
func (g *rig) exchange(m *cluster.Member, program cluster.Binary) {
	g.t.Helper()
	m.Stop()
	m.Become(program)
	m.Start()
}

func (g *rig) id(m *cluster.Member) uint64 {
	g.t.Helper()
	id, err := strconv.ParseUint(m.ID(g.voters()[0]), 16, 64)
	if err != nil {
		g.t.Fatal(err)
	}
	return id
}

func (g *rig) lead(m *cluster.Member) {
	g.t.Helper()
	g.eventually(m.Name+" to lead", func(ctx context.Context) error {
		if leader := g.AwaitLeader(g.voters()...); leader != m {
			_, err := g.at(leader).MoveLeader(ctx, g.id(m))
			return cmp.Or(err, fmt.Errorf("%v led", leader))
		}
		return nil
	})
}

// voters are the running members that vote.
func (g *rig) voters() (all []*cluster.Member) {
	for _, m := range g.Members() {
		if !m.Running() {
			continue
		}
		if s, err := g.at(m).Status(g.ctx, m.Endpoint); err == nil && !s.IsLearner {
			all = append(all, m)
		}
	}
	return all
}

// addLearner asks a member to add one, and starts it as that program.
func (g *rig) addLearner(through *cluster.Member, program cluster.Binary) *cluster.Member {
	g.t.Helper()
	m := g.Spare()
	g.eventually("a learner to be added", func(ctx context.Context) error {
		_, err := g.at(through).MemberAddAsLearner(ctx, []string{m.PeerURL})
		return err
	})
	for _, other := range g.Members() {
		if other.Running() {
			awaitListed(g.t, nil, other.PeerURL, m.PeerURL)
		}
	}
	g.Added(m)
	m.Become(program)
	m.Launch()
	return m
}

func (g *rig) promote(m, through *cluster.Member) {
	g.t.Helper()
	promote := promotion(g.id(m)) // id waits for the member's start, which is no part of a request's time
	g.eventually("the promotion", func(ctx context.Context) error { return promote(ctx, g.at(through)) })
}

// promotion returns a request that can be repeated. An attempt that has timed out may have been
// carried out, and only then is it a success that the member is no learner.
func promotion(learner uint64) func(context.Context, *clientv3.Client) error {
	timedOut := false
	return func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MemberPromote(ctx, learner)
		if timedOut && errors.Is(err, rpctypes.ErrMemberNotLearner) {
			return nil
		}
		text := fmt.Sprint(err) // of the client, of gRPC or of the member
		timedOut = timedOut || strings.Contains(text, "deadline exceeded") || strings.Contains(text, "timed out")
		return err
	}
}

// outrunLog writes more entries than etcd or Pando keep in memory for a member that is behind.
// etcd keeps 5000 before its last snapshot, which may be more than 1000 old.
func outrunLog(ctx context.Context, client *clientv3.Client) {
	var writers sync.WaitGroup
	for w := range 40 {
		writers.Go(func() {
			for done := 0; done < 165 && ctx.Err() == nil; {
				if _, err := client.Put(ctx, fmt.Sprint("many/", w), fmt.Sprint(done)); err == nil {
					done++
				}
			}
		})
	}
	writers.Wait()
}

// agree writes through both APIs at each member, and waits until all have the same keys.
func (g *rig) agree() {
	g.t.Helper()
	for _, m := range g.voters() {
		g.put(m, "last", m.Name)
		g.eventually("a v2 write at "+m.Name, func(context.Context) error {
			_, err := m.Put("/last", m.Name)
			return err
		})
	}
	g.SameTree(g.voters()...)
	g.eventually("equal hashes", func(ctx context.Context) error {
		seen := map[string]bool{}
		for _, m := range g.voters() {
			h, err := g.at(m).HashKV(ctx, m.Endpoint, 0)
			if err != nil {
				return err
			}
			seen[fmt.Sprint(h.Header.Revision, h.CompactRevision, h.Hash)] = true
		}
		if len(seen) != 1 {
			return fmt.Errorf("revisions and hashes: %v", seen)
		}
		return nil
	})
}

// migration sends a request to /v2/migration.
func (g *rig) migration(m *cluster.Member, method string) (s etcd3.Status, err error) {
	reply, err := m.Request(cluster.Request, method, "/v2/migration", "")
	if err != nil {
		return s, err
	}
	if reply.Status != http.StatusOK {
		return s, fmt.Errorf("%v", reply)
	}
	return s, json.Unmarshal(reply.Body, &s)
}
