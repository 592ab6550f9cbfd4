//go:build long

package scenario

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
)

// The first write of v3 makes a member write a snapshot when it stops, so its next start replays
// nothing. Without a quorum no entry follows either.
func TestBackupOfARestartedSurvivor(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3})
	m := c.AwaitLeader()
	server.Eventually(t, "a write of v3", func() error {
		return server.Etcdctl(t, "--endpoints", m.Endpoint, "put", "a", "1").Run()
	})
	m.MustPut("/a", "1")
	for _, other := range c.Without(m) {
		other.Kill()
	}
	m.Stop()
	m.Launch()
	m.AwaitLog("serving client requests")
	server.Eventually(t, "a backup", func() error { // the client first waits its timeout for a quorum
		out, err := exec.Command(server.Build(t), "--endpoints", m.Endpoint, "--timeout=1s", "backup", t.TempDir()).CombinedOutput()
		if err != nil || !strings.Contains(string(out), " keys=1 ") {
			return fmt.Errorf("%v: %s", err, out)
		}
		return nil
	})
}
