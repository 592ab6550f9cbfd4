package v3db

import (
	"context"
	"fmt"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/verify"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/etcdserver/txn"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"pando/store"
)

// These tests hold what docs/dev/dependencies.md lists, where a wrong assumption would change no answer
// that another test looks at.

// spyKV notes what etcd's code asks of the keys.
type spyKV struct {
	mvcc.WatchableKV
	writes, largestRead int
}

func (k *spyKV) Write(trace *traceutil.Trace) mvcc.TxnWrite {
	if k.writes++; k.writes > 1 {
		panic("a second transaction would wait for the first for ever")
	}
	return k.WatchableKV.Write(trace)
}

func (k *spyKV) Read(mode mvcc.ReadTxMode, trace *traceutil.Trace) mvcc.TxnRead {
	return spyRead{k.WatchableKV.Read(mode, trace), k}
}

type spyRead struct {
	mvcc.TxnRead
	spy *spyKV
}

func (r spyRead) Range(ctx context.Context, key, end []byte, o mvcc.RangeOptions) (*mvcc.RangeResult, error) {
	found, err := r.TxnRead.Range(ctx, key, end, o)
	r.spy.largestRead = max(r.spy.largestRead, len(found.KVs))
	return found, err
}

func spyOn(t *testing.T, d *Database, r *pb.InternalRaftRequest) *spyKV {
	t.Helper()
	spy := &spyKV{WatchableKV: d.kv}
	d.entry.WatchableKV = spy
	mustApply(t, d, r)
	return spy
}

func TestAnEntryWritesInOneTransaction(t *testing.T) {
	d := opened(t, filepath.Join(t.TempDir(), "db"), 4)
	mustApply(t, d, &pb.InternalRaftRequest{LeaseGrant: &pb.LeaseGrantRequest{ID: 1, TTL: 100}})
	a, b := putting("a", ""), putting("b", "")
	a.Put.Lease, b.Put.Lease = 1, 1
	for _, r := range []*pb.InternalRaftRequest{
		a, deleting("a", "z"), inOneTxn(a, b), {LeaseRevoke: &pb.LeaseRevokeRequest{ID: 1}},
	} {
		if spyOn(t, d, r).writes != 1 {
			t.Errorf("%v has written past the entry's transaction", r)
		}
	}
}

func TestComparisonsAreReadInPages(t *testing.T) {
	d := opened(t, filepath.Join(t.TempDir(), "db"), 4)
	for i := range 3 * comparedKeys {
		mustApply(t, d, putting(fmt.Sprint("k", i), ""))
	}
	r := inOneTxn(putting("x", ""))
	r.Txn.Compare = []*pb.Compare{{Key: []byte("k"), RangeEnd: []byte("l"), Result: pb.Compare_GREATER}}
	if got := spyOn(t, d, r).largestRead; got != comparedKeys {
		t.Errorf("%d keys were read at once", got)
	}
}

// boundedWrites is a boundedKV that writes, too.
type boundedWrites struct{ boundedKV }

func (k boundedWrites) Write(trace *traceutil.Trace) mvcc.TxnWrite {
	return boundedTxn{k.KV.Write(trace), k.budget}
}

// The budget differs between members, so it must not hide anything on which a write depends.
func TestOnlyRangeOperationsAreLeftOut(t *testing.T) {
	d := opened(t, filepath.Join(t.TempDir(), "db"), 4)
	mustApply(t, d, inOneTxn(putting("a", "1"), putting("b", "2")))
	r := inOneTxn(rewriting("a"), deleting("b", "")).Txn
	r.Compare = []*pb.Compare{{Key: []byte("a"), Result: pb.Compare_GREATER}}
	r.Success[1].GetRequestDeleteRange().PrevKv = true
	get := &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte("a")}}}
	for _, r := range []*pb.TxnRequest{r, {Success: []*pb.RequestOp{get}}} {
		spent := &answerBudget{left: -1}
		answer, _, err := txn.Txn(t.Context(), silent, r, true, boundedWrites{boundedKV{d.kv, spent}}, d.lessor, false)
		if err != nil || !answer.Succeeded || spent.exceeded != HasRanges(r) {
			t.Errorf("%v: %v, %v; a read was left out: %t", r, answer, err, spent.exceeded)
		}
	}
}

