// Package cluster runs clusters of several members as processes for tests, on a network that can be cut, and does to them
// what machines and operators do: kill, freeze, stop, restart, wipe, partition, add, remove.
//
//	c := cluster.Start(t, cluster.Options{Size: 3})
//	leader := c.AwaitLeader()
//	c.Isolate(leader)
//	next := c.AwaitLeader(c.Without(leader)...)
//	c.Heal()
//	c.SameTree()
//
// The methods of Cluster and Member fail the test when what they wait for does not come about. They are called by
// the test's goroutine, except for those that say otherwise. Members are Pandos or real etcds.
package cluster

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"pando/test/harness/cluster/history/clients"
	"pando/test/harness/hosts"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

const (
	// Election is the election timeout of the members, the default of etcd.
	Election = time.Second
	// Request is how long a member lets a request wait that it cannot carry out.
	Request = 5*time.Second + 2*Election
	// Patience bounds every wait for something that should come soon.
	Patience = server.Patience
	// Token is the members' --initial-cluster-token.
	Token = "pando-test"

	// steadyElection is an election timeout that outlasts the pauses of a busy machine.
	steadyElection = 30 * time.Second
)

// Options say what cluster to start.
type Options struct {
	Size   int    // members that it begins with
	Binary Binary // of all members
	Args   []string
	Faults bool // the members are Pandos whose disk and clock Member.Suffer can change
	Insist bool // a membership change that is refused is asked for again, as by an operator, also of Pando
	// TLS, unless nil, makes the client ports https, and is how the test connects to them. PeerTLS
	// makes the peer ports https. The certificates, or --auto-tls and --peer-auto-tls, are among Args.
	TLS     *tls.Config
	PeerTLS bool
	// NoV2 starts an etcd 3 without --enable-v2. Most methods that ask a member need that API, but
	// Settle and AwaitReady do not.
	NoV2 bool
	// Direct members reach each other without the test's network, so they cannot be cut off.
	Direct bool
	// SelfManaged members have https URLs, and get --init or --join from whoever launches them. The methods
	// that ask a member have no certificate for them.
	SelfManaged bool
	// Hosts, unless nil, is where each member gets a host. Its host cuts it off, not the cluster. A
	// self-managed member then has no flags but those of Launch.
	Hosts *hosts.Network
	// Steady makes Start return Pandos whose leader stays, however busy the machine is. Only the first
	// member has the usual election timeout. It follows, and cannot win an election while the others
	// wait for theirs. So a test must not kill or isolate the leader. An etcd ignores this option.
	Steady bool
}

// Cluster is some members that belong together.
type Cluster struct {
	t       testing.TB
	options Options
	network *network     // nil with Options.Direct
	http    *http.Client // keeps connections for reads, which it repeats if a kept one is dead
	writers []func()     // each stops a writer of KeepWriting
	all     []*Member    // every one there ever was; the index is its number

	clients  *clients.Clients // of Observe, or nil
	observed map[*Member]*clients.Member

	mu   sync.Mutex // held while a process is started, so that its connections are not taken for somebody else's
	pids []int      // by number; 0 if it does not run
}

// New prepares a cluster whose members do not run yet.
func New(t testing.TB, o Options) *Cluster {
	t.Helper()
	if o.SelfManaged {
		o.TLS, o.PeerTLS = &tls.Config{}, true
	}
	c := &Cluster{t: t, options: o, http: server.HTTPClient(o.TLS)}
	t.Cleanup(c.http.CloseIdleConnections)
	if !o.Direct {
		need.Test(t, need.Linux())
		c.network = newNetwork(t, c.owner)
	}
	for range o.Size {
		c.member()
	}
	for _, m := range c.all {
		m.initial, m.state = c.InitialCluster(), "new"
	}
	return c
}

// Start starts a cluster and waits until every member serves, so that no index is taken any more that no client asked
// for.
func Start(t testing.TB, o Options) *Cluster {
	t.Helper()
	c := New(t, o)
	c.Begin()
	return c
}

// Begin is the part of Start that follows New. A test can give each member its own Args in between.
func (c *Cluster) Begin() {
	c.t.Helper()
	c.StartAll()
	c.awaitOwnRules()
	if c.options.Steady && c.Kind() == Pando {
		c.MoveLeader(c.all[1])
	}
}

// LaunchAll launches every member, and waits for nothing.
func (c *Cluster) LaunchAll(args ...string) {
	c.t.Helper()
	for _, m := range c.Members() {
		m.Launch(args...)
	}
}

// StartAll launches every member, and waits until all serve.
func (c *Cluster) StartAll(args ...string) {
	c.t.Helper()
	c.LaunchAll(args...)
	c.AwaitReady(c.Members()...)
}

// KillAll kills every member that runs.
func (c *Cluster) KillAll() {
	for _, m := range c.running() {
		m.Kill()
	}
}

// StopAll stops every member, one after the other. A member that has crashed fails the test.
func (c *Cluster) StopAll() {
	c.t.Helper()
	for _, m := range c.Members() {
		m.Stop()
	}
}

