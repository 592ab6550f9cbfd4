//go:build long

package etcd3

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// runsPando is the program of a node that does not run etcd.
const runsPando = ""

// site is a cluster as operators of etcd 3 have it: without the v2 API, and perhaps with TLS and
// passwords. Unlike a rig, it has no network that can be cut.
type site struct {
	t     *testing.T
	ctx   context.Context
	etcd  string      // the binary
	args  []string    // of every member
	tls   *tls.Config // of a client; if it is set, both ports have TLS
	root  string      // the password, once authentication is on
	nodes []*node
}

// node is a member of a site, with its latest process.
type node struct {
	*server.Server
	id      uint64
	options server.Options
	clients map[string]*clientv3.Client // by root's password
}

func newSite(t *testing.T, args ...string) *site {
	t.Helper()
	name := cmp.Or(os.Getenv("PANDO_LIVES_ETCD"), "etcd")
	need.Test(t, need.Program(name))
	path, _ := exec.LookPath(name) // it is there
	server.Build(t)
	ctx, cancel := context.WithTimeout(t.Context(), 10*server.Patience)
	t.Cleanup(cancel)
	return &site{t: t, ctx: ctx, etcd: path, args: args}
}

// begin starts a new cluster of etcds.
func (s *site) begin(size int) []*node {
	s.t.Helper()
	for range size {
		s.prepare()
	}
	for _, n := range s.nodes {
		n.options.Bootstrap = []string{"--initial-cluster", s.initialCluster()}
		s.launch(n, s.etcd)
	}
	for _, n := range s.nodes {
		server.AwaitReady(s.t, n.Server)
		n.id = s.status(n).Header.MemberId
	}
	return slices.Clone(s.nodes)
}

func (s *site) prepare() *node {
	n := &node{clients: map[string]*clientv3.Client{}, options: server.Options{
		Name: fmt.Sprint("n", len(s.nodes)), Dir: s.t.TempDir() + "/data",
		Client: server.FreeAddr(s.t), Peer: server.FreeAddr(s.t), TLS: s.tls, PeerTLS: s.tls != nil,
	}}
	s.nodes = append(s.nodes, n)
	return n
}

func (s *site) url(address string) string {
	if s.tls != nil {
		return "https://" + address
	}
	return "http://" + address
}

func (s *site) initialCluster() string {
	var all []string
	for _, n := range s.nodes {
		all = append(all, n.options.Name+"="+s.url(n.options.Peer))
	}
	return strings.Join(all, ",")
}

// launch starts a program as a node, and waits for nothing.
func (s *site) launch(n *node, program string, args ...string) {
	s.t.Helper()
	n.options.Binary, n.options.Args = program, slices.Concat(s.args, args)
	n.Server = server.Launch(s.t, n.options)
}

// start is launch, and waits until the node serves.
func (s *site) start(n *node, program string, args ...string) {
	s.t.Helper()
	s.launch(n, program, args...)
	server.AwaitReady(s.t, n.Server)
}

func (s *site) stop(n *node) {
	s.t.Helper()
	if err := n.Stop(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) exchange(n *node, program string, args ...string) {
	s.t.Helper()
	s.stop(n)
	s.start(n, program, args...)
}

// add adds a member, which does not run yet.
func (s *site) add(through *node, learner bool) *node {
	s.t.Helper()
	n := s.prepare()
	s.ask(through, "a new member", func(ctx context.Context, c *clientv3.Client) error {
		add := c.MemberAdd
		if learner {
			add = c.MemberAddAsLearner
		}
		added, err := add(ctx, []string{s.url(n.options.Peer)})
		if err == nil {
			n.id = added.Member.ID
		}
		return err
	})
	for _, other := range s.nodes {
		if other != n && other.Running() {
			awaitListed(s.t, s.tls, other.Peer, s.url(n.options.Peer))
		}
	}
	n.options.Bootstrap = []string{"--initial-cluster", s.initialCluster(), "--initial-cluster-state", "existing"}
	return n
}

// awaitListed waits until the member at one peer URL lists another. A member that joins asks any
// of the others, and ends if that one does not know it yet.
func awaitListed(t *testing.T, config *tls.Config, at, added string) {
	t.Helper()
	server.Eventually(t, at+" to list "+added, func() error {
		_, body, err := get(config, at+"/members")
		if err == nil && !strings.Contains(body, added) {
			err = fmt.Errorf("it lists %s", body)
		}
		return err
	})
}

func (s *site) promote(n, through *node) {
	s.t.Helper()
	s.ask(through, "the promotion", promotion(n.id))
}

func (s *site) remove(n, through *node) {
	s.t.Helper()
	s.ask(through, "the removal", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MemberRemove(ctx, n.id)
		return err
	})
	n.Kill()
	s.nodes = slices.DeleteFunc(s.nodes, func(other *node) bool { return other == n })
}

