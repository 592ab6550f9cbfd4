package httpapi

import (
	"io"
	"net/http"
	"time"

	"github.com/go-chi/chi/v5"

	"pando/httpapi/internal/admin"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/store"
)

// peerMember is a member as the peer port shows it; those who join, and proxies, read it: docs/dev/spec/cluster.md,
// section 11.
type peerMember struct {
	ID         uint64   `json:"id"`
	PeerURLs   []string `json:"peerURLs"`
	IsLearner  bool     `json:"isLearner,omitempty"`
	Name       string   `json:"name,omitempty"`
	ClientURLs []string `json:"clientURLs,omitempty"`
}

// PeerServer is the part of Server that the peer port needs.
type PeerServer interface {
	View() *store.View
	ClusterID() uint64
}

// NewPeer returns the handler of the peer port, raft's own messages excepted: the member list, the version and the probe by
// which members compare their clocks, for which now is the clock. There are no CORS headers, and nothing of the client port is
// served.
func NewPeer(s PeerServer, now func() time.Time) http.Handler {
	mux := chi.NewMux()
	clusterID := []string{wire.HexID(s.ClusterID())}
	mux.HandleFunc("/members", allow(func(w http.ResponseWriter, r *http.Request) {
		w.Header()["X-Etcd-Cluster-Id"] = clusterID
		list := []peerMember{}
		v := s.View()
		for _, m := range v.Members() {
			list = append(list, peerMember{m.ID, wire.OrEmpty(m.PeerURLs), v.MarkedAsLearner(m.ID), m.Name, m.ClientURLs})
		}
		wire.WriteJSON(w, http.StatusOK, list)
	}, http.MethodGet))
	mux.HandleFunc("/version", allow(admin.Version(s, nil), http.MethodGet))
	mux.HandleFunc("/raft/probing", func(w http.ResponseWriter, r *http.Request) {
		w.Header()["Content-Type"] = wire.TypeText
		_, _ = io.WriteString(w, `{"OK":true,"Now":"`+now().Format(time.RFC3339Nano)+"\"}\n")
	})
	mux.NotFound(http.NotFound)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength != 0 {
			parse.StartReadDeadline(w)
		}
		if isUnclean(r.URL.Path) {
			redirectToClean(w, r)
			return
		}
		mux.ServeHTTP(w, prepareForChi(r))
	})
}
