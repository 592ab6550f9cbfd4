package access

import "net/http"

// FromOtherOrigin reports whether a browser has sent a request over TLS for a page that this port has
// not served. A browser shows its certificate for the pages of any site.
func FromOtherOrigin(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	return origin != "" && origin != "https://"+r.Host
}
