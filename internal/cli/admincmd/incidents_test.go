//go:build long

package admincmd_test

import (
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"pando/test/harness/clitest"
	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// The last steps follow "Undo a forced start" in docs/clustering.md.
func TestStatusOfACutAndAForcedStart(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3})
	lone, others := c.Members()[2], c.Members()[:2]
	c.MoveLeader(others[0])
	c.Drop(lone, others[0])
	awaitStatus(t, others[1].Endpoint, "m2 is cut off from m0|m2 cannot connect to m0")
	c.Drop(lone, others[1])
	awaitStatus(t, lone.Endpoint, "m2 is cut off from m[01]", "2 of 3 members")
	server.AwaitAnswer(t, lone.Endpoint+"/ui/cluster.json", http.StatusOK, "m2 knows no leader")
	c.AwaitLeader(others...).MustPut("/during", "the cut")

	lone.Stop()
	lone.Start("--force-new-cluster")
	awaitStatus(t, others[0].Endpoint, "A different cluster responds at "+lone.Endpoint)
	c.Heal()
	for _, m := range others {
		m.Exits(0)
		m.AwaitLog("Keep its old data")
	}
	lone.Stop()
	for _, m := range others {
		m.Launch()
	}
	server.Until(t, "the rescue", func() bool { return others[0].Healthy() && others[0].Value("/during") == "the cut" })
}

func TestStatusOfAHungDisk(t *testing.T) {
	need.Test(t, need.Root(), need.Program("strace"))
	t.Parallel()
	m := cluster.Start(t, cluster.Options{Size: 1}).Members()[0]
	heal := m.DelaySyncs(time.Hour)
	m.CheckStatus(func() error {
		_, err := m.Do(time.Second, http.MethodPut, "/v2/keys/a?value=1", nil)
		return err
	})
	awaitStatus(t, m.Endpoint, "The disk of m0 hangs")
	heal()
	m.CheckStatus(nil)
}

func TestStatusAtTheConnectionLimit(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Options{Size: 2})
	full, other, metrics := c.Members()[0], c.Members()[1], "http://"+server.FreeAddr(t)
	full.Launch("--max-connections", "20", "--listen-metrics-urls", metrics)
	other.Launch()
	c.AwaitReady(full, other)
	for _, line := range []string{"user add root:secret", "user add ann:secret", "auth enable"} {
		clitest.Says(t, 0, clitest.At(other.Endpoint, line))
	}
	const leaker = "127.0.0.9"
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(leaker)}}
	server.Until(t, "the leak has taken every connection", func() bool {
		conn, err := dialer.Dial("tcp", strings.TrimPrefix(full.Endpoint, "http://"))
		must.Succeed(t, err)
		t.Cleanup(func() { conn.Close() })
		must.Return(t)(conn.Write([]byte("GET /v2/keys/a?wait=true HTTP/1.1\r\nHost: localhost\r\n\r\n")))
		return strings.Contains(full.Log(), "new clients are refused")
	})
	full.AwaitLog("new clients are refused", `"limit": 20`, `"most held by": "`+leaker+" (")
	awaitStatus(t, other.Endpoint, "m0 has too many connections", "--max-connections")
	root := strings.Replace(other.Endpoint, "//", "//root:secret@", 1)
	awaitStatus(t, root, `m0 has logged: .* most held by="`+leaker+` \(\d+\)"`)
	for _, line := range []string{"status", "status -o json", "status --username ann:secret"} {
		out, _ := server.TryPando(t, clitest.At(other.Endpoint, line)...)
		if strings.Contains(out, leaker) || strings.Contains(out, "firewall") {
			t.Errorf("pando %s:\n%s", line, out)
		}
	}
	if server.Metric(t, metrics, `pando_connections_refused_total{port="client"}`) == 0 {
		t.Error("no refusal was counted")
	}
}

func TestStatusOfWrongAddressesAndAMovedDirectory(t *testing.T) {
	t.Parallel()
	nowhere := "http://" + server.FreeAddr(t)
	mapped := server.Start(t, server.Options{Client: server.FreeAddr(t), Args: []string{"--advertise-client-urls", nowhere}})
	awaitStatus(t, mapped.Endpoint, "Note: This client cannot reach default at "+nowhere)
	awaitStatus(t, mapped.Endpoint+","+nowhere, "\nThis client cannot reach default at "+nowhere)

	s := server.Start(t, server.Options{Client: server.FreeAddr(t)})
	awaitStatus(t, mapped.Endpoint+","+s.Endpoint, "\nA different cluster responds at "+s.Endpoint)
	must.Succeed(t, os.Rename(s.Dir, s.Dir+".moved"))
	awaitStatus(t, s.Endpoint, `files missing(, slow)?\n`, "are not in its data directory")
	must.Succeed(t, os.Rename(s.Dir+".moved", s.Dir))
}

// Without the overview, only a member's metrics tell a hidden peer from a dead peer.
func TestStatusWithoutTheOverviewBehindAMappedPort(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Options{Size: 3})
	all := c.Members()
	for _, m := range all {
		m.Launch("--advertise-client-urls", "http://"+server.FreeAddr(t))
	}
	gateway := hideOverview(t, all[0].Process())
	awaitStatus(t, gateway, "No problems", "3 of 3 members", "Note: The health of m2 is unknown",
		`m0 +- +leader|m2 +- +voter`)
	all[2].Kill()
	awaitStatus(t, gateway, "\nm2 cannot be reached", "2 of 3 members")
}
