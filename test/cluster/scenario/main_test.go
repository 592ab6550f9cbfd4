//go:build long

package scenario

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/timing"
)

const et, rt = cluster.Election, cluster.Request

// short bounds what a member answers by itself on a quiet machine. The helpers that wait pass such
// bounds through timing.Limit.
const short = 2 * time.Second

// TestMain raises the default of -parallel on small machines, because the parallel tests mostly wait.
// The tests that keep a core busy are not parallel.
func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", fmt.Sprint(max(4, runtime.GOMAXPROCS(0)))) // it is a number
	m.Run()
}

func start(t testing.TB, size int, args ...string) *cluster.Cluster {
	t.Helper()
	return cluster.Start(t, cluster.Options{Size: size, Binary: cluster.Chosen(t), Args: args})
}

// longElection is an election timeout much longer than the pauses of a busy machine.
const longElection = 4 * et

// startUnhurried starts three members with that timeout and a debug log.
func startUnhurried(t testing.TB) *cluster.Cluster {
	t.Helper()
	return start(t, 3, "--election-timeout", fmt.Sprint(longElection.Milliseconds()), "--debug")
}

// handedOver waits for raft's debug line that one of the members campaigned on the leader's orders.
func handedOver(c *cluster.Cluster, members []*cluster.Member) {
	c.Await("a handover", cluster.Patience, func() error {
		for _, m := range members {
			if strings.Contains(m.Log(), "received MsgTimeoutNow") {
				return nil
			}
		}
		return errors.New("the leader told nobody to campaign")
	})
}

// by chooses what to expect of the members: Pando's value, etcd 2's or etcd 3's.
func by[T any](c *cluster.Cluster, pando, etcd2, etcd3 T) T {
	return map[cluster.Kind]T{cluster.Pando: pando, cluster.Etcd2: etcd2, cluster.Etcd3: etcd3}[c.Kind()]
}

// pending is a request that was sent and may take its time.
type pending struct {
	what   string
	answer *keys.Answer
	err    error
	done   chan struct{}
}

// send sends a request of the keys API to a member and waits for no answer.
func send(m *cluster.Member, method, target string, form ...string) *pending {
	p := &pending{what: fmt.Sprintf("%s %s %v to %v", method, target, form, m), done: make(chan struct{})}
	go func() {
		defer close(p.done)
		p.answer, p.err = m.Do(timing.Limit(2*rt), method, target, keys.Form(form...))
	}()
	return p
}

// ok waits for the answer, which has to be that it was carried out.
func (p *pending) ok(t *testing.T) {
	t.Helper()
	<-p.done
	if p.err != nil || !p.answer.OK() {
		t.Errorf("%s: %v, %v", p.what, p.answer, p.err)
	}
}

// watch is an open stream of events.
type watch struct {
	events chan *keys.Event // closed when it ends
	err    error            // how; valid then
}

// open watches everything below a key on a member from now on.
func open(t *testing.T, m *cluster.Member, key string) *watch {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	w := &watch{events: make(chan *keys.Event, 1000)}
	began := make(chan struct{})
	go func() {
		defer close(w.events)
		w.err = stream(ctx, m.Endpoint+keys.Path(key, "wait", "true", "recursive", "true", "stream", "true"), began, w.events)
	}()
	t.Cleanup(func() {
		cancel()
		for range w.events {
		}
	})
	select {
	case <-began:
	case <-time.After(cluster.Patience):
		t.Fatalf("%v opens no watch", m)
	}
	return w
}

// next is the next event, which has to come within the time.
func (w *watch) next(t *testing.T, within time.Duration) *keys.Event {
	t.Helper()
	select {
	case e, ok := <-w.events:
		if !ok {
			t.Fatalf("the watch ended: %v", w.err)
		}
		return e
	case <-time.After(timing.Limit(within)):
		t.Fatalf("no event within %v", timing.Limit(within))
	}
	return nil
}

// cut waits for the stream to break off.
func (w *watch) cut(t *testing.T, within time.Duration) {
	t.Helper()
	late := time.After(timing.Limit(within))
	for {
		select {
		case _, ok := <-w.events:
			if !ok {
				return
			}
		case <-late:
			t.Errorf("the watch did not end within %v", timing.Limit(within))
			return
		}
	}
}

// leaderStays fails the test if there is an election while a fault lasts or after it is undone.
// The fault returns any other error that a stall could explain.
func leaderStays(c *cluster.Cluster, fault func(leader *cluster.Member) error) {
	c.Undisturbed(func(leader *cluster.Member) error {
		term := leader.MustPut("/a", "1").Term
		if err := fault(leader); err != nil {
			return err
		}
		now := c.AwaitLeader()
		if a := now.MustPut("/unmoved", "1"); now != leader || a.Term != term {
			return fmt.Errorf("%v leads in term %d, it was %v in term %d", now, a.Term, leader, term)
		}
		return nil
	})
}

// holds waits until a member knows a value for a key.
func holds(c *cluster.Cluster, m *cluster.Member, key, value string, within time.Duration) {
	c.Await(fmt.Sprintf("%v to hold %s=%s", m, key, value), timing.Limit(within), func() error {
		if v := m.Value(key); v != value {
			return fmt.Errorf("it holds %q", v)
		}
		return nil
	})
}

var errStill = errors.New("it is still there")

// gone waits until a member knows a key no longer.
func gone(c *cluster.Cluster, m *cluster.Member, key string, within time.Duration) time.Duration {
	return c.Await(fmt.Sprintf("%v to lose %s", m, key), timing.Limit(within), func() error {
		a, err := m.Do(short, "GET", keys.Path(key), nil)
		if err == nil && a.ErrorCode != 100 {
			err = errStill
		}
		return err
	})
}
