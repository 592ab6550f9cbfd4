// Package traffic knows a member's clients, and how much each of them asks for.
//
// Both APIs look up the Client of each request in one Table. The Client counts the request for
// `pando top`, and names the caller in the records of package audit.
//
// It promises that a known client costs neither a lock nor a look at the clock, and allocations only
// for one request every two seconds. The table takes a few megabytes at most: a new client takes the
// place of a quiet one. It asks its owner to call Table.Run, without which "recent" means since the start.
package traffic

import (
	"cmp"
	"context"
	"hash/maphash"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"pando/internal/wait"
	"pando/store"
)

// The APIs, as an Identity names them.
const (
	V2 = "v2"
	V3 = "v3"
)

const (
	// A client's place is one of the ways of the set that its hash selects.
	sets, ways = 1024, 4
	// Counts are compared with the oldest of the samples, which is 10 to 12 seconds old.
	samples, samplePause = 6, 2 * time.Second
	// These bound what is kept of names that clients choose, in bytes.
	maxUser, maxAddress, maxMethod, maxKey = 256, 64, 32, 200
	// namedWatches is how many of a client's open watches are known by their keys.
	namedWatches = 4
)

// Identity tells clients apart.
type Identity struct {
	Address string `json:"address"` // of the connection, without its port
	User    string `json:"user"`    // "" unless a password, a token or a certificate has proved it
	API     string `json:"api"`
	// ForwardedFor is the last address of X-Forwarded-For. Any client can make it up.
	ForwardedFor string `json:"forwardedFor,omitempty"`
}

// LastForwarded returns the address that the nearest proxy has added to the values of
// X-Forwarded-For.
func LastForwarded(values []string) string {
	if len(values) == 0 {
		return ""
	}
	last := values[len(values)-1]
	return strings.TrimSpace(last[strings.LastIndexByte(last, ',')+1:])
}

// Client counts what one Identity asks for. Any goroutine may call its methods. A nil Client counts
// nothing.
type Client struct {
	Identity

	requests, bytes atomic.Uint64
	watches         atomic.Int64
	past            [samples]counts // guarded by the table's mutex

	due     atomic.Uint64 // the number of the next request to describe
	example atomic.Pointer[Examples]
	watched [namedWatches]atomic.Pointer[string]
}

// Examples say what a client asks for.
type Examples struct {
	Method  string `json:"method,omitempty"`  // of a recent request
	Key     string `json:"key,omitempty"`     // of that request, or its URL's path if it has no key
	Watched string `json:"watched,omitempty"` // the key of an open watch
}

type counts struct{ requests, bytes uint64 }

// Nobody stands for the member itself, which ends leases for example.
var Nobody = new(Client)

// Requested counts a request. If that is to be the example of the client's requests, it returns true,
// and the caller calls Describe.
func (c *Client) Requested() (describe bool) {
	if c == nil {
		return false
	}
	due := c.due.Load()
	return c.requests.Add(1) >= due && c.due.CompareAndSwap(due, math.MaxUint64)
}

// Describe sets the example of the client's requests. It keeps none of the caller's strings.
func (c *Client) Describe(method, key string) {
	c.example.Store(&Examples{Method: shortened(method, maxMethod), Key: shortened(key, maxKey)})
}

// shortened returns a copy of text, which ends with dots if it was too long.
func shortened(text string, most int) string {
	if len(text) > most {
		return text[:most] + "..."
	}
	return strings.Clone(text)
}

// Transferred counts bytes of requests and of answers.
func (c *Client) Transferred(bytes int) {
	if c != nil {
		c.bytes.Add(uint64(bytes))
	}
}

// BeginWatch counts a watch. key points to its v3 key or to its path in the v2 store, and stands for
// the watch until EndWatch. Nobody may change the string.
func (c *Client) BeginWatch(key *string) {
	if c == nil {
		return
	}
	c.watches.Add(1)
	if !c.replaceWatched(nil, key) { // the oldest watches keep their places, and the newest takes the last
		c.watched[namedWatches-1].Store(key)
	}
}

// EndWatch ends the watch that began with the same pointer.
func (c *Client) EndWatch(key *string) {
	if c != nil {
		c.watches.Add(-1)
		c.replaceWatched(key, nil)
	}
}

func (c *Client) replaceWatched(before, after *string) bool {
	for i := range c.watched {
		if c.watched[i].CompareAndSwap(before, after) {
			return true
		}
	}
	return false
}

// watchedKey returns the key of an open watch, or "".
func (c *Client) watchedKey() string {
	for i := range c.watched {
		switch key := c.watched[i].Load(); {
		case key == nil:
		case c.API == V2:
			return shortened(cmp.Or(strings.TrimPrefix(*key, store.KeysPrefix), "/"), maxKey)
		default:
			return shortened(*key, maxKey)
		}
	}
	return ""
}

// ContextKey finds the *Client in the context of a request.
type ContextKey struct{}

// WithClient returns the context of a client's request.
func WithClient(ctx context.Context, c *Client) context.Context {
	return context.WithValue(ctx, ContextKey{}, c)
}

// ClientOf returns the client of a request, and Nobody for what a member does by itself.
func ClientOf(ctx context.Context) *Client {
	c, _ := ctx.Value(ContextKey{}).(*Client)
	return cmp.Or(c, Nobody)
}

// Table has the clients of a member. Any goroutine may call its methods. A nil Table knows none.
type Table struct {
	seed maphash.Seed
	sets [sets][ways]atomic.Pointer[Client]

	mu     sync.Mutex // held to replace a client, and to use samples
	oldest int        // which sample
}

