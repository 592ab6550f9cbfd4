package offsite

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sort"
	"time"

	"pando/config"
	"pando/internal/host"
)

// leastRetention holds unless the URL says otherwise. Without it, a short --backup-every would erase
// the bucket's history.
const leastRetention = 24 * time.Hour

// retention says which chains stay. It has both a time and a number, so that neither many elections
// nor a wrong clock can take the earlier backups away.
type retention struct {
	age    time.Duration // the bucket reaches back this far; 0 if no chain is removed
	chains int           // so many stay at least
	// verified is how many of those are listed to see that they count. Each list is a request.
	verified int
}

func retentionOf(l location, o config.Offsite) retention {
	switch {
	case l.parameters.Has("keep"):
		return retention{age: l.keep, chains: int(min(l.keep/o.Every, math.MaxInt32))}
	case o.Keep == 0:
		return retention{}
	}
	age := min(time.Duration(o.Keep), math.MaxInt64/o.Every) * o.Every
	return retention{age: max(age, leastRetention), chains: o.Keep, verified: o.Keep}
}

// String is for the log.
func (r retention) String() string {
	switch {
	case r.age == 0:
		return "for ever"
	case r.age%(24*time.Hour) == 0:
		return fmt.Sprintf("for %dd", r.age/(24*time.Hour))
	}
	return "for " + r.age.String()
}

func (r retention) isOld(c *chain) bool {
	return host.Now().Sub(c.begun)-time.Second >= r.age // the name has whole seconds
}

// expired returns the chains before the oldest one that has to stay. That one counts, and began
// before the time that the bucket has to reach. Both lists are newest first.
func (r retention) expired(ctx context.Context, b *Bucket, chains []*chain) ([]*chain, error) {
	kept := 0
	for i, c := range chains {
		old := r.isOld(c)
		if old || kept < r.verified {
			stored, err := b.objectsOf(ctx, c.name)
			if err != nil {
				return nil, err
			}
			if !stored.hasBase || !stored.hasAbout {
				continue
			}
		}
		kept++
		if old && kept >= r.chains {
			return chains[i+1:], nil
		}
	}
	return nil, nil
}

// removeOld removes the expired chains of this timeline, oldest first.
func (l *leader) removeOld(ctx context.Context) error {
	if l.retention.age == 0 {
		return nil
	}
	b := l.o.Bucket
	chains, err := b.chains(ctx, "")
	if err != nil {
		return err
	}
	chains, err = l.retention.expired(ctx, b, timeline(chains, l.o.Mark()))
	if err != nil {
		return err
	}
	// A store with versions goes on listing the folders of removed chains. Those are the oldest.
	present := sort.Search(len(chains), func(i int) bool {
		stored, err := b.objectsOf(ctx, chains[i].name)
		return err == nil && stored.removed()
	})
	for _, c := range slices.Backward(chains[:present]) {
		if !l.retention.isOld(c) || c.name == l.begun || l.check(ctx) != nil {
			continue
		}
		if err := b.removeChain(ctx, c.name); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
	}
	return nil
}

// removeChain removes the base first, so that the rest no longer counts. Foreign objects stay.
func (b *Bucket) removeChain(ctx context.Context, name string) error {
	stored, err := b.objectsOf(ctx, name)
	if err != nil || stored.removed() {
		return err
	}
	all := slices.Concat([]string{baseName}, stored.logs, stored.signs, []string{aboutName})
	for _, object := range all {
		if err := b.store.remove(ctx, name+"/"+object); isStoreError(err) {
			return err
		}
	}
	return nil
}
