//go:build long

package machines

import (
	"testing"
	"time"

	"pando/test/harness/timing"
)

// TestSurvivorComesBeforeTheElection lets two emptied members begin while the third is down. They meet
// each other only when it is back, and are much quicker to campaign.
func TestSurvivorComesBeforeTheElection(t *testing.T) {
	_, a, b, c := threeMachines(t)
	foundPlain(a, b, c)
	stop(a, b, c)
	for _, m := range []*machine{a, b} {
		m.EmptyDisk()
		restart(m)
		m.AwaitLog(t, "no quorum")
		stop(m)
	}
	c.start(append(c.args, "--election-timeout", "5000")...)
	c.AwaitLog(t, "serving peer requests")
	restart(a, b)
	for _, m := range []*machine{a, b, c} {
		m.holds("/first")
	}
}

// TestOldCopyStartsBeforeTheReplica lets an old copy of the only voter write more than it lacks.
func TestOldCopyStartsBeforeTheReplica(t *testing.T) {
	_, a, b, _ := threeMachines(t)
	found(a, b)
	stop(a)
	old := a.clone()
	restart(a)
	a.write("/late")
	b.holds("/late")
	stop(a, b)
	restart(old)
	for _, key := range []string{"/1", "/2", "/3", "/4", "/5"} {
		old.write(key)
	}
	restart(b)
	old.refuses("old copy", b.Address)
	restart(old) // as the service does
	old.refuses("old copy", b.Address)
	restart(a)
	awaitCluster(a, b)
	b.holds("/late")
}

// TestEmptiedMemberDoesNotVote loses one of the two disks that have a write. The member that lacks it
// returns first, and the emptied one would be enough to elect it.
func TestEmptiedMemberDoesNotVote(t *testing.T) {
	t.Parallel()
	for _, state := range []string{"new", "existing"} {
		t.Run(state, func(t *testing.T) {
			_, a, b, c := threeMachines(t)
			foundPlain(a, b, c)
			stop(c)
			a.write("/acknowledged")
			stop(a, b)
			a.EmptyDisk()
			a.args = append(a.args, "--initial-cluster-state", state)
			if state == "new" { // which is refused once c answers
				restart(a)
				a.AwaitLog(t, "no quorum")
				restart(c)
			} else {
				restart(c)
				c.AwaitLog(t, "no quorum")
				restart(a)
			}
			a.AwaitLog(t, "it does not vote")
			timing.Hold(3 * time.Second)
			restart(b)
			for _, m := range []*machine{a, b, c} {
				m.holds("/acknowledged")
			}
		})
	}
}
