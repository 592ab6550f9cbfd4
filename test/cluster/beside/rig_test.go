//go:build long

package etcd3

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"pando/client"
	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// rig is a cluster that began as etcd. The test manages its members through the v3 API.
type rig struct {
	*cluster.Cluster
	t           *testing.T
	ctx         context.Context
	options     cluster.Options
	etcd, pando cluster.Binary
	root        string // the password, once authentication is on
	ids         map[*cluster.Member]uint64
	clients     map[caller]*clientv3.Client
}

// caller names a client of a member: root with a password, or a stranger without.
type caller struct {
	member   *cluster.Member
	password string
}

func findEtcd(t *testing.T) cluster.Binary {
	t.Helper()
	name := cmp.Or(os.Getenv("PANDO_LIVES_ETCD"), "etcd")
	need.Test(t, need.Program(name))
	return cluster.At(t, name)
}

// startEtcds starts members that serve both APIs.
func startEtcds(t *testing.T, size int, args ...string) *rig {
	t.Helper()
	return startRig(t, cluster.Options{Size: size, Direct: true, Args: args})
}

// startWithoutV2 starts members as most operators of etcd 3 do.
func startWithoutV2(t *testing.T, size int, args ...string) *rig {
	t.Helper()
	return startRig(t, cluster.Options{Size: size, Direct: true, NoV2: true, Args: args})
}

func startRig(t *testing.T, o cluster.Options) *rig {
	t.Helper()
	if o.Binary.Path == "" {
		o.Binary = findEtcd(t)
	}
	if !o.NoV2 {
		o.Args = append(o.Args, "--enable-v2") // Pando needs the flag too, on a directory of etcd
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*server.Patience)
	t.Cleanup(cancel)
	g := &rig{
		t: t, ctx: ctx, options: o, etcd: o.Binary, pando: cluster.At(t, ""),
		ids: map[*cluster.Member]uint64{}, clients: map[caller]*clientv3.Client{},
	}
	g.Cluster = cluster.Start(t, o)
	for _, m := range g.Members() {
		g.ids[m] = g.status(m).Header.MemberId
	}
	return g
}

func (g *rig) connect(as caller) (*clientv3.Client, error) {
	if c := g.clients[as]; c != nil {
		return c, nil
	}
	config := clientv3.Config{
		Endpoints: []string{as.member.Endpoint}, TLS: g.options.TLS,
		DialTimeout: cluster.Request, Context: g.ctx, Logger: zap.NewNop(),
	}
	if as.password != "" {
		config.Username, config.Password = "root", as.password
	}
	c, err := clientv3.New(config)
	if err == nil {
		g.clients[as] = c
		g.t.Cleanup(func() { c.Close() })
	}
	return c, err
}

// at is a v3 client of one member. The client has not logged in.
func (g *rig) at(m *cluster.Member) (c *clientv3.Client) {
	g.t.Helper()
	server.Eventually(g.t, "a connection to "+m.Name, func() (err error) {
		c, err = g.connect(caller{member: m})
		return err
	})
	return c
}

// try sends root's request to a member once.
func (g *rig) try(m *cluster.Member, request func(context.Context, *clientv3.Client) error) error {
	c, err := g.connect(caller{m, g.root})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(g.ctx, cluster.Request)
	defer cancel()
	return request(ctx, c)
}

// ask repeats root's request at a member until it succeeds.
func (g *rig) ask(m *cluster.Member, what string, request func(context.Context, *clientv3.Client) error) {
	g.t.Helper()
	server.Eventually(g.t, what+" at "+m.Name, func() error { return g.try(m, request) })
}

func (g *rig) put(m *cluster.Member, key, value string, o ...clientv3.OpOption) (revision int64) {
	g.t.Helper()
	g.ask(m, "a put", func(ctx context.Context, c *clientv3.Client) error {
		done, err := c.Put(ctx, key, value, o...)
		if err == nil {
			revision = done.Header.Revision
		}
		return err
	})
	return revision
}

func (g *rig) status(m *cluster.Member) (status *clientv3.StatusResponse) {
	g.t.Helper()
	g.ask(m, "the status", func(ctx context.Context, c *clientv3.Client) (err error) {
		status, err = c.Status(ctx, m.Endpoint)
		return err
	})
	return status
}

// launch starts a program as a member, and waits for nothing.
func launch(m *cluster.Member, program cluster.Binary) {
	m.Become(program)
	m.Launch()
}

// start is launch, and waits until the member serves.
func start(m *cluster.Member, program cluster.Binary, args ...string) {
	m.Become(program)
	m.Start(args...)
}

// exchange stops a member and starts another program on its directory.
func (g *rig) exchange(m *cluster.Member, program cluster.Binary, args ...string) {
	g.t.Helper()
	m.Stop()
	start(m, program, args...)
}

