//go:build long

package patroni

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestMain(m *testing.M) {
	os.Exit(need.Suite(m, need.Root(), need.Program("patroni")))
}

func TestPatroni(t *testing.T) {
	t.Parallel()
	pandos := cluster.Start(t, cluster.Options{Size: 3, Direct: true})
	d := newDatabase(t, pandos, v2{t, pandos}, 3)
	d.step("bootstrap", d.bootstrap)
	d.step("switchover", d.switchover)
	d.step("users and roles", d.enableAuth)
	d.step("loss of the database's leader", d.loseLeader)
	d.step("loss and return of Pando's leader", d.losePando)
}

// TestPatroniEtcd3 has users from the beginning: Patroni 3.0 does not log in when it is refused to renew its lease.
func TestPatroniEtcd3(t *testing.T) {
	t.Parallel()
	pandos := cluster.Start(t, cluster.Options{Size: 3, Direct: true})
	a := newV3(t, pandos)
	a.enableAuth()
	d := newDatabase(t, pandos, a, 3)
	d.step("bootstrap", d.bootstrap)
	d.step("switchover", d.switchover)
	d.step("loss of the database's leader", d.loseLeader)
	d.step("loss and return of Pando's leader", d.losePando)
}

func TestRenewalWaitsForALogin(t *testing.T) {
	t.Parallel()
	pandos := cluster.Start(t, cluster.Options{Size: 1, Direct: true})
	newV3(t, pandos).enableAuth()
	host := strings.TrimPrefix(pandos.Members()[0].Endpoint, "http://")
	must.Output(t, exec.CommandContext(server.Context(t), "/usr/bin/python3", "renewal.py", host))
}

// step carries out a part of a test, and logs how long it took.
func (d *database) step(what string, do func()) {
	d.t.Helper()
	began := time.Now()
	do()
	d.t.Logf("%-32s %5.1f s, %v leads", what, time.Since(began).Seconds(), d.leader)
}

// bootstrap starts all members at once; one of them makes the database, and the others copy it.
func (d *database) bootstrap() {
	d.t.Helper()
	for _, m := range d.members {
		m.start()
	}
	d.awaitLeader(d.members...)
	d.write("CREATE TABLE steps (step text)")
	d.record("bootstrap")
}

// switchover asks for another leader, as an operator does.
func (d *database) switchover() {
	d.t.Helper()
	old, next := d.leader, d.without(d.leader)[0]
	old.ctl("switchover", "--force", "--leader", old.name, "--candidate", next.name, "pando")
	// patronictl does not wait for a slow switchover.
	d.await(next.name+" leads", func() error {
		s, err := next.status()
		if err == nil && !s.leads() {
			return fmt.Errorf("it says %v", s)
		}
		return err
	})
	d.awaitLeader(d.members...)
	if d.leader != next {
		d.t.Fatalf("%v was to lead, and %v does", next, d.leader)
	}
	d.record("switchover")
}

// enableAuth shuts out everybody but Patroni, whose requests have named a user from the beginning.
func (d *database) enableAuth() {
	d.t.Helper()
	d.api.enableAuth()
	d.awaitRefreshed()
	d.awaitLeader(d.members...)
	d.record("users and roles")
}

// loseLeader kills PostgreSQL and Patroni of the leader. One of the others takes its place, and keeps it when the lost
// one is back.
func (d *database) loseLeader() {
	d.t.Helper()
	lost := d.leader
	d.killLeader()
	d.awaitLeader(d.without(lost)...)
	d.record("loss")
	next := d.leader
	lost.start()
	d.awaitLeader(d.members...)
	if d.leader != next {
		d.t.Fatalf("%v led while %v was away, and now %v does", next, lost, d.leader)
	}
	d.record("return")
}

// losePando kills Pando's leader and starts it again. The database's leader stays, and has not been another in between:
// each change would have begun a timeline.
func (d *database) losePando() {
	d.t.Helper()
	leader, timeline := d.leader, d.timeline
	lost := d.pandos.AwaitLeader()
	lost.Kill()
	d.pandos.AwaitLeader(d.pandos.Without(lost)...)
	d.awaitRefreshed()
	d.record("Pando's loss")
	lost.Start()
	d.pandos.AwaitLeader()
	d.awaitRefreshed()
	d.awaitLeader(d.members...)
	d.record("Pando's return")
	if d.leader != leader || d.timeline != timeline {
		d.t.Fatalf("%v led in timeline %d, and now %v does in %d", leader, timeline, d.leader, d.timeline)
	}
}
