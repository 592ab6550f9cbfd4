//go:build long

package patroni

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/cluster/sick"
	"pando/test/harness/must"
	"pando/test/harness/need"
)

// TestPatroniKeepsItsPrimaryBesideASickMember lets the Pando that Patroni uses fall sick in each way.
func TestPatroniKeepsItsPrimaryBesideASickMember(t *testing.T) {
	need.Full(t)
	t.Parallel()
	for _, mode := range []string{"etcd", "etcd3"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			pandos := sick.NewCluster(t)
			pandos.StartAll()
			d := newDatabase(t, pandos, v2{t, pandos}, 1)
			d.members[0].API = mode
			d.members[0].configure()
			d.step("bootstrap", d.bootstrap)
			d.await("a TTL that outlasts each freeze", func() error { return d.leader.setTTL(10 * time.Minute) })
			d.awaitCycles(2)
			for i, ailment := range sick.Ailments {
				patient := sick.Patient{Member: d.pandoUsedBy(d.leader), T: t, Cluster: pandos}
				d.leader.whileFrozen(func() { ailment.Begin(patient) }) // or Patroni leaves during the restart
				d.step(ailment.Name, func() { d.awaitCycles(3) })
				d.record(ailment.Name)
				if i < len(sick.Ailments)-1 {
					patient.Recover()
				}
			}
		})
	}
}

// TestPatroniFailsOverBesideAFilledDisk fills the disk of the Pando that the primary uses, and then the disk of the
// Pando that the replica uses. Patroni's keys are in the v3 database, which is the first to refuse writes.
func TestPatroniFailsOverBesideAFilledDisk(t *testing.T) {
	need.Full(t)
	t.Parallel()
	for _, mode := range []string{"etcd", "etcd3"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			pandos := sick.NewCluster(t)
			pandos.StartAll()
			d := newDatabase(t, pandos, v2{t, pandos}, 2)
			d.pando("share", "/service")
			for _, m := range d.members {
				m.API = mode
				m.configure()
			}
			d.step("bootstrap", d.bootstrap)
			patient := sick.Patient{Member: d.pandoUsedBy(d.leader), T: t, Cluster: pandos}
			patient.FillLeader()
			d.step("the primary stays", func() { d.awaitCycles(3) })
			patient.Recover()

			replica := d.without(d.leader)[0]
			patient.Member = d.pandoUsedBy(replica)
			d.killLeader()
			patient.FillFollower()
			d.step("the replica takes over", func() { d.awaitLeader(replica) })
		})
	}
}

func (m *member) log() string {
	text, err := os.ReadFile(m.Dir + ".log")
	must.Succeed(m.t, err)
	return string(text)
}

// whileFrozen stops Patroni for the time of a call. PostgreSQL continues.
func (m *member) whileFrozen(do func()) {
	must.Succeed(m.t, m.process.Process.Signal(syscall.SIGSTOP))
	do()
	must.Succeed(m.t, m.process.Process.Signal(syscall.SIGCONT))
}

// pandoUsedBy returns the member that a Patroni has selected last.
func (d *database) pandoUsedBy(m *member) *cluster.Member {
	log := m.log()
	selectedAt := func(p *cluster.Member) int { return strings.LastIndex(log, "Selected new etcd server "+p.Endpoint) }
	return slices.MaxFunc(d.pandos.Members(), func(a, b *cluster.Member) int { return selectedAt(a) - selectedAt(b) })
}

// awaitCycles waits until the primary has renewed its lock so many times. It must never have been demoted.
func (d *database) awaitCycles(n int) {
	const renewed = "the leader with the lock"
	want := strings.Count(d.leader.log(), renewed) + n
	d.await("the renewals of the lock", func() error {
		log := d.leader.log()
		if strings.Contains(strings.ToLower(log), "demot") {
			d.t.Fatal("Patroni has demoted the primary")
		}
		if missing := want - strings.Count(log, renewed); missing > 0 {
			return fmt.Errorf("%d are missing", missing)
		}
		return nil
	})
}
