package httpapi

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"

	"pando/httpapi/internal/wire"
)

// WithHosts has h answer only requests for one of the hosts, as etcd 3.4 does with
// --host-whitelist: a web page whose own name leads to this server (DNS rebinding) gets 421. Over
// TLS the certificate does that already. With no hosts, or with *, it is h itself.
func WithHosts(hosts []string, h http.Handler) http.Handler {
	if len(hosts) == 0 || slices.Contains(hosts, "*") {
		return h
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := hostOf(r)
		isHost := func(known string) bool { return strings.EqualFold(known, host) }
		if r.TLS != nil || slices.ContainsFunc(hosts, isHost) {
			h.ServeHTTP(w, r)
			return
		}
		why := fmt.Sprintf("This server answers only to the names in --host-whitelist, and %q is not one of them.", host)
		http.Error(w, why, http.StatusMisdirectedRequest)
	})
}

// hostOf is the name or the address that a request is for.
func hostOf(r *http.Request) string {
	if host, _, err := net.SplitHostPort(r.Host); err == nil {
		return host
	}
	return strings.Trim(r.Host, "[]")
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
