// Package measure takes the figures of docs/reference/performance.md: it starts servers as processes, with their defaults and their data
// on a disk, lets `pando bench` load them, and reads what that and /proc say. The subjects of a measure have their turns
// alternately, in as many rounds as the form says, so that what else the machine does falls on all of them.
//
// A subject that fails in a turn has a sample that says why, and the measures go on.
package measure

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"pando/test/bench/record"
)

// Form is how much is done.
type Form struct {
	Rounds     int           // turns of each subject
	Duration   time.Duration // of one load
	Turns      int           // that the sides of a comparison take within it
	Quiet      time.Duration // that a server has next to nothing to do in before it is measured again
	Idle       time.Duration // that a cluster is watched while it does nothing
	Tail       time.Duration // of the shorter load whose slowest requests are measured
	Clients    []int         // that throughput is measured with
	Keys       []int         // that servers are filled with, ascending
	Fills      int           // rounds of that
	Watchers   int           // on one key for their memory, and on other keys
	FanOut     int           // watchers on one key that one write is for
	Neighbours int           // clients that misbehave beside the measured client
	Once       bool          // Go benchmarks have one iteration
}

// Full is what the page is made of, Quick is to try whether everything works.
var (
	Full = Form{
		Rounds: 6, Duration: time.Second, Turns: 2, Quiet: 500 * time.Millisecond, Idle: 5 * time.Second, Tail: 25 * time.Second,
		Clients: []int{1, 4, 16, 64, 256, 1024}, Keys: []int{1_000, 10_000, 100_000, 1_000_000},
		Fills: 1, Watchers: 10_000, FanOut: 8_000, Neighbours: 40,
	}
	Quick = Form{
		Rounds: 2, Duration: 500 * time.Millisecond, Turns: 2, Quiet: 500 * time.Millisecond, Idle: time.Second, Tail: 200 * time.Millisecond,
		Clients: []int{1, 16, 64}, Keys: []int{1_000, 10_000}, Fills: 1, Watchers: 1000, FanOut: 800, Neighbours: 40, Once: true,
	}
)

// fewRounds are those of the measures whose turns take long.
func (f Form) fewRounds() int { return (f.Rounds + 1) / 2 }

// manyRounds are those of the loads whose floors are closer than the noise of a few rounds.
func (f Form) manyRounds() int { return 2 * f.Rounds }

// Bench takes measures. One goroutine uses it.
type Bench struct {
	Subjects  []Subject
	Generator string // the program whose sub-command bench makes the load
	Dir       string // where data directories are made
	Form      Form
	Take      func(record.Sample)
}

// without is the same bench with fewer subjects.
func (b Bench) without(leave func(Subject) bool) *Bench {
	b.Subjects = slices.DeleteFunc(slices.Clone(b.Subjects), leave)
	return &b
}

// inRound leaves the last release out of the additional rounds, which are for the floors beside etcd.
func (b Bench) inRound(round int) *Bench {
	return b.without(func(s Subject) bool { return round >= b.Form.Rounds && s.isRelease() })
}

// pandoAlone has only the first subject.
func (b Bench) pandoAlone() *Bench {
	b.Subjects = b.Subjects[:1]
	return &b
}

type measure struct {
	name string
	take func(b *Bench, ctx context.Context, name string)
}

// measures are all there is to take, in the order in which they are taken.
var measures = append([]measure{
	{"get", requests("get", 1, busy)},
	{"qget", requests("qget", 1, busy)},
	{"put", requests("put", 1, busy)},
	{"limits", limits},
	{"mixed", requests("mixed", 1, busy)},
	{"put-one", requests("put", 1, 1)},
	{"three-put", requests("put", 3, busy)},
	{"three-put-one", requests("put", 3, 1)},
	{"tail", tail(1)},
	{"three-tail", tail(3)},
	{"everyday", everyday},
	{"quiet", quiet},
	{"distance", distance},
	{"neighbours", neighbours},
	{"wear", wear},
	{"clients-get", clients("get")},
	{"clients-put", clients("put")},
	{"watch-memory", watchMemory},
	{"watch-write", watchWrite},
	{"crowd", crowd},
	{"idle", idle},
	{"keys", keys},
	{"small", small},
	{"txn", setup{loads: txnLoads}.take},
	{"rate", setup{paced: true, loads: plainLoads}.take},
	{"v3-rate", setup{v3: true, paced: true, loads: plainLoads}.take},
	{"tls", setup{tls: true, loads: plainLoads}.take},
	{"v3", setup{v3: true, loads: v3Loads, repeat: "put"}.take},
	{"v3-tls", setup{v3: true, tls: true, loads: plainLoads}.take},
	{"v3-ports", setup{v3: true, tls: true, ports: true, loads: putLoads}.take},
	{"v3-three", setup{v3: true, tls: true, members: 3, loads: putLoads}.take},
	{"v3-compaction", setup{v3: true, loads: compactions}.take},
	{"v3-large", setup{v3: true, tls: true, large: true, loads: largeLoads}.take},
}, features()...)