// lead is MoveLeader for a cluster that may have passwords, or no v2 API.
func (g *rig) lead(m *cluster.Member) {
	g.t.Helper()
	server.Eventually(g.t, m.Name+" to lead", func() error {
		leader := g.Settle()
		if leader == m {
			return nil
		}
		return g.try(leader, func(ctx context.Context, c *clientv3.Client) error {
			_, err := c.MoveLeader(ctx, g.ids[m])
			return cmp.Or(err, fmt.Errorf("%v led", leader))
		})
	})
}

// add adds a member, which does not run yet.
func (g *rig) add(through *cluster.Member, learner bool) *cluster.Member {
	g.t.Helper()
	m := g.Spare()
	g.ask(through, "a new member", func(ctx context.Context, c *clientv3.Client) error {
		add := c.MemberAdd
		if learner {
			add = c.MemberAddAsLearner
		}
		added, err := add(ctx, []string{m.PeerURL})
		if err == nil {
			g.ids[m] = added.Member.ID
		}
		return err
	})
	// A member that joins asks any of the others, and exits if that member does not know it yet.
	for _, other := range g.Members() {
		if other.Running() {
			g.awaitPage(other.PeerURL+"/members", http.StatusOK, m.PeerURL)
		}
	}
	g.Added(m)
	return m
}

// addLearner adds a learner, and launches it as that program.
func (g *rig) addLearner(through *cluster.Member, program cluster.Binary) *cluster.Member {
	g.t.Helper()
	m := g.add(through, true)
	launch(m, program)
	return m
}

// promote repeats its request. An attempt that has timed out may have been carried out, and only
// then is it a success that the member is no learner.
func (g *rig) promote(m, through *cluster.Member) {
	g.t.Helper()
	timedOut := false
	g.ask(through, "the promotion", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MemberPromote(ctx, g.ids[m])
		if timedOut && errors.Is(err, rpctypes.ErrMemberNotLearner) {
			return nil
		}
		text := fmt.Sprint(err) // of the client, of gRPC or of the member
		timedOut = timedOut || strings.Contains(text, "deadline exceeded") || strings.Contains(text, "timed out")
		return err
	})
}

func (g *rig) remove(m, through *cluster.Member) {
	g.t.Helper()
	g.ask(through, "the removal", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MemberRemove(ctx, g.ids[m])
		return err
	})
	m.Kill()
	g.Removed(m)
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

// agree writes through each API at each member, and requires that all then have the same keys. All
// members have to vote.
func (g *rig) agree() {
	g.t.Helper()
	var revision int64
	for _, m := range g.Members() {
		revision = g.put(m, "last", m.Name)
	}
	hashes := map[string]string{}
	for _, m := range g.Members() {
		g.ask(m, "the hash", func(ctx context.Context, c *clientv3.Client) error {
			h, err := c.HashKV(ctx, m.Endpoint, revision)
			if err == nil {
				hashes[fmt.Sprint(h.CompactRevision, h.Hash)] += m.Name
			}
			return err
		})
	}
	if len(hashes) != 1 {
		g.t.Fatalf("the compactions or the hashes differ: %v", hashes)
	}
	if !g.options.NoV2 {
		g.agreeInV2()
	}
}

// agreeInV2 is agree for the v2 API alone.
func (g *rig) agreeInV2() {
	g.t.Helper()
	for _, m := range g.Members() {
		server.Eventually(g.t, "a v2 write at "+m.Name, func() error {
			_, err := m.Put("/last", m.Name)
			return err
		})
	}
	g.SameTree()
}

// get returns the status and the body of a page, for a client with that configuration of TLS.
func get(config *tls.Config, url string) (int, string, error) {
	client := &http.Client{Timeout: cluster.Request, Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	return server.Fetch(client, http.MethodGet, url, "")
}

// awaitPage is server.AwaitAnswer with the cluster's certificates.
func (g *rig) awaitPage(url string, want int, text string) {
	g.t.Helper()
	server.Eventually(g.t, url, func() error {
		status, body, err := get(g.options.TLS, url)
		if err == nil && (status != want || !strings.Contains(body, text)) {
			err = fmt.Errorf("%d %s", status, body)
		}
		return err
	})
}

// migration sends a request to /v2/migration.
func (g *rig) migration(m *cluster.Member, method string) (s client.Migration, err error) {
	reply, err := m.Request(cluster.Request, method, "/v2/migration", "")
	if err != nil {
		return s, err
	}
	if reply.Status != http.StatusOK {
		return s, fmt.Errorf("%v", reply)
	}
	return s, json.Unmarshal(reply.Body, &s)
}
