package httpapi

import "net/http"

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
		writeJSON(w, http.StatusOK, body)
	}
	return err
}
