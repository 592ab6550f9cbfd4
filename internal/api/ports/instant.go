package ports

import (
	"net/http"
	"strings"

	"pando/internal/wait"
)

// instantReads tells package httpserver which GETs are likely to be answered at once.
type instantReads struct {
	http.Handler
	opened <-chan struct{} // closed when keys are served
}

// Instant only glances at the query. The handler declines a watch or a quorum read in another spelling.
func (h instantReads) Instant(r *http.Request) bool {
	query := r.URL.RawQuery
	forKey := strings.HasPrefix(r.URL.Path, "/v2/keys/") || strings.HasPrefix(r.URL.Path, "/v2/raw/")
	return r.ContentLength == 0 && forKey && wait.Closed(h.opened) &&
		!strings.Contains(query, "wait") && !strings.Contains(query, "quorum=true")
}
