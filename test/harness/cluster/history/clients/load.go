package clients

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"pando/test/harness/cluster/history"
)

// Mix says how often each kind of operation is chosen, in relation to the others. A Txn is a
// v2 transaction, whose operations are chosen by the other weights.
type Mix struct{ Get, Put, CAS, Delete, Post, Txn int }

// single is the sum of all weights but Txn.
func (m Mix) single() int { return m.Get + m.Put + m.CAS + m.Delete + m.Post }

func (m Mix) pick(r *rand.Rand) history.Kind {
	weights := [...]int{
		history.Get: m.Get, history.Put: m.Put, history.CAS: m.CAS,
		history.Delete: m.Delete, history.Post: m.Post,
	}
	n := r.IntN(m.single())
	for kind, weight := range weights {
		if n -= weight; n < 0 {
			return history.Kind(kind)
		}
	}
	panic("a mix without weights")
}

// Load is some clients that send each operation to a random member.
type Load struct {
	API     history.API
	Clients int
	Mix     Mix
	Pause   time.Duration // between two operations of one client, on average
	Timeout time.Duration // after which a client gives up on an operation
	TTLs    bool          // one more client writes keys with TTLs, and watches them end
}

// Work starts a load, which runs until Rest or Close.
func (c *Clients) Work(l Load) {
	newClient := func() *client {
		return &client{Clients: c, load: l, random: c.newRandom(), held: map[string]string{}}
	}
	for range l.Clients {
		c.working.start(newClient().run)
	}
	if l.TTLs {
		c.working.start(newClient().runTimers)
	}
}

// Rest ends the loads. It returns the first answer so far that no server should give to them. What
// clients see of dying servers is no error.
func (c *Clients) Rest() error {
	c.working.stop()
	c.working = newGroup()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.odd
}

// Conclude reads all keys at a member, and makes a last write. It returns that write's index, up to
// which watchers then have to get. After an error it can be repeated.
func (c *Clients) Conclude(m *Member, a history.API) (uint64, error) {
	var ops []*history.Op
	for n := range c.options.Keys {
		ops = append(ops, &history.Op{API: a, Kind: history.Get, Key: c.key(n)})
	}
	last := &history.Op{API: a, Kind: history.Put, Key: c.endKey(), Value: c.newValue()}
	for _, o := range append(ops, &history.Op{API: a, Kind: history.List, Key: c.options.Dir}, last) {
		c.Do(context.Background(), m, readTimeout, o)
		if o.Outcome == history.Unknown || o.Outcome == history.Never {
			return 0, errors.New(o.String())
		}
	}
	return last.Index, nil
}

func (c *Clients) newValue() string { return fmt.Sprint("v", c.serial.Add(1)) }

var errAnswer = errors.New("no answer that a server should give")

// Do sends one operation to a member, with the rest of its transaction. It fills in what came of
// them, and records them. Any goroutine may call it.
func (c *Clients) Do(ctx context.Context, m *Member, timeout time.Duration, o *history.Op) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	do, parts := m.root.doV2, []*history.Op{o}
	switch {
	case o.API == history.V3:
		do = m.root.doV3
	case o.Txn != nil:
		do, parts = m.root.doTxn, o.Txn
	}
	sent := c.Now()
	odd := do(ctx, o)
	answered := c.Now()
	for _, part := range parts {
		part.Call, part.Return = sent, answered
		c.History.Add(part)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if odd != nil && c.odd == nil {
		c.odd = fmt.Errorf("%s: %w: %v", m.name, odd, o)
	}
}

// failed records that an operation has got no answer.
func failed(o *history.Op, err error) {
	o.Outcome, o.Note = history.Unknown, err.Error()
	if errors.Is(err, errNotSent) {
		o.Outcome = history.Never
	}
}

// client is one of a load's, with a goroutine of its own.
type client struct {
	*Clients
	load   Load
	random *rand.Rand
	held   map[string]string // what each key held when this client last saw it
}

// ask sends an operation to a random member.
func (c *client) ask(ctx context.Context, o *history.Op) {
	o.API = c.load.API
	if c.random.IntN(4) == 0 {
		o.Route = rawRoute
	}
	members := c.started(func(*history.Process) bool { return true })
	if len(members) == 0 {
		o.Outcome = history.Never
		return
	}
	c.Do(ctx, members[c.random.IntN(len(members))], c.load.Timeout, o)
}

func (c *client) run(ctx context.Context) {
	for pause(ctx, upTo(c.random, 2*c.load.Pause)) {
		ops, mix := []*history.Op{c.next()}, c.load.Mix
		if c.random.IntN(mix.single()+mix.Txn) < mix.Txn {
			ops = c.nextTxn()
		}
		c.ask(ctx, ops[0])
		for _, o := range ops {
			c.remember(o)
		}
	}
}

// next makes up an operation. A CAS expects what the client saw last; a client that has seen
// nothing looks first.
func (c *client) next() *history.Op {
	o := &history.Op{Kind: c.load.Mix.pick(c.random), Key: c.key(c.random.IntN(c.options.Keys))}
	prev, known := c.held[o.Key]
	switch {
	case o.Kind == history.Post:
		o.Key = c.queueDir()
	case o.Kind != history.CAS:
	case !known:
		o.Kind = history.Get
	case prev == "": // or a key that was deleted would stay away from a load of CAS alone
		o.Kind = history.Put
	default:
		o.Prev = prev
	}
	if o.Writes() && o.Kind != history.Delete {
		o.Value = c.newValue()
	}
	return o
}

func (c *client) remember(o *history.Op) {
	switch {
	case o.Kind == history.Post:
	case o.Outcome == history.Done && o.Value != "":
		c.held[o.Key] = o.Value
	case o.Outcome == history.Unknown:
		delete(c.held, o.Key)
	case o.Outcome != history.Never:
		c.held[o.Key] = o.Found
	}
}

const (
	timerTTL   = 5 * time.Second
	timerPause = 400 * time.Millisecond
	// timerKeys is how many keys a client renews at random. Some of them expire before their turn.
	timerKeys = 8
)

// runTimers writes keys with a TTL, and lists them. It never writes a key again after a write to it has
// failed, because that write could still arrive and bring its earlier expiration with it.
func (c *client) runTimers(ctx context.Context) {
	var names [timerKeys]string
	for pause(ctx, timerPause) {
		name := &names[c.random.IntN(timerKeys)]
		if *name == "" || c.random.IntN(4) == 0 {
			*name = fmt.Sprint(c.ttlDir(), "/", c.serial.Add(1))
		}
		put := &history.Op{Kind: history.Put, Key: *name, Value: c.newValue(), TTL: timerTTL}
		c.ask(ctx, put)
		if put.Outcome != history.Done {
			*name = ""
		}
		c.ask(ctx, &history.Op{Kind: history.List, Key: c.ttlDir()})
	}
}
