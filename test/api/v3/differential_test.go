package v3

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"pando/test/harness/need"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
)

// requests makes random ones about a few keys, so that they meet.
type requests struct {
	*rand.Rand
	revision int64 // a recent one
	bold     bool  // there may be what ends etcd 3.4: a put that keeps the value of a key which was deleted in front of it
	leases   bool  // keys have them: etcd 3.4 shows them with keys alone, 3.7 and Pando do not
}

func (r *requests) key() []byte { return []byte(fmt.Sprintf("k%d", r.IntN(8))) }

func (r *requests) end() []byte {
	switch r.IntN(4) {
	case 0:
		return r.key()
	case 1:
		return []byte{0}
	case 2:
		return []byte("l")
	}
	return nil
}

func (r *requests) yes() bool { return r.IntN(4) == 0 }

// aRevision is mostly none, and now and then one that there is not yet, or not any more.
func (r *requests) aRevision() int64 {
	if !r.yes() {
		return 0
	}
	return max(0, r.revision+2-r.Int64N(20))
}

func (r *requests) get() *pb.RangeRequest {
	return &pb.RangeRequest{
		Key: r.key(), RangeEnd: r.end(), Limit: max(0, r.Int64N(8)-3), Revision: r.aRevision(),
		SortOrder: pb.RangeRequest_SortOrder(r.IntN(3)), SortTarget: pb.RangeRequest_SortTarget(r.IntN(5)),
		Serializable: r.yes(), KeysOnly: r.yes() && !r.leases, CountOnly: r.yes(),
		MinModRevision: r.aRevision(), MaxModRevision: r.aRevision(), MinCreateRevision: r.aRevision(), MaxCreateRevision: r.aRevision(),
	}
}

func (r *requests) put() *pb.PutRequest {
	p := &pb.PutRequest{Key: r.key(), PrevKv: r.yes(), IgnoreLease: r.yes(), Value: []byte(fmt.Sprint(r.IntN(5)))}
	switch r.IntN(10) {
	case 0, 1, 2:
		p.IgnoreValue, p.Value = true, nil
	case 3: // not with the above, for the same reason as in TestAnswersAreEtcds
		p.Lease = r.Int64N(3) // 1 exists
	}
	return p
}

func (r *requests) delete() *pb.DeleteRangeRequest {
	d := &pb.DeleteRangeRequest{Key: r.key(), PrevKv: r.yes()}
	if r.yes() {
		d.RangeEnd = r.end()
	}
	return d
}

func (r *requests) compare() *pb.Compare {
	c := &pb.Compare{Key: r.key(), Result: pb.Compare_CompareResult(r.IntN(4)), Target: pb.Compare_CompareTarget(r.IntN(4))}
	if r.yes() {
		c.RangeEnd = r.end()
	}
	switch c.Target {
	case pb.Compare_VERSION:
		c.TargetUnion = &pb.Compare_Version{Version: r.Int64N(4)}
	case pb.Compare_CREATE:
		c.TargetUnion = &pb.Compare_CreateRevision{CreateRevision: r.aRevision()}
	case pb.Compare_MOD:
		c.TargetUnion = &pb.Compare_ModRevision{ModRevision: r.aRevision()}
	case pb.Compare_VALUE:
		c.TargetUnion = &pb.Compare_Value{Value: []byte(fmt.Sprint(r.IntN(5)))}
	}
	return c
}

func (r *requests) txn(depth int) *pb.TxnRequest {
	t := &pb.TxnRequest{}
	for range r.IntN(3) {
		t.Compare = append(t.Compare, r.compare())
	}
	for range r.IntN(4) {
		t.Success = append(t.Success, r.op(depth))
	}
	for range r.IntN(4) {
		t.Failure = append(t.Failure, r.op(depth))
	}
	return t
}

func (r *requests) op(depth int) *pb.RequestOp {
	switch n := r.IntN(8); {
	case n == 0 && depth > 0:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: r.txn(depth - 1)}}
	case n < 3:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: r.get()}}
	case n < 4:
		d := r.delete()
		if string(d.RangeEnd) == "\x00" && !r.bold {
			d.RangeEnd = nil
		}
		return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: d}}
	}
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: r.put()}}
}

