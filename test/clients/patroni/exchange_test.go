//go:build long

package patroni

import (
	"os/exec"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestPatroniLiveMove exchanges the three members of a running etcd 3.4 for Pandos, without
// `patronictl pause`. PostgreSQL takes every write meanwhile.
func TestPatroniLiveMove(t *testing.T) {
	need.Full(t)
	t.Parallel()
	need.Test(t, need.Program("etcd"))
	path, _ := exec.LookPath("etcd") // it is there
	etcds := cluster.Start(t, cluster.Options{Size: 3, Direct: true, Binary: cluster.At(t, path), Args: []string{"--enable-v2"}})
	databases := []*database{newDatabase(t, etcds, newV3(t, etcds), 1), newDatabase(t, etcds, v2{t, etcds}, 1)}
	for _, d := range databases {
		d.step("bootstrap with "+d.api.name()+":", d.bootstrap)
		defer d.keepWriting()()
	}
	for _, m := range etcds.Members() {
		m.Stop()
		m.Become(cluster.At(t, ""))
		m.Start()
		databases[0].awaitRefreshed()
	}
	databases[0].pando("migrate", "finish", "--timeout", "30s")
	for _, d := range databases {
		timeline := d.timeline
		d.awaitRefreshed()
		d.awaitLeader(d.members...)
		if d.record("the move"); d.timeline != timeline {
			t.Errorf("%s: the leader has stepped down: timeline %d, then %d", d.api.name(), timeline, d.timeline)
		}
	}
}

// keepWriting writes to the leader until stop is called. A write that fails fails the test.
func (d *database) keepWriting() (stop func()) {
	d.write("CREATE TABLE beats (at timestamptz)")
	leader := d.leader
	return server.Repeat(d.t, 500*time.Millisecond, func(n int) {
		if out, err := leader.sql("INSERT INTO beats VALUES (now())"); err != nil {
			d.t.Errorf("%s: write %d: %v\n%s", d.api.name(), n, err, out)
		}
	})
}
