//go:build long

package peerconn

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"pando/internal/host/fsys"
	"pando/internal/member/founding"
	"pando/internal/network/peer"
	"pando/raft"
	"pando/raft/transport"
	"pando/store"
	"pando/test/harness/inprocess"
)

func TestOnlyRelease10IsTooOld(t *testing.T) {
	version := func(v string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, `{"version":%q}`, v) }
	}
	for name, row := range map[string]struct {
		status http.HandlerFunc
		want   finding
	}{
		"1.0.0":  {version("1.0.0"), tooOld},
		"1.1.0":  {version("1.1.0"), admitted},
		"1.10.0": {version("1.10.0"), admitted},
		"etcd": {func(w http.ResponseWriter, r *http.Request) {
			clear(w.Header())
			http.NotFound(w, r)
		}, admitted},
		"no response": {func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, admitted},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := inprocess.Start(t)
			other := httptest.NewServer(peerPort(m.ClusterID(), row.status))
			defer other.Close()
			l := New(m.Member, founding.Load(fsys.OS, m.Config.DataDir, m.Log))
			inprocess.Must(t, l.Start(Options{Joined: []store.Member{{ID: 2, PeerURLs: []string{other.URL}}}, Log: m.Log}))
			defer l.Stop()
			l.Connect()
			m.Await("the streams", func() bool { return l.Active(2) })
			if got := NewPort(t.Context(), l).askVersion(t.Context(), 2); got != row.want {
				t.Errorf("the finding is %d, want %d", got, row.want)
			}
		})
	}
}

// peerPort stands for a member that accepts streams, and sends nothing on them.
func peerPort(cluster uint64, status http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Server-Version", transport.ServerVersion)
		w.Header().Set("X-Etcd-Cluster-ID", raft.FormatID(cluster))
		if r.URL.Path == peer.StatusPath {
			status(w, r)
			return
		}
		_ = http.NewResponseController(w).Flush() // the member may have left
		<-r.Context().Done()
	}
}