// Restore kills the members, replaces their data by pando restore with these arguments, and starts them.
func (c *Cluster) Restore(args ...string) {
	c.t.Helper()
	c.KillAll()
	for _, m := range c.Members() {
		m.Wipe()
		own := []string{"--data-dir", m.Dir, "--name", m.Name, "--initial-cluster", c.InitialCluster()}
		server.Pando(c.t, slices.Concat([]string{"restore"}, args, own)...)
	}
	c.StartAll()
}

// MoveLeader asks the leader to hand over to a member, until all members name that one.
func (c *Cluster) MoveLeader(to *Member) {
	c.t.Helper()
	id, err := strconv.ParseUint(to.ID(to), 16, 64)
	if err != nil {
		c.t.Fatal(err)
	}
	body := fmt.Sprintf(`{"targetID":"%d"}`, id)
	c.Await(to.Name+" to lead", Patience, func() error {
		leader := c.AwaitLeader()
		if leader == to {
			return nil
		}
		r, err := leader.Request(Patience, http.MethodPost, "/v3/maintenance/transfer-leadership", body)
		return fmt.Errorf("%v led, and answered %v, %v", leader, r, err)
	})
}

// awaitOwnRules waits until Pandos that have begun as strangers know each other: the leader changes once more then.
func (c *Cluster) awaitOwnRules() {
	c.t.Helper()
	c.Await("Pando's own rules", Patience, func() error {
		for _, m := range c.Members() {
			if m.Kind() != Pando {
				return nil
			}
			if with, err := m.Mixed(); with != "" || err != nil {
				return fmt.Errorf("%v is mixed with %q, %v", m, with, err)
			}
		}
		return nil
	})
}

// member prepares one more member.
func (c *Cluster) member() *Member {
	c.t.Helper()
	m := &Member{cluster: c, number: len(c.all), Name: fmt.Sprintf("m%d", len(c.all)), binary: c.options.Binary}
	if c.options.Hosts != nil {
		m.placeOn(c.options.Hosts.Add(m.Name))
		return c.register(m)
	}
	m.client, m.peer = server.FreeAddr(c.t), server.FreeAddr(c.t)
	m.socket = server.NewFaultSocket()
	m.Endpoint, m.Dir = server.Scheme(c.options.TLS != nil)+m.client, c.t.TempDir()+"/data"
	advertised := m.peer
	if !c.options.Direct {
		advertised = server.FreeAddr(c.t)
		must.Succeed(c.t, c.network.listen(m.number, advertised, m.peer))
	}
	m.PeerURL = server.Scheme(c.options.PeerTLS) + advertised
	return c.register(m)
}

func (c *Cluster) register(m *Member) *Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	m.number = len(c.all)
	c.all = append(c.all, m)
	c.pids = append(c.pids, 0)
	return m
}

// Spare prepares a member that AddAgain can add later, so that clients know its endpoint from the beginning.
func (c *Cluster) Spare() *Member {
	c.t.Helper()
	m := c.member()
	m.removed = true
	return m
}

// Members are those that were not removed, in the order in which they were made.
func (c *Cluster) Members() []*Member { return c.Without() }

// Without are the members that were not removed, without those that are named.
func (c *Cluster) Without(out ...*Member) []*Member {
	var in []*Member
next:
	for _, m := range c.all {
		for _, o := range out {
			if m == o {
				continue next
			}
		}
		if !m.removed {
			in = append(in, m)
		}
	}
	return in
}

func (c *Cluster) running() []*Member {
	return slices.DeleteFunc(c.Members(), func(m *Member) bool { return !m.Running() })
}

// Endpoints are the client URLs of members.
func Endpoints(members []*Member) []string {
	var all []string
	for _, m := range members {
		all = append(all, m.Endpoint)
	}
	return all
}

// Kind is what the members are.
func (c *Cluster) Kind() Kind { return c.options.Binary.Kind }

// AwaitReady waits until each of the members serves keys of a cluster with a settled version.
func (c *Cluster) AwaitReady(members ...*Member) {
	c.t.Helper()
	for _, m := range members {
		if err := m.process.Ready(Patience); err != nil {
			c.t.Fatalf("%v: %v", m, err)
		}
	}
}

// Await tries until what is tried returns no error, and fails the test if that takes too long. It returns how long it took.
func (c *Cluster) Await(what string, patience time.Duration, try func() error) time.Duration {
	c.t.Helper()
	return server.Await(c.t, what, patience, try)
}

// AwaitLeader waits until the members that are named (all, if none is) agree on one of them as their leader.
func (c *Cluster) AwaitLeader(among ...*Member) *Member {
	c.t.Helper()
	if len(among) == 0 {
		among = c.Members()
	}
	var leader *Member
	c.Await("a leader", Patience, func() error {
		var said []string
		for _, m := range among {
			said = append(said, m.Leader())
		}
		for _, m := range among {
			if said[0] == m.Name && strings.Count(strings.Join(said, " ")+" ", m.Name+" ") == len(said) {
				leader = m
				return nil
			}
		}
		return fmt.Errorf("they name %q", said)
	})
	return leader
}

// Fatalf fails the test at once.
func (c *Cluster) Fatalf(format string, args ...any) {
	c.t.Helper()
	c.t.Fatalf(format, args...)
}
