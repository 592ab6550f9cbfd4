package eventhistory

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
)

// A stream with a waitIndex in the past gets all matching events of the window, then live ones. (The reference stops
// after one: docs/dev/spec/keys.md, section 15.4, an accident.)
func TestStreamReplaysAllThenLive(t *testing.T) {
	b := newBench(t, 10)
	b.set("/d/a", "/x", "/d/b", "/d/_h")
	w := b.watch("/d", true, true, 1)
	b.set("/d/c", "/d/_h") // live rules hold from here on: the hidden key is not told
	b.wants(w, 1, 3, 4, 5)
	b.set("/d/d")
	b.wants(w, 7)
}

// Section 15.4: the reference tells a stream on the key itself twice of its removal; here it is told once.
func TestStreamIsToldOnceOfARemoval(t *testing.T) {
	b := newBench(t, 10)
	b.do(b.store.put("/d", true))
	w := b.watch("/d", true, true, 0)
	b.do(b.store.remove("delete", "/d"))
	b.set("/d/k")
	b.wants(w, 2, 3)
}

// A stream that was behind when a directory was removed is told by the same rule as one that was waiting: only if its
// path existed then (section 15.2, rule 3).
func TestRemovalReachesAStreamThatIsBehind(t *testing.T) {
	b := newBench(t, 10)
	b.set("/d/k", "/d/x")
	existed, not := b.watch("/d/k", false, true, 0), b.watch("/d/none", false, true, 0)
	b.set("/d/k", "/d/k") // behind: one event is in its hand, one in the window
	b.do(b.store.remove("delete", "/d"))
	b.set("/d/k", "/d/none")
	b.wants(existed, 3, 4, 5, 6)
	b.wants(not, 7)
}

// Only a stream that the window has passed is cut; what it was handed comes first.
func TestSlowStreamIsCutWhenOvertaken(t *testing.T) {
	b := newBench(t, 4)
	slow, kept, idle := b.watch("/k", false, true, 0), b.watch("/k", false, true, 0), b.watch("/idle", false, true, 0)
	b.set("/k", "/k", "/k", "/k", "/k")
	b.wants(kept, 1, 2, 3, 4, 5) // one in the hand and four in the window: just in time
	b.set("/k")
	if e, err := slow.Poll(); err != nil || e.Index() != 1 {
		t.Errorf("got %v, %v; want the event that was handed over", e, err)
	}
	for range 2 {
		if e, err := slow.Poll(); !errors.Is(err, ErrCleared) {
			t.Errorf("got %v, %v; want ErrCleared", e, err)
		}
	}
	b.wants(kept, 6)
	b.set("/idle")
	b.wants(idle, 7)
}

// batch publishes n events at once.
func (b *bench) batch(n int) {
	var batch []Change
	for range n {
		batch = append(batch, b.store.put("/k", false))
	}
	b.do(batch...)
}

// A stream gets all of a large batch and what follows meanwhile. New watches get the window only.
func TestBatchLargerThanTheWindow(t *testing.T) {
	b := newBench(t, 4)
	once, stream := b.watch("/k", false, false, 0), b.watch("/", true, true, 0)
	b.batch(10)
	b.set("/a", "/b", "/c", "/d", "/e")
	if _, err := b.hub.Watch([]Target{{Path: "/k", Recursive: false}}, true, 11, nil); err == nil {
		t.Error("a watch starts before the window")
	}
	b.wants(once, 1)
	b.wants(stream, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15)
	if n := len(b.hub.overflow.slots); n > 0 {
		t.Errorf("%d events are kept for nobody", n)
	}
}

// A stream gets all steps of an expiry, whether they are larger than the window or not.
func TestStepsOfAnExpiryAreOneBatch(t *testing.T) {
	for _, capacity := range []int{4, 4 * minExpiryStep} {
		b := newBench(t, capacity)
		b.hub.SetMaxBytes(16 * minExpiryStep * eventMemory)
		stream := b.watch("/", true, true, 0)
		var all []uint64
		for range 10 {
			var step []Change
			for range minExpiryStep {
				b.store.nodes["/k"] = &Node{Key: "/k"}
				step = append(step, b.store.remove("expire", "/k"))
				all = append(all, b.store.index)
			}
			b.do(step...)
		}
		before := b.hub.Congested()
		if b.wants(stream, all...); !before || b.hub.Congested() {
			t.Errorf("congested: %t before the stream has read, %t after", before, b.hub.Congested())
		}
	}
}

