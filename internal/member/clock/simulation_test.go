package clock

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pando/test/harness/seeds"
)

const (
	day  = 24 * time.Hour
	year = 365 * day
	tick = 250 * time.Millisecond
)

var errorsOfClocks = []time.Duration{
	0, 2 * time.Second, -2 * time.Second, time.Minute, -time.Minute, day, -day, 50 * year, -50 * year,
}

// machine is a simulated member.
type machine struct {
	state
	up, asleep bool
	wrong      time.Duration // its wall clock is so much ahead
	mono       time.Duration
	due        time.Duration // its next round, by mono
}

// key has its expiration by the agreed time, and its end by the true one.
type key struct{ expiration, end time.Duration }

// world drives the states of a cluster as rounds.go does, and checks each key against the true time.
type world struct {
	*testing.T
	random   *rand.Rand
	now      time.Duration
	machines []*machine
	voters   int // the first so many machines
	leader   *machine
	term     uint64
	keys     []key
	ended    int
}

func newWorld(t *testing.T, random *rand.Rand, wrong ...time.Duration) *world {
	w := &world{T: t, random: random, now: 56 * year, voters: len(wrong)}
	for _, by := range wrong {
		w.machines = append(w.machines, &machine{up: true, wrong: by})
	}
	w.elect(w.machines[0])
	return w
}

func fixedWorld(t *testing.T, wrong ...time.Duration) *world {
	return newWorld(t, rand.New(rand.NewPCG(1, 1)), wrong...)
}

func (m *machine) runs() bool { return m.up && !m.asleep }
func (m *machine) restart()   { *m = machine{up: true, wrong: m.wrong} }

func (w *world) instant(m *machine) instant { return instant{w.now + m.wrong, m.mono} }

func (w *world) look(m *machine) *state {
	m.observe(w.instant(m))
	return &m.state
}

func (w *world) pass(d time.Duration) {
	w.now += d
	for _, m := range w.machines {
		if m.runs() {
			m.mono += d
		}
	}
}

func (w *world) elect(leader *machine) {
	w.leader = leader
	w.term++
	for _, m := range w.machines {
		m.due = 0
	}
}

func (w *world) call(from, to *machine, q question) answer {
	const slowest = int64(20 * time.Millisecond)
	a, term := answer{sent: from.mono}, uint64(0)
	if to == w.leader {
		term = w.term
	}
	w.pass(time.Duration(w.random.Int64N(slowest)))
	a.reading = w.look(to).reply(q, term)
	w.pass(time.Duration(w.random.Int64N(slowest)))
	a.received = from.mono
	return a
}

func (w *world) round(m *machine, wanted bool) bool {
	if m != w.leader {
		a := w.call(m, w.leader, question{Stamping: wanted})
		return w.look(m).follow(a)
	}
	v := survey{term: w.term, quorum: w.voters/2 + 1, urgent: wanted}
	v.answers = []answer{w.look(m).ownAnswer()}
	for _, i := range w.random.Perm(w.voters) {
		if other := w.machines[i]; other != m && other.runs() && (m.leads == w.term || !v.suffices()) {
			v.answers = append(v.answers, w.call(m, other, question{version: m.version}))
		}
	}
	for _, k := range w.keys {
		if v.first == 0 || k.expiration < v.first {
			v.first = k.expiration
		}
	}
	return w.look(m).lead(v)
}

func (w *world) put(m *machine, ttl time.Duration) {
	for range 5 {
		if now, ok := m.at(w.instant(m)); ok {
			w.keys = append(w.keys, key{now + ttl, w.now + ttl})
			return
		}
		if w.look(w.leader).leads != w.term {
			w.round(w.leader, true)
		}
		w.round(m, true)
	}
	w.Fatalf("a member of a quorum cannot stamp a TTL: %+v", *m)
}

