package httpapi

import (
	"net/http"
	"slices"
	"strings"
)

// enrollmentRoutes are those of `pando token` and `pando cert`.
var enrollmentRoutes = []string{"/v2/tokens", "/v2/tokens/*", "/v2/certificates", "/v2/certificates/*"}

func isEnrollment(r *http.Request) bool {
	return slices.ContainsFunc(enrollmentRoutes, func(route string) bool { return strings.HasPrefix(r.URL.Path, route) })
}

// serveEnrollment answers with what Options.Enrollment returns.
func (h *handler) serveEnrollment(w http.ResponseWriter, r *http.Request) error {
	w.Header()["X-Etcd-Cluster-Id"] = h.clusterID
	w.Header().Set("Cache-Control", "no-store")
	body, err := h.Enrollment(r)
	if err == nil {
		writeJSON(w, http.StatusOK, body)
	}
	return err
}
