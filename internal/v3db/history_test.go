package v3db

import (
	"context"
	"fmt"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.uber.org/zap"

	"pando/store"
	"pando/store/quota"
	"pando/store/share"
	"pando/test/harness/must"
)

// tight is a database with little room, which carries out its own compactions at once.
type tight struct {
	*Database
	t           *testing.T
	compactions []int64
}

// newTight has a machine of which the program leaves memoryBytes, which is half.
func newTight(t *testing.T, memoryBytes, quotaBytes int64) *tight {
	v2 := store.New(store.Options{})
	d := &tight{t: t, Database: New(filepath.Join(t.TempDir(), "db"), share.New(v2), Options{
		Store: v2, Account: quota.NewAccount(v2, 2*memoryBytes), QuotaBytes: quotaBytes, Patience: time.Hour, Logger: zap.NewNop(),
	})}
	must.Succeed(t, d.Begin(0, 4, false))
	must.Succeed(t, d.Open(5, 1))
	t.Cleanup(func() { d.Close() })
	d.space.compactor.Store(newCompactor(t.Context(), func(revision int64) bool {
		d.compactions = append(d.compactions, revision)
		mustApply(t, d.Database, &pb.InternalRaftRequest{Compaction: &pb.CompactionRequest{Revision: revision}})
		return true
	}))
	return d
}

// write carries out a request unless the member refuses it.
func (d *tight) write(r *pb.InternalRaftRequest) (accepted bool) {
	need := d.costOf(r, meter{})
	if !d.space.reserve(need) {
		return false
	}
	defer d.space.release(need)
	mustApply(d.t, d.Database, r)
	return true
}

// compactAll compacts the whole history, and waits for the end of that compaction.
func (d *tight) compactAll() {
	d.space.compactor.Load().compact(d.kv.Rev())
	d.space.MakeRoom(d.space.compacting)
}

var longName, longValue = strings.Repeat("n", 20_000), strings.Repeat("v", 50_000)

// eachBound runs a test with a small memory, and with a small quota. About twenty keys of put fit.
func eachBound(t *testing.T, test func(d *tight, put func(n int) *pb.InternalRaftRequest)) {
	t.Run("memory", func(t *testing.T) {
		test(newTight(t, 2<<20, 0), func(n int) *pb.InternalRaftRequest { return putting(fmt.Sprint(n, longName), "") })
	})
	t.Run("quota", func(t *testing.T) {
		test(newTight(t, 0, 1<<20), func(n int) *pb.InternalRaftRequest { return putting(fmt.Sprint(n), longValue) })
	})
}

func TestHistoryGoesBeforeAPutIsRefused(t *testing.T) {
	eachBound(t, func(d *tight, put func(int) *pb.InternalRaftRequest) {
		for n := range 40 {
			if !d.write(put(n)) || !d.write(deleting("0", "a")) {
				d.t.Fatalf("round %d is refused, although no key exists", n)
			}
			if first, latest := d.kv.FirstRev(), d.kv.Rev(); n > 5 && latest-first < 10 {
				d.t.Fatalf("the history has the revisions %d to %d, want the newer half", first, latest)
			}
		}
		if len(d.compactions) == 0 {
			d.t.Error("the history never was in the way")
		}
	})
}

func TestKeysThatStayCostNoHistory(t *testing.T) {
	eachBound(t, func(d *tight, put func(int) *pb.InternalRaftRequest) {
		for n := 0; d.write(put(n)); n++ {
		}
		if len(d.compactions) > 0 {
			d.t.Fatalf("compactions at %v, although there was nothing to free", d.compactions)
		}
		if !d.write(deleting("0", "a")) || !d.write(put(0)) {
			d.t.Error("the deletion of the keys has made no room")
		}
	})
}

func TestAPutThatNeverFitsCostsNoHistory(t *testing.T) {
	eachBound(t, func(d *tight, put func(int) *pb.InternalRaftRequest) {
		d.write(put(0))
		d.write(put(0))
		if d.write(putting(strings.Repeat("n", 2<<20), "")) || len(d.compactions) > 0 {
			d.t.Errorf("the put is accepted, or has caused compactions: %v", d.compactions)
		}
	})
}

