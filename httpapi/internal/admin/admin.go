package admin

import (
	"net/http"
	"slices"

	"github.com/go-chi/chi/v5"

	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/wire"
	"pando/internal/network/httpconn"
)

// member is the part of httpapi.Server that tells what a member knows. Its methods change nothing.
type member interface {
	gate.Server
	MemberID() uint64
}

func setClusterID(w http.ResponseWriter, id uint64) {
	w.Header()["X-Etcd-Cluster-Id"] = []string{wire.HexID(id)}
}

// newCollection returns a sub-router whose responses name the cluster.
func newCollection(clusterID uint64) chi.Router {
	router := chi.NewRouter()
	router.Use(func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			setClusterID(w, clusterID)
			next.ServeHTTP(w, r)
		})
	})
	return router
}

// paced gives each piece of a response its deadline.
type paced struct {
	w        http.ResponseWriter
	schedule httpconn.Pace
}

func (p *paced) Write(b []byte) (written int, err error) {
	for piece := range slices.Chunk(b, httpconn.MaxUnsent) {
		// The error is ignored, because only connections support deadlines.
		_ = http.NewResponseController(p.w).SetWriteDeadline(p.schedule.Next(len(piece), httpconn.PaceTimeout))
		n, err := p.w.Write(piece)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
