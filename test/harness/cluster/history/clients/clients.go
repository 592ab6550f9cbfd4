package clients

import (
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"pando/test/harness/cluster/history"
)

// Options say where the clients work, and how hard.
type Options struct {
	Dir  string        // holds all keys of the clients, in both APIs; it must not exist yet
	Keys int           // that the loads share
	Pace time.Duration // between two reads of a key from a process that has run for a while
	Seed uint64        // of all the clients' choices; see package seeds
}

// Clients are all clients of one history. The test's goroutine calls their methods.
type Clients struct {
	*history.History
	options Options

	serial     atomic.Uint64             // makes values and names unique
	generators atomic.Uint64             // made so far
	passwords  [2]atomic.Pointer[string] // of root, by API; nil while the API is open
	working    *group                    // the loads
	watching   *group

	mu      sync.Mutex
	members []*Member
	odd     error // the first answer that no server should give
}

// New returns clients who know no member yet.
func New(h *history.History, o Options) *Clients {
	return &Clients{History: h, options: o, working: newGroup(), watching: newGroup()}
}

// newRandom returns the generator of one more goroutine.
func (c *Clients) newRandom() *rand.Rand {
	return rand.New(rand.NewPCG(c.options.Seed, c.generators.Add(1)))
}

// Close ends all clients. The history can then be checked. A second call does nothing.
func (c *Clients) Close() {
	c.working.stop()
	c.watching.stop()
	for _, m := range c.members {
		m.Leave()
		m.root.close()
		m.stranger.close()
	}
}

// Protect is History.Protect. From now on the clients log in as root, and anonymous readers join them.
// The password is "" if root has a certificate instead.
func (c *Clients) Protect(a history.API, password string) {
	c.passwords[a].Store(&password)
	c.History.Protect(a)
}

// Unprotect is History.Unprotect, and ends the logins.
func (c *Clients) Unprotect(a history.API) {
	c.History.Unprotect(a)
	c.passwords[a].Store(nil)
}

// password returns root's password for the first of the APIs that is protected, or "".
func (c *Clients) password(apis ...history.API) string {
	for _, a := range apis {
		if p := c.passwords[a].Load(); p != nil {
			return *p
		}
	}
	return ""
}

// The clients' keys lie in three directories.
func (c *Clients) keysDir() string  { return c.options.Dir + "/keys" }
func (c *Clients) queueDir() string { return c.options.Dir + "/queue" }
func (c *Clients) ttlDir() string   { return c.options.Dir + "/ttl" }

func (c *Clients) key(n int) string { return fmt.Sprint(c.keysDir(), "/", n) }

// endKey is written only by Conclude.
func (c *Clients) endKey() string { return c.options.Dir + "/end" }

// Address says how to reach a member's client port.
type Address struct {
	URL  string
	Dial func(context.Context) (net.Conn, error)
	TLS  *tls.Config // with root's certificate; nil for http
}

// Member is a member or a proxy, over all its processes.
type Member struct {
	c              *Clients
	name           string
	root, stranger *session
	process        atomic.Pointer[history.Process] // nil while no client asks it
	readers        *group
}

// Add introduces a member. No client asks it before Start.
func (c *Clients) Add(name string, a Address) *Member {
	m := &Member{c: c, name: name, readers: newGroup()}
	m.root, m.stranger = newSession(a, c.password), newSession(a.anonymous(), noPassword)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.members = append(c.members, m)
	return m
}

// Start announces the member's next process. Call it before the launch: it ends the readers of the last
// process first, so that each answer is recorded for the process that gave it.
func (m *Member) Start(p history.Process) {
	m.Leave()
	p.Member = m.name
	m.process.Store(m.c.History.Start(p))
	m.root.redial()
	m.stranger.redial()
	m.read()
}

// Leave keeps the clients from a member until its next Start.
func (m *Member) Leave() {
	m.process.Store(nil)
	m.readers.stop()
	m.readers = newGroup()
}

// FillDisk is History.FillDisk for the member's process.
func (m *Member) FillDisk() {
	if p := m.process.Load(); p != nil {
		m.c.FillDisk(p)
	}
}

// started returns the members, without proxies, whose latest processes pass a test.
func (c *Clients) started(passes func(*history.Process) bool) []*Member {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.members), func(m *Member) bool {
		p := m.process.Load()
		return p == nil || p.Proxy || !passes(p)
	})
}

// group is some goroutines that end together.
type group struct {
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
}

func newGroup() *group {
	g := &group{}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	return g
}

func (g *group) start(run func(context.Context)) { g.running.Go(func() { run(g.ctx) }) }

func (g *group) stop() {
	g.cancel()
	g.running.Wait()
}

// pause waits, and reports whether ctx is still alive.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

func upTo(r *rand.Rand, d time.Duration) time.Duration { return time.Duration(r.Int64N(int64(d) + 1)) }
