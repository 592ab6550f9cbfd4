package raft

import (
	"math/rand/v2"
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
	{"broad", newSimulation},
	{"missed changes", narrow(changeWhileAway, changeWhileAway, quarantine, swapRunning, crashOne)},
	{"downgrades", narrow(downgrade, downgrade, downgradeFollowers, absence, crashOne, handOver)},
	{"selection", newSelectionSimulation},
	{"broad", newSimulation},
	{"gray", narrow(hangDisk, fullDisk, longCut, longCut, quarantine, becomeEtcd, falseAlarm)},
	{"repairs", newRepairSimulation},
	{"stale logs", narrow(quarantineAhead, changeWhileAway)},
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