func (w *world) run(d time.Duration) {
	for end := w.now + d; w.now < end; w.pass(tick) {
		for _, m := range w.machines[:w.voters] {
			unsettled := m == w.leader && w.look(m).leads != w.term
			if m.runs() && (m.mono >= m.due || unsettled) && w.round(m, false) {
				m.due = m.mono + interval
			}
		}
		w.keys = slices.DeleteFunc(w.keys, w.expires)
	}
}

func (w *world) expires(k key) bool {
	s := w.look(w.leader)
	due := s.leads == w.term && k.expiration <= s.time()
	if late := w.now - k.end; late > 3*time.Second || due && late < -time.Second {
		w.Fatalf("a key is %v late; the leader: %+v", late, *w.leader)
	}
	if due {
		w.ended++
	}
	return due
}

// settle lets the time step. The TTLs that are running change with it, so they are not checked.
func (w *world) settle() {
	w.keys = nil
	w.run(3 * interval)
}

// work writes keys through all members for a while.
func (w *world) work(d time.Duration) {
	for end := w.now + d; w.now < end; w.run(tick) {
		if m := w.machines[w.random.IntN(w.voters)]; m.runs() {
			w.put(m, time.Duration(1+w.random.IntN(20))*time.Second)
		}
	}
}

func (w *world) wantOff(by time.Duration) {
	w.Helper()
	for i, m := range w.machines {
		if off := w.look(m).time() - w.now; (off - by).Abs() > nudge {
			w.Fatalf("the time of member %d is off by %v, not %v", i, off, by)
		}
	}
}

func pick[T any](w *world, from []T) T { return from[w.random.IntN(len(from))] }

// disturb lets one thing happen. The clocks of a minority may be wrong, and one member may be away.
func (w *world) disturb() {
	m := pick(w, w.machines)
	if i := slices.IndexFunc(w.machines, func(m *machine) bool { return !m.runs() }); i >= 0 {
		m = w.machines[i]
	}
	switch event := w.random.IntN(5); {
	case event == 0 && !m.asleep: // a jump back could hide the suspension
		pick(w, w.machines[:w.voters/2]).wrong = pick(w, errorsOfClocks)
	case event == 1:
		w.elect(pick(w, w.machines))
	case !m.runs():
		if !m.up {
			m.restart()
		}
		m.asleep = false
		if event == 2 {
			w.elect(m)
		}
	case event == 2:
		m.asleep = true
	default:
		m.up = false
	}
	for !w.leader.runs() {
		w.elect(pick(w, w.machines))
	}
}

func TestTTLsLastUnderRandomFaults(t *testing.T) {
	seed := seeds.Of(t)
	for life := range uint64(300) {
		w := newWorld(t, rand.New(rand.NewPCG(seed, life)), make([]time.Duration, 3+life%2*2)...)
		w.machines[0].wrong = pick(w, errorsOfClocks)
		if life%3 == 0 { // the member with the wrong clock founds the cluster alone
			w.voters = 1
			w.work(time.Second)
			w.voters = len(w.machines)
			w.settle()
		}
		w.work(2 * interval)
		for range 40 {
			w.disturb()
			if w.random.IntN(10) == 0 {
				w.run(time.Duration(20+w.random.IntN(20)) * time.Second)
			}
			w.work(time.Duration(2+w.random.IntN(4)) * time.Second)
		}
		if w.ended == 0 {
			t.Fatal("no key has ended")
		}
	}
}

func TestAgreeingClocksGiveTheirOwnTime(t *testing.T) {
	w := fixedWorld(t, 0, 0, 0)
	for _, m := range w.machines {
		m.restart()
		w.elect(m)
		w.work(10 * time.Second)
	}
	for _, m := range w.machines {
		if off := w.look(m).time() - w.now; off != 0 {
			t.Errorf("the time is off by %v", off)
		}
	}
}

func TestFirstLeaderTakesTheMajoritysClock(t *testing.T) {
	for _, by := range errorsOfClocks {
		w := fixedWorld(t, by, 0, 0)
		w.work(interval)
		w.wantOff(0)
	}
}

