package client_test

import (
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// queueUp lets callers join the queue of a lock in turn, and returns a channel with their locks.
func queueUp(t *testing.T, c *client.Client, callers, holders int) <-chan *client.Lock {
	taken := make(chan *client.Lock, callers)
	var waiting sync.WaitGroup
	t.Cleanup(waiting.Wait)
	for i := range callers {
		waiting.Go(func() {
			l, err := c.Lock(server.Context(t), "q", client.LockOptions{TTL: time.Hour, Holders: holders})
			if err != nil {
				t.Errorf("caller %d should get the lock: %v", i, err)
			}
			taken <- l
		})
		server.Until(t, "the caller has joined", func() bool {
			r, err := c.Get(t.Context(), "/_locks/q", client.GetOptions{})
			return err == nil && len(r.Node.Nodes) == i+1
		})
	}
	return taken
}

// The first holders keep the lock, so all waiters have to pass through the last place.
func TestWaitersPassHoldersThatStay(t *testing.T) {
	t.Parallel()
	for name, holders := range map[string]int{"pando": 3, "etcd": 3, "many holders": 17} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var o server.Options
			if name == "etcd" {
				need.Long(t)
				need.Test(t, need.Program("etcd"))
				o = server.Options{Binary: "etcd", Args: []string{"--enable-v2"}}
			}
			const waiters = 6
			taken := queueUp(t, clitest.ClientOf(t, server.Start(t, o)), holders+waiters, holders)
			var held []*client.Lock
			for range holders {
				held = append(held, <-taken)
			}
			last := held[holders-1]
			for range waiters {
				if len(taken) > 0 {
					t.Fatalf("want at most %d holders", holders)
				}
				must.Succeed(t, last.Unlock())
				last = <-taken
			}
			for _, l := range append(held, last) {
				must.Succeed(t, l.Unlock())
			}
		})
	}
}

func TestReleaseWakesOnlyTheWaitersBehindIt(t *testing.T) {
	t.Parallel()
	const callers, holders = 20, 3
	s, _ := startLockServer(t)
	var listings atomic.Int64
	counted := clitest.Intercepting(t, s, func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Query().Get("quorum") == "true" {
			listings.Add(1)
		}
		return false
	})
	taken := queueUp(t, patientClientOf(t, counted), callers, holders)
	for range callers {
		must.Succeed(t, (<-taken).Unlock())
	}
	if got, most := listings.Load(), int64(callers*(1+holders)); got > most {
		t.Errorf("the queue was listed %d times, want at most %d", got, most)
	}
}
