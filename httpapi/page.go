package httpapi

import (
	"net/http"
	"strings"
	"sync"

	"pando/docs"
	"pando/httpapi/internal/wire"
)

// notFoundOrPage answers as etcd does, except that it leads a browser from / to the web page.
func notFoundOrPage(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/" && wire.IsRead(r) && isFromBrowser(r) {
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

// openAPI is read once, so that all responses share one copy. The file is built in.
var openAPI = sync.OnceValue(func() []byte {
	text, _ := docs.Files.ReadFile("openapi.yaml")
	return text
})

func serveOpenAPI(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/yaml")
	_, _ = w.Write(openAPI()) // the client may have left
}
