package v3

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// defaultLimit is the largest message that a gRPC client accepts by default.
const defaultLimit = 4 << 20

// TestCatchingUpFitsTheDefaultLimit: a response is split between revisions, and only if it is too large.
func TestCatchingUpFitsTheDefaultLimit(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := start(t, "", unhurried, "--max-request-bytes=8000000")
	client := connect(t, s)
	for name, c := range map[string]struct {
		puts       []int // in each transaction
		valueBytes int
		previous   bool
		fragments  bool
		want       []int // the events of each message
	}{
		"small":        {puts: []int{12, 12, 12}, valueBytes: 100_000, want: []int{36}},
		"transactions": {puts: []int{12, 12, 12, 12}, valueBytes: 100_000, want: []int{36, 12}},
		"puts":         {puts: slices.Repeat([]int{1}, 400), valueBytes: 12_000, want: []int{348, 52}},
		"previous":     {puts: []int{12, 12, 12}, valueBytes: 100_000, previous: true, want: []int{24, 12}},
		"one revision": {puts: []int{1, 45, 1}, valueBytes: 100_000, want: []int{1, 45, 1}},
		"fragments":    {puts: []int{45}, valueBytes: 100_000, fragments: true, want: []int{31, 14}},
	} {
		t.Run(name, func(t *testing.T) {
			watch := &pb.WatchCreateRequest{
				Key: []byte(name + "/"), RangeEnd: []byte(name + "0"), StartRevision: 1, PrevKv: c.previous, Fragment: c.fragments,
			}
			var last int64
			left := 0
			for _, n := range c.puts {
				txn := &pb.TxnRequest{}
				for i := range n {
					put := &pb.PutRequest{Key: fmt.Append(nil, name, "/", i), Value: []byte(strings.Repeat("v", c.valueBytes))}
					txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
				}
				done, err := pb.NewKVClient(client.ActiveConnection()).Txn(server.Context(t), txn)
				must.Succeed(t, err)
				last, left = done.Header.Revision, left+n
			}
			next := openLargeWatch(t, s, watch)
			var got []int
			for left > 0 {
				r := next()
				got, left = append(got, len(r.Events)), left-len(r.Events)
				from, to := r.Events[0].Kv.ModRevision, r.Events[len(r.Events)-1].Kv.ModRevision
				if size := proto.Size(r); size > defaultLimit && from != to {
					t.Errorf("revisions %d to %d come in one message of %d bytes", from, to, size)
				}
				if r.Header.Revision != to || (left == 0 && to != last) {
					t.Errorf("events up to revision %d of %d have %d in their header", to, last, r.Header.Revision)
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("the messages have %v events, not %v", got, c.want)
			}
		})
	}
}

// openLargeWatch returns a function that receives the next message with events, of any size.
func openLargeWatch(t *testing.T, s *server.Server, watch *pb.WatchCreateRequest) (next func() *pb.WatchResponse) {
	stream, err := pb.NewWatchClient(content.Dial(t, s.Endpoint, nil)).Watch(server.Context(t), grpc.MaxCallRecvMsgSize(4*defaultLimit))
	must.Succeed(t, err)
	must.Succeed(t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: watch}}))
	must.Return(t)(stream.Recv())
	return func() *pb.WatchResponse {
		r, err := stream.Recv()
		must.Succeed(t, err)
		return r
	}
}
