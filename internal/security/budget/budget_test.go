package budget

import (
	"net"
	"testing"
	"testing/synctest"
	"time"
)

const mib = 1 << 20

// client returns a hold on a connection of its own.
func client(b *Budget) *Hold {
	conn, _ := net.Pipe()
	return &Hold{Account: b.Open(conn)}
}

func expect(t *testing.T, what string, got, want error) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: %v, want %v", what, got, want)
	}
}

func TestDefaults(t *testing.T) {
	for _, c := range []struct{ process, data, memory, streams int64 }{
		{40, 0, 35, 1000}, {128, 0, 64, 1024}, {512, 500, 128, 4096}, {8192, 1, 256, 65536}, {8192, 300, 1200, 65536},
		{0, 2000, 8000, 200_000},
	} {
		b := New(Options{Process: c.process * mib, Data: func() int64 { return c.data * mib }})
		if got := b.Usage().Limit; got.Memory != c.memory*mib || got.Streams != c.streams {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestOnlyLargeChargesAwaitACollection(t *testing.T) {
	awaited := 0
	hold := client(New(Options{AwaitCollection: func(bytes int) { awaited += bytes }}))
	expect(t, "a small charge", hold.Take(Free), nil)
	expect(t, "a large charge", hold.Take(mib), nil)
	if awaited != mib {
		t.Errorf("a collection was awaited for %d bytes, want %d", awaited, mib)
	}
}

func TestWhoGetsMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(Options{Memory: 64 * mib, Process: 400 * mib})
		greedy, list := client(b), client(b)
		expect(t, "three quarters", greedy.Take(48*mib), nil)
		expect(t, "one outside the limit", list.Take(300*mib), nil)
		expect(t, "more than the process bears", list.Take(1), ErrMemory)
		expect(t, "the last quarter, for the greedy", greedy.Take(mib), ErrMemory)
		expect(t, "the last quarter, for the modest", client(b).Take(8*mib), nil)
		expect(t, "the last eighth, for the modest", client(b).Take(little+1), ErrMemory)
		for range 8 * mib / little {
			expect(t, "the last eighth, for those that hold little", client(b).Take(little), nil)
		}
		expect(t, "beyond the limit", client(b).Take(Free+1), ErrMemory)
		expect(t, "a small request", client(b).Take(Free), nil)
		list.Close()
		expect(t, "a closed hold", list.Take(1), net.ErrClosed)
		expect(t, "the next one outside the limit", greedy.Take(mib), nil)
		greedy.Account.Close()
		greedy.Give(mib)
		if used := b.Usage().Used.Memory; used != 16*mib+Free {
			t.Error(used, "bytes are used")
		}
	})
}

// Lists grow piece by piece, so many of them would fill the budget to the last byte.
func TestManyListsLeaveRoomForASmallAnswer(t *testing.T) {
	b := New(Options{Memory: 64 * mib, Process: 400 * mib})
	var lists []*Hold
	for range 60 {
		lists = append(lists, client(b))
	}
	for range 2 * mib / Free {
		for _, list := range lists {
			_ = list.Take(Free) // most are refused in the end
		}
	}
	expect(t, "a small answer in JSON", client(b).Take(7*Free), nil)
}

func TestOnlyStalledClientsAreCutAndOnlyForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(Options{Memory: 64 * mib})
		reading, trickling, working := client(b), client(b), client(b)
		for _, h := range []*Hold{reading, trickling, working} {
			expect(t, "at first", h.Take(10*mib), nil)
		}
		reading.Account.Await(10 * mib)
		trickling.Account.Await(10 * mib)
		after := func(wait time.Duration, asked int64) {
			<-time.After(wait)
			reading.Account.Moved(mib)
			trickling.Account.Moved(100)
			other := client(b)
			expect(t, "another client", other.Take(asked), nil)
			other.Close()
		}
		after(2*clientPatience, mib)
		expect(t, "while there is room", trickling.Take(1), nil)
		after(0, 40*mib)
		expect(t, "a trickle", trickling.Take(1), net.ErrClosed)
		expect(t, "a client that waits for the server", working.Take(1), nil)
		after(holdPatience, 40*mib)
		expect(t, "a request that never ends", working.Take(1), net.ErrClosed)
		expect(t, "a client that reads", reading.Take(1), nil)
	})
}

func TestWhoGetsStreams(t *testing.T) {
	b := New(Options{Streams: 600})
	for _, want := range []int{450, fewStreams, 50, freeStreams} {
		got := 0
		for a := client(b).Account; a.OpenStream() == nil; {
			got++
		}
		if got != want {
			t.Errorf("%d streams, want %d", got, want)
		}
	}
}

func TestHoldsFitBesideTheHeap(t *testing.T) {
	heap := int64(100 * mib)
	b := New(Options{Process: 200 * mib, Heap: func() int64 { return heap }})
	list := client(b)
	expect(t, "what fits", list.Take(70*mib), nil)
	heap += 35 * mib // the other half is not allocated yet
	expect(t, "more than that", list.Take(10*mib), ErrMemory)
	list.Close()
	list = client(b)
	expect(t, "the same again, before a collection", list.Take(70*mib), nil)
	list.Close()
	heap = 200 * mib
	expect(t, "much in a full process", client(b).Take(30*mib), ErrMemory)
	expect(t, "little in a full process", client(b).Take(10*mib), nil)
	heap = 10 * mib
	expect(t, "after a deletion", client(b).Take(140*mib), nil)
}
