package transport

import (
	"net/http"
	"net/http/httptest"
	"strings"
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

// A member that lags does not know the newest members, and refuses their streams for a while.
func TestLastFailureAtAPeerThatLags(t *testing.T) {
	joiner, lagging := startNode(t, 1, "127.0.0.1:0"), startNode(t, 2, "127.0.0.1:0")
	if err := joiner.AddPeer(2, []string{lagging.url}); err != nil {
		t.Fatal(err)
	}
	var cause string
	await(t, "a failure", func() bool {
		_, cause = joiner.LastFailure(2)
		return cause != ""
	})
	if !strings.Contains(cause, "does not know this member") {
		t.Errorf("the cause is %q", cause)
	}
}
