//go:build long

package followlaw

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"pando/test/harness/certs"
	"pando/test/harness/must"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// dir is the directory that the commands follow.
const dir = "/src"

// setting is what stays the same throughout a history.
type setting struct{ v3, three, restricted, shared, tls bool }

func TestFollowingLaw(t *testing.T) {
	duration, err := time.ParseDuration(cmp.Or(os.Getenv("PANDO_TEST_FOLLOW_TIME"), "0"))
	must.Succeed(t, err)
	server.Build(t)
	end := time.Now().Add(duration)
	for seed := seeds.Of(t); !t.Failed(); seed++ {
		var histories sync.WaitGroup // they mostly wait, so -parallel should not limit them
		random := rand.New(rand.NewPCG(seed, 0))
		order := random.Perm(len(disturbances))
		for i, s := range settings(random) {
			own := order[i%2*3:][:3] // the two histories of an API have all six between them
			histories.Go(func() {
				t.Run(fmt.Sprintf("seed %d %+v", seed, s), func(t *testing.T) {
					begin(t, s, rand.New(rand.NewPCG(seed, uint64(i+1)))).run(own)
				})
			})
		}
		histories.Wait()
		if time.Now().After(end) {
			return
		}
	}
}

func settings(random *rand.Rand) (all []setting) {
	for _, v3 := range []bool{false, true} {
		restricted, shared, tls := random.IntN(2) == 0, random.IntN(2) == 0, random.IntN(2) == 0
		all = append(all, setting{v3, true, restricted, shared, tls}, setting{v3, false, !restricted, !shared, !tls})
	}
	return all
}

// history is a source, a destination, and the commands between them.
type history struct {
	*testing.T
	setting
	random              *rand.Rand
	source, destination *site
	followers           []*follower
	lastValue           int              // of writeInOrder
	ca                  *certs.Authority // nil without TLS
}

func begin(t *testing.T, s setting, random *rand.Rand) *history {
	h := &history{T: t, setting: s, random: random}
	members := 1
	if s.three {
		members = 3
	}
	if s.tls {
		h.ca = certs.NewAuthority(t, "ca")
	}
	h.source, h.destination = startSite(t, members, h.ca), startSite(t, 1, h.ca)
	if s.restricted {
		h.source.restrict(!s.v3 || s.shared, s.v3 || s.shared, false, dir)
		h.destination.restrict(!s.v3, s.v3, true, prunedCopy, plainCopy)
	}
	if s.shared {
		must.Succeed(t, h.source.v2.Share(t.Context(), dir, ""))
	}
	must.Succeed(t, h.source.put(s.v3, dir+"/first", ""))
	slow := h.execWatch(false)
	h.followers = []*follower{h.mirror(true), h.mirror(false), h.watch(), h.execWatch(true), slow}
	server.Eventually(t, "all commands follow", func() error {
		for _, f := range h.followers {
			if f.output() == "" { // a watch does not say when it begins
				return cmp.Or(h.source.put(s.v3, dir+"/first", ""), fmt.Errorf("%s is silent", f.name))
			}
		}
		return nil
	})
	h.overtakeSlowRun()
	h.checkOrder()
	h.awaitSlowRun(slow)
	h.source.register(s.v3 != (s.shared && random.IntN(2) == 0), dir+"/alive")
	return h
}

// disturbances each make changes under some hardship.
var disturbances = []struct {
	name string
	make func(*history)
}{
	{"changes alone", (*history).change},
	{"a pause past a TTL", func(h *history) {
		h.paused(func() {
			h.change()
			timing.Hold(shortTTL * 7 / 4) // the copy of a lease has one second more
		})
	}},
	{"a gap in the events", func(h *history) {
		h.paused(func() {
			h.source.KillAll() // or the events would wait in the sockets
			h.source.StartAll()
			h.change()
			h.source.dropHistory(h.v3)
		})
	}},
	{"a restart of the destination", func(h *history) { h.withoutDestination(h.change) }},
	{"a restore of each side", (*history).restoreEachSide},
	{"a restart at the source", func(h *history) {
		h.change()
		members := h.source.Members()
		m := members[h.random.IntN(len(members))]
		m.Kill()
		m.Start()
		h.change()
	}},
}

func (h *history) run(order []int) {
	for _, i := range order {
		h.Log(disturbances[i].name)
		disturbances[i].make(h)
		server.Eventually(h, "the commands agree with the source after "+disturbances[i].name, h.check)
	}
}

// restoreEachSide loses only a few of many keys, because --prune exits after a larger loss.
func (h *history) restoreEachSide() {
	h.change()
	for i := range 2 * len(names) {
		must.Succeed(h, h.source.put(h.v3, fmt.Sprint(dir, "/kept", i), ""))
	}
	for i, s := range []*site{h.destination, h.source} {
		server.Eventually(h, "the commands agree with the source before a backup", h.check)
		backup := s.backUp()
		must.Succeed(h, h.source.put(h.v3, fmt.Sprint(dir, "/later", i), ""))
		server.Eventually(h, "the commands agree with the source before a restore", h.check)
		s.Restore(backup)
	}
	// The next check waits for one more key, which a mirror copies only when it has compared both sides. Until
	// then it would take the next removals for losses of the restore.
	server.Eventually(h, "the commands agree with the source after a restore", h.check)
	must.Succeed(h, h.source.put(h.v3, dir+"/compared", ""))
}

func (h *history) paused(meanwhile func()) {
	for _, f := range h.followers {
		f.process.Signal(syscall.SIGSTOP)
		defer f.process.Signal(syscall.SIGCONT)
	}
	meanwhile()
}

func (h *history) check() error {
	want, err := h.visibleKeys()
	if err != nil {
		return err
	}
	for _, f := range h.followers {
		if !f.process.Running() {
			f.exited()
		}
		if err := f.agrees(want); err != nil {
			timing.Hold(50 * time.Millisecond) // the commands need the CPU
			return fmt.Errorf("%s: %w", f.name, err)
		}
	}
	return nil
}

// visibleKeys returns the source's keys in the followed API. A shared key may expire through either API.
func (h *history) visibleKeys() (keys, error) {
	all, err := h.source.read(h.v3, dir)
	if err != nil || !h.shared {
		return all.visible(h.v3), err
	}
	other, err := h.source.read(!h.v3, dir)
	for name, k := range all {
		all[name] = key{k.value, k.expires || other[name].expires}
	}
	return all.visible(h.v3), err
}
