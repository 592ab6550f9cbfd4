package v3db

import (
	"fmt"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"pgregory.net/rapid"

	"pando/internal/wait"
	"pando/store/share"
	"pando/test/harness/must"
	"pando/test/harness/seeds/property"
)

func TestWhichChangesAreWithheld(t *testing.T) {
	for name, c := range map[string]struct {
		watches, keys int
		late          bool // the watches begin in the past
		others        int  // watches of other keys
		withheld      bool
	}{
		"one key for many watches":     {watches: 100, keys: 1},
		"many keys for one watch":      {watches: 1, keys: 40},
		"many for many":                {watches: 100, keys: 40, withheld: true},
		"many for few of many":         {watches: 1, keys: 40, others: 500},
		"few of many catch up":         {watches: 1, keys: 40, others: 500, late: true},
		"a long history of other keys": {keys: 1000, others: 500, late: true},
		"one watch that catches up":    {watches: 1, keys: 40, late: true},
		"too many to decode":           {watches: 1, keys: 1000, late: true, withheld: true},
		"many that catch up":           {watches: 100, keys: 40, late: true, withheld: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newTight(t, 2<<20, 0)
				stream, next := d.kv.NewWatchStream(), d.fanout.Follow()
				defer stream.Close()
				var puts []*pb.InternalRaftRequest
				for n := range c.keys {
					puts = append(puts, putting(fmt.Sprint(n), ""))
				}
				if c.late {
					mustApply(t, d.Database, inOneTxn(puts...))
				}
				for range c.watches {
					d.fanout.Watch([]byte{0}, []byte(share.NoEnd))
					must.Return(t)(stream.Watch(t.Context(), 0, []byte{0}, []byte{}, FirstRevision+1))
				}
				for n := range c.others {
					key, end := fmt.Appendf(nil, "other%d/", n), fmt.Appendf(nil, "other%d0", n)
					must.Return(t)(stream.Watch(t.Context(), 0, key, end, FirstRevision+1))
					d.fanout.Watch(key, end)
				}
				if !c.late {
					mustApply(t, d.Database, inOneTxn(puts...))
				}
				time.Sleep(time.Second) // mvcc lets watches catch up on a timer
				want := c.watches * c.keys
				if c.withheld {
					want = 0
				}
				if got, withheld := queuedEvents(stream), wait.Closed(next.Ready()); got != want || withheld != c.withheld {
					t.Errorf("mvcc has sent %d events, want %d; withheld: %t, want %t", got, want, withheld, c.withheld)
				}
			})
		})
	}
}

func queuedEvents(stream mvcc.WatchStream) (events int) {
	for range len(stream.Chan()) {
		events += len((<-stream.Chan()).Events)
	}
	return events
}

// freeCall grants all memory.
type freeCall struct{ Call }

func (freeCall) TryReserve(int64) bool { return true }

// A range has a gap exactly if it covers a change, while ranges come and go. The gap has those changes.
func TestAGapHasTheChangesOfItsRange(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		type watch struct {
			key, end []byte
			watched  *WatchedRange
		}
		name := rapid.Map(rapid.StringMatching("[a-e]{1,3}"), func(s string) []byte { return []byte(s) })
		ends := rapid.OneOf(name, rapid.SampledFrom([][]byte{nil, []byte(share.NoEnd)}))
		f := newFanout(0)
		f.Watch([]byte("y"), []byte("z")) // its two changes have no room
		var watches []watch
		for range 80 {
			if key, end := name.Draw(t, "key"), ends.Draw(t, "end"); !IsEmptyRange(key, end) {
				watches = append(watches, watch{key, end, f.Watch(key, end)})
			}
			if i := rapid.IntRange(0, 60).Draw(t, "leaves"); i < len(watches) {
				f.Unwatch(watches[i].watched)
				watches = slices.Delete(watches, i, i+1)
			}
		}
		changes := []*mvccpb.KeyValue{{Key: []byte("y1")}, {Key: []byte("y2")}}
		for _, key := range rapid.SliceOfN(name, 1, 20).Draw(t, "names") {
			changes = append(changes, &mvccpb.KeyValue{Key: key})
		}
		withheld := f.Follow()
		f.withholdIfWide(7, slices.Clone(changes))
		for _, w := range watches {
			want := slices.DeleteFunc(slices.Clone(changes), func(kv *mvccpb.KeyValue) bool { return !covers(w.key, w.end, kv.Key) })
			var part HistoryPart
			gap, found := withheld.Gap(w.watched)
			if found {
				part, _ = gap.Read(freeCall{}, w.key, w.end)
			}
			same := slices.EqualFunc(part.Events, want, func(e *mvccpb.Event, kv *mvccpb.KeyValue) bool { return e.Kv == kv })
			if !same || found != (len(want) > 0) {
				t.Fatalf("the range %q to %q has a gap: %t, with %v, want %v", w.key, w.end, found, part.Events, want)
			}
		}
	})
}

func TestSlowStreamsKeepOnlyTheNewerEvents(t *testing.T) {
	f := newFanout(16 * 10_000)
	keep := func(bytes int) *sharedEvents {
		return f.keep([]*mvccpb.Event{{Kv: &mvccpb.KeyValue{Value: make([]byte, bytes)}}})
	}
	large, second, third := keep(50_000), keep(4000), keep(4000)
	if large.Load() == nil {
		t.Error("a large revision has gone before newer events have filled the room")
	}
	fourth := keep(4000)
	if large.Load() != nil || second.Load() == nil {
		t.Errorf("the oldest events stay: %t, and the next: %t", large.Load() != nil, second.Load() != nil)
	}
	runtime.KeepAlive([]any{third, fourth})
	runtime.GC()
	if f.kept[0].events.Value() != nil {
		t.Error("events stay in memory, although no stream needs them")
	}
}

// A watch that began between the count and the end of a commit would never learn of the commit's changes.
func TestNoWatchBeginsDuringAWithheldCommit(t *testing.T) {
	f := newFanout(1)
	f.Watch([]byte("a"), []byte("b"))
	var begins bool
	f.end(hookedCommit{
		changes: []*mvccpb.KeyValue{{Key: []byte("a1")}, {Key: []byte("a2")}},
		end:     func() { begins = f.committing.TryRLock() },
	})
	if begins {
		t.Error("a watch may begin")
	}
}

type hookedCommit struct {
	mvcc.TxnWrite
	changes []*mvccpb.KeyValue
	end     func()
}

func (c hookedCommit) Changes() []*mvccpb.KeyValue { return c.changes }
func (hookedCommit) Rev() int64                    { return FirstRevision }
func (c hookedCommit) End()                        { c.end() }
