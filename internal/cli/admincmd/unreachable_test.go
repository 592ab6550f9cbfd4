//go:build long

package admincmd_test

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"pando/test/harness/certs"
	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestStatusNamesFoundersAndTheirErrors(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Options{Size: 4})
	all := c.Members()
	c.Cut(all[0], all[1])
	c.Cut(all[1], all[0])
	all[0].Launch()
	all[1].Launch()
	all[2].Launch("--initial-cluster-token", "other")
	failure := func(m *cluster.Member, reason string) string {
		return m.Name + " cannot be reached.\n  m0 has no connection to " + m.PeerURL + ": .*" + reason
	}
	awaitStatus(t, all[0].Endpoint, failure(all[1], "no response within"), failure(all[2], "cluster ID mismatch"), failure(all[3], ""))
}

func TestStatusOfAnotherHostsPeerCertificate(t *testing.T) {
	t.Parallel()
	ca := certs.NewAuthority(t, "ca")
	c := cluster.New(t, cluster.Options{Size: 3, Direct: true, PeerTLS: true, Args: []string{"--peer-trusted-ca-file", ca.File}})
	all := c.Members()
	for i, leaf := range []certs.Leaf{{}, {}, {Hosts: []string{"127.0.0.9"}}} {
		all[i].Launch(ca.Sign(t, leaf).PeerFlags()...)
	}
	awaitStatus(t, all[0].Endpoint, `m[01] has no connection to `+all[2].PeerURL+": .*certificate is valid for 127.0.0.9")
}

// A relay stands for a host name that points to the wrong member.
func TestStatusOfAnotherMemberAtAnAddress(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3, Direct: true, Steady: true}) // m1 leads, so the status is its view
	all := c.Members()
	all[2].Stop()
	listener, err := net.Listen("tcp", all[2].PeerAddress())
	must.Succeed(t, err)
	relay := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: all[0].PeerAddress()})
	wrong := &httptest.Server{Listener: listener, Config: &http.Server{Handler: relay}}
	wrong.Start()
	defer wrong.Close()
	awaitStatus(t, all[1].Endpoint, "m1 has no connection to "+all[2].PeerURL+": another member responds there")
}

// The advertised URL swallows requests, as a firewall does that admits only the load balancer.
func TestStatusBehindALoadBalancer(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	defer silent.Close()
	hidden := "http://" + silent.Addr().String()
	s := server.Start(t, server.Options{Client: server.FreeAddr(t), Args: []string{"--advertise-client-urls", hidden}})
	expect := func(want int, text string, flags ...string) {
		t.Helper()
		server.Eventually(t, "the exit status", func() error {
			out, status := server.TryPando(t, append([]string{"--timeout", "1h", "--endpoints", s.Endpoint, "status"}, flags...)...)
			if status != want || !strings.Contains(out, text) {
				return fmt.Errorf("%v: exit status %d:\n%s", flags, status, out)
			}
			return nil
		})
	}
	expect(0, "Note: This client cannot reach default", "--total-timeout", "2s")
	expect(0, "No problems", "--no-sync") // or it would wait for an hour
	expect(4, "longer than --total-timeout", "--total-timeout", "2s", "--endpoints", s.Endpoint+","+hidden)
}

func TestStatusOfDiskStalls(t *testing.T) {
	need.Test(t, need.Root(), need.Program("strace"))
	t.Parallel()
	m := cluster.Start(t, cluster.Options{Size: 1}).Members()[0]
	for range 3 {
		heal := m.DelaySyncs(1100 * time.Millisecond)
		m.MustPut("/a", "slow")
		heal()
		for range 20 {
			m.MustPut("/a", "fast")
		}
	}
	awaitStatus(t, m.Endpoint, "\nm0 is slow.\n  Its disk has stalled")
}

func TestStatusPrintsEqualAdviceOnce(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Options{Size: 2, Direct: true})
	for _, m := range c.Members() {
		m.Launch("--advertise-client-urls", "http://"+server.FreeAddr(t))
	}
	awaitStatus(t, c.Members()[0].Endpoint, `UPTIME +HEALTH\nm0 .* \w*\ds +\w`,
		`(Note: This client cannot reach m. at .*refused.*\n){2}  .*--listen-client-urls`)
}

// The report does not depend on the web page.
func TestStatusQuotesWhyBackupsFail(t *testing.T) {
	t.Parallel()
	dir := t.TempDir() + "/backups"
	s := server.Start(t, server.Options{Args: []string{"--backup-dir", dir, "--backup-every", "1s", "--ui", "off"}})
	server.Eventually(t, "a file in place of the directory", func() error {
		return errors.Join(os.RemoveAll(dir), os.WriteFile(dir, nil, 0o600))
	})
	server.Put(t, s.Endpoint, "/a", "1")
	awaitStatus(t, s.Endpoint, `are kept. default has logged: the scheduled backup failed.*`+dir)
}