func TestAMemberThatStaysFullLeavesTheHistoryToTheOthers(t *testing.T) {
	d := newTight(t, 0, 1<<20)
	for round := range 5 {
		for n := range 25 { // through a member with a larger quota
			mustApply(t, d.Database, putting(fmt.Sprint(n), longValue))
		}
		if d.write(putting("k", "")) {
			t.Fatal("a put is accepted above the quota")
		}
		if round > 0 && len(d.compactions) != 2 {
			t.Fatalf("compactions at %v, want only two: of half the history, and of the rest", d.compactions)
		}
	}
}

// The older half may have only keys that stay, and then each further halving takes as long and frees nothing.
func TestACompactionThatOutlastsAWriteIsFollowedByOneOfTheRest(t *testing.T) {
	const slow, half, all = 18, 26, 34
	for later, want := range map[time.Duration]int64{0: all, 24 * time.Hour: half} {
		d := newTight(t, 4<<20, 0)
		c, index := d.space.compactor.Load(), d.space.index.Load()
		for d.kv.Rev() < all {
			d.write(putting("k", ""))
		}
		c.compact(slow)
		d.space.MakeRoom(d.space.compacting) // waits for the compaction
		index.finished.Store(0)              // as if the compaction still ran
		outOfPatience, cancel := context.WithCancel(t.Context())
		cancel()
		d.space.staysShort(outOfPatience, c, d.space.compacting)
		index.finished.Store(slow)

		c.gaveUp = c.gaveUp.Add(-later)
		d.space.MakeRoom(func() bool { return len(d.compactions) < 2 })
		if !slices.Equal(d.compactions, []int64{slow, want}) {
			t.Errorf("%v later: compactions at %v, want %d and %d", later, d.compactions, slow, want)
		}
	}
}

func TestHistoryGoesBeforeADeletionIsRefused(t *testing.T) {
	d := newTight(t, 4<<20, 0)
	for n := range 30 {
		d.write(putting(fmt.Sprint(n, longName), ""))
	}
	if d.space.checkWork(cost{work: 1 << 20}) == nil {
		t.Fatal("the work fits beside the keys")
	}
	d.write(deleting("0", "a"))
	if d.space.checkWork(cost{work: 3 << 20}) == nil || len(d.compactions) > 0 {
		t.Fatalf("work that never fits is accepted, or has caused compactions: %v", d.compactions)
	}
	must.Succeed(t, d.space.checkWork(cost{work: 1 << 20}))
}

