package transport

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v2stats"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// TestWhatRafthttpSays: it announces our version, and logs a refused stream in the words that quiet
// looks for.
func TestWhatRafthttpSays(t *testing.T) {
	var announced atomic.Value
	peer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != rafthttp.ProbingPrefix {
			announced.Store(r.Header.Get("X-Server-Version") + " " + r.Header.Get("X-Min-Cluster-Version"))
		}
		w.Header().Set("X-Server-Version", ServerVersion)
		w.WriteHeader(http.StatusNotFound)
	}))
	defer peer.Close()
	core, logged := observer.New(zap.DebugLevel)
	r := &rafthttp.Transport{Logger: zap.New(core), ID: 1, LeaderStats: v2stats.NewLeaderStats(nil, "1")}
	if err := r.Start(); err != nil {
		t.Fatal(err)
	}
	defer r.Stop()
	r.AddPeer(2, []string{peer.URL})
	await(t, "a stream", func() bool { return announced.Load() != nil })
	if got := announced.Load(); got != ServerVersion+" "+MinClusterVersion {
		t.Errorf("it announces %s", got)
	}
	await(t, "the refusal in the log", func() bool {
		return slices.ContainsFunc(logged.All(), func(e observer.LoggedEntry) bool {
			return strings.Contains(fmt.Sprint(e.ContextMap()["error"]), notKnownYet)
		})
	})
}
