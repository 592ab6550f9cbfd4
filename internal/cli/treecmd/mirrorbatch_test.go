package treecmd_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

// eventsAfter returns the v2 events of /c as text, up to that of the key /c/end.
func eventsAfter(t *testing.T, s *server.Server, index uint64) (events []string) {
	watcher := clitest.ClientOf(t, s).Watch("/c", client.WatchOptions{Recursive: true, After: index})
	for {
		r, err := watcher.Next(server.Context(t))
		must.Succeed(t, err)
		if r.Node.Key == "/c/end" {
			return events
		}
		events = append(events, fmt.Sprintln(r.Action, r.Node.Key, r.Node.Value, r.Node.TTL > 0))
	}
}

// burst writes, overwrites and removes a few keys, 60 times in all.
func burst(t *testing.T, s *server.Server) {
	var ops []client.Op
	for i := range 20 {
		key := fmt.Sprint("/c/k", i%4)
		ops = append(ops, client.Op{Method: "PUT", Key: key, Value: fmt.Sprint(i), TTL: time.Duration(i%2) * time.Hour},
			client.Op{Method: "PUT", Key: "/c/current", Value: fmt.Sprint(i % 3)}, client.Op{Method: "DELETE", Key: key})
	}
	must.Return(t)(clitest.ClientOf(t, s).Txn(t.Context(), ops...))
	server.Put(t, s.Endpoint, "/c/end", "")
}

// isWritingTxn leaves the request's body readable.
func isWritingTxn(r *http.Request) bool {
	body, _ := io.ReadAll(r.Body) // the server refuses a part of a body
	r.Body = io.NopCloser(bytes.NewReader(body))
	return r.URL.Path == "/v2/txn" && !bytes.Contains(body, []byte(`"GET"`))
}

func TestAV2MirrorWritesEveryValueInOrder(t *testing.T) {
	t.Parallel()
	for _, destination := range []string{"ordinary", "short transactions", "no transactions", "a lost response"} {
		t.Run(destination, func(t *testing.T) {
			t.Parallel()
			var o server.Options
			if destination == "short transactions" {
				o.Args = []string{"--max-txn-ops=3"}
			}
			from, to := server.Start(t, server.Options{}), server.Start(t, o)
			var transactions atomic.Int32
			source := server.Put(t, from.Endpoint, "/c/first", "").Index
			gateway := clitest.Intercepting(t, to, func(w http.ResponseWriter, r *http.Request) bool {
				if r.Method == http.MethodPut && r.URL.Path != "/v2/keys/c/first" {
					timing.Hold(20 * time.Millisecond) // further events arrive meanwhile
				}
				if destination == "no transactions" && r.URL.Path == "/v2/txn" {
					_, _ = io.WriteString(w, "<h1>Welcome</h1>")
					return true
				}
				if !isWritingTxn(r) || transactions.Add(1) > 1 || destination != "a lost response" {
					return false
				}
				body, _ := io.ReadAll(r.Body) // it is in memory
				server.Send(t, http.MethodPost, to.Endpoint+"/v2/txn", string(body))
				w.WriteHeader(http.StatusGatewayTimeout)
				return true
			})
			clitest.Launch(t, "--no-sync", "mirror", "--prune", from.Endpoint+"/c", gateway+"/c").AwaitLog(t, "1 created")
			copied := server.Put(t, to.Endpoint, "/other", "").Index
			burst(t, from)
			got, want := eventsAfter(t, to, copied), eventsAfter(t, from, source)
			if !slices.Equal(got, want) {
				t.Errorf("the copy's events are\n%s\nwant\n%s", strings.Join(got, ""), strings.Join(want, ""))
			}
			if transactions.Load() == 0 && destination != "no transactions" {
				t.Error("the mirror has written no batch")
			}
		})
	}
}

// The question goes to every member of an etcd, so a dead member would hold up each batch.
func TestAV2MirrorAsksEtcdForTransactionsOnce(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	var asked atomic.Int32
	etcd := clitest.Intercepting(t, s, func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/v2/txn" {
			return false
		}
		asked.Add(1)
		http.NotFound(w, r)
		return true
	})
	server.Put(t, s.Endpoint, "/c/first", "")
	clitest.Launch(t, "--no-sync", "mirror", s.Endpoint+"/c", etcd+"/copy").AwaitLog(t, "1 created")
	for range 2 {
		burst(t, s)
		clitest.Run(t, s, "get --wait /copy/end", "rm /copy/end")
	}
	if got := asked.Load(); got != 1 {
		t.Errorf("the mirror has sent %d transactions, want 1", got)
	}
}

func TestAV3MirrorKeepsTransactionsWhole(t *testing.T) {
	need.Long(t)
	t.Parallel()
	for name, c := range map[string]struct{ keys, valueBytes, limit int }{
		"small":             {3, 1, 128},
		"near the limit":    {3, 1, 7},
		"in fragments":      {3, 450 << 10, 128},
		"beyond usual ones": {200, 1, 256},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			from := server.Start(t, server.Options{Args: []string{"--max-txn-ops=256"}})
			to := server.Start(t, server.Options{Args: []string{fmt.Sprint("--max-txn-ops=", c.limit)}})
			source, destination := content.Connect(t, from.Endpoint), content.Connect(t, to.Endpoint)
			must.Return(t)(source.Put(t.Context(), "/c/first", ""))
			mirror := clitest.Launch(t, "mirror", "--v3", from.Endpoint+"/c", to.Endpoint+"/c")
			mirror.AwaitLog(t, "1 created")
			transactions := min(100, 1+(8<<20)/(c.keys*(c.valueBytes+1000)))
			clitest.Miss(mirror, func() {
				for i := range transactions {
					ops := []clientv3.Op{clientv3.OpPut("/c.old", "a neighbour")}
					for k := range c.keys {
						ops = append(ops, clientv3.OpPut(fmt.Sprintf("/c/k/%d/%d", i%5, k), strings.Repeat(fmt.Sprint(i%9), c.valueBytes)))
					}
					must.Return(t)(source.Txn(t.Context()).Then(ops...).Commit())
				}
			})
			events, inRevision := 0, map[int64]int{}
			for r := range destination.Watch(server.Context(t), "/c/k/", clientv3.WithPrefix(), clientv3.WithRev(1)) {
				for _, e := range r.Events {
					inRevision[e.Kv.ModRevision]++
				}
				if events += len(r.Events); events == transactions*c.keys {
					break
				}
			}
			if events != transactions*c.keys {
				t.Errorf("the copy has got %d values, want %d", events, transactions*c.keys)
			}
			for revision, count := range inRevision {
				if count%c.keys != 0 {
					t.Errorf("revision %d of the copy has %d keys, want whole transactions of %d", revision, count, c.keys)
				}
			}
		})
	}
}
