package virtual

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"pando/config"
	"pando/internal/cluster/start/enroll"
	"pando/internal/host"
	"pando/internal/security/ca"
	"pando/internal/wait"
	"pando/server"
	"pando/test/harness/cluster/history/clients"
	"pando/test/harness/inprocess"
	"pando/test/harness/inprocess/memnet"
	harness "pando/test/harness/server"
)

// patience is how many election timeouts a healthy majority gets for anything.
const patience = 45

type options struct {
	size     int
	election time.Duration
	// tight disks have room for the log and snapshots, but neither for a copy nor for v3 keys.
	tight bool
	// selfManaged members are started with --init and --join, and use TLS.
	selfManaged bool
	// peerPort is the same for all members. The default is 2380.
	peerPort string
	flags    []string // for every start
}

func usual(size int) options { return options{size: size, election: time.Second} }

// cluster is used by the test's goroutine only.
type cluster struct {
	options
	t       *testing.T
	network *memnet.Network
	client  *http.Client
	log     *zap.Logger
	logs    *observer.ObservedLogs
	members []*member // that were not removed
	made    []*member // all members so far
	written []string  // the keys whose writes were acknowledged

	dial      func(ctx context.Context, network, address string) (net.Conn, error) // as a client
	observers *clients.Clients                                                     // nil before observe
}

type member struct {
	c             *cluster
	name, ip, dir string
	bootstrap     []string // flags
	starts        int
	quarantined   bool
	host          *memnet.Host
	process       server.Process // nil while it does not run

	observed *clients.Member
	address  atomic.Pointer[string] // of its client port, for the observers
}

// run plays a story on a cluster that has started.
func run(t *testing.T, o options, story func(*cluster)) {
	// A timer must not be used outside its bubble. Two collections empty every sync.Pool.
	runtime.GC()
	runtime.GC()
	synctest.Test(t, func(t *testing.T) {
		core, logs := observer.New(zap.InfoLevel)
		c := &cluster{options: o, t: t, network: memnet.New(), log: zap.New(core), logs: logs}
		c.dial = host.Dialer(c.network.Host("127.0.0.1"), &net.Dialer{Timeout: time.Minute})
		c.client = &http.Client{
			Transport: &http.Transport{DialContext: c.dial, DialTLSContext: c.dialAsRoot, DisableKeepAlives: true},
		}
		c.network.Delay(time.Millisecond)
		defer c.close()
		c.recover(c.founders(o.size)...)
		story(c)
	})
}

// dialAsRoot connects to a self-managed member, with the certificate of root from that member's directory.
func (c *cluster) dialAsRoot(ctx context.Context, network, address string) (net.Conn, error) {
	i := slices.IndexFunc(c.made, func(m *member) bool { return strings.HasPrefix(address, m.ip+":") })
	pki := enroll.DirOf(c.made[i].dir)
	root, err := tls.LoadX509KeyPair(pki.CertFile(ca.RootPair), pki.KeyFile(ca.RootPair))
	if err != nil {
		return nil, err
	}
	conn, err := c.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return tls.Client(conn, &tls.Config{Certificates: []tls.Certificate{root}, InsecureSkipVerify: true}), nil
}

func (o options) url(ip, port string) string {
	if o.selfManaged {
		return "https://" + ip + ":" + port
	}
	return "http://" + ip + ":" + port
}

func (c *cluster) close() {
	if c.t.Failed() {
		for _, e := range c.logs.All() {
			fmt.Fprintln(c.t.Output(), e.Time.Format("04:05.000"), e.LoggerName, e.Message, e.ContextMap())
		}
	}
	for _, m := range c.made {
		m.kill()
	}
	time.Sleep(time.Minute) // the timers of libraries run out
}

// note puts a step of the test among the members' lines.
func (c *cluster) note(words ...any) { c.log.Named("TEST").Sugar().Infoln(words...) }

func (c *cluster) logged(text string) int { return c.logs.FilterMessageSnippet(text).Len() }

// pass lets some election timeouts pass.
func (c *cluster) pass(timeouts float64) { time.Sleep(time.Duration(timeouts * float64(c.election))) }

func (c *cluster) newMember() *member {
	disk := c.t.TempDir()
	if c.tight {
		disk = harness.SmallDisk(c.t, "24m")
	}
	number := len(c.made) + 1
	m := &member{c: c, name: fmt.Sprint("m", number), ip: fmt.Sprint("127.0.1.", number), dir: filepath.Join(disk, "data")}
	c.made = append(c.made, m)
	return m
}