// NewTable returns an empty Table.
func NewTable() *Table { return &Table{seed: maphash.MakeSeed()} }

// Client returns the client of an identity. It keeps none of the caller's strings.
func (t *Table) Client(id Identity) *Client {
	if t == nil {
		return nil
	}
	id.User, id.Address = cut(id.User, maxUser), cut(id.Address, maxAddress)
	id.ForwardedFor = cut(id.ForwardedFor, maxAddress)
	hash := maphash.String(t.seed, id.Address)
	if id.User != "" || id.ForwardedFor != "" {
		hash ^= maphash.String(t.seed, id.User)>>10 ^ maphash.String(t.seed, id.ForwardedFor)>>20
	}
	set := &t.sets[hash%sets]
	if c := find(set, &id); c != nil {
		return c
	}
	return t.add(set, &id)
}

func cut(text string, most int) string { return text[:min(len(text), most)] }

func find(set *[ways]atomic.Pointer[Client], id *Identity) *Client {
	for i := range set {
		if c := set[i].Load(); c != nil && c.Identity == *id {
			return c
		}
	}
	return nil
}

// add puts a new client in the place of the quietest one of its set.
func (t *Table) add(set *[ways]atomic.Pointer[Client], id *Identity) *Client {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c := find(set, id); c != nil {
		return c
	}
	quietest := 0
	for i := range set {
		if t.weight(set[i].Load()) < t.weight(set[quietest].Load()) {
			quietest = i
		}
	}
	c := &Client{Identity: Identity{
		Address: strings.Clone(id.Address), User: strings.Clone(id.User), API: strings.Clone(id.API),
		ForwardedFor: strings.Clone(id.ForwardedFor),
	}}
	set[quietest].Store(c)
	return c
}

// watchWeight is how many requests a watch outweighs. A client that loses its place is counted anew
// with its next request, but its open watches are not.
const watchWeight = 1000

func (t *Table) weight(c *Client) int64 {
	if c == nil {
		return -1
	}
	load := t.load(c)
	return int64(load.Requests) + watchWeight*load.Watches
}

// Load is what a client has asked for in the last ten seconds or so, and the watches that it has now.
type Load struct {
	Identity
	Requests uint64 `json:"requests"`
	Bytes    uint64 `json:"bytes"`
	Watches  int64  `json:"watches"`
	Examples
}

func (t *Table) load(c *Client) Load {
	before := c.past[t.oldest]
	return Load{
		Identity: c.Identity,
		Requests: c.requests.Load() - before.requests, Bytes: c.bytes.Load() - before.bytes, Watches: c.watches.Load(),
	}
}

// each calls visit for all clients. The caller holds the mutex.
func (t *Table) each(visit func(*Client)) {
	for i := range t.sets {
		for way := range ways {
			if c := t.sets[i][way].Load(); c != nil {
				visit(c)
			}
		}
	}
}

// Run lets old requests drop out of the loads, until ctx ends.
func (t *Table) Run(ctx context.Context) {
	for wait.Beat(ctx, samplePause) {
		t.sample()
	}
}

func (t *Table) sample() {
	t.mu.Lock()
	defer t.mu.Unlock()
	newest := (t.oldest + samples - 1) % samples
	t.each(func(c *Client) {
		now := counts{c.requests.Load(), c.bytes.Load()}
		c.past[t.oldest] = now
		// At the same rate, each request is equally likely to be described. The first request after the
		// pause would always be the same one for a client that works in bursts.
		c.due.Store(now.requests + 1 + rand.N(max(1, now.requests-c.past[newest].requests)))
	})
	t.oldest = (t.oldest + 1) % samples
}

// Loads returns the clients that are not idle, the busiest first.
func (t *Table) Loads() []Load {
	var loads []Load
	t.mu.Lock()
	t.each(func(c *Client) {
		load := t.load(c)
		if example := c.example.Load(); example != nil && load.Requests > 0 {
			load.Examples = *example
		}
		load.Watched = c.watchedKey()
		if load.Requests > 0 || load.Bytes > 0 || load.Watches > 0 {
			loads = append(loads, load)
		}
	})
	t.mu.Unlock()
	return Sum(loads)
}

// Sum adds up the loads of equal identities, and returns them with the busiest first. The examples of a
// sum are those of its busiest part that has any.
func Sum(loads []Load) []Load {
	sums, place := []Load{}, map[Identity]int{}
	for _, load := range slices.SortedFunc(slices.Values(loads), busiestFirst) {
		i, seen := place[load.Identity]
		if !seen {
			i, place[load.Identity] = len(sums), len(sums)
			sums = append(sums, Load{Identity: load.Identity})
		}
		sums[i].Requests += load.Requests
		sums[i].Bytes += load.Bytes
		sums[i].Watches += load.Watches
		sums[i].Watched = cmp.Or(sums[i].Watched, load.Watched)
		if sums[i].Method == "" {
			sums[i].Method, sums[i].Key = load.Method, load.Key
		}
	}
	slices.SortFunc(sums, busiestFirst)
	return sums
}

func busiestFirst(a, b Load) int {
	return cmp.Or(cmp.Compare(b.Requests+uint64(b.Watches), a.Requests+uint64(a.Watches)), cmp.Compare(b.Bytes, a.Bytes),
		cmp.Compare(a.Address, b.Address), cmp.Compare(a.User, b.User), cmp.Compare(a.API, b.API))
}
