//go:build long

package patroni

import (
	"os/exec"
	"strings"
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

// TestPatroniMovesFromOldEtcdAndBack exchanges the three members of etcd 3.3 in both directions,
// without `patronictl pause`.
func TestPatroniMovesFromOldEtcdAndBack(t *testing.T) {
	etcd := cluster.At(t, need.OldEtcd(t, "3.3"))
	t.Parallel()
	t.Run("plain", func(t *testing.T) {
		etcds := cluster.Start(t, cluster.Options{Size: 3, Direct: true, Binary: etcd})
		d := newDatabase(t, etcds, v2{t, etcds}, 2)
		d.moveThereAndBack(etcd, "--endpoints", strings.Join(cluster.Endpoints(etcds.Members()), ","), "migrate", "status")
	})
	t.Run("TLS and passwords", func(t *testing.T) {
		secure := startSecure(t, etcd)
		secure.protectV2()
		secure.pando("root", "migrate check")
		d := &database{t: t, pandos: secure.pandos, api: v2{t, secure.pandos}, members: []*member{secure.newMember("etcd")}}
		d.moveThereAndBack(etcd, secure.args("root", "migrate status")...)
	})
}

// moveThereAndBack requires that the primary keeps its lock and takes every write. status has the
// arguments of `pando migrate status`.
func (d *database) moveThereAndBack(etcd cluster.Binary, status ...string) {
	d.bootstrap()
	defer d.keepWriting()()
	for _, program := range []cluster.Binary{cluster.At(d.t, ""), etcd} {
		for i, m := range d.pandos.Members() {
			m.Stop()
			m.Become(program)
			m.Launch() // Start would read a key without a password
			server.Until(d.t, m.Name+" is healthy", m.Healthy)
			d.awaitCycles(2)
			if i < 2 {
				server.Until(d.t, "equal keys", func() bool {
					out, exit := server.TryPando(d.t, status...)
					return exit == 0 && strings.Contains(out, "agree on m0, m1 and m2")
				})
			}
		}
	}
	d.record("the move")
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
