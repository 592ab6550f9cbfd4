package v3db

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"pgregory.net/rapid"

	"pando/store/share"
	"pando/test/harness/must"
	"pando/test/harness/seeds/property"
)

func TestWhichChangesAreWithheld(t *testing.T) {
	for name, c := range map[string]struct {
		watches, keys int
		late          bool // the watches begin in the past
		withheld      bool
	}{
		"one key for many watches":  {watches: 100, keys: 1},
		"many keys for one watch":   {watches: 1, keys: 40},
		"many for many":             {watches: 100, keys: 40, withheld: true},
		"one watch that catches up": {watches: 1, keys: 40, late: true},
		"too many to list":          {watches: 1, keys: 1000, late: true, withheld: true},
		"many that catch up":        {watches: 100, keys: 40, late: true, withheld: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newTight(t, 2<<20, 0)
				stream, cursor := d.kv.NewWatchStream(), d.fanout.Follow()
				defer stream.Close()
				var puts []*pb.InternalRaftRequest
				for n := range c.keys {
					puts = append(puts, putting(fmt.Sprint(n), ""))
				}
				if c.late {
					mustApply(t, d.Database, inOneTxn(puts...))
				}
				for range c.watches {
					must.Return(t)(stream.Watch(t.Context(), 0, []byte{0}, []byte{}, FirstRevision+1))
					d.fanout.CountWatch([]byte(share.NoEnd), 1)
				}
				if !c.late {
					mustApply(t, d.Database, inOneTxn(puts...))
				}
				time.Sleep(time.Second) // mvcc lets watches catch up on a timer
				want := c.watches * c.keys
				if c.withheld {
					want = 0
				}
				if got, withheld := queuedEvents(stream), cursor.Next() != nil; got != want || withheld != c.withheld {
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

// No watch that has missed a change is overlooked. With few and short names, no other watch is named.
func TestWithheldChangesConcernTheirWatches(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		prefix := strings.Repeat("p", rapid.SampledFrom([]int{0, spanNameBytes - 2}).Draw(t, "prefix"))
		name := rapid.Map(rapid.StringMatching("[a-e]{1,5}"), func(s string) []byte { return []byte(prefix + s) })
		count := rapid.SampledFrom([]int{1, 5, 600}).Draw(t, "count")
		names := rapid.SliceOfN(name, count, count).Draw(t, "names")
		key := name.Draw(t, "key")
		end := rapid.OneOf(name, rapid.SampledFrom([][]byte{nil, []byte(share.NoEnd)})).Draw(t, "end")
		missed := false
		for _, changed := range names {
			missed = missed || covers(key, end, changed)
		}
		exact := prefix == "" && count <= maxSpans
		if got := (&Withheld{spans: spansOf(names)}).Concerns(key, end); got != missed && (missed || exact) {
			t.Errorf("the watch has missed a change: %t, and is concerned: %t", missed, got)
		}
	})
}

// A stream may begin after a catch-up that has overtaken a commit. Its watches must not begin before
// that commit, because its cursor is past the commit's changes.
func TestNewStreamWaitsForAnOvertakenCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newTight(t, 2<<20, 0)
		var puts []*pb.InternalRaftRequest
		for n := range 1000 {
			puts = append(puts, putting(fmt.Sprint(n), ""))
		}
		mustApply(t, d.Database, inOneTxn(puts...))
		d.fanout.CountWatch([]byte(share.NoEnd), 1)
		commit := heldCommit{changes: slices.Repeat([]*mvccpb.KeyValue{{}}, 1000), goOn: make(chan struct{})}
		go d.fanout.end(commit)
		stream := d.kv.NewWatchStream()
		defer stream.Close()
		must.Return(t)(stream.Watch(t.Context(), 0, []byte("0"), nil, FirstRevision))
		time.Sleep(time.Second) // mvcc lets watches catch up on a timer
		began := make(chan WithheldCursor, 1)
		go func() { began <- d.fanout.Follow() }()
		synctest.Wait()
		if len(began) > 0 {
			t.Error("the stream has begun before the commit")
		}
		close(commit.goOn)
	})
}

// heldCommit is a transaction that waits for mvcc's lock.
type heldCommit struct {
	mvcc.TxnWrite
	changes []*mvccpb.KeyValue
	goOn    chan struct{}
}

func (c heldCommit) Changes() []*mvccpb.KeyValue { return c.changes }
func (heldCommit) Rev() int64                    { return FirstRevision + 1 }
func (c heldCommit) End()                        { <-c.goOn }
