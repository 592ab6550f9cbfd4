package ports

import (
	"io"
	"net/http"
	"slices"
)

// refuseCrossOrigin keeps pages of other sites away from h, but for the origins of --cors. Every request of the v3 API is a POST, and a
// browser sends those for any page without asking the server first.
func refuseCrossOrigin(origins []string, h http.Handler) http.Handler {
	if slices.Contains(origins, "*") {
		return h
	}
	guard := http.NewCrossOriginProtection()
	for _, origin := range origins {
		_ = guard.AddTrustedOrigin(origin) // no browser sends what it refuses
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked := r
		if r.Header["Upgrade"] != nil { // a WebSocket begins with GET, which counts as harmless
			asked = &http.Request{Method: http.MethodPost, URL: r.URL, Host: r.Host, Header: r.Header}
		}
		if guard.Check(asked) == nil {
			h.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusForbidden)
		const why = "pages of other sites may not use this server; --cors names those that may"
		_, _ = io.WriteString(w, `{"error":"`+why+`","code":7,"message":"`+why+`"}`) // the client may have left
	})
}
