package access

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
)

// OnlyHosts applies --host-whitelist, as etcd 3.4 does: a web page whose own name leads to this server
// (DNS rebinding) gets 421, after a call of refused. Over TLS the certificate does that already.
func OnlyHosts(hosts []string, h http.Handler, refused func(*http.Request)) http.Handler {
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
		refused(r)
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
