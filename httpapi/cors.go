package httpapi

import (
	"net/http"

	"pando/httpapi/internal/wire"
)

// WithCORS adds the CORS headers of a client port to what h answers, and answers OPTIONS itself, as the client port does. For
// h that is none: a proxy.
func WithCORS(origins []string, h http.Handler) http.Handler {
	c := wire.NewCORS(origins)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.Set(w.Header(), r)
		if r.Method != http.MethodOptions {
			h.ServeHTTP(w, r)
		}
	})
}
