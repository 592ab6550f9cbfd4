package budget

import (
	"cmp"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"

	"pando/internal/logging"
)

// Refusal says which limit is reached.
type Refusal struct {
	Flag   string // raises the limit
	reason string
}

// Error implements error.
func (r *Refusal) Error() string { return "etcdserver: " + r.reason + " (" + r.Flag + ")" }

// The refusals.
var (
	ErrMemory      = &Refusal{"--max-client-memory", "too many requests: the memory for clients is used up"}
	ErrStreams     = &Refusal{"--max-streams", "too many requests: too many streams are open"}
	ErrConnections = &Refusal{"--max-streams", "too many gRPC connections"}
	ErrWatchers    = &Refusal{"--max-watchers", "too many watchers"}
)

// Options configure a Budget. All may be left out.
type Options struct {
	Process  int64 // bytes that the process may use; 0: any amount
	Memory   int64 // bytes; 0: derived from Process and Data
	Streams  int64 // 0: derived from Process
	Watchers int64 // 0: any number
	// Data returns the size in bytes of what clients can list. It must not block.
	Data func() int64
	// Heap returns the bytes that the process has in use, those of clients included.
	Heap func() int64
	// AwaitCollection is optional, and comes before a client gets so many bytes. It waits while garbage
	// endangers the process.
	AwaitCollection func(bytes int)
	Logger          *zap.Logger
}

const (
	// By default, clients get dataCopies times the size of the data or usualMemory, whichever is
	// more. They get no more than a quarter of the process's memory, unless that is below minMemory.
	// They never get more than there is room for.
	dataCopies  = 4
	usualMemory = 256 << 20
	minMemory   = 64 << 20
	leastRoom   = 10 << 20

	// By default, clients get one stream for each perStream bytes of the process's memory.
	perStream  = 128 << 10
	minStreams = 1000
	maxStreams = 200_000

	logEvery = 10 * time.Second
)

// Budget is what the clients of one member may hold.
type Budget struct {
	options           Options
	own               *Account
	streams, watchers atomic.Int64
	connections       atomic.Int64 // of gRPC
	refused, cut      atomic.Int64
	warnings          map[*Refusal]*rate.Sometimes
	cutWarning        rate.Sometimes
	pins              pins

	mu       sync.Mutex // also guards the memory of accounts and holds
	memory   int64      // held, including the outsized hold
	heap     int64      // as last measured
	resident int64      // the part of it that is not charged
	outsized *Hold      // the one outside the limit, or nil
	accounts map[*Account]struct{}
	searched time.Time // for stalled accounts
}

// New returns a budget of which nothing is used.
func New(o Options) *Budget {
	o.Process = cmp.Or(o.Process, math.MaxInt64)
	o.Watchers = cmp.Or(o.Watchers, math.MaxInt64)
	o.Streams = cmp.Or(o.Streams, min(max(o.Process/perStream, minStreams), maxStreams))
	o.Logger = cmp.Or(o.Logger, zap.NewNop())
	if o.Data == nil {
		o.Data = func() int64 { return 0 }
	}
	if o.Heap == nil {
		o.Heap = func() int64 { return 0 }
	}
	b := &Budget{
		options: o, accounts: map[*Account]struct{}{},
		warnings: map[*Refusal]*rate.Sometimes{}, cutWarning: rate.Sometimes{Interval: logEvery},
	}
	for _, r := range []*Refusal{ErrMemory, ErrStreams, ErrConnections, ErrWatchers} {
		b.warnings[r] = &rate.Sometimes{Interval: logEvery}
	}
	b.own = &Account{budget: b}
	return b
}

func (b *Budget) memoryLimit() int64 {
	o := &b.options
	if o.Memory > 0 {
		return o.Memory
	}
	return min(max(dataCopies*o.Data(), usualMemory), max(o.Process/4, minMemory), b.room())
}

// common is the part of a limit that is not kept for connections that hold little.
func common(limit int64) int64 { return limit - limit/4 }

func (b *Budget) refuse(r *Refusal) error {
	b.refused.Add(1)
	b.warnings[r].Do(func() { b.options.Logger.Warn("clients are refused", zap.Error(r), logging.MarkClients) })
	return r
}

// OpenConnection counts the buffers of a gRPC connection, until CloseConnection. They take about as
// much as those of a stream, so there may be as many connections as streams.
func (b *Budget) OpenConnection() error {
	if b.connections.Add(1) > max(b.options.Streams, minStreams) {
		b.CloseConnection()
		return b.refuse(ErrConnections)
	}
	return nil
}

// CloseConnection undoes OpenConnection.
func (b *Budget) CloseConnection() { b.connections.Add(-1) }

// watchMemory is about how many bytes a waiting watch takes without its keys.
const watchMemory = 2 << 10

// OpenWatch counts a watch whose keys take so many bytes. Long keys count as several watches. The
// caller passes the cost to CloseWatch.
func (b *Budget) OpenWatch(bytes int) (cost int64, err error) {
	cost = min(int64(1+bytes/watchMemory), b.options.Watchers)
	if b.watchers.Add(cost) > b.options.Watchers {
		b.watchers.Add(-cost)
		return 0, b.refuse(ErrWatchers)
	}
	return cost, nil
}

// CloseWatch undoes OpenWatch.
func (b *Budget) CloseWatch(cost int64) { b.watchers.Add(-cost) }

// Amounts has a number for each resource.
type Amounts struct{ Memory, Streams, Watchers int64 }

// Usage is the state of a Budget.
type Usage struct {
	Used, Limit  Amounts
	Refused, Cut int64 // requests and connections, since the start
}

// Usage returns the present state.
func (b *Budget) Usage() Usage {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.measure()
	return Usage{
		Used:    Amounts{b.memory, b.streams.Load(), b.watchers.Load()},
		Limit:   Amounts{b.memoryLimit(), b.options.Streams, b.options.Watchers},
		Refused: b.refused.Load(), Cut: b.cut.Load(),
	}
}
