//go:build long

package v3

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

const memoryFlag = "--max-client-memory"

func TestUnreadRanges(t *testing.T) {
	eachWay(t, func(t *testing.T, w way) {
		g := newRig(t, w, small)
		g.fill(20)
		for _, connections := range []int{1, 60} {
			g.withstand(smallCap, func(ctx context.Context) {
				g.mustName(memoryFlag, g.flood(ctx, connections, 60, rangeMethod, g.encode(allBig)))
			})
		}
	})
}

// Clients that have stalled in v3 use up the memory of v2 too, until they are disconnected for it.
func TestStalledClientsMakeRoom(t *testing.T) {
	eachWay(t, func(t *testing.T, w way) {
		g := newRig(t, w, memoryFlag+"=8")
		g.fill(20)
		g.withstand(smallCap, func(ctx context.Context) {
			if failure := g.flood(ctx, 1, 1, rangeMethod, g.encode(allBig)); failure != "" {
				t.Fatal("one answer may exceed the budget:", failure)
			}
			form := "value=" + strings.Repeat(mebibyte, 7)
			server.Eventually(t, "a large form is taken", func() error {
				_, err := g.fetch("PUT", "/v2/keys/large", form)
				return err
			})
			g.AwaitLog(t, "disconnected a client: it has stalled", memoryFlag)
			_, err := g.good.Get(ctx, "big/", clientv3.WithPrefix())
			must.Succeed(t, err)
		})
	})
}

func TestUnfinishedRequests(t *testing.T) {
	eachWay(t, func(t *testing.T, w way) {
		g := newRig(t, w, small)
		put := g.encode(&pb.PutRequest{Key: []byte("k"), Value: make([]byte, 1_400_000)})
		var calls sync.WaitGroup
		defer calls.Wait()
		g.withstand(smallCap, func(ctx context.Context) {
			clients := []*greedy{g.greedy(), g.greedy(), g.greedy()}
			together(400, func(i int) {
				body, sender := io.Pipe()
				context.AfterFunc(ctx, func() { body.Close() })
				calls.Go(func() {
					clients[i%len(clients)].call(ctx, putMethod, body)
					body.Close()
				})
				_, _ = sender.Write(put[:len(put)-1]) // as much as is taken
			})
		})
		g.AwaitLog(t, memoryFlag)
	})
}

func TestTransactionsThatMultiply(t *testing.T) {
	one := &pb.RangeRequest{Key: []byte("big/000")}
	reads := slices.Repeat([]*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: one}}}, 40)
	nested := slices.Repeat([]*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: &pb.TxnRequest{Success: reads}}}}, 40)
	write := []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("k")}}}}
	compare := &pb.Compare{Key: allBig.Key, RangeEnd: allBig.RangeEnd}
	eachWay(t, func(t *testing.T, w way) {
		g := newRig(t, w, small)
		g.fill(10)
		for _, c := range []struct {
			name    string
			txn     *pb.TxnRequest
			calls   int
			refusal string
		}{
			{"40 times 40 ranges", &pb.TxnRequest{Success: nested}, 20, "etcdserver: "},
			{"and a write", &pb.TxnRequest{Success: slices.Concat(nested, write)}, 5, "carried out"},
			{"unread answers of writes", &pb.TxnRequest{Success: slices.Concat(reads[:20], write)}, 40, memoryFlag},
			{"comparisons of ranges", &pb.TxnRequest{Compare: []*pb.Compare{compare}}, 60, ""},
			{"empty comparisons", &pb.TxnRequest{Compare: slices.Repeat([]*pb.Compare{{}}, 600_000)}, 10, "etcdserver: "},
		} {
			t.Log(c.name)
			g.withstand(smallCap, func(ctx context.Context) {
				g.mustName(c.refusal, g.flood(ctx, 2, c.calls, txnMethod, g.encode(c.txn)))
			})
		}
	})
}

func TestUnreadWatches(t *testing.T) {
	eachWay(t, func(t *testing.T, w way) {
		g := newRig(t, w, small)
		g.fill(10)
		g.withstand(smallCap, func(ctx context.Context) {
			g.flood(ctx, 3, 60, watchMethod, bytes.Repeat(g.encode(watchBig(1, false)), 5))
			g.flood(ctx, 3, 60, watchMethod, g.encode(watchBig(0, true)))
			_, err := g.good.Delete(ctx, "big/", clientv3.WithPrefix())
			must.Succeed(t, err)
			server.Until(t, "a watcher is disconnected", func() bool {
				return g.metric("pando_budget_disconnected_total") > 0
			})
		})
	})
}

// The client sends requests on a stream without end, and reads no answer.
func TestEndlessStreams(t *testing.T) {
	eachWay(t, func(t *testing.T, w way) {
		g := newRig(t, w, small)
		progress := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{}}
		g.withstand(smallCap, func(ctx context.Context) {
			g.flood(ctx, 10, 10, renewMethod, bytes.Repeat(g.encode(&pb.LeaseKeepAliveRequest{ID: 1}), 5_000_000))
			g.flood(ctx, 10, 10, watchMethod, append(g.encode(watchBig(0, false)), bytes.Repeat(g.encode(progress), 1_000_000)...))
			g.fill(10)
		})
	})
}

func TestLongMetadata(t *testing.T) {
	eachWay(t, func(t *testing.T, w way) {
		g := newRig(t, w, memoryFlag+"=4")
		g.withstand(smallCap, func(ctx context.Context) {
			c := g.greedy()
			c.header.Set("Grpc-Metadata-Padding", mebibyte[:60_000])
			for range 500 {
				if c.call(ctx, watchMethod, bytes.NewReader(g.encode(watchBig(0, false)))) != "" {
					return
				}
			}
			t.Error("no call was refused")
		})
	})
}

// Kubernetes lists all objects of a kind at once, from each of its API servers.
func TestLargeListsWork(t *testing.T) {
	const n = 300
	g := newRig(t, secured, "--memory-limit=4096")
	g.fill(n)
	together(2, func(int) {
		list, err := g.good.Get(g.ctx, "big/", clientv3.WithPrefix())
		if err != nil || len(list.Kvs) != n {
			t.Error("the list is incomplete:", err)
		}
	})
}

// A transaction of a client without a login is refused before its comparisons hold up the log.
func TestComparisonsOfAStrangerAreNotApplied(t *testing.T) {
	compares := slices.Repeat([]*pb.Compare{{Key: allBig.Key, RangeEnd: allBig.RangeEnd}}, 30)
	nested := &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: &pb.TxnRequest{Compare: compares}}}
	costly := &pb.TxnRequest{Success: slices.Repeat([]*pb.RequestOp{nested}, 12)} // as many as are allowed
	eachWay(t, func(t *testing.T, w way) {
		g := newRig(t, w, small)
		g.fill(2)
		_, shared := g.fetch("PUT", "/v2/shares/s", "")
		_, added := g.good.UserAdd(g.ctx, "root", "secret")
		_, granted := g.good.UserGrantRole(g.ctx, "root", "root")
		_, enabled := g.good.AuthEnable(g.ctx)
		must.Succeed(t, errors.Join(shared, added, granted, enabled))
		const proposed = "etcd_server_proposal_durations_seconds_count"
		before := g.metric(proposed)
		g.mustName("user name is empty", g.flood(g.ctx, 1, 50, txnMethod, g.encode(costly)))
		if n := g.metric(proposed) - before; n >= 10 { // the member proposes a few entries itself
			t.Error(n, "entries were proposed")
		}
	})
}
