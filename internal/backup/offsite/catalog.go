package offsite

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"
)

// chain is a folder of the bucket.
type chain struct {
	name   string
	number uint64
	begun  time.Time
	mark   string

	// Set by load.
	loaded bool
	objects
	counts bool   // it has its base, or has had it
	about  *about // nil if it cannot be read
	end    reach  // by its last object, or else by about
	flaw   error  // why about or the last object cannot be read
}

// objects is the content of a chain's folder, without foreign objects.
type objects struct {
	hasAbout, hasBase bool
	logs, signs       []string // oldest first
}

// empty reports whether the folder has no part of a backup. It may have signs of life, which 1.3.0
// leaves behind when it removes a chain.
func (o objects) empty() bool { return !o.hasAbout && !o.hasBase && len(o.logs) == 0 }

func (o objects) removed() bool { return o.empty() && len(o.signs) == 0 }

// chains lists the chains, newest first, and loads none. Unless from is "", it may leave out those
// that are older than the chain with that name.
func (b *Bucket) chains(ctx context.Context, from string) (all []*chain, err error) {
	names, err := b.list(ctx, "", from)
	for _, name := range names {
		folder, isFolder := strings.CutSuffix(name, "/")
		if c := parseChain(folder); c != nil && isFolder {
			all = append(all, c)
		}
	}
	slices.SortFunc(all, func(x, y *chain) int {
		return cmp.Or(cmp.Compare(y.number, x.number), cmp.Compare(y.name, x.name))
	})
	return all, err
}

func nextNumber(chains []*chain) uint64 {
	if len(chains) == 0 {
		return 1
	}
	return chains[0].number + 1
}

// timeline returns the chains with a mark.
func timeline(chains []*chain, mark string) []*chain {
	return slices.DeleteFunc(slices.Clone(chains), func(c *chain) bool { return c.mark != mark })
}

func (b *Bucket) objectsOf(ctx context.Context, chain string) (objects, error) {
	names, err := b.list(ctx, chain, "")
	return objects{
		hasAbout: slices.Contains(names, aboutName), hasBase: slices.Contains(names, baseName),
		logs: numbered(names, logPattern), signs: numbered(names, signPattern),
	}, err
}

// catalog is one look at a bucket, by one goroutine. It loads chains as they are needed.
type catalog struct {
	*Bucket
	all []*chain // newest first
	// failure is the first error of the store. It ends all reading, and voids every result:
	// whoever acts on one checks failure first.
	failure error
}

func (b *Bucket) look(ctx context.Context) *catalog {
	all, err := b.chains(ctx, "")
	return &catalog{b, all, err}
}

// read passes an object's content to use, again if the download breaks off.
func (cat *catalog) read(ctx context.Context, name string, use func(*bufio.Reader) error) error {
	if cat.failure != nil {
		return cat.failure
	}
	err := cat.download(ctx, name, func(r io.Reader) error { return cat.decode(r, name, use) })
	if err == nil {
		return nil
	}
	err = fmt.Errorf("%s: %w", name, err)
	if isStoreError(err) {
		cat.failure = err
	}
	return err
}

// load reads what a chain says about itself, once. Damage is the chain's flaw.
func (cat *catalog) load(ctx context.Context, c *chain) {
	if c.loaded || cat.failure != nil {
		return
	}
	c.loaded = true
	c.objects, cat.failure = cat.objectsOf(ctx, c.name)
	var a about
	c.flaw = cat.read(ctx, c.name+"/"+aboutName, a.read)
	if c.flaw == nil {
		c.about, c.end = &a, a.reach
	}
	c.counts = c.hasBase || errors.Is(c.flaw, errLaterFormat)
	if len(c.logs) > 0 {
		var head logHead
		last := c.name + "/" + c.logs[len(c.logs)-1]
		err := cat.read(ctx, last, func(r *bufio.Reader) error { return readHead(r, &head) })
		if err == nil {
			c.end = head.reach
		}
		c.flaw = cmp.Or(c.flaw, err)
		c.counts = c.counts || head.AfterBase || err != nil
	}
	if len(c.signs) > 0 && c.flaw == nil {
		var sign reach
		last := c.name + "/" + c.signs[len(c.signs)-1]
		err := cat.read(ctx, last, func(r *bufio.Reader) error { return readHead(r, &sign) })
		if err == nil && sign.Until > c.end.Until { // a damaged sign costs no data, so it is no flaw
			c.end = sign
		}
	}
}

// loaders is how many chains loadAll reads at a time.
const loaders = 16

// loadAll loads many chains. Each chain takes several round trips, and a year has thousands of chains.
func (cat *catalog) loadAll(ctx context.Context, chains []*chain) {
	for batch := range slices.Chunk(chains, loaders) {
		var running sync.WaitGroup
		copies := slices.Repeat([]catalog{*cat}, len(batch))
		for i, c := range batch {
			running.Go(func() { copies[i].load(ctx, c) })
		}
		running.Wait()
		for _, one := range copies {
			cat.failure = cmp.Or(cat.failure, one.failure)
		}
	}
}