func TestNoStepsAreRecorded(t *testing.T) {
	trace := noSteps
	if trace.Step("a write"); !reflect.DeepEqual(trace, noSteps) {
		t.Errorf("the trace has become %+v", trace)
	}
}

func TestOurBucketsAreNotEtcds(t *testing.T) {
	for _, b := range schema.AllBuckets {
		if b.ID() == (records{}).ID() || b.ID() == (committedKeys{}).ID() {
			t.Errorf("etcd's bucket %s has the ID %d", b, b.ID())
		}
	}
}

func TestWatchesShareTheKeyOfAnEvent(t *testing.T) {
	d := opened(t, filepath.Join(t.TempDir(), "db"), 4)
	streams := []mvcc.WatchStream{d.kv.NewWatchStream(), d.kv.NewWatchStream()}
	for _, s := range streams {
		defer s.Close()
		if _, err := s.Watch(t.Context(), 0, []byte("k"), nil, 0); err != nil {
			t.Fatal(err)
		}
	}
	mustApply(t, d, putting("k", "1"))
	a, b := (<-streams[0].Chan()).Events, (<-streams[1].Chan()).Events
	if a[0].Kv != b[0].Kv || &a[0] == &b[0] {
		t.Errorf("the slices are at %p and %p, their keys at %p and %p", a, b, a[0].Kv, b[0].Kv)
	}
}

func TestTheSecondApplierIgnoresAlarms(t *testing.T) {
	d := opened(t, filepath.Join(t.TempDir(), "db"), 4)
	d.options.Store.Apply(1, 1, store.Command{Method: store.MethodPut, Path: "/0/version", Val: "3.4.0"})
	raise := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE}
	mustApply(t, d, &pb.InternalRaftRequest{Alarm: raise})
	nested := &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: inOneTxn(putting("k", "")).Txn}}
	for _, besideEtcd := range []bool{false, true} {
		d.options.EtcdRules = func() bool { return besideEtcd }
		done, err := applyNext(t, d, &pb.InternalRaftRequest{Txn: &pb.TxnRequest{Success: []*pb.RequestOp{nested}}})
		if err != nil || (done.Err == nil) != besideEtcd {
			t.Errorf("beside etcd 3.4: %t: %v, %v", besideEtcd, done, err)
		}
	}
}

func TestEtcdsAssertionsFollowTheEnvironment(t *testing.T) {
	for value, want := range map[string]bool{"all": true, "": false} {
		t.Setenv("ETCD_VERIFY", value)
		if got := verify.IsVerificationEnabled("lock"); got != want {
			t.Errorf("with %q they are on: %t", value, got)
		}
	}
}

func TestARevisionIsRaisedByTheMarkOfACompaction(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	d := opened(t, path, 4)
	mustApply(t, d, putting("k", "1"))
	closed(t, d)
	if err := BumpRevision(path, 100); err != nil {
		t.Fatal(err)
	}
	if d = opened(t, path, 9); d.kv.Rev() != 102 || len(everyKey(t, d).Kvs) != 1 {
		t.Errorf("revision %d has %v", d.kv.Rev(), everyKey(t, d))
	}
}

func TestLeasesAreDueTogether(t *testing.T) {
	d := opened(t, filepath.Join(t.TempDir(), "db"), 4)
	const leases = 3000
	for id := range int64(leases) {
		mustApply(t, d, &pb.InternalRaftRequest{LeaseGrant: &pb.LeaseGrantRequest{ID: id + 1, TTL: 100}})
	}
	d.lessor.Promote(-100 * time.Second)
	if due := <-d.lessor.ExpiredLeasesC(); len(due) != leases {
		t.Errorf("%d of %d are due", len(due), leases)
	}
}