// founders gives an empty cluster its first members. They do not run yet.
func (c *cluster) founders(size int) []*member {
	for range size {
		c.members = append(c.members, c.newMember())
	}
	for _, m := range c.members {
		m.bootstrap = c.bootstrap("new")
	}
	return c.members
}

func (c *cluster) bootstrap(state string) []string {
	var all []string
	for _, m := range c.members {
		all = append(all, m.name+"="+m.peerURL())
	}
	return []string{"--initial-cluster", strings.Join(all, ","), "--initial-cluster-state", state}
}

func (c *cluster) without(out ...*member) []*member {
	return slices.DeleteFunc(slices.Clone(c.members), func(m *member) bool { return slices.Contains(out, m) })
}

func sound(members []*member) []*member {
	return slices.DeleteFunc(slices.Clone(members), func(m *member) bool { return m.quarantined })
}

// await repeats an attempt until it succeeds. No member may end meanwhile.
func (c *cluster) await(what string, try func() error) {
	c.t.Helper()
	deadline := time.Now().Add(patience * c.election)
	for err := try(); err != nil; err = try() {
		for _, m := range c.members {
			if m.ended() {
				c.t.Fatalf("%v has ended: %v", m, m.kill())
			}
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("waited in vain for %s: %v", what, err)
		}
		c.pass(0.25)
	}
}

func (m *member) String() string  { return m.name }
func (m *member) peerURL() string { return m.c.url(m.ip, cmp.Or(m.c.peerPort, "2380")) }
func (m *member) ended() bool     { return m.process != nil && wait.Closed(m.process.Failed()) }

// clientURL differs from start to start, so the member has to publish its record each time.
func (m *member) clientURL() string { return m.c.url(m.ip, fmt.Sprint(3000+m.starts)) }

// start does nothing if the member runs.
func (m *member) start(flags ...string) { inprocess.Must(m.c.t, m.tryStart(flags...)) }

// tryStart is start for a member that may refuse to start.
func (m *member) tryStart(flags ...string) error {
	if m.process != nil {
		return nil
	}
	c := m.c
	c.note("start", m, m.bootstrap, flags)
	m.starts++
	m.announceStart()
	cfg, err := config.Parse(slices.Concat([]string{
		"--name", m.name, "--data-dir", m.dir, "--snapshot-count", "10", "--corrupt-check-time", "10s",
		"--listen-peer-urls", m.peerURL(), "--initial-advertise-peer-urls", m.peerURL(),
		"--listen-client-urls", m.clientURL(), "--advertise-client-urls", m.clientURL(),
		"--election-timeout", fmt.Sprint(c.election.Milliseconds()),
		"--heartbeat-interval", fmt.Sprint(c.election.Milliseconds() / 10),
		"--self", "--scrub-every", "0", // waiting for inotify would stop the clock
	}, m.c.flags, m.bootstrap, flags))
	if err != nil {
		return err
	}
	m.host = c.network.Host(m.ip)
	m.process, err = server.Start(cfg, server.Options{Network: m.host, Logger: c.log.Named(m.name)})
	return err
}

// stop ends the member in order. It returns the error with which it had ended by itself.
func (m *member) stop() error {
	if m.process == nil {
		return nil
	}
	m.c.note("stop", m)
	err := m.process.Close()
	m.host.Kill()
	m.process = nil
	return err
}

// kill is stop, but the others see a crash.
func (m *member) kill() error {
	if m.process != nil {
		m.host.Kill()
	}
	return m.stop()
}

// send makes one request.
func (m *member) send(timeout time.Duration, method, target, body string) (status int, text []byte, err error) {
	ctx, cancel := context.WithTimeout(m.c.t.Context(), timeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, m.clientURL()+target, strings.NewReader(body))
	inprocess.Must(m.c.t, err)
	r.Header.Set("Content-Type", "application/json")
	answer, err := m.c.client.Do(r)
	if err != nil {
		return 0, nil, err
	}
	defer answer.Body.Close()
	text, err = io.ReadAll(answer.Body)
	return answer.StatusCode, text, err
}

// ask sends a request whose answer has to contain a text.
func (m *member) ask(method, target, body, want string) ([]byte, error) {
	status, text, err := m.send(3*m.c.election, method, target, body)
	if err == nil && !bytes.Contains(text, []byte(want)) {
		err = fmt.Errorf("%s: %.500s", http.StatusText(status), text)
	}
	return text, err
}

// insist repeats ask until it succeeds.
func (m *member) insist(method, target, body, want string) (text []byte) {
	m.c.t.Helper()
	m.c.await(fmt.Sprintf("%s in the answer of %v to %s %s", want, m, method, target), func() (err error) {
		text, err = m.ask(method, target, body, want)
		return err
	})
	return text
}
