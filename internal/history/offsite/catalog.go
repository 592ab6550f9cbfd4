package offsite

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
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
	counts bool          // it has its base, or has had it
	about  *about        // nil if it cannot be read
	end    reach         // by its last object, or else by about
	age    time.Duration // of its last object, by the store's clock; 0 if that is unknown
	flaw   error         // why about or the last object cannot be read
}

// objects is the content of a chain's folder, without foreign objects.
type objects struct {
	hasAbout, hasBase bool
	logs              []string // oldest first
}

func (o objects) empty() bool { return !o.hasAbout && !o.hasBase && len(o.logs) == 0 }

// chains lists the chains, newest first, and loads none.
func (b *Bucket) chains(ctx context.Context) (all []*chain, err error) {
	names, err := b.list(ctx, "")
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
	names, err := b.list(ctx, chain)
	o := objects{hasAbout: slices.Contains(names, aboutName), hasBase: slices.Contains(names, baseName)}
	o.logs = slices.DeleteFunc(names, func(name string) bool { return !isLogName(name) })
	slices.Sort(o.logs)
	return o, err
}

// load reads what a chain says about itself, once. Damage is no error, but the chain's flaw.
func (b *Bucket) load(ctx context.Context, c *chain) (err error) {
	if c.loaded {
		return nil
	}
	if c.objects, err = b.objectsOf(ctx, c.name); err != nil {
		return err
	}
	var a about
	c.age, c.flaw = b.read(ctx, c.name+"/"+aboutName, a.read)
	if isStoreError(c.flaw) {
		return c.flaw
	}
	if c.flaw == nil {
		c.about, c.end = &a, a.reach
	}
	c.counts = c.hasBase || errors.Is(c.flaw, errLaterFormat)
	if len(c.logs) > 0 {
		var head logHead
		last := c.name + "/" + c.logs[len(c.logs)-1]
		c.age, err = b.read(ctx, last, func(r *bufio.Reader) error { return readHead(r, &head) })
		if isStoreError(err) {
			return err
		}
		if err == nil {
			c.end = head.reach
		}
		c.counts, c.flaw = c.counts || head.AfterBase || err != nil, cmp.Or(c.flaw, err)
	}
	c.loaded = true
	return nil
}

// find loads chains until one is wanted. It returns nil if none is.
func (b *Bucket) find(ctx context.Context, chains []*chain, wanted func(*chain) bool) (*chain, error) {
	for _, c := range chains {
		if err := b.load(ctx, c); err != nil || wanted(c) {
			return c, err
		}
	}
	return nil, nil
}

// newest returns the first chain that counts.
func (b *Bucket) newest(ctx context.Context, chains []*chain) (*chain, error) {
	c, err := b.find(ctx, chains, func(c *chain) bool { return c.counts })
	if c == nil {
		return nil, errors.New("there is no backup to restore: the URL has no chain with a " + baseName)
	}
	return c, err
}

// recentChains is how many chains are searched for signs of a second cluster.
const recentChains = 24

// checkOneWriter fails if a timeline continues after another has begun.
func (b *Bucket) checkOneWriter(ctx context.Context, chains []*chain) error {
	if !alternate(chains) {
		return nil
	}
	var recent []*chain
	var names []string
	_, err := b.find(ctx, chains, func(c *chain) bool {
		if c.counts {
			recent, names = append(recent, c), append(names, c.name)
		}
		return len(recent) == recentChains
	})
	if err != nil || !alternate(recent) {
		return err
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
func (b *Bucket) highest(ctx context.Context, chains []*chain) (index, revision uint64, err error) {
	done := map[string]bool{}
	for i, c := range chains {
		if done[c.mark] && i >= recentChains { // --force-new-cluster can take a timeline back
			continue
		}
		if err := b.load(ctx, c); err != nil {
			return 0, 0, err
		}
		index, revision = max(index, c.end.Last.Index), max(revision, c.end.Last.Revision)
		done[c.mark] = done[c.mark] || c.counts && c.flaw == nil
	}
	return index, revision, nil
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
	chains, err := b.chains(ctx)
	for _, c := range slices.Backward(b.named(chains)) {
		if err := b.load(ctx, c); err != nil {
			return nil, err
		}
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
	return all, err
}

// named returns the one chain that the URL names, or else all.
func (b *Bucket) named(chains []*chain) []*chain {
	return slices.DeleteFunc(slices.Clone(chains), func(c *chain) bool { return b.chain != "" && c.name != b.chain })
}
