package history

import (
	"fmt"
	"maps"
	"math"
	"sync"
	"time"
)

// forever is the end of a span that has not ended.
const forever = time.Duration(math.MaxInt64)

// span is a part of the history's time.
type span struct{ from, to time.Duration }

// History is the record of one cluster, from its founding or any later time. Any goroutine may use it.
type History struct {
	began    time.Time
	election time.Duration
	origin   string            // see Successor
	earlier  map[uint64]string // the IDs of the clusters before this one, with their origins

	mu        sync.Mutex
	ops       []*Op // in the order in which they ended
	watches   []*Watch
	processes []*Process // in the order in which they started
	protected [2][]span  // by API
	clocks    []agreement
	tenures   []Tenure
	served    []span

	writes    int           // acknowledged
	txns      int           // acknowledged, and beginning with a write
	last      time.Duration // when the last write was acknowledged
	gap, lull time.Duration // the longest time without one: ever, and since Lull was called
}

// New begins a history. election is the shortest election timeout among the members.
func New(election time.Duration) *History {
	return &History{began: time.Now(), election: election}
}

// Successor begins the history of a cluster that takes this one's place. Its origin says what its ID
// is derived from: two clusters may have the same ID only if they have the same origin. A cluster
// that New began has the origin "". So has one that is bootstrapped again with the same flags.
func (h *History) Successor(origin string) *History {
	h.mu.Lock()
	defer h.mu.Unlock()
	next := New(h.election)
	next.origin, next.earlier = origin, map[uint64]string{}
	maps.Copy(next.earlier, h.earlier)
	for _, o := range h.ops {
		next.earlier[o.Cluster] = h.origin
	}
	return next
}

// Now is the time since the history began.
func (h *History) Now() time.Duration { return time.Since(h.began) }

// Add records an operation that has ended.
func (h *History) Add(o *Op) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ops = append(h.ops, o)
	if o.acknowledged() {
		now := h.Now()
		h.gap, h.lull = max(h.gap, now-h.last), max(h.lull, now-h.last)
		h.last = now
		h.writes++
		if o.Txn != nil && o.Txn[0] == o {
			h.txns++
		}
	}
}

// Process is one run of a member or a proxy. The test sets the exported fields.
type Process struct {
	Member  string // a name that stays with the data directory
	Blank   bool   // the data directory is empty
	Running bool   // it has started earlier, at an unknown time
	Older   bool   // it is etcd or a release before 1.4, which need not keep guarantees 5 and 6
	Proxy   bool   // it passes requests on to any member

	started  time.Duration
	fullDisk bool
	led      []time.Duration // when it said that it follows a leader
}

func (p *Process) String() string {
	switch {
	case p.Running || p.Proxy:
		return p.Member
	case p.Blank:
		return fmt.Sprintf("%s (started empty at %v)", p.Member, short(p.started))
	}
	return fmt.Sprintf("%s (restarted at %v)", p.Member, short(p.started))
}

// Start records a process. Call it before the process is launched.
func (h *History) Start(p Process) *Process {
	h.mu.Lock()
	defer h.mu.Unlock()
	p.started = h.Now()
	h.processes = append(h.processes, &p)
	return &p
}

// FillDisk records that a process has a full disk, or is about to get one.
func (h *History) FillDisk(p *Process) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p.fullDisk = true
}

// SawLeader records that a process has just said that it follows a leader.
func (h *History) SawLeader(p *Process) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p.led = append(p.led, h.Now())
}

// Protect records that an API gives anonymous clients nothing. Call it after the cluster has
// acknowledged that.
func (h *History) Protect(a API) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.protected[a] = append(h.protected[a], span{h.Now(), forever})
}

// Unprotect ends Protect. Call it before the cluster is asked to.
func (h *History) Unprotect(a API) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i, s := range h.protected[a] {
		h.protected[a][i].to = min(s.to, h.Now())
	}
}

// SetClocks records by how much each voter's clock is ahead. Call it before a clock is changed.
func (h *History) SetClocks(ahead ...time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.clocks = withClocks(h.clocks, h.Now(), ahead)
}

// Event is what a watcher was told of one change.
type Event struct {
	Index uint64
	Key   string
	Value string // "" if the key was deleted or has expired
	Prev  uint64 // the index of the version that it replaces; 0 if the key was missing
	// PrevLost says that the previous version is unknown, because a compaction has removed it.
	PrevLost bool
}

// Watch is all that one watcher was told, on however many connections.
type Watch struct {
	api    API
	dir    string
	from   uint64
	events []Event
}

// Watch records a watcher of a directory, who begins after the highest index so far. It returns that
// index too.
func (h *History) Watch(a API, dir string) (*Watch, uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	w := &Watch{api: a, dir: dir}
	for _, o := range h.ops {
		if o.API == a && o.answered() {
			w.from = max(w.from, o.Index)
		}
	}
	h.watches = append(h.watches, w)
	return w, w.from
}

// Tell records a watcher's next event.
func (h *History) Tell(w *Watch, e Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	w.events = append(w.events, e)
}

// Routes are the ways of reading by which a process has answered so far. A Recall has no process.
func (h *History) Routes(p *Process) map[string]bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	routes := map[string]bool{}
	for _, o := range h.ops {
		if o.Process == p {
			routes[o.Route] = true
		}
	}
	return routes
}

// Acknowledged is how many writes have been carried out so far.
func (h *History) Acknowledged() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.writes
}

// Transactions is how many transactions that begin with a write have been carried out so far.
func (h *History) Transactions() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.txns
}

// Lull is the longest time without an acknowledged write since the last call.
func (h *History) Lull() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	d := max(h.lull, h.Now()-h.last)
	h.lull = 0
	return d
}

// Worked is how much working time has passed so far. The deadlines of guarantee 8 count in that time.
func (h *History) Worked() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	return workOf(h.ops, V2).between(0, forever)
}

// String says how much the history holds.
func (h *History) String() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	outcomes, peeks, events := map[Outcome]int{}, 0, 0
	for _, o := range h.ops {
		outcomes[o.Outcome]++
		if o.Kind == Peek {
			peeks++
		}
	}
	for _, w := range h.watches {
		events += len(w.events)
	}
	return fmt.Sprintf("%d operations: %d writes and %d transactions acknowledged, %d refused, %d unknown, %d never sent, "+
		"%d plain reads of %d processes; %d events of %d watchers; %d holders of locks; longest time without a write %v",
		len(h.ops), h.writes, h.txns, outcomes[Refused], outcomes[Unknown], outcomes[Never],
		peeks, len(h.processes), events, len(h.watches), len(h.tenures), h.gap.Round(time.Millisecond))
}
