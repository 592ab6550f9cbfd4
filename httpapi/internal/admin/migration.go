package admin

import (
	"context"
	"net/http"

	"pando/httpapi/internal/wire"
)

// Move is the move of a running cluster from etcd 3 to Pando.
type Move interface {
	// Status says who runs what, as a value for JSON.
	Status(ctx context.Context) any
	// Finish ends the move. An *outcome.Error says why it cannot end yet.
	Finish(ctx context.Context) error
}

// Migration serves /v2/migration, the move of a running cluster from etcd 3 to Pando.
type Migration struct {
	Move      Move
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
