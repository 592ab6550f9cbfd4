package store

import (
	"slices"
	"strings"
	"sync"

	"pando/tree"
	"pando/ttl"
)

const (
	// expiryStep is how many entries of the schedule one command should remove: a few milliseconds.
	expiryStep = 2000
	// Each write sweeps sweepEntries entries, and one more for each sweepBytes that it has. So
	// stale entries go faster than new ones come, and make room for new values.
	sweepEntries = 8
	sweepBytes   = 64
	// maxLapsed bounds the result of Lapsed. It covers a whole step, so that no key hides behind others.
	maxLapsed = expiryStep
)

// schedule has an entry for every node with a TTL. The removal of a large directory leaves stale
// entries, which no longer match the tree. They expire nothing, so members may differ in them.
// Later writes sweep them out.
type schedule struct {
	// mu is held by the apply goroutine to change index, and by others to read it.
	mu    sync.Mutex
	index *ttl.Index
	step  int // expiryStep, but in tests
	// All stale entries lie in these ranges. sweeping only shrinks, so waiting gets its turn.
	sweeping, waiting pathRange
	// lapsed is what Lapsed returns for the time lapsedAt. mu guards both.
	lapsed   []string
	lapsedAt int64
}

// pathRange is the paths p with from <= p < to.
type pathRange struct{ from, to string }

func (r pathRange) empty() bool { return r.from >= r.to }

// scheduled returns the node below root that an entry stands for, or nil if the entry is stale.
func scheduled(root *tree.Node, path string, expiration int64) *tree.Node {
	if n, reached := root.Lookup(path); reached == len(path) && n.Expiration() == expiration {
		return n
	}
	return nil
}

func (d *schedule) replace(index *ttl.Index) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.index, d.sweeping, d.waiting = index, pathRange{}, pathRange{}
}

func (d *schedule) set(path string, expiration int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.index.Set(path, expiration)
}

func (d *schedule) remove(path string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.index.Remove(path)
}

func (d *schedule) mayBeStale() bool { return !d.sweeping.empty() || !d.waiting.empty() }

// removeBelow removes a step of the entries below a directory that has left the tree.
func (d *schedule) removeBelow(root *tree.Node, dir string) {
	switch rest := d.sweepRange(root, pathRange{dir + "/", dir + string('/'+1)}, d.step); {
	case rest.empty():
	case d.waiting.empty():
		d.waiting = rest
	default:
		d.waiting = pathRange{min(d.waiting.from, rest.from), max(d.waiting.to, rest.to)}
	}
}

// sweep goes on with what removeBelow has left.
func (d *schedule) sweep(root *tree.Node, entries int) {
	if d.sweeping.empty() {
		d.sweeping, d.waiting = d.waiting, pathRange{}
	}
	d.sweeping = d.sweepRange(root, d.sweeping, entries)
}

// sweepRange checks the first entries of a range, removes the stale ones, and returns the rest.
func (d *schedule) sweepRange(root *tree.Node, r pathRange, entries int) pathRange {
	for range entries {
		path, expiration, ok := d.index.From(r.from)
		if !ok || path >= r.to {
			return pathRange{}
		}
		if r.from = path; scheduled(root, path, expiration) == nil {
			d.remove(path)
		} else {
			r.from += "\x00"
		}
	}
	return r
}

// ExpiryStep returns the Time for the next SYNC. That is now, unless so much is due that writers
// would have to wait or the events would flood the history. Then it is earlier, and further steps
// have to follow. Nodes that are due in the same nanosecond go together. Any goroutine may call it.
func (s *Store) ExpiryStep(now int64) int64 {
	root, entries, bytes := s.View().root, int64(s.due.step), s.options.HistoryBytes/8
	s.due.mu.Lock()
	defer s.due.mu.Unlock()
	for path, expiration := range s.due.index.ByTime() {
		if expiration > now {
			break
		}
		entries--
		if n := scheduled(root, path, expiration); n != nil {
			entries -= n.Below().Nodes
			bytes -= int64(len(path) + len(n.Value()))
		}
		if entries <= 0 || bytes <= 0 {
			return expiration
		}
	}
	return now
}

func (d *schedule) noteLapse(path string, now int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.lapsedAt != now {
		d.lapsed, d.lapsedAt = nil, now
	}
	key, isKey := strings.CutPrefix(path, keysPrefix)
	if isKey && len(d.lapsed) < maxLapsed {
		d.lapsed = append(d.lapsed, strings.Clone(key))
	}
}

// Lapsed returns up to 2,000 keys that had been refreshed or updated, and that the SYNC with the given
// Time has removed. The next SYNC may make the store forget them. Any goroutine may call Lapsed.
func (s *Store) Lapsed(syncTime int64) []string {
	s.due.mu.Lock()
	defer s.due.mu.Unlock()
	if s.due.lapsedAt != syncTime {
		return nil
	}
	return slices.Clone(s.due.lapsed)
}

// Expirations returns two times between which all nodes with a TTL are due, or zeros if there is
// none. Any goroutine may call it.
func (s *Store) Expirations() (first, last int64) {
	s.due.mu.Lock()
	defer s.due.mu.Unlock()
	_, first, _ = s.due.index.Next()
	return first, s.due.index.Last()
}

// appliedRoot is the root as it is now. It is valid until the next change.
func (s *Store) appliedRoot() *tree.Node {
	root, _ := s.tree.Lookup("/")
	return root
}
