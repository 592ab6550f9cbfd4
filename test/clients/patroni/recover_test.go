//go:build long

package patroni

import (
	"fmt"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestRecover leaves Patroni running through two recoveries. The survivor has missed a switchover, so its
// leader key names a replica. The backup is fresh, and is recovered while the primary still runs.
func TestRecover(t *testing.T) {
	need.Full(t)
	t.Parallel()
	for _, name := range []string{"etcd", "etcd3"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pandos := cluster.Start(t, cluster.Options{Size: 3, Direct: true})
			var a api = v2{t, pandos}
			if name == "etcd3" {
				a = newV3(t, pandos)
			}
			a.enableAuth()
			d, survivor := newDatabase(t, pandos, a, 2), pandos.Members()[0]
			d.step("bootstrap", d.bootstrap)
			d.forbidTwoPrimaries()
			d.awaitRefreshed()
			survivor.Kill()
			d.step("switchover", d.switchover)
			d.step("loss of the majority", d.loseMajority)
			d.step("recovery of the survivor", func() { d.recover(survivor) })

			file := filepath.Join(t.TempDir(), "backup")
			server.Pando(t, "--endpoints", survivor.Endpoint, "--username", "root:secret", "backup", file)
			pandos.KillAll()
			d.step("recovery of a backup", func() { d.recover(pandos.Members()[1], file) })
			d.step("switchover", d.switchover)
		})
	}
}

// forbidTwoPrimaries asks both PostgreSQLs until the test ends. Their terms overlap if the first one is
// in the same term before and after the second one is found writable.
func (d *database) forbidTwoPrimaries() {
	first, second := &probe{addr: d.members[0].Postgres}, &probe{addr: d.members[1].Postgres}
	var seen atomic.Int64
	stop := server.Repeat(d.t, 50*time.Millisecond, func(int) {
		since := first.leadsSince()
		if since != "" {
			seen.Add(1)
		}
		if second.leadsSince() != "" && since != "" && first.leadsSince() == since {
			d.t.Error("there are two primaries")
		}
	})
	d.t.Cleanup(func() {
		stop()
		first.close()
		second.close()
		if seen.Load() == 0 {
			d.t.Error("the probe has never seen a primary")
		}
	})
}

// loseMajority waits until the primary has given up its lock, which takes less than the lock's TTL.
func (d *database) loseMajority() {
	d.pandos.KillAll()
	primary := &probe{addr: d.leader.Postgres}
	defer primary.close()
	d.await("the primary steps down", func() error {
		if since := primary.leadsSince(); since != "" {
			return fmt.Errorf("it leads since %s", since)
		}
		return nil
	})
}

// recover follows the manual on the stopped Pandos, and waits until the database works.
func (d *database) recover(first *cluster.Member, source ...string) {
	server.Pando(d.t, append([]string{"recover", "--data-dir", first.Dir}, source...)...)
	first.Start()
	for _, m := range d.pandos.Without(first) {
		server.Pando(d.t, "--endpoints", first.Endpoint, "--username", "root:secret", "member", "add", m.Name, m.PeerURL)
		server.Pando(d.t, "rejoin", first.PeerURL, "--data-dir", m.Dir)
		m.Start()
	}
	d.awaitLeader(d.members...)
	d.awaitRefreshed()
	d.record(fmt.Sprint("recovery on ", first.Name))
}