// The first leader of two has to guess. The third clock decides.
func TestTimeStepsOnceAQuorumAgrees(t *testing.T) {
	for _, by := range errorsOfClocks {
		w := fixedWorld(t, by, 0, 0)
		w.machines[2].up = false
		w.work(2 * interval)
		w.machines[2].restart()
		w.settle()
		w.wantOff(0)
	}
}

// NTP corrects clocks that began wrong, while a key has a TTL. A later restart of all members then
// changes no TTL.
func TestCorrectedClocksLeaveNoErrorBehind(t *testing.T) {
	for _, by := range errorsOfClocks {
		w := fixedWorld(t, by, by, by)
		w.run(interval)
		w.keys = []key{{w.now + 100*year, w.now + 100*year}}
		for _, m := range w.machines {
			m.wrong = 0
			w.run(interval)
		}
		w.run(2 * interval)
		w.wantOff(0)

		w.put(w.leader, time.Minute)
		for _, m := range w.machines {
			m.restart()
		}
		w.elect(w.leader)
		w.run(2 * time.Minute)
		if w.ended != 1 {
			t.Errorf("after clocks that were %v ahead, %d keys have ended", by, w.ended)
		}
	}
}

// Most clocks are wrong, each in its own way. None of them is better than the agreed time.
func TestClocksThatDisagreeChangeNothing(t *testing.T) {
	w := fixedWorld(t, 0, 0, 0)
	w.work(interval)
	for i, by := range []time.Duration{time.Minute, day} {
		w.machines[i].wrong = by
		w.work(2 * interval)
	}
	w.work(time.Minute)
	w.wantOff(0)
}

func TestTimeFollowsTheClocksAfterAllWereSuspended(t *testing.T) {
	w := fixedWorld(t, 0, 0, 0)
	w.work(interval)
	w.now += day
	w.settle()
	w.wantOff(0)
	w.work(time.Minute)
}

// After a power cut all machines boot with clocks that are behind, and NTP sets them later.
func TestKeysFromBeforeAStartEndOnceTheClocksAreSet(t *testing.T) {
	w := fixedWorld(t, 0, 0, 0)
	w.put(w.leader, time.Minute)
	for _, m := range w.machines {
		m.wrong = -day
		m.restart()
	}
	w.elect(w.leader)
	for _, m := range w.machines {
		w.run(5 * time.Second)
		m.wrong = 0
	}
	w.run(time.Minute)
	w.wantOff(0)
}

func TestStoredTTLsDecideBetweenTwoClocks(t *testing.T) {
	for _, by := range []time.Duration{day, -day} {
		w := fixedWorld(t, by, 0, 0)
		w.work(interval)
		w.machines[0].restart()
		w.machines[1].restart()
		w.machines[2].up = false
		w.elect(w.leader)
		w.work(time.Minute)
	}
}

// A paused virtual machine may continue with both clocks behind.
func TestNewLeaderHasLostTimeUnnoticed(t *testing.T) {
	w := fixedWorld(t, 0, 0, 0)
	w.work(interval)
	paused, since := w.machines[1], w.now
	paused.asleep = true
	w.work(time.Minute)
	paused.asleep, paused.wrong = false, since-w.now
	w.elect(paused)
	w.run(interval)
	w.wantOff(0)
}

func TestBesideAnOlderVoterTheLeadersClockCounts(t *testing.T) {
	w := fixedWorld(t, day, -day, 0)
	w.work(interval)
	w.look(w.leader).lead(survey{term: w.term, quorum: 2, older: true})
	w.round(w.machines[1], true)
	for _, m := range w.machines[:2] {
		if now, ok := m.at(w.instant(m)); !ok || (now-w.now-day).Abs() > nudge {
			t.Errorf("off by %v, may stamp: %v", now-w.now, ok)
		}
	}
}