func (r *requests) next() proto.Message {
	switch n := r.IntN(100); {
	case n < 30:
		return r.get()
	case n < 60:
		return r.put()
	case n < 70:
		return r.delete()
	case n < 98:
		return r.txn(2)
	}
	return &pb.CompactionRequest{Revision: r.revision - r.Int64N(20), Physical: true}
}

// ask sends a request and returns the answer as text, without what two clusters need not have in common.
func ask(ctx context.Context, kv pb.KVClient, r proto.Message) (answer string, revision int64) {
	var (
		m      proto.Message
		header *pb.ResponseHeader
		err    error
	)
	switch r := r.(type) {
	case *pb.RangeRequest:
		var a *pb.RangeResponse
		a, err = kv.Range(ctx, r)
		m, header = a, a.GetHeader()
	case *pb.PutRequest:
		var a *pb.PutResponse
		a, err = kv.Put(ctx, r)
		m, header = a, a.GetHeader()
	case *pb.DeleteRangeRequest:
		var a *pb.DeleteRangeResponse
		a, err = kv.DeleteRange(ctx, r)
		m, header = a, a.GetHeader()
	case *pb.TxnRequest:
		var a *pb.TxnResponse
		a, err = kv.Txn(ctx, r)
		m, header = a, a.GetHeader()
	case *pb.CompactionRequest:
		var a *pb.CompactionResponse
		a, err = kv.Compact(ctx, r)
		m, header = a, a.GetHeader()
	}
	if err != nil {
		return fmt.Sprintf("%v: %s", status.Code(err), status.Convert(err).Message()), 0
	}
	header.ClusterId, header.MemberId, header.RaftTerm = 0, 0, 0
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	if err != nil {
		return err.Error(), 0
	}
	return fmt.Sprintf("%x", data), header.Revision
}

// failed reports whether an answer is an error.
func failed(answer string) bool { return strings.Contains(answer, ": ") }

// TestAnswersAreEtcds: random requests get the answers of etcd 3.4, to the byte, errors and revisions included.
func TestAnswersAreEtcds(t *testing.T) {
	need.Long(t)
	t.Parallel()
	need.Test(t, need.Program("etcd"))
	seed := seeds.Of(t)
	r := &requests{Rand: rand.New(rand.NewPCG(seed, 0))}
	ours := connect(t, start(t, ""))
	theirs := connect(t, server.Start(t, server.Options{Binary: "etcd", Args: []string{"--enable-v2"}}))
	a, b := pb.NewKVClient(ours.ActiveConnection()), pb.NewKVClient(theirs.ActiveConnection())
	for i := range 1500 {
		ctx := server.Context(t)
		if i == 700 {
			r.leases = true
			for _, c := range []pb.LeaseClient{pb.NewLeaseClient(ours.ActiveConnection()), pb.NewLeaseClient(theirs.ActiveConnection())} {
				if _, err := c.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: 1, TTL: 3600}); err != nil {
					t.Fatal(err)
				}
			}
		}
		request := r.next()
		if i == 0 {
			request = &pb.CompactionRequest{Revision: -1}
		}
		got, revision := ask(ctx, a, request)
		want, _ := ask(ctx, b, request)
		if _, several := request.(*pb.TxnRequest); several && failed(got) && failed(want) {
			continue // of several mistakes etcd 3.4 names another one first
		}
		if got != want {
			t.Fatalf("request %d, %T %v:\n got %s\nwant %s", i, request, request, got, want)
		}
		r.revision = max(r.revision, revision)
	}
}

// TestNoRequestEndsTheServer: whatever is in a request, the server answers it, and starts again on what it has written.
func TestNoRequestEndsTheServer(t *testing.T) {
	need.Long(t)
	t.Parallel()
	seed := seeds.Of(t)
	r := &requests{Rand: rand.New(rand.NewPCG(seed, 0)), bold: true}
	s := start(t, "")
	kv := pb.NewKVClient(connect(t, s).ActiveConnection())
	for i := range 2500 {
		request := r.txn(3)
		answer, revision := ask(t.Context(), kv, request)
		if !s.Running() {
			t.Fatalf("request %d, %v: %s", i, request, answer)
		}
		r.revision = max(r.revision, revision)
	}
	s.Kill()
	start(t, s.Dir)
}
