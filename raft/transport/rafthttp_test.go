package transport

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v2stats"
	"go.uber.org/zap"
)

// TestWhatRafthttpSays: it announces our version.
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
	r := &rafthttp.Transport{Logger: zap.NewNop(), ID: 1, LeaderStats: v2stats.NewLeaderStats(nil, "1")}
	if err := r.Start(); err != nil {
		t.Fatal(err)
	}
	defer r.Stop()
	r.AddPeer(2, []string{peer.URL})
	await(t, "a stream", func() bool { return announced.Load() != nil })
	if got := announced.Load(); got != ServerVersion+" "+MinClusterVersion {
		t.Errorf("it announces %s", got)
	}
}
