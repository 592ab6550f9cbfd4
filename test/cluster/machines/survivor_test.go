//go:build long

package machines

import "testing"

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
