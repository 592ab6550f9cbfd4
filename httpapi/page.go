package httpapi

import (
	"net/http"
	"strings"
)

// notFound answers as etcd does, except that it leads a browser from / to the web page.
func (h *handler) notFound(w http.ResponseWriter, r *http.Request) {
	if h.Page != nil && r.URL.Path == "/" && isRead(r) && isFromBrowser(r) {
		redirectToPage(http.StatusFound)(w, r)
		return
	}
	http.NotFound(w, r)
}

// isFromBrowser needs both headers: Java asks for HTML by default, and PowerShell calls itself
// Mozilla.
func isFromBrowser(r *http.Request) bool {
	return strings.Contains(r.Header.Get("Accept"), "text/html") &&
		strings.HasPrefix(r.UserAgent(), "Mozilla/")
}

// redirectToPage serves / and /ui. The location is relative, so that it keeps the prefix of a
// reverse proxy. http.Redirect would make it absolute.
func redirectToPage(status int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "ui/")
		w.WriteHeader(status)
	}
}
