package auth

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/bcrypt"

	"pando/test/harness/timing"
)

// queuesWithCost returns queues for which each check takes that much processor time.
func queuesWithCost(cost time.Duration) *queues {
	l := newQueues()
	l.measure = func(work func()) time.Duration {
		work()
		return cost
	}
	return l
}

// So many checks run at the same time, who comes from elsewhere does not wait behind all of those from one address, and
// nobody waits for ever.
func TestQueues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const check = 100 * time.Millisecond
		l := queuesWithCost(check)
		other := "elsewhere"
		for l.of(other) == l.of("attacker") {
			other += "."
		}
		var order []string // of checks as they end
		var mu sync.Mutex
		var all sync.WaitGroup
		running, most, busy := 0, 0, 0
		start := func(ctx context.Context, from string) {
			err := l.run(ctx, from, func() bool {
				mu.Lock()
				running++
				most = max(most, running)
				mu.Unlock()
				<-time.After(check)
				mu.Lock()
				running--
				order = append(order, from)
				mu.Unlock()
				return from != "attacker"
			})
			if errors.Is(err, ErrBusy) {
				mu.Lock()
				busy++
				mu.Unlock()
			} else if err != nil && ctx.Err() == nil {
				t.Error(err)
			}
		}
		const flood = 1000
		for range flood {
			all.Go(func() { start(t.Context(), "attacker") })
		}
		synctest.Wait()
		all.Go(func() { start(t.Context(), other) })
		gone, cancel := context.WithCancel(t.Context())
		all.Go(func() { start(gone, other) })
		synctest.Wait()
		cancel()
		all.Wait()
		slots := cap(l.slots)
		if place := slices.Index(order, other); place < 0 || place > 2*slots || slices.Contains(order[place+1:], other) {
			t.Errorf("%d at a time, and who came from elsewhere was number %d; once more: %v", slots, place, order)
		}
		rounds := int(patience / check / (1 + restFactor)) // and one that began in time
		if most != slots || busy+len(order) != flood+1 || len(order) < slots*rounds || len(order) > slots*(rounds+2) {
			t.Errorf("%d at the same time instead of %d; %d were checked, %d had no patience", most, slots, len(order), busy)
		}
	})
}

// A wrong password is refused when its check ends, and the next login does not pay again for the
// time in which that check had no processor. etcdctl waits for 2 s.
func TestWrongPasswordOnABusyMachine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const cost, check = 60 * time.Millisecond, 600 * time.Millisecond
		l := queuesWithCost(cost)
		l.slots = make(chan struct{}, 1)
		for _, login := range []struct {
			name  string
			right bool
			want  time.Duration
		}{
			{"a wrong password", false, check},
			{"the right one after it", true, check + 180*time.Millisecond},
			{"another right one", true, check},
		} {
			began := time.Now()
			err := l.run(t.Context(), "here", func() bool {
				<-time.After(check)
				return login.right
			})
			if took := time.Since(began); err != nil || took != login.want {
				t.Errorf("%s: %v after %v, want nil after %v", login.name, err, took, login.want)
			}
		}
	})
}

func TestProcessorTimeCountsWorkAndNoWaiting(t *testing.T) {
	const wait = 200 * time.Millisecond
	if got := processorTime(func() { timing.Hold(wait) }); got >= wait {
		t.Errorf("waiting for %v cost %v", wait, got)
	}
	check := func() { _ = bcrypt.CompareHashAndPassword([]byte(bcryptDecoy), []byte("wrong")) }
	if got := processorTime(check); got < time.Millisecond {
		t.Errorf("bcrypt cost %v", got)
	}
}

// Who has a whole IPv6 network, as everybody with one address has, does not get all the queues.
func TestQueueOfANetwork(t *testing.T) {
	l := newQueues()
	v6, v4, networks := map[uint64]bool{}, map[uint64]bool{}, map[uint64]bool{}
	for i := range 100 {
		v6[l.of(fmt.Sprintf("2001:db8::%x:1", i))] = true
		v6[l.of(fmt.Sprintf("2001:db8::%x%%eth0", i))] = true
		v4[l.of(fmt.Sprintf("10.0.0.%d", i))] = true
		v4[l.of(fmt.Sprintf("::ffff:10.0.1.%d", i))] = true
		networks[l.of(fmt.Sprintf("2001:db8:0:%x::1", i))] = true
	}
	if len(v6) != 1 || len(v4) < 10 || len(networks) < 10 {
		t.Errorf("%d lanes of a network of IPv6, %d of addresses of IPv4, %d of networks", len(v6), len(v4), len(networks))
	}
}
