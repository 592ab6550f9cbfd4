package httpapi

import (
	"net/http"

	"pando/httpapi/internal/wire"
	"pando/internal/security/access"
)

// WithHosts has h answer only requests for one of the hosts, as etcd 3.4 does with
// --host-whitelist: a web page whose own name leads to this server (DNS rebinding) gets 421. Over
// TLS the certificate does that already. With no hosts, or with *, it is h itself.
func WithHosts(hosts []string, h http.Handler) http.Handler {
	return access.OnlyHosts(hosts, h, func(*http.Request) {})
}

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
