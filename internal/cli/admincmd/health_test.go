package admincmd_test

import (
	"net/http/httptest"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

func TestHealthNamesAlarm(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Client: server.FreeAddr(t), Args: []string{"--quota-backend-bytes=500000", "--auto-compaction-retention=0"}})
	c := content.Connect(t, s.Endpoint)
	server.Until(t, "the alarm", func() bool {
		_, _ = c.Put(t.Context(), "k", strings.Repeat("x", 20000)) // refused in the end
		return server.Do(t, s.Endpoint, "GET", "/health").Status != 200
	})
	clitest.Says(t, 1, []string{"health", "--listen-client-urls", s.Endpoint, "--advertise-client-urls", s.Endpoint}, "ALARM NOSPACE")
	clitest.Says(t, 1, []string{"health", "--timeout=1m", "--endpoints", s.Endpoint}, "ALARM NOSPACE")
	clitest.Says(t, 5, []string{"cluster-health", "--timeout=1m", "--endpoints", s.Endpoint}, "(ALARM NOSPACE) name=default", "cluster is unhealthy")
}

func TestListWithoutQuorum(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 2})
	left := c.AwaitLeader()
	c.Without(left)[0].Kill()
	server.Until(t, "no leader", func() bool { return server.Do(t, left.Endpoint, "GET", "/v2/members/leader").Status != 200 })
	clitest.Says(t, 1, []string{"member", "list", "--timeout=1m", "--total-timeout=0", "--endpoints", left.Endpoint},
		"isLeader=false", "Only 1 of 2 members can be reached, and the cluster needs 2",
		"Missing: "+c.Without(left)[0].Name, "pando recover")
}

func TestAServerWithTLSIsExplained(t *testing.T) {
	t.Parallel()
	s := httptest.NewTLSServer(nil)
	defer s.Close()
	clitest.Says(t, 1, clitest.At(s.Listener.Addr().String(), "member list"), "pando env")
	clitest.Says(t, 2, clitest.At(s.Listener.Addr().String(), "get --v3 /a"), "pando env")
}