func TestWhenTheHistoryIsCompactedEarly(t *testing.T) {
	for name, c := range map[string]struct {
		percent []int // at each check; a compaction follows each check that is due
		want    []int
	}{
		"far from the bound":     {[]int{0, 20, 74, 75}, nil},
		"history alone":          {[]int{0, 70, 76, 38, 70, 77}, []int{76, 77}},
		"keys that stay":         {[]int{0, 76, 76, 80, 88, 89, 89, 100}, []int{76, 89}},
		"a start with many keys": {[]int{85, 90, 98}, []int{98}},
	} {
		var got []int
		trend := trend{least: float64(c.percent[0]) / 100}
		for _, percent := range c.percent {
			if trend.isDue(float64(percent)/100, int64(len(got))) {
				got = append(got, percent)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: compactions at %v %%, want %v", name, got, c.want)
		}
	}
}

// The HTTP server reserves on its poller unless NearQuota warns it. A compaction there would stall all connections.
func TestNearQuotaWarnsOfEachWaitForRoom(t *testing.T) {
	small := &store.Command{Method: store.MethodPut, Path: "/1/s/k", Val: "v"}
	firstTTL := &store.Command{Method: store.MethodPut, Path: "/1/s", Dir: true, PrevExist: new(true), Expiration: 1 << 62}
	for name, c := range map[string]struct {
		keys     int // below /s
		proposed cost
		command  *store.Command
		waits    bool
	}{
		"far from the memory":         {keys: 10, command: small},
		"a TTL for a few keys":        {keys: 10, command: firstTTL},
		"a TTL for many keys":         {keys: 3400, command: firstTTL, waits: true},
		"behind a proposal of keys":   {keys: 10, proposed: cost{index: 2 << 20}, command: small, waits: true},
		"behind a proposal of values": {keys: 10, proposed: cost{values: 1 << 30}, command: small, waits: true},
	} {
		t.Run(name, func(t *testing.T) {
			d := newTight(t, 5<<20, 1<<30)
			must.Return(t)(d.Share(d.Applied()+1, 1, share.Begins("/s", "")))
			var puts []*pb.InternalRaftRequest
			for n := range c.keys {
				puts = append(puts, putting(fmt.Sprint("/s/", n), ""))
			}
			mustApply(t, d.Database, inOneTxn(puts...))
			mustApply(t, d.Database, putting(strings.Repeat("n", 300_000), ""))
			mustApply(t, d.Database, deleting("n", "o"))
			d.space.reserved(c.proposed)
			warned := d.NearQuota()
			_, _ = d.Reserve(c.command) // it may be refused after the wait
			if waited := len(d.compactions) > 0; waited != c.waits || warned != c.waits {
				t.Errorf("Reserve has waited: %t, and NearQuota has warned: %t, want %t", waited, warned, c.waits)
			}
		})
	}
}

// The apply goroutine recounts after each batch, so a visit of a large share would delay all writes.
func TestARecountVisitsNoSharedKeys(t *testing.T) {
	d := newTight(t, 5<<20, 1<<30)
	must.Return(t)(d.Share(d.Applied()+1, 1, share.Begins("/s", "")))
	mustApply(t, d.Database, putting("/s/"+strings.Repeat("n", 100_000), ""))
	d.space.expiries.due = time.Time{}
	d.space.account.Recount()
	if !d.space.expiries.due.IsZero() {
		t.Error("Recount has visited the keys")
	}
	if all, _ := d.space.Memory(); d.space.expiries.due.IsZero() || all != d.space.LastMemory() {
		t.Errorf("Memory has not visited the keys, or has counted %d bytes and not %d", all, d.space.LastMemory())
	}
}

func TestADeletionBehindAQueuedCompactionVisitsNoSharedKeys(t *testing.T) {
	d := newTight(t, 5<<20, 1<<30)
	must.Return(t)(d.Share(d.Applied()+1, 1, share.Begins("/s", "")))
	mustApply(t, d.Database, putting("/s/"+strings.Repeat("n", 100_000), ""))
	d.compactAll()
	d.space.index.Load().begun.Store(0) // as if the compaction still waited for an earlier one
	d.space.expiries.due = time.Time{}
	mustApply(t, d.Database, inOneTxn(deleting("a", ""), deleting("b", "")))
	if !d.space.expiries.due.IsZero() {
		t.Error("the apply goroutine has visited the keys")
	}
}

func TestDeletionsDoNotOutrunTheCompactions(t *testing.T) {
	for name, c := range map[string]struct {
		keys  int
		waits bool
	}{
		"the keys take three quarters of their half": {keys: 2000},
		"the keys fill their half":                   {keys: 2650, waits: true},
	} {
		t.Run(name, func(t *testing.T) {
			d := newTight(t, 1<<20, 0)
			var puts []*pb.InternalRaftRequest
			for n := range c.keys {
				puts = append(puts, putting(fmt.Sprintf("%05d", n), ""))
			}
			mustApply(t, d.Database, inOneTxn(puts...))
			for n := 0; n < 1000; n += 100 {
				r := deleting(fmt.Sprintf("%05d", n), fmt.Sprintf("%05d", n+100))
				must.Succeed(t, d.space.checkWork(d.costOf(r, meter{})))
				mustApply(t, d.Database, r)
			}
			if waited := len(d.compactions) > 0; waited != c.waits {
				t.Errorf("compactions at %v, want some: %t", d.compactions, c.waits)
			}
		})
	}
}

func TestOnlyAFullMemberAwaitsAQueuedCompaction(t *testing.T) {
	for keys, waits := range map[int]bool{1500: false, 2650: true} {
		d := newTight(t, 1<<20, 0)
		var puts []*pb.InternalRaftRequest
		for n := range keys {
			puts = append(puts, putting(fmt.Sprintf("%05d", n), ""))
		}
		mustApply(t, d.Database, inOneTxn(puts...))
		d.compactAll()
		if begun := d.space.index.Load().begun.Load(); begun != d.kv.FirstRev() {
			t.Fatalf("the compaction at %d counts as the last that has begun, want %d", begun, d.kv.FirstRev())
		}
		mustApply(t, d.Database, deleting("00000", "00500"))

		d.space.patience = 600 * time.Millisecond
		d.space.index.Load().begun.Store(0) // as if the compaction still waited for an earlier one
		began := time.Now()
		mustApply(t, d.Database, deleting("00500", "00510"))
		if waits && time.Since(began) < d.space.patience/2 {
			t.Error("the deletion has not waited")
		}
		d.space.patience = time.Hour // the test hangs if a later deletion waits
		if waits {
			d.space.index.Load().begun.Store(d.kv.FirstRev())
		}
		mustApply(t, d.Database, deleting("00510", "00520"))
	}
}

// A member that is above its limit can have room in its account, because deleted keys leave gaps in the heap.
func TestOnlyAMemberAboveItsMemoryLimitDelaysABulkPutForAQueuedCompaction(t *testing.T) {
	d := newTight(t, 1<<20, 0)
	bulk := putting(longName+longName, "")
	limitMemory := func(bytes int64) {
		defer debug.SetMemoryLimit(debug.SetMemoryLimit(bytes))
		d.AwaitCollection(1 << 20)
	}
	mustApply(t, d.Database, putting("a", ""))
	d.compactAll()

	limitMemory(1 << 20)
	mustApply(t, d.Database, bulk) // with an hour of patience, the test hangs if a put waits

	d.space.index.Load().begun.Store(0) // as if the compaction still waited for an earlier one
	for n := range 100 {
		mustApply(t, d.Database, putting(fmt.Sprint("ordinary/", n), ""))
	}
	mustApply(t, d.Database, deleting("ordinary/", "ordinary0"))

	d.space.patience = 600 * time.Millisecond
	began := time.Now()
	mustApply(t, d.Database, bulk)
	if time.Since(began) < d.space.patience/2 {
		t.Error("the put has not waited")
	}

	d.space.patience = time.Hour
	limitMemory(1 << 40)
	mustApply(t, d.Database, bulk)
}

// mvcc keeps the keys that the compacted revision itself has deleted.
func TestACompactionAtALargeDeletionIsFollowedByAnother(t *testing.T) {
	for name, c := range map[string]struct{ deleted, added, want int }{
		"few keys are deleted":        {deleted: 1, added: 26, want: 1},
		"nothing needs their room":    {deleted: 10, added: 1, want: 1},
		"new keys come near the room": {deleted: 10, added: 17, want: 2},
	} {
		t.Run(name, func(t *testing.T) {
			d := newTight(t, 4<<20, 0)
			compactor := d.space.compactor.Load()
			create := func(keys int) {
				for n := range keys {
					mustApply(t, d.Database, putting(fmt.Sprint(n, longName), ""))
				}
			}
			create(c.deleted)
			d.write(deleting("0", "a"))
			compactor.compact(d.kv.Rev())
			create(c.added)
			for range 3 {
				d.space.MakeRoom(d.space.compacting) // waits for the compaction
				d.space.freeLingering(compactor)
			}
			if len(d.compactions) != c.want || d.kv.FirstRev() > middle(d.compactions[0], d.kv.Rev()) {
				t.Errorf("compactions at %v, want %d that leave half of the history", d.compactions, c.want)
			}
		})
	}
}

// Each compaction passes over all keys. A slower member would queue one for each deletion, and take new
// keys meanwhile until it is killed.
func TestManyLargeDeletionsNeedFewCompactions(t *testing.T) {
	const deletions = 16
	d := newTight(t, 4<<20, 0)
	compactor := d.space.compactor.Load()
	for n := range 2 * deletions {
		for part := range 3 {
			mustApply(t, d.Database, putting(fmt.Sprintf("%02d/%d%s", n, part, longName), ""))
		}
	}
	first := d.kv.Rev() + 1
	for n := range deletions {
		mustApply(t, d.Database, deleting(fmt.Sprintf("%02d", n), fmt.Sprintf("%02d", n+1)))
	}
	compactor.compact(first)
	for range deletions {
		d.space.MakeRoom(d.space.compacting) // waits for the compaction
		d.space.freeLingering(compactor)
	}
	if len(d.compactions) > 5 || d.kv.FirstRev() != d.kv.Rev() {
		t.Errorf("compactions at %v, want at most 5 up to %d", d.compactions, d.kv.Rev())
	}
}
