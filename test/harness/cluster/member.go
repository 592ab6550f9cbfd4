package cluster

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"pando/test/harness/hosts"
	"pando/test/harness/server"
)

// Member is one member of a cluster, with ports and a data directory that stay its own over restarts.
type Member struct {
	Name     string
	Endpoint string // URL for clients, which reach it whatever the network is told
	PeerURL  string // that the others know, with our proxy behind it
	Dir      string // data directory; a test may replace it before a launch

	Args []string    // further flags of its processes, after those of the cluster
	Env  []string    // further variables of its processes, unless it has a Host
	Host *hosts.Host // nil without Options.Hosts

	cluster        *Cluster
	number         int
	client, peer   string // host:port that it listens on
	initial, state string // --initial-cluster and --initial-cluster-state
	removed        bool
	binary         Binary             // of its processes to come
	socket         server.FaultSocket // of Options.Faults
	faults         server.Faults      // that were set last
	process        *server.Server     // the latest
	paused         atomic.Bool
}

// Become has the member started from another binary from now on.
func (m *Member) Become(b Binary) { m.binary = b }

// Kind is what the member is when it is started next.
func (m *Member) Kind() Kind { return m.binary.Kind }

// owner says whose connection it is.
func (c *Cluster) owner(conn net.Conn) int {
	c.mu.Lock()
	pids := append([]int(nil), c.pids...)
	c.mu.Unlock()
	return owner(conn, pids)
}

// Launch starts the member's process and waits for nothing.
func (m *Member) Launch(args ...string) {
	c := m.cluster
	c.t.Helper()
	m.paused.Store(false)
	m.announce(m.NextProcess())
	if m.Host != nil && c.options.SelfManaged {
		m.process = m.Host.Launch(cmp.Or(m.binary.Path, "pando"), args...)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	all := []string{"--initial-advertise-peer-urls", m.PeerURL}
	if !c.options.SelfManaged {
		all = append(all, "--initial-cluster", m.initial, "--initial-cluster-state", m.state, "--initial-cluster-token", Token)
	}
	if c.options.Steady && m.Kind() == Pando && m.number > 0 {
		all = append(all, "--election-timeout", fmt.Sprint(steadyElection.Milliseconds()))
	}
	if m.Kind() == Etcd3 && !c.options.NoV2 {
		all = append(all, "--enable-v2")
	}
	o := server.Options{
		Binary: m.binary.Path, Dir: m.Dir, Name: m.Name, Client: m.client, Peer: m.peer,
		TLS: c.options.TLS.Clone(), PeerTLS: c.options.PeerTLS,
		Args: slices.Concat(all, c.options.Args, m.Args, args), Env: m.Env,
	}
	if c.options.SelfManaged {
		o.Bootstrap = []string{}
	}
	if c.options.Faults {
		o.Binary, o.Env = server.BuildFaults(c.t), append([]string{m.socket.Env(m.faults)}, m.Env...)
	}
	if m.Host != nil {
		m.process = m.Host.Launch(cmp.Or(o.Binary, "pando"), o.Flags()...)
		m.process.Endpoint = m.Endpoint
		return
	}
	m.process = server.Launch(c.t, o)
	c.pids[m.number] = m.process.PID()
}

// Start starts the member's process and waits until it serves.
func (m *Member) Start(args ...string) {
	m.cluster.t.Helper()
	m.Launch(args...)
	m.cluster.AwaitReady(m)
}

// Process is the member's latest process.
func (m *Member) Process() *server.Server { return m.process }

// Running reports whether the member has a process that has not ended.
func (m *Member) Running() bool { return m.process != nil && m.process.Running() }

// Kill ends the process as kill -9 does.
func (m *Member) Kill() { m.process.Kill() }

// Stop ends the process by SIGTERM.
func (m *Member) Stop() {
	m.cluster.t.Helper()
	if err := m.process.Stop(); err != nil {
		m.cluster.t.Fatalf("%v: %v", m, err)
	}
}

// Terminate sends SIGTERM and does not wait for the end.
func (m *Member) Terminate() { m.process.Signal(syscall.SIGTERM) }

// Pause freezes the process, with its connections open.
func (m *Member) Pause() {
	m.paused.Store(true)
	m.process.Signal(syscall.SIGSTOP)
}

// Resume lets a frozen process go on.
func (m *Member) Resume() {
	m.process.Signal(syscall.SIGCONT)
	m.paused.Store(false)
}

// Suffer gives the member's disk and clock faults in place of those that it had, in a cluster with Options.Faults. They stay
// over restarts; a member that does not run begins with them.
func (m *Member) Suffer(f server.Faults) {
	m.cluster.t.Helper()
	m.faults = f
	m.announceFaults()
	if err := m.socket.Set(f); err != nil && m.process.Running() {
		m.cluster.t.Fatalf("%v cannot be given %+v: %v", m, f, err)
	}
}

// Wait waits for a process that ends by itself; the error is how, as exec.Cmd.Wait tells it.
func (m *Member) Wait(timeout time.Duration) error { return m.process.Wait(timeout) }

// Log is what the latest process has written.
func (m *Member) Log() string { return m.process.Log() }

// Exits waits until the member exits by itself. Any other status ends the test.
func (m *Member) Exits(status int) {
	m.cluster.t.Helper()
	if got := m.process.ExitCode(m.cluster.t); got != status {
		m.cluster.t.Fatalf("%v has exited with status %d, not %d", m, got, status)
	}
}

// AwaitLog waits until the member has written all of the texts. A line may follow what it tells of.
func (m *Member) AwaitLog(texts ...string) {
	m.cluster.t.Helper()
	m.process.AwaitLog(m.cluster.t, texts...)
}

// Wipe loses the disk of a member that does not run. On a host, Dir then follows the host name.
func (m *Member) Wipe() {
	m.cluster.t.Helper()
	if m.Host != nil {
		m.Host.EmptyDisk()
		m.Dir = defaultDir(m.Host)
		return
	}
	entries, err := filepath.Glob(filepath.Join(m.Dir, "*"))
	if err != nil {
		m.cluster.t.Fatal(err)
	}
	for _, e := range entries {
		if err := os.RemoveAll(e); err != nil {
			m.cluster.t.Fatal(err)
		}
	}
}

// PeerAddress is the host:port that the member listens on, behind PeerURL.
func (m *Member) PeerAddress() string { return m.peer }
