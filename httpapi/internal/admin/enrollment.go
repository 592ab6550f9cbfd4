package admin

import (
	"net/http"

	"pando/httpapi/internal/wire"
)

// Enrollment serves /v2/tokens and /v2/certificates, the routes of `pando token` and `pando cert`.
type Enrollment struct {
	Answer    func(*http.Request) (any, error)
	ClusterID uint64
}

// Serve sends the result of Answer as JSON.
func (e *Enrollment) Serve(w http.ResponseWriter, r *http.Request) error {
	setClusterID(w, e.ClusterID)
	w.Header().Set("Cache-Control", "no-store")
	body, err := e.Answer(r)
	if err == nil {
		wire.WriteJSON(w, http.StatusOK, body)
	}
	return err
}