// around returns the chains that may cover a time, judged by the times in their names. In each
// timeline, they reach from the last sound chain before that time to the first sound chain after it.
// The later chain counts because it covers the time since the last write before its base.
func (cat *catalog) around(ctx context.Context, chains []*chain, at micros) []*chain {
	timelines := map[string][]*chain{}
	for _, c := range chains {
		timelines[c.mark] = append(timelines[c.mark], c)
	}
	sound := func(c *chain) bool { return c.hasBase && c.flaw == nil }
	for _, line := range timelines {
		if !slices.IsSortedFunc(line, func(x, y *chain) int { return y.begun.Compare(x.begun) }) {
			cat.loadAll(ctx, line) // a clock was set back, so the names prove nothing
			continue
		}
		later := slices.DeleteFunc(slices.Clone(line), func(c *chain) bool { return !c.begun.After(at.time()) })
		slices.Reverse(later)
		cat.find(ctx, later, sound)
		cat.find(ctx, line[len(later):], func(c *chain) bool { return sound(c) && c.beginsBy(at) })
	}
	return slices.DeleteFunc(slices.Clone(chains), func(c *chain) bool { return !c.loaded })
}

// find loads chains until one is wanted. It returns nil if none is.
func (cat *catalog) find(ctx context.Context, chains []*chain, wanted func(*chain) bool) *chain {
	for _, c := range chains {
		cat.load(ctx, c)
		if wanted(c) {
			return c
		}
	}
	return nil
}

func counts(c *chain) bool { return c.counts }

var errNoBackup = errors.New("there is no backup to restore: the URL has no chain with a " + baseName)

// recentChains is how many chains are searched for signs of a second cluster.
const recentChains = 24

// checkOneWriter fails if a timeline continues after another has begun.
func (cat *catalog) checkOneWriter(ctx context.Context, chains []*chain) error {
	if !alternate(chains) {
		return nil
	}
	var recent []*chain
	var names []string
	cat.find(ctx, chains, func(c *chain) bool {
		if c.counts {
			recent, names = append(recent, c), append(names, c.name)
		}
		return len(recent) == recentChains
	})
	if !alternate(recent) {
		return nil
	}
	return fmt.Errorf("the chains alternate between timelines, so several clusters have written here: %s. "+
		"Add one of them to the path of the URL, and give that to `pando restore`", strings.Join(names, ", "))
}

func alternate(chains []*chain) bool {
	seen := map[string]bool{}
	for i, c := range chains {
		if seen[c.mark] && chains[i-1].mark != c.mark {
			return true
		}
		seen[c.mark] = true
	}
	return false
}

// highest returns the highest index and revision that any timeline has reached.
func (cat *catalog) highest(ctx context.Context) (index, revision uint64, err error) {
	done := map[string]bool{}
	for i, c := range cat.all {
		if done[c.mark] && i >= recentChains { // --force-new-cluster can take a timeline back
			continue
		}
		cat.load(ctx, c)
		index, revision = max(index, c.end.Last.Index), max(revision, c.end.Last.Revision)
		done[c.mark] = done[c.mark] || c.counts && c.flaw == nil
	}
	return index, revision, cat.failure
}

// Timeline is the chains of one founding of a cluster, oldest first.
type Timeline struct {
	Mark   string `json:"mark"`
	Chains []Span `json:"chains"`
}

// Span is the times that a chain claims to cover. Only a replay proves them.
type Span struct {
	Chain   string    `json:"chain"`
	From    time.Time `json:"from,omitzero"`
	Until   time.Time `json:"until,omitzero"`
	Problem string    `json:"problem,omitempty"`
}

// Timelines lists what the URL names, oldest first.
func (b *Bucket) Timelines(ctx context.Context) (all []Timeline, err error) {
	cat := b.look(ctx)
	chains := b.named(cat.all)
	cat.loadAll(ctx, chains)
	for _, c := range slices.Backward(chains) {
		span := Span{Chain: c.name}
		switch {
		case c.empty():
			continue
		case !c.hasBase:
			span.Problem = "it has no base"
		case c.flaw != nil:
			span.Problem = strings.TrimPrefix(c.flaw.Error(), c.name+"/")
		default:
			span.From, span.Until = c.about.Last.Time.time(), c.end.Until.time()
		}
		i := slices.IndexFunc(all, func(t Timeline) bool { return t.Mark == c.mark })
		if i < 0 {
			i, all = len(all), append(all, Timeline{Mark: c.mark})
		}
		all[i].Chains = append(all[i].Chains, span)
	}
	return all, cat.failure
}

// named returns the one chain that the URL names, or else all.
func (b *Bucket) named(chains []*chain) []*chain {
	return slices.DeleteFunc(slices.Clone(chains), func(c *chain) bool { return b.chain != "" && c.name != b.chain })
}
