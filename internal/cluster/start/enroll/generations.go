package enroll

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"pando/internal/security/auth"
	"pando/internal/security/ca"
	"pando/store"
	"pando/tree"
)

// generation is what a certificate says about its place among those of its holder. Its text is
// SERIES in the first certificate, and SERIES.COUNTER in each renewal. A revocation begins a new
// random series. A certificate is valid if it has the holder's series, and at least the counter of
// Holder.Oldest.
type generation struct {
	series  string
	counter int64
}

func parseGeneration(text string) generation {
	series, number, counted := strings.Cut(text, ".")
	g := generation{series: series}
	if counted {
		g.counter, _ = strconv.ParseInt(number, 10, 64) // only the CA writes it
	}
	return g
}

// nextGeneration returns the generation of a renewal. The counter follows the clock, because a restore
// would otherwise repeat the counters of the certificates that were issued since the backup.
func nextGeneration(last string, now time.Time) string {
	g := parseGeneration(last)
	return g.series + "." + strconv.FormatInt(max(g.counter+1, now.Unix()), 10)
}

// end makes all certificates of the holder invalid.
func (h *Holder) end() {
	h.Generation, h.Oldest, h.LastExpires, h.Ended = rand.Text(), "", time.Time{}, true
}

// advance gives the holder the generation of its next certificate. Earlier certificates stay valid.
func (h *Holder) advance() {
	h.Distinct = true
	if h.Ended {
		h.Generation, h.Oldest, h.LastExpires = rand.Text(), "", time.Time{}
		h.By, h.Ended = []string{}, false
		return
	}
	h.Oldest, h.LastExpires = cmp.Or(h.Oldest, h.Generation), h.lastExpiry()
	h.Generation = nextGeneration(h.Generation, time.Now())
}

// lastExpiry returns when the last of the valid certificates expires.
func (h Holder) lastExpiry() time.Time {
	if h.LastExpires.After(h.Expires) {
		return h.LastExpires
	}
	return h.Expires
}

// revokeOlder ends all certificates of a name but the newest. It spares what was made with them.
func (s *Service) revokeOlder(ctx context.Context, name string) (*Holder, error) {
	s.changing.Lock()
	defer s.changing.Unlock()
	v, err := s.current(ctx)
	if err != nil {
		return nil, err
	}
	h, index := read[Holder](v, holderTable, name)
	switch {
	case index == 0, h.Ended:
		return nil, noCertificate(name)
	case !h.Distinct:
		return nil, refuse(http.StatusConflict, "nothing was revoked: the newest certificate of %s was issued while a member ran "+
			"a release before 1.14.0, so it cannot be told from older ones. When all members are upgraded, "+
			"issue and install a new certificate, and repeat this command", name)
	}
	h.Oldest, h.LastExpires = "", h.Expires
	if err := s.write(ctx, v, holderTable, name, h); err != nil {
		return nil, err
	}
	s.log.Info("revoked the older certificates of a user", zap.String("user", name))
	return &h, nil
}

// Generations knows which certificates have been revoked. The zero value is ready for any goroutine.
type Generations struct{ last atomic.Pointer[generations] }

// generations has the oldest valid generation of each holder, in one state of their table.
type generations struct {
	in     *tree.Node
	byName map[string]generation
}

// generationsIn reads the table once for each change, because every request asks.
func (g *Generations) generationsIn(v *store.View) map[string]generation {
	dir := holderTable.in(v)
	if last := g.last.Load(); last != nil && last.in == dir {
		return last.byName
	}
	now := &generations{dir, map[string]generation{}}
	for name, h := range each[Holder](v, holderTable) {
		now.byName[name] = parseGeneration(cmp.Or(h.Oldest, h.Generation))
	}
	g.last.Store(now)
	return now.byName
}

// Vouches reports whether the certificates of a user's generation count.
func (g *Generations) Vouches(v *store.View, name, generation string) bool {
	if name == auth.RootName && generation == ca.OwnGeneration {
		return true
	}
	shown, oldest := parseGeneration(generation), g.generationsIn(v)[name]
	if shown.series == "" || shown.series != oldest.series {
		return false
	}
	return shown.counter >= oldest.counter
}
