package raft

import (
	"math/rand/v2"
	"slices"
	"time"
)

// mix is a kind of simulation. Broad ones draw from all faults. Harm is rare there, so narrow ones
// repeat the few faults that one group of rules is about.
type mix struct {
	name  string
	build func(*rand.Rand, simPlan) *simulation
}

// mixes take turns by seed. Their number is odd, so each runs with and without simPlan.callers.
var mixes = []mix{
	{"broad", newSimulation},
	{"hung disks", narrow(hangDisk, hangDisk, hangDisk, pauseOne, crashOne, swapRunning, isolateNewLeader)},
	{"quarantine", narrow(quarantine, quarantine, absence, absence, crashOne, pauseOne, swapRunning)},
	{"one and two", newSmallSimulation},
	{"missed changes", narrow(changeWhileAway, changeWhileAway, quarantine, swapRunning, crashOne)},
	{"downgrades", narrow(downgrade, downgrade, downgradeFollowers, absence, crashOne, handOver)},
	{"selection", newSelectionSimulation},
	{"broad", newSimulation},
	{"gray", narrow(hangDisk, fullDisk, longCut, longCut, quarantine, becomeEtcd, falseAlarm)},
	{"repairs", newRepairSimulation},
	{"stale logs", narrow(quarantineAhead, changeWhileAway)},
	{"broad", newSimulation},
	{"moves", narrow(flagMove, flagMove, flagMove, becomeEtcd3, slowDisk, slowStateMachine, handOver, updateMember)},
	{"forwarding", newForwardingSimulation},
	{"broad", newSimulation},
	{"slow returns", narrow(slowReturn, slowReturn, slowReturn, addMember, fullDisk, handOver)},
	{"emptied disks", narrow(emptyDisk)},
	{"rollbacks", newRollbackSimulation},
	{"rollbacks", newRollbackSimulation},
	{"rare states", newRareStateSimulation},
	{"rare states", newRareStateSimulation},
}

func narrow(faults ...fault) func(*rand.Rand, simPlan) *simulation {
	return func(rng *rand.Rand, p simPlan) *simulation {
		p.members, p.clients = []int{3, 3, 5}[rng.IntN(3)], 1+rng.IntN(2)
		p.faults, p.pace, p.loss = faults, 500*time.Millisecond+2*p.pace, p.loss/4
		p.warmUp = 3 * time.Second
		p.duration += p.warmUp
		return newSimulation(rng, p)
	}
}

// newSmallSimulation goes back and forth between one member and two. A single voter takes short cuts,
// and these have to begin and end at the right moment.
func newSmallSimulation(rng *rand.Rand, p simPlan) *simulation {
	p.members, p.clients = 1+rng.IntN(2), 3+rng.IntN(4)
	p.faults = append(slices.Repeat([]fault{resize}, 30), slowStateMachine, slowDisk, crashOne)
	p.warmUp, p.duration, p.pace = time.Second, 10*time.Second, 100*time.Millisecond
	p.latency, p.loss = p.latency/8, p.loss/8
	return newSimulation(rng, p)
}

// newForwardingSimulation has many writes under way while the lead moves back and forth, and while
// followers catch up by snapshots.
func newForwardingSimulation(rng *rand.Rand, p simPlan) *simulation {
	p.members, p.clients = 3, 6+rng.IntN(5)
	p.faults = []fault{deafFollower, handOver, handOver}
	p.warmUp, p.duration, p.pace = 3*time.Second, 10*time.Second, 400*time.Millisecond
	p.latency, p.loss, p.keepEntries, p.echoes = p.latency/8, p.loss/8, 4, true
	return newSimulation(rng, p)
}
