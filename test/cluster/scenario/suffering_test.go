//go:build long

package scenario

import (
	"math/rand/v2"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// worst is the longest time that a member is away: long enough for an election and for some work without it.
const worst = 2 * et

// longRun is from where on a member is sometimes away for ten times as long.
const longRun = 5 * time.Minute

// victim is a member that is to suffer for a while.
type victim struct {
	*cluster.Member
	r      *rig
	c      *cluster.Cluster
	other  *cluster.Member
	random *rand.Rand
	away   time.Duration
}

// suffering is what can happen to a member. Afterwards everybody is well again.
type suffering struct {
	name string
	do   func(victim)
}

var sufferings = append([]suffering{
	{"killed", func(v victim) {
		v.Kill()
		timing.Hold(v.away)
		v.Start()
	}},
	{"killed with another", func(v victim) {
		v.Kill()
		v.other.Kill()
		timing.Hold(v.away / 2)
		startTogether(v.c, v.Member, v.other)
	}},
	{"killed with all", func(v victim) {
		v.c.KillAll()
		v.c.StartAll()
	}},
	{"paused", func(v victim) {
		v.Pause()
		timing.Hold(v.away)
		v.Resume()
	}},
	{"stopped", func(v victim) {
		v.Stop()
		v.Start()
	}},
	{"isolated", func(v victim) {
		v.c.Isolate(v.Member)
		v.heal()
	}},
	{"not heard by one", func(v victim) {
		v.c.Cut(v.Member, v.other)
		v.heal()
	}},
	{"heard late by one", func(v victim) {
		v.c.Delay(v.Member, v.other, v.away/10)
		v.heal()
	}},
	{"refused by one", func(v victim) {
		v.c.Drop(v.Member, v.other)
		v.heal()
	}},
	{"everybody alone", func(v victim) {
		v.c.Partition()
		v.heal()
	}},
	{"slow disk", func(v victim) {
		v.suffer(server.Faults{Slow: v.away / 4})
	}},
	{"killed with a slow disk", func(v victim) {
		v.Suffer(server.Faults{Slow: v.away / 10})
		timing.Hold(v.away / 2)
		v.Kill()
		v.Start()
		v.suffer(server.Faults{})
	}},
	{"full disk", func(v victim) {
		v.suffer(server.Faults{Full: true})
	}},
	{"failed fsync", func(v victim) {
		v.Suffer(server.Faults{FailSync: true})
		v.Exits(1)
		v.Suffer(server.Faults{})
		v.Start()
	}},
	{"wrong clock", func(v victim) {
		v.suffer(server.Faults{Clock: jump(v.random)})
	}},
	{"restarted with a wrong clock", func(v victim) {
		v.Kill()
		v.Suffer(server.Faults{Clock: jump(v.random)})
		v.Start()
		v.suffer(server.Faults{})
	}},
	{"replaced", victim.replace},
}, slowStarts...)

func startTogether(c *cluster.Cluster, members ...*cluster.Member) {
	for _, m := range members {
		m.Launch()
	}
	c.AwaitReady(members...)
}

// anyVictim chooses a member at random.
func (r *rig) anyVictim(random *rand.Rand) victim {
	c := r.c
	m := c.Members()[random.IntN(len(c.Members()))]
	return victim{Member: m, r: r, c: c, other: c.Without(m)[random.IntN(len(c.Members())-1)], random: random,
		away: time.Duration(random.Int64N(int64(worst)))}
}

// suffer lets a random member suffer.
func (r *rig) suffer(s suffering, random *rand.Rand) {
	v := r.anyVictim(random)
	if *faultTime >= longRun && random.IntN(20) == 0 {
		v.away *= 10
	}
	s.do(v)
}

// jump is by how much a clock is wrong: up to an hour.
func jump(random *rand.Rand) time.Duration {
	return time.Duration(random.Int64N(int64(2*time.Hour))) - time.Hour
}

// replace removes the member and adds it again on an empty directory.
func (v victim) replace() {
	v.leave()
	v.c.AddAgain(v.Member, v.other)
	v.Start()
}

// leave removes the member, which then has to exit with status 0, and empties its directory.
func (v victim) leave() {
	v.c.Remove(v.Member, v.other)
	if err := v.Wait(cluster.Patience); err != nil {
		v.c.Fatalf("removed, %v ended with %v", v.Member, err)
	}
	v.Wipe()
}

func (v victim) heal() {
	timing.Hold(v.away)
	v.c.Heal()
}

// suffer has the disk or the clock faults for as long as the victim is to suffer.
func (v victim) suffer(f server.Faults) {
	v.Suffer(f)
	timing.Hold(v.away)
	v.Suffer(server.Faults{})
}
