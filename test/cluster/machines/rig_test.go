//go:build long

package machines

import (
	"crypto/tls"
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"pando/test/harness/hosts"
	"pando/test/harness/keys"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// TestMain runs more tests at a time than there are processors, because they mostly wait.
func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "6") // the flag exists, and the command line still overrides it
	os.Exit(m.Run())
}

const (
	asRoot = `variables=$(pando env); eval "$variables"; `
	// noticeWithin is how soon a member acts on a change of its machine.
	noticeWithin = 20 * time.Second
)

// machine is a host with its latest Pando.
type machine struct {
	*hosts.Host
	*server.Server
	t     *testing.T
	dir   string // the data directory, in the working directory
	plain bool   // the member has etcd's flags and no TLS
	args  []string
}

// threeMachines makes the test parallel, and returns a network on which nothing runs yet.
func threeMachines(t *testing.T) (n *hosts.Network, a, b, c *machine) {
	t.Parallel()
	n = hosts.NewNetwork(t)
	add := func(name string) *machine { return &machine{Host: n.Add(name), t: t, dir: name + ".etcd"} }
	return n, add("a"), add("b"), add("c")
}

// found makes a cluster with --init and --join, and writes the key /first.
func found(first *machine, others ...*machine) {
	first.t.Helper()
	first.start("--init")
	first.write("/first")
	first.admit(others...)
	awaitCluster(append(others, first)...)
}

// admit starts other machines with a new token.
func (m *machine) admit(others ...*machine) {
	m.t.Helper()
	token := m.Await("pando token --data-dir "+m.dir, "")
	for _, other := range others {
		other.start("--join", token)
	}
}

func (m *machine) start(args ...string) { m.args, m.Server = args, m.Launch("pando", args...) }

// restart starts members that have ended, with the same command lines.
func restart(all ...*machine) {
	for _, m := range all {
		m.start(m.args...)
	}
}

func stop(all ...*machine) {
	for _, m := range all {
		m.t.Helper()
		if err := m.Stop(); err != nil {
			m.t.Fatalf("%s: %v", m.Name, err)
		}
	}
}

// request asks this very member, from its own machine and as root. It decodes a successful answer.
func (m *machine) request(method, target string, answer any) error {
	transport, scheme := &http.Transport{DialContext: m.Dial, DisableKeepAlives: true}, "http"
	if !m.plain {
		root := filepath.Join(m.Disk, m.dir, "pki", "root")
		pair, err := tls.LoadX509KeyPair(root+".crt", root+".key")
		if err != nil {
			return err
		}
		// The commands in write and holds check the member's certificate.
		transport.TLSClientConfig = &tls.Config{Certificates: []tls.Certificate{pair}, InsecureSkipVerify: true}
		scheme = "https"
	}
	hasty := &http.Client{Transport: transport, Timeout: 3 * time.Second}
	body, err := server.FetchOK(hasty, method, scheme+"://127.0.0.1:2379"+target, "")
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(body), answer)
}

// await repeats try until it succeeds. The member must not end meanwhile.
func (m *machine) await(what string, try func() error) {
	m.t.Helper()
	what = fmt.Sprintf("%s at %s: %s", m.Name, m.Address, what)
	var ended bool
	server.Eventually(m.t, what, func() error {
		if ended = !m.Running(); ended {
			return nil
		}
		err := try()
		if err != nil {
			timing.Hold(150 * time.Millisecond) // handshakes are expensive
		}
		return err
	})
	if ended {
		m.t.Fatalf("%s: the member has ended with status %d", what, m.ExitCode(m.t))
	}
}

func (m *machine) putV2(key string) error {
	return m.request(http.MethodPut, keys.Path(key, "value", "kept"), new(keys.Event))
}

func (m *machine) holdsV2(key string) {
	m.t.Helper()
	m.await("the key "+key, func() error {
		return m.request(http.MethodGet, keys.Path(key, "quorum", "true"), new(keys.Event))
	})
}

// etcdctl returns a script that runs the v3 client, after `pando env` if the member needs that.
func (m *machine) etcdctl(args string) string {
	if m.plain {
		return "ETCDCTL_API=3 etcdctl " + args
	}
	return asRoot + "ETCDCTL_API=3 etcdctl " + args
}

