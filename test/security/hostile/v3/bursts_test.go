//go:build long

package v3

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/test/harness/must"
	"pando/test/harness/server/content"
)

// bothWays stores a value of 40 KB, and returns a transaction that sends that value and gets it back.
func (g *rig) bothWays() *pb.TxnRequest {
	key, value := []byte("k"), mebibyte[:40_000]
	must.Return(g.t)(g.good.Put(g.ctx, string(key), value))
	return &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: key, Target: pb.Compare_VALUE, TargetUnion: &pb.Compare_Value{Value: []byte(value)}}},
		Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: key}}}},
	}
}

// All requests share the gateway's inner connection. In 1.9.0, both of its ends stopped reading for good.
func TestGatewayServesManyLargeRequestsAtOnce(t *testing.T) {
	g := newRig(t, gateway, "--max-client-memory=2048", "--max-streams=10000")
	body := string(g.encode(g.bothWays()))
	var served atomic.Int64
	failures := make([]error, 2500)
	together(len(failures), func(i int) {
		var text string
		if text, failures[i] = g.fetch("POST", txnMethod.json, body); len(text) > 40_000 {
			served.Add(1)
		}
	})
	if n := served.Load(); n != int64(len(failures)) {
		t.Errorf("%d requests were served: %.300v", n, cmp.Or(failures...))
	}
}

// burst makes n calls at once on one connection. Each has to succeed, or be refused with a flag's name.
func (g *rig) burst(n int, flag string, call func(context.Context, pb.KVClient, int) error) {
	kv := pb.NewKVClient(content.Dial(g.t, g.Endpoint, g.trust))
	failures := make([]error, n)
	together(n, func(i int) { failures[i] = call(g.ctx, kv, i) })
	refused := 0
	for _, err := range failures {
		switch {
		case err == nil:
		case errors.Is(err, rpctypes.ErrGRPCRequestTooManyRequests): // the log has too many pending writes
		case status.Code(err) == codes.ResourceExhausted && strings.Contains(err.Error(), flag):
			refused++
		default:
			g.t.Fatal(err)
		}
	}
	g.t.Logf("%d of %d calls were refused", refused, n)
}

func TestBurstIsAnsweredThoughMostCallsAreRefused(t *testing.T) {
	for _, w := range []way{plain, secured} {
		t.Run(w.name, func(t *testing.T) {
			g := newRig(t, w, "--max-streams=200")
			txn := g.bothWays()
			g.burst(2500, "--max-streams", func(ctx context.Context, kv pb.KVClient, _ int) error {
				_, err := kv.Txn(ctx, txn)
				return err
			})
		})
	}
}

func TestRefusedPutsNameTheBudget(t *testing.T) {
	for name, key := range map[string]func(int) []byte{
		"text":   func(i int) []byte { return fmt.Append(nil, "/registry/", i) },
		"number": func(i int) []byte { return binary.BigEndian.AppendUint64(nil, uint64(i)) },
		"length": func(i int) []byte { return binary.BigEndian.AppendUint32(nil, uint32(900_000+i)) },
	} {
		t.Run(name, func(t *testing.T) {
			g, value := newRig(t, plain, small), make([]byte, 1_000_000)
			g.burst(300, memoryFlag, func(ctx context.Context, kv pb.KVClient, i int) error {
				_, err := kv.Put(ctx, &pb.PutRequest{Key: key(i), Value: value})
				return err
			})
		})
	}
}
