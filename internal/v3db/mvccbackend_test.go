package v3db

import (
	"path/filepath"
	"runtime"
	"testing"
	"testing/synctest"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/protobuf/proto"
)

// TestCompactionKeepsRecreatedKeys: after any order of puts and deletions of a key in one revision,
// a compaction at that revision changes nothing that a reader sees.
func TestCompactionKeepsRecreatedKeys(t *testing.T) {
	for _, resumed := range []bool{false, true} {
		path := filepath.Join(t.TempDir(), "db")
		d := opened(t, path, 9)
		writeInAllOrders(d)
		revision := d.kv.Rev()
		d.kv.Put([]byte("later"), nil, 0)
		want := everyKey(t, d)
		same := func(when string) {
			if got := everyKey(t, d); !proto.Equal(got, want) || d.revision.Load() != revision+1 {
				t.Fatalf("resumed %t, %s: %v at %d, want %v", resumed, when, got, d.revision.Load(), want)
			}
		}
		restart := func() {
			closed(t, d)
			d = opened(t, path, 9)
		}
		compact := func(at int64) {
			done, _ := d.kv.Compact(traceutil.TODO(), at) // a second one waits for the first
			<-done
			d.kv.Commit()
		}
		same("before")
		if resumed {
			mvcc.SetScheduledCompact(d.backend().BatchTx(), revision)
			restart()
		}
		compact(revision)
		same("after the compaction")
		restart()
		same("after a restart")
		compact(revision + 1)
		same("after the next compaction")
	}
}

// TestCompactionsPileUp: recreated keys survive while later compactions are scheduled. The virtual clock
// holds the first compaction in the pause after its first step, so the third is scheduled before the second begins.
func TestCompactionsPileUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "db")
		d := opened(t, path, 9)
		for range compactionPace.CompactionBatchLimit {
			d.kv.Put([]byte("earlier"), nil, 0)
		}
		writeInAllOrders(d)
		recreating := d.kv.Rev()
		d.kv.Put([]byte("later"), nil, 0)
		var compactions [3]<-chan struct{}
		for i, revision := range []int64{recreating - 1, recreating, recreating + 1} {
			compactions[i], _ = d.kv.Compact(traceutil.TODO(), revision)
		}
		want := everyKey(t, d)
		synctest.Wait()
		select {
		case <-compactions[0]:
			t.Fatal("the first compaction has ended, so nothing piles up")
		default:
		}
		<-compactions[2]
		closed(t, d)
		if got := everyKey(t, opened(t, path, 9)); !proto.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

// TestIndexIsBuiltWithoutValues: a start copies no value, and still finds the lease behind it.
func TestIndexIsBuiltWithoutValues(t *testing.T) {
	const size = 16 << 20
	path := filepath.Join(t.TempDir(), "db")
	d := opened(t, path, 9)
	if _, err := d.lessor.Grant(1, 600); err != nil {
		t.Fatal(err)
	}
	d.kv.Put([]byte("leased"), make([]byte, size), 1)
	want := everyKey(t, d)
	closed(t, d)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	d = opened(t, path, 9)
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated >= size {
		t.Errorf("the start has allocated %d bytes", allocated)
	}
	if !proto.Equal(everyKey(t, d), want) || len(d.lessor.Keys(1)) != 1 {
		t.Error("the key or its lease has changed")
	}
}

// writeInAllOrders writes 32 keys in two revisions. The bits of each key say whether it is put or
// deleted: once in the first revision, and four times in the second.
func writeInAllOrders(d *Database) {
	for _, bits := range [][]byte{{1}, {2, 4, 8, 16}} {
		tx := d.kv.Write(traceutil.TODO())
		for _, bit := range bits {
			for key := range byte(32) {
				if key&bit != 0 {
					tx.Put([]byte{key}, []byte{bit}, 0)
				} else {
					tx.DeleteRange([]byte{key}, nil)
				}
			}
		}
		tx.End()
	}
}

func everyKey(t *testing.T, d *Database) *pb.RangeResponse {
	t.Helper()
	found, err := d.kv.Range(t.Context(), []byte{0}, []byte{}, mvcc.RangeOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return &pb.RangeResponse{Kvs: found.KVs}
}