// write sets a key in both APIs.
func (m *machine) write(key string) {
	m.t.Helper()
	m.await("a write", func() error { return m.putV2(key) })
	m.Await(m.etcdctl("put "+key+" kept"), "OK")
}

// holds expects a linearizable read of each API to find a key.
func (m *machine) holds(key string) {
	m.t.Helper()
	m.holdsV2(key)
	m.Await(m.etcdctl("get "+key), "kept")
}

// listed is an entry of the member list.
type listed struct {
	ID, Name, Role       string
	PeerURLs, ClientURLs []string
}

func (m *machine) members() ([]listed, error) {
	var list struct{ Members []listed }
	err := m.request(http.MethodGet, "/v2/members", &list)
	return list.Members, err
}

func (m *machine) url(port string) string {
	if m.plain {
		return "http://" + net.JoinHostPort(m.Address, port)
	}
	return "https://" + net.JoinHostPort(m.Address, port)
}

// lists returns an error unless the members are these, at their current addresses, and as many of
// them vote as an odd number allows.
func (m *machine) lists(all ...*machine) error {
	members, err := m.members()
	if err != nil {
		return err
	}
	var got, want []string
	voters := 0
	for _, l := range members {
		if got = append(got, fmt.Sprint(l.PeerURLs, l.ClientURLs)); l.Role == "" {
			voters++
		}
	}
	for _, other := range all {
		want = append(want, fmt.Sprintf("[%s] [%s]", other.url("2380"), other.url("2379")))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) || voters != (len(all)-1)|1 {
		return fmt.Errorf("the members are %v, want %v", members, want)
	}
	return nil
}

// awaitListed waits until the cluster has another member's current address under its name.
func (m *machine) awaitListed(other *machine) {
	m.t.Helper()
	m.await(other.Name+" at "+other.Address, func() error {
		members, err := m.members()
		if slices.ContainsFunc(members, func(l listed) bool {
			return l.Name == other.Name && slices.Equal(l.PeerURLs, []string{other.url("2380")})
		}) {
			return nil
		}
		return fmt.Errorf("the members are %v, %v", members, err)
	})
}

// awaitCluster waits until the machines are one cluster that knows their addresses, and that still
// has the key /first.
func awaitCluster(all ...*machine) {
	for _, m := range all {
		m.t.Helper()
		m.await("the member list", func() error { return m.lists(all...) })
		m.holds("/first")
	}
}

// awaitLine waits for a line of the log that matches all the patterns. The member may end with it.
func (m *machine) awaitLine(patterns ...string) {
	m.t.Helper()
	server.Until(m.t, fmt.Sprintf("%s to log %q", m.Name, patterns), func() bool {
		timing.Hold(100 * time.Millisecond)
		return m.logged(patterns...)
	})
}

func (m *machine) logged(patterns ...string) bool {
	lines := strings.Split(m.Log(), "\n")
	for _, pattern := range patterns {
		wanted := regexp.MustCompile(pattern)
		lines = slices.DeleteFunc(lines, func(line string) bool { return !wanted.MatchString(line) })
	}
	return len(lines) > 0
}

// complaint matches a line that is more than information.
const complaint = `WARN|ERROR|FATAL|fatal`

// refuses expects the member to end with status 1 and a line that matches all the patterns.
func (m *machine) refuses(patterns ...string) {
	m.t.Helper()
	if code := m.ExitCode(m.t); code != 1 || !m.logged(append(patterns, complaint)...) {
		m.t.Fatalf("%s at %s ends with status %d; want 1, and a line with %q", m.Name, m.Address, code, patterns)
	}
	if m.logged(`(?i)\b(empty|delete|remove) (this|the|its) (data )?dir`) {
		m.t.Errorf("%s advises to destroy its directory", m.Name)
	}
}

// expectQuietLogs lets a fault last, and expects no member to flood its log meanwhile.
func expectQuietLogs(all ...*machine) {
	const linesPerSecond = 5
	began, before := time.Now(), map[*machine]int{}
	for _, m := range all {
		before[m] = strings.Count(m.Log(), "\n")
	}
	timing.Hold(5 * time.Second)
	for _, m := range all {
		m.t.Helper()
		lines := strings.Count(m.Log(), "\n") - before[m]
		if allowed := int(linesPerSecond * time.Since(began).Seconds()); lines > allowed {
			m.t.Errorf("%s has logged %d lines, want at most %d", m.Name, lines, allowed)
		}
	}
}
