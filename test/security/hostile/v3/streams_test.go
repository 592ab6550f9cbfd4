//go:build long

package v3

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/must"
)

func TestWatchersOfBothAPIsShareOneLimit(t *testing.T) {
	eachWay(t, func(t *testing.T, w way) {
		g := newRig(t, w, "--max-watchers=100")
		g.withstand(smallCap, func(ctx context.Context) {
			g.flood(ctx, 1, 200, watchMethod, g.encode(watchBig(0, false)))
			if n := g.used("watchers"); n != 100 {
				t.Error(n, "watchers")
			}
			refused := <-g.good.Watch(ctx, "k", clientv3.WithCreatedNotify())
			g.mustName("--max-watchers", fmt.Sprint(refused.Err()))
			_, err := g.fetch("GET", "/v2/keys/k?wait=true", "")
			g.mustName("--max-watchers", fmt.Sprint(err))
		})
	})
}

func TestWatchesCountByTheirKeysUntilCancelled(t *testing.T) {
	g := newRig(t, plain, "--max-watchers=1000")
	stream, err := pb.NewWatchClient(g.good.ActiveConnection()).Watch(g.ctx)
	must.Succeed(t, err)
	long := watchBig(0, false)
	long.GetCreateRequest().Key = []byte("big/" + mebibyte)
	cancel := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{}}}
	for i, r := range []*pb.WatchRequest{long, long, cancel, long} {
		must.Succeed(t, stream.Send(r))
		answer, err := stream.Recv()
		must.Succeed(t, err)
		if refused := strings.Contains(answer.CancelReason, "--max-watchers"); refused != (i == 1) {
			t.Errorf("request %d: %v", i, answer)
		}
	}
}

func TestStreamsAreBounded(t *testing.T) {
	for _, w := range []way{plain, secured, {tls: true, json: true}} {
		g := newRig(t, w, "--max-streams=200")
		g.withstand(smallCap, func(ctx context.Context) {
			c := g.greedy()
			open, failure := -1, ""
			for ; failure == "" && open <= 200; open++ {
				failure = c.call(ctx, watchMethod, strings.NewReader(string(g.encode(watchBig(0, false)))))
			}
			if g.mustName("--max-streams", failure); open < 140 {
				t.Error("refused after", open)
			}
			for i := 0; w.tls; i++ { // v2's requests on that connection count too
				r, _ := http.NewRequestWithContext(ctx, "GET", g.Endpoint+"/v2/keys/k?wait=true", nil)
				answer, err := c.via.RoundTrip(r)
				must.Succeed(t, err)
				if answer.StatusCode != http.StatusOK || i == 20 {
					g.mustName("--max-streams", answer.Header.Get("X-Pando-Limit"))
					break
				}
			}
		})
	}
}

// Some clients open a stream for each lease or watch, all on one connection.
func TestManyStreamsOnOneConnection(t *testing.T) {
	eachWay(t, func(t *testing.T, w way) {
		var flags []string
		if w.json { // clients with a connection each share the inner one, as locks do
			flags = []string{"--max-concurrent-streams=100"}
		}
		g := newRig(t, w, flags...)
		g.withstand(smallCap, func(ctx context.Context) {
			if failures := g.flood(ctx, 1, 400, watchMethod, g.encode(watchBig(0, false))); failures != "" {
				t.Errorf("%.300s", failures)
			}
			lease, err := g.good.Grant(ctx, 600)
			must.Succeed(t, err)
			_, err = g.fetch("POST", "/v3/lock/lock", fmt.Sprintf(`{"name":"bG9jaw==","lease":"%d"}`, lease.ID))
			must.Succeed(t, err)
		})
	})
}