// A stream that stops reading holds a bounded number of events, and not for ever.
func TestOverflowIsBounded(t *testing.T) {
	b := newBench(t, 4)
	stuck := b.watch("/", true, true, 0)
	for _, row := range []struct{ batch, kept int }{{10, 20}, {1, 0}} {
		for range 15 {
			b.batch(row.batch)
		}
		if n := len(b.hub.overflow.slots); n != row.kept {
			t.Errorf("after batches of %d, %d events are kept, want %d", row.batch, n, row.kept)
		}
	}
	if e, err := stuck.Poll(); err != nil || e.Index() != 1 {
		t.Errorf("got %v, %v", e, err)
	}
	if e, err := stuck.Poll(); !errors.Is(err, ErrCleared) {
		t.Errorf("got %v, %v; want ErrCleared", e, err)
	}
}

func TestCloseFreesEverything(t *testing.T) {
	b := newBench(t, 10)
	var all []*Watcher
	for _, path := range []string{"/", "/a", "/a/b", "/a/c", "/a/b/c/d", "/x", "/a/b", "/a/d", "/a/e/f"} {
		for i := range 4 {
			all = append(all, b.watch(path, i&1 == 0, i&2 == 0, 0))
		}
	}
	if n := b.hub.Watchers(); n != len(all) {
		t.Errorf("%d watchers, want %d", n, len(all))
	}
	b.set("/a/b", "/x")
	for i := range all {
		all[i*7%len(all)].Close()
		all[i*7%len(all)].Close()
	}
	checkEmpty(t, b.hub)
	if _, err := all[len(all)-1].Poll(); !errors.Is(err, ErrStopped) {
		t.Errorf("after Close: %v", err)
	}
}

// checkEmpty fails unless every trace of watchers is gone.
func checkEmpty(t *testing.T, h *Hub) {
	t.Helper()
	p := &h.root
	if h.Watchers() != 0 || p.watchers != 0 || p.first != nil || p.more != nil || p.plain.head != nil || p.recursive.head != nil {
		t.Errorf("left behind: %d watchers, %+v", h.Watchers(), p)
	}
}

// A watcher that waits is woken for an event and for Stop.
func TestNextWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, 10)
		got := make(chan error)
		next := func(ctx context.Context, w waiter) {
			_, err := w.Next(ctx)
			got <- err
		}
		once, stream, left := b.waiter("/a", false, false), b.waiter("/b", false, true), b.waiter("/c", false, true)
		ctx, cancel := context.WithCancel(t.Context())
		go next(t.Context(), once)
		go next(t.Context(), stream)
		go next(ctx, left)
		synctest.Wait()
		b.set("/a")
		if err := <-got; err != nil {
			t.Errorf("the event: %v", err)
		}
		cancel()
		if err := <-got; !errors.Is(err, context.Canceled) {
			t.Errorf("the context: %v", err)
		}
		b.hub.Stop()
		if err := <-got; !errors.Is(err, ErrStopped) {
			t.Errorf("the end: %v", err)
		}
	})
}

func TestResume(t *testing.T) {
	b := newBench(t, 10)
	b.hub.Stop()
	b.hub.Resume()
	w := b.watch("/k", false, false, 0)
	b.set("/k")
	b.wants(w, 1)
}

func TestStop(t *testing.T) {
	b := newBench(t, 10)
	has, waits, behind := b.watch("/k", false, false, 0), b.watch("/x", false, false, 0), b.watch("/k", false, true, 1)
	b.set("/k")
	b.hub.Stop()
	b.wants(has, 1) // handed over before: still comes
	for _, w := range []*Watcher{waits, behind} {
		if w == behind {
			if e, err := w.Poll(); err != nil || e.Index() != 1 {
				t.Errorf("got %v, %v", e, err)
			}
		}
		if _, err := w.Poll(); !errors.Is(err, ErrStopped) {
			t.Errorf("%v, want ErrStopped", err)
		}
	}
	if _, err := b.hub.Watch([]Target{{Path: "/k", Recursive: false}}, false, 0, nil); !errors.Is(err, ErrStopped) {
		t.Errorf("a new watch: %v", err)
	}
}
