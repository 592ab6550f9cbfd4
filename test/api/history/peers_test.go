//go:build long

package history

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"pando/internal/monitoring/warnings"
	"pando/test/harness/cluster"
	"pando/test/harness/hosts"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

const stoppedItself, timedOut = "has stopped itself because", "did not acknowledge packets"

func TestPeersNameADeadDisk(t *testing.T) {
	need.Full(t)
	t.Parallel()
	need.Test(t, need.Root(), need.Program("strace"))
	c := cluster.Start(t, cluster.Options{Size: 3, Direct: true})
	m := c.Members()
	server.LaunchCommand(t, "strace", exec.Command("strace", "-f", "-o", "/dev/null", "-p", fmt.Sprint(m[2].Process().PID()),
		"-e", "trace=fdatasync", "-e", "inject=fdatasync:error=EIO")).AwaitLog(t, "attached")
	_, _ = m[0].Put("/a", "1") // it may fail with its leader
	m[2].Exits(1)
	out := at(t, m[0]).status("", "WARN .*m2 "+stoppedItself+".*input/output error")
	lacks(t, out, "m2 has stopped\n", "without a clean stop")
}

func TestPeersNameLostPackets(t *testing.T) {
	need.Full(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3, Hosts: hosts.NewNetwork(t)})
	leader := c.AwaitLeader()
	m := c.Without(leader)[0]
	m.Host.Drop("meta length > 1200", "")
	leader.MustPut("/a", strings.Repeat("x", 3000))
	at(t, leader).status("--no-sync", "WARN .*"+m.Name+" "+timedOut)
}

func TestUpgradeAndRemovalBlameNoPeer(t *testing.T) {
	need.Full(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3, Direct: true, Insist: true, Binary: cluster.At(t, server.LastRelease(t))})
	all := c.Members()
	for _, m := range all {
		for range 2 { // the second stop is this program's
			m.Stop()
			m.Become(cluster.At(t, ""))
			m.Start()
		}
	}
	c.Remove(all[2], all[0])
	_ = all[2].Wait(cluster.Patience) // with any status
	lacks(t, at(t, all[0]).status("--since 1h", "starting Pando"), stoppedItself, timedOut, "without a clean stop")
}

func TestFailedRequestIsListedOnce(t *testing.T) {
	need.Full(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 2, Direct: true, Args: []string{"--slow-request=1"}})
	m := c.Members()
	u := at(t, m[0])
	u.do(2, "PUT /v2/keys/served value="+strings.Repeat("x", 1<<20))
	m[1].Kill()
	u.do(5, "PUT /v2/keys/lost value=1", `POST /v3/kv/put {"key":"bG9zdA=="}`)
	m[0].AwaitLog(`slow request {"method": "PUT", "path": "/v2/keys/lost"`, `slow request {"method": "/etcdserverpb.KV/Put"`)
	out := u.status("--since 1h", "a request failed", "slow request")
	lacks(t, out, "it failed while waiting")
}

// BenchmarkFullTimeline reports the CPU time that five members spend on one request of the page.
func BenchmarkFullTimeline(b *testing.B) {
	c := cluster.Start(b, cluster.Options{Size: 5, Direct: true})
	c.StopAll()
	for n, m := range c.Members() {
		var entries []warnings.Entry
		for i := range warnings.MaxEntries / 2 {
			entries = append(entries,
				warnings.Entry{Message: "the disk is slow", Details: fmt.Sprintf("took=%d%dms", n, i)},
				warnings.Entry{Message: "wrong password", Details: fmt.Sprintf("user=app from=10.0.%d.%d", n, i), Clients: true})
		}
		plantWarnings(b, m.Dir, time.Now().Add(-time.Minute), entries...)
	}
	c.StartAll()
	cpu := func() (sum float64) {
		for _, m := range c.Members() {
			_, text, _ := strings.Cut(server.Get(b, m.Endpoint+"/metrics"), "\nprocess_cpu_seconds_total ")
			var seconds float64
			must.Return(b)(fmt.Sscan(text, &seconds))
			sum += seconds
		}
		return sum
	}
	before := cpu()
	for b.Loop() {
		server.Get(b, c.Members()[0].Endpoint+"/v2/top?recent=1h")
	}
	b.ReportMetric(1000*(cpu()-before)/float64(b.N), "cpu-ms/op")
}
