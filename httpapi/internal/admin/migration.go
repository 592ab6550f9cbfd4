package admin

import (
	"context"
	"net/http"

	"pando/httpapi/internal/wire"
)

// Migration serves /v2/migration, the move of a running cluster from etcd 3 to Pando.
type Migration struct {
	Move interface {
		Status(context.Context) any
		Finish(context.Context) error
	}
	ClusterID uint64
}

// Serve answers with the status, after a DELETE has finished the move.
func (m *Migration) Serve(w http.ResponseWriter, r *http.Request) error {
	setClusterID(w, m.ClusterID)
	if r.Method == http.MethodDelete {
		if err := m.Move.Finish(r.Context()); err != nil {
			return err
		}
	}
	wire.WriteJSON(w, http.StatusOK, m.Move.Status(r.Context()))
	return nil
}
