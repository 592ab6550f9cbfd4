package virtual

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"

	"pando/test/harness/inprocess"
	"pando/test/harness/need"
	"pando/test/harness/seeds"
)

var lives = flag.Uint64("lives", 3, "how many seeds the lives have on each kind of disk")

func TestLives(t *testing.T) { runLives(t, 0, 1, false) }

func TestMoreLives(t *testing.T) {
	need.Long(t)
	runLives(t, 1, *lives, false)
}

func TestLivesOnTightDisks(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Root())
	runLives(t, 0, *lives, true)
}

// life is a cluster under the faults of one seed.
type life struct {
	*cluster
	*rand.Rand
}

// runLives plays a range of seeds, which counts from the seed of the test.
func runLives(t *testing.T, from, to uint64, tight bool) {
	first := seeds.Of(t)
	for seed := first + from; seed < first+to; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			o := usual([]int{3, 3, 3, 4, 5}[r.IntN(5)])
			o.tight = tight
			run(t, o, func(c *cluster) {
				if tight || r.IntN(2) == 0 {
					c.hideLogs()
				}
				defer c.observe(seed)()
				life{c, r}.disturbRecovery()
				for range 3 {
					life{c, r}.round()
				}
				c.hangAWhile(c.members[:(len(c.members)-1)/2]...)
			})
		})
	}
}

func (l life) pick(among []*member) *member { return among[l.IntN(len(among))] }

// round causes faults, demands progress of a random majority, and then heals everything.
func (l life) round() {
	away := l.pick(l.members)
	l.prepare(away)
	l.pick(sound(l.without(away))).setTimers()
	for range l.IntN(8) {
		l.disturb()
		l.pass(3 * l.Float64() * l.Float64())
		_ = l.pick(l.members).write() // it counts if it is acknowledged
	}
	majority := []*member{away}
	for len(majority) <= len(l.members)/2 {
		majority = append(majority, l.pick(l.without(majority...)))
	}
	for _, outsider := range l.without(majority...) {
		if l.IntN(2) == 0 {
			inprocess.Must(l.t, outsider.kill())
		}
	}
	l.heal(majority...)
	l.awaitProgress()
	l.compare()
}

// prepare does what needs a working cluster. It may cut one member off.
func (l life) prepare(away *member) {
	if !l.tight && len(sound(l.members)) == len(l.members) && l.IntN(4) == 0 {
		l.quarantine(l.pick(l.members))
	}
	if l.IntN(2) == 0 {
		for _, old := range l.without(away)[:1+l.IntN(2)] {
			l.replace(old, away)
		}
	}
	if l.IntN(3) == 0 {
		l.outrun(away)
	}
}

func (l life) disturb() {
	m := l.pick(l.members)
	switch l.IntN(7) {
	case 0:
		inprocess.Must(l.t, m.kill())
	case 1:
		inprocess.Must(l.t, m.stop())
	case 2:
		inprocess.Must(l.t, m.kill())
		m.start()
	case 3:
		l.isolate(m)
	case 4:
		l.cut(m, l.pick(l.without(m)))
	case 5:
		l.note("reset", m)
		m.host.Reset()
	case 6: // those that run change places with those that do not
		for _, m := range l.members {
			if m.process == nil {
				m.start()
			} else {
				inprocess.Must(l.t, m.kill())
			}
		}
	}
}
