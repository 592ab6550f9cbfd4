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
func (h *handler) serveEnrollment(answer func(*http.Request) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header()["X-Etcd-Cluster-Id"] = h.clusterID
		w.Header().Set("Cache-Control", "no-store")
		body, err := answer(r)
		if err != nil {
			h.failMessage(w, r, err)
			return
		}
		writeJSON(w, http.StatusOK, body)
	}
}
