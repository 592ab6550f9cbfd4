package clients

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"reflect"
	"strconv"
	"sync/atomic"
	"time"

	pando "pando/client"
	"pando/test/harness/cluster/history"
)

const (
	// LocksDir has all keys of the contenders. They are not among the keys of the history.
	LocksDir = "/_locks"
	// slots is how many endpoints a contender has. They stand for the current members, in a circle.
	slots = 7
	// longestTenure is twice the default TTL.
	longestTenure = 20 * time.Second
	// glance is the pause between two looks at a holder's context.
	glance = 50 * time.Millisecond
	// probePause is the pause between two writes that show a member to serve. Each may take half as long.
	probePause = 500 * time.Millisecond
)

// Through returns a client of package client that sends its requests through a transport. That
// package has no such option, because only tests need one.
func Through(transport http.RoundTripper, endpoints ...string) *pando.Client {
	c, err := pando.New(pando.Config{Endpoints: endpoints})
	if err != nil {
		panic(err) // an endpoint is no URL
	}
	(*http.Client)(reflect.ValueOf(c).Elem().FieldByName("http").UnsafePointer()).Transport = transport
	return c
}

// Contend starts two rivals for each of so many locks, until Rest or Close. Every other lock is a
// leadership.
func (c *Clients) Contend(locks int) {
	var endpoints []string
	for n := range slots {
		endpoints = append(endpoints, fmt.Sprint("http://members.invalid:", n))
	}
	for n := range locks {
		name := fmt.Sprint(c.options.Dir, "/", c.serial.Add(1))
		for range 2 {
			rival := &contender{Clients: c, life: c.working.ctx, lock: name, elects: n%2 == 1, random: c.newRandom()}
			rival.client = Through(rival, endpoints...)
			c.working.start(rival.run)
		}
	}
	c.working.start(c.probe)
}

// contender takes one lock again and again.
type contender struct {
	*Clients
	life   context.Context
	client *pando.Client
	lock   string
	elects bool
	random *rand.Rand
	denied atomic.Bool // a password has changed under a request, which ends a tenure
}

// RoundTrip implements http.RoundTripper. The end of the load also ends a release, so that Rest
// waits for no member. The key then expires.
func (c *contender) RoundTrip(r *http.Request) (*http.Response, error) {
	if c.life.Err() != nil {
		return &http.Response{StatusCode: http.StatusGone, Body: http.NoBody, Request: r}, nil
	}
	slot, _ := strconv.Atoi(r.URL.Port())
	m := c.inSlot(slot)
	if m == nil {
		return nil, errNotSent
	}
	body, _ := io.ReadAll(cmp.Or[io.ReadCloser](r.Body, http.NoBody)) // it is in memory
	resp, err := m.root.send(r.Context(), r.Method, r.URL.RequestURI(), string(body))
	if err == nil && resp.StatusCode == http.StatusUnauthorized {
		c.denied.Store(true)
	}
	return resp, err
}

// inSlot returns nil if no member has started.
func (c *Clients) inSlot(slot int) *Member {
	members := c.started(func(*history.Process) bool { return true })
	if len(members) == 0 {
		return nil
	}
	return members[slot%slots%len(members)]
}

func (c *contender) run(ctx context.Context) {
	for pause(ctx, upTo(c.random, time.Second)) {
		c.denied.Store(false)
		if l, err := c.acquire(ctx); err == nil {
			c.hold(ctx, l)
			_ = l.Unlock() // otherwise the key expires
		}
	}
}

// acquire sometimes gives up before its turn.
func (c *contender) acquire(ctx context.Context) (*pando.Lock, error) {
	ctx, cancel := context.WithTimeout(ctx, upTo(c.random, 2*longestTenure))
	defer cancel()
	if c.elects {
		return c.client.Elect(ctx, LocksDir+c.lock, "the same value for all", 0)
	}
	return c.client.Lock(ctx, c.lock, pando.LockOptions{})
}

// hold records a tenure. A moment counts only if the context is still alive one glance later,
// because the context's timer is late if this process was stalled.
func (c *contender) hold(ctx context.Context, l *pando.Lock) {
	t := history.Tenure{Lock: c.lock, Token: l.Index, From: c.Now()}
	end := t.From + upTo(c.random, longestTenure)
	for now := t.From; now < end && pause(l.Context(), glance) && ctx.Err() == nil; now = c.Now() {
		t.To = now
	}
	t.Lost = l.Context().Err() != nil && ctx.Err() == nil && !c.denied.Load()
	if t.To > 0 {
		c.Held(t)
	}
}

// probe records when a holder could have refreshed its key. It stays with a member while that member is prompt.
func (c *Clients) probe(ctx context.Context) {
	for slot := 0; pause(ctx, glance); slot++ {
		m, from := c.inSlot(slot), c.Now()
		to := from
		for m != nil && m.takesTTL(ctx) && c.Now()-to < 2*probePause {
			to = c.Now()
			pause(ctx, probePause)
		}
		if to > from {
			c.Served(from, to)
		}
	}
}

func (m *Member) takesTTL(ctx context.Context) bool {
	if m.process.Load() == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, probePause/2)
	defer cancel()
	resp, err := m.root.send(ctx, http.MethodPut, "/v2/keys"+LocksDir+"/probe", "ttl=5")
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	_, err = io.Copy(io.Discard, resp.Body)
	return err == nil && resp.StatusCode <= http.StatusCreated
}