// Names are the measures that there are.
func Names() []string {
	var all []string
	for _, m := range measures {
		all = append(all, m.name)
	}
	return all
}

// Run takes the measures that are named, and calls done after each. It ends early, with an error, only when ctx does.
func (b *Bench) Run(ctx context.Context, names []string, done func(name string) error) error {
	for _, m := range measures {
		if !slices.Contains(names, m.name) {
			continue
		}
		able := *b
		able.Subjects = serving(b.Subjects, strings.HasPrefix(m.name, "v3"))
		m.take(&able, ctx, m.name)
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := done(m.name); err != nil {
			return err
		}
	}
	return nil
}

// figures are what one turn has found.
type figures struct {
	values map[string]float64
	curves map[string][][2]float64
}

// with are the figures of both.
func (f figures) with(o figures) figures {
	all := figures{map[string]float64{}, map[string][][2]float64{}}
	for _, one := range []figures{f, o} {
		maps.Copy(all.values, one.values)
		maps.Copy(all.curves, one.curves)
	}
	return all
}

// turn is one turn of one subject.
type turn struct {
	*owner
	ctx     context.Context
	bench   *Bench
	subject Subject
	kept    figures // what the sample has if the turn fails later on
	failed  string  // why the turn has ended early
}

// inTurns gives each subject a turn in each round.
func (b *Bench) inTurns(ctx context.Context, measure string, at, rounds int, take func(t *turn) figures) {
	for round := range rounds {
		b.round(ctx, measure, at, round, take)
	}
}

// order returns the subjects of a round. Their order changes from round to round, because the second subject finds
// another machine: warmer, with a fuller disk cache.
func (b *Bench) order(round int) []Subject {
	order := slices.Clone(b.Subjects)
	if round%2 == 1 {
		slices.Reverse(order)
	}
	return order
}

// round is one turn of each subject.
func (b *Bench) round(ctx context.Context, measure string, at, round int, take func(t *turn) figures) {
	for _, s := range b.order(round) {
		if ctx.Err() != nil {
			return
		}
		b.turn(ctx, s, record.Sample{Measure: measure, At: at, Round: round}, take)
	}
}

// turn has one subject measured, and takes the sample.
func (b *Bench) turn(ctx context.Context, s Subject, sample record.Sample, take func(t *turn) figures) {
	t := b.newTurn(ctx, s)
	defer t.close()
	t.try(func() { t.kept = take(t) })
	t.report(sample)
}

// newTurn begins a turn, which the caller closes.
func (b *Bench) newTurn(ctx context.Context, s Subject) *turn {
	return &turn{owner: &owner{dir: b.Dir}, ctx: ctx, bench: b, subject: s}
}

// try runs a part of the turn, unless an earlier part has failed. A failure ends the turn's servers at once,
// so that they cannot disturb other subjects.
func (t *turn) try(part func()) {
	if t.failed != "" || t.ctx.Err() != nil {
		return
	}
	t.failed = attempt(part)
	if t.failed != "" {
		t.close()
	}
}

// report takes the turn's sample, unless the run was interrupted.
func (t *turn) report(sample record.Sample) {
	if t.ctx.Err() != nil {
		return
	}
	sample.Subject, sample.Failed = t.subject.Name, t.failed
	sample.Values, sample.Curves = t.kept.values, t.kept.curves
	if sample.Failed != "" {
		t.bench.fail(sample)
		return
	}
	t.bench.Take(sample)
}

// fail takes a sample that is a failure, and says so at once.
func (b *Bench) fail(sample record.Sample) {
	fmt.Fprintf(os.Stderr, "%s of %s failed: %s\n", sample.Measure, sample.Subject, sample.Failed)
	b.Take(sample)
}
