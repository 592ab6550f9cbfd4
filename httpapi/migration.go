package httpapi

import (
	"context"
	"net/http"
)

const migrationRoute = "/v2/migration"

// Migration is the move of a running cluster from etcd 3 to Pando.
type Migration interface {
	// Status says who runs what, as a value for JSON.
	Status(ctx context.Context) any
	// Finish ends the move. A *MemberError says why it cannot end yet.
	Finish(ctx context.Context) error
}

// serveMigration answers with the status, after a DELETE has finished the move.
func (h *handler) serveMigration(w http.ResponseWriter, r *http.Request) error {
	w.Header()["X-Etcd-Cluster-Id"] = h.clusterID
	if r.Method == http.MethodDelete {
		if err := h.Migration.Finish(r.Context()); err != nil {
			return err
		}
	}
	writeJSON(w, http.StatusOK, h.Migration.Status(r.Context()))
	return nil
}