// connect makes a client of one node, which is root's if there is a password.
func (s *site) connect(ctx context.Context, n *node, password string) (*clientv3.Client, error) {
	if c := n.clients[password]; c != nil {
		return c, nil
	}
	cfg := clientv3.Config{Endpoints: []string{n.Endpoint}, TLS: s.tls, DialTimeout: cluster.Request, Context: ctx, Logger: zap.NewNop()}
	if password != "" {
		cfg.Username, cfg.Password = "root", password
	}
	c, err := clientv3.New(cfg)
	if err == nil {
		n.clients[password] = c
		s.t.Cleanup(func() { c.Close() })
	}
	return c, err
}

// stranger is a client that has not logged in.
func (s *site) stranger(n *node) *clientv3.Client {
	s.t.Helper()
	c, err := s.connect(s.ctx, n, "")
	if err != nil {
		s.t.Fatal(err)
	}
	return c
}

// ask repeats root's request at a node until it succeeds.
func (s *site) ask(n *node, what string, request func(context.Context, *clientv3.Client) error) {
	s.t.Helper()
	server.Eventually(s.t, what+" at "+n.options.Name, func() error {
		c, err := s.connect(s.ctx, n, s.root)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(s.ctx, cluster.Request)
		defer cancel()
		return request(ctx, c)
	})
}

func (s *site) put(n *node, key, value string, o ...clientv3.OpOption) (revision int64) {
	s.t.Helper()
	s.ask(n, "a put", func(ctx context.Context, c *clientv3.Client) error {
		done, err := c.Put(ctx, key, value, o...)
		if err == nil {
			revision = done.Header.Revision
		}
		return err
	})
	return revision
}

func (s *site) status(n *node) (status *clientv3.StatusResponse) {
	s.t.Helper()
	s.ask(n, "the status", func(ctx context.Context, c *clientv3.Client) (err error) {
		status, err = c.Status(ctx, n.Endpoint)
		return err
	})
	return status
}

func (s *site) lead(n *node) {
	s.t.Helper()
	server.Eventually(s.t, n.options.Name+" to lead", func() error {
		leader := s.status(n).Leader
		for _, other := range s.nodes {
			if other.id == leader && other != n && other.Running() {
				c, err := s.connect(s.ctx, other, s.root)
				if err == nil {
					ctx, cancel := context.WithTimeout(s.ctx, cluster.Request)
					defer cancel()
					_, err = c.MoveLeader(ctx, n.id)
				}
				return cmp.Or(err, fmt.Errorf("%s led", other.options.Name))
			}
		}
		if leader != n.id {
			return fmt.Errorf("%x leads", leader)
		}
		return nil
	})
}

// agree writes at each node, and waits until all have the same keys. All of them vote.
func (s *site) agree() {
	s.t.Helper()
	var revision int64
	for _, n := range s.nodes {
		revision = s.put(n, "last", n.options.Name)
	}
	hashes := map[uint32]string{}
	for _, n := range s.nodes {
		s.ask(n, "the hash", func(ctx context.Context, c *clientv3.Client) error {
			h, err := c.HashKV(ctx, n.Endpoint, revision)
			if err == nil {
				hashes[h.Hash] += n.options.Name
			}
			return err
		})
	}
	if len(hashes) != 1 {
		s.t.Fatalf("the hashes differ: %v", hashes)
	}
}

// get returns the status and the body of a page, for a client with that configuration of TLS.
func get(config *tls.Config, url string) (int, string, error) {
	client := &http.Client{Timeout: cluster.Request, Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	return server.Fetch(client, http.MethodGet, url, "")
}

// awaitPage waits until a page of a node has that status and text.
func (s *site) awaitPage(n *node, path string, want int, text string) {
	s.t.Helper()
	server.Eventually(s.t, path+" of "+n.options.Name, func() error {
		status, body, err := get(s.tls, n.Endpoint+path)
		if err == nil && (status != want || !strings.Contains(body, text)) {
			err = fmt.Errorf("%d %s", status, body)
		}
		return err
	})
}

// refusedStart starts a Pando that has to end with a reason, and leave its directory as it is.
func (s *site) refusedStart(n *node, reason string) {
	s.t.Helper()
	before := server.Checksums(s.t, n.Dir)
	s.launch(n, runsPando)
	n.Exits(s.t, 1, reason)
	if !maps.Equal(server.Checksums(s.t, n.Dir), before) {
		s.t.Errorf("%s: the directory has changed", reason)
	}
}
