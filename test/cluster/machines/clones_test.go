//go:build long

package machines

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// clone copies a machine whose member is stopped.
func (m *machine) clone() *machine {
	return &machine{Host: m.Clone(), t: m.t, dir: m.dir, plain: m.plain, args: m.args}
}

// survivorOf writes to two processes with one ID until one of them ends. That one has to name the
// other's address, and the other has to have every acknowledged write.
func survivorOf(one, other *machine) *machine {
	t := one.t
	t.Helper()
	var acknowledged []string
	server.Until(t, "one of the twins to end", func() bool {
		for _, m := range []*machine{one, other} {
			if key := fmt.Sprintf("/%s/%d", m.Address, len(acknowledged)); m.putV2(key) == nil {
				acknowledged = append(acknowledged, key)
			}
		}
		timing.Hold(100 * time.Millisecond)
		return !one.Running() || !other.Running()
	})
	if one.Running() {
		one, other = other, one
	}
	one.refuses(other.Address)
	if one.logged("emptied or exchanged") {
		t.Errorf("the twin at %s blames its disk", one.Address)
	}
	for _, key := range acknowledged {
		other.holdsV2(key)
	}
	return other
}

// TestCloneOfOnlyVoter starts the clone first. Each twin is a quorum by itself.
func TestCloneOfOnlyVoter(t *testing.T) {
	_, a, b, _ := threeMachines(t)
	found(a, b)
	stop(a)
	twin := a.clone()
	restart(twin)
	twin.write("/second")
	restart(a)
	awaitCluster(survivorOf(a, twin), b)
	b.holds("/second")
}

// TestTwinsStartTogether lets the clone pass its start while the original is still off.
func TestTwinsStartTogether(t *testing.T) {
	_, a, b, c := threeMachines(t)
	found(a, b, c)
	stop(a, b, c)
	twin := c.clone()
	restart(twin)
	timing.Hold(time.Second)
	restart(c, a, b)
	awaitCluster(survivorOf(c, twin), a, b)
}

// TestTwinsMeetLater lets both pass their start: the clone's network comes up afterwards.
func TestTwinsMeetLater(t *testing.T) {
	_, a, b, c := threeMachines(t)
	found(a, b, c)
	stop(c)
	twin := c.clone()
	twin.Isolate()
	restart(twin, c)
	c.write("/second")
	timing.Hold(8 * time.Second)
	twin.Reconnect()
	awaitCluster(survivorOf(c, twin), a, b)
}

// TestSecondTwinEnds starts one twin while the other is a working member.
func TestSecondTwinEnds(t *testing.T) {
	t.Parallel()
	for _, late := range []string{"original", "clone"} {
		t.Run(late, func(t *testing.T) {
			_, a, b, c := threeMachines(t)
			found(a, b, c)
			stop(c)
			first, second := c, c.clone()
			if late == "original" {
				first, second = second, first
			}
			restart(first)
			awaitCluster(a, b, first)
			first.write("/second")
			restart(second)
			if survivorOf(first, second) != first {
				t.Fatal("the twin with the older log has displaced the member")
			}
			awaitCluster(a, b, first)
		})
	}
}

// TestOldCopyOfOnlyVoter starts the original after its clone has taken writes and stopped.
func TestOldCopyOfOnlyVoter(t *testing.T) {
	_, a, b, _ := threeMachines(t)
	found(a, b)
	stop(a)
	twin := a.clone()
	restart(twin)
	twin.write("/second")
	b.holds("/second")
	stop(twin)
	for range 3 { // the service starts it again
		restart(a)
		a.refuses("old copy", a.dir, b.Address)
	}
	restart(twin)
	awaitCluster(twin, b)
	b.holds("/second")
}

// TestOldImageOfOnlyVoter lacks a single v3 write.
func TestOldImageOfOnlyVoter(t *testing.T) {
	_, a, b, _ := threeMachines(t)
	found(a, b)
	a.Signal(syscall.SIGSTOP)
	a.Run("cp -a a.etcd image")
	a.Signal(syscall.SIGCONT)
	a.Await(a.etcdctl("put /late kept"), "OK")
	b.Await(b.etcdctl("get /late"), "kept")
	a.Kill()
	for range 2 {
		a.start("--init", "--data-dir", "image")
		a.refuses("old copy", b.Address)
	}
	a.start("--init") // a crash alone makes no old copy
	awaitCluster(a, b)
}

// TestCloneOfLoneServer is a copy for staging, with a longer log than the original. Both grow later.
func TestCloneOfLoneServer(t *testing.T) {
	_, a, b, c := threeMachines(t)
	found(a)
	stop(a)
	staging := a.clone()
	restart(staging)
	staging.write("/second")
	restart(a)
	a.awaitLine("separate server", staging.Address)
	staging.awaitLine("separate server", a.Address)
	a.admit(b)
	staging.admit(c)
	awaitCluster(a, b)
	expectQuietLogs(a, staging)
	awaitCluster(staging, c)
	a.write("/third")
}

func TestForcedCloneLeavesTheClusterAlone(t *testing.T) {
	_, a, b, c := threeMachines(t)
	found(a, b, c)
	stop(a)
	staging := a.clone()
	restart(a)
	awaitCluster(a, b, c)
	staging.start("--init", "--force-new-cluster")
	staging.write("/second")
	a.awaitLine("separate server", staging.Address)
	awaitCluster(staging)
	awaitCluster(a, b, c)
}

// TestCloneOfPlainMember has a clone whose flags advertise the original's address.
func TestCloneOfPlainMember(t *testing.T) {
	t.Parallel()
	for _, early := range []string{"original", "clone"} {
		t.Run(early+" first", func(t *testing.T) {
			_, a, b, c := threeMachines(t)
			foundPlain(a, b, c)
			stop(c)
			twin := c.clone()
			if early == "original" {
				restart(c)
				c.write("/second")
				restart(twin)
			} else {
				restart(twin)
				twin.awaitLine(complaint, "reach", c.url("2380"))
				restart(c)
			}
			server.Until(t, "one of the twins to end", func() bool { return !c.Running() || !twin.Running() })
			if early == "clone" && !c.Running() { // the clone has the longer log
				timing.Hold(5 * time.Second)
				twin.holds("/first")
				return
			}
			twin.refuses(c.Address)
			awaitCluster(a, b, c)
		})
	}
}
