package httpapi

import (
	"context"
	"net/http"
)

// migrationAPI serves /v2/migration, the move of a running cluster from etcd 3 to Pando.
type migrationAPI struct {
	Status    func(context.Context) any
	Finish    func(context.Context) error
	ClusterID uint64
}

// Serve answers with the status, after a DELETE has finished the move.
func (m *migrationAPI) Serve(w http.ResponseWriter, r *http.Request) error {
	setClusterID(w, m.ClusterID)
	if r.Method == http.MethodDelete {
		if err := m.Finish(r.Context()); err != nil {
			return err
		}
	}
	writeJSON(w, http.StatusOK, m.Status(r.Context()))
	return nil
}
