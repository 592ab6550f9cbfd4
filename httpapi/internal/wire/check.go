package wire

import (
	"net/http"
	"slices"
	"strings"
)

// Check reports whether a request may continue. If not, the check has sent the response.
type Check func(w http.ResponseWriter, r *http.Request) bool

// Then is the check as middleware.
func (passes Check) Then(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if passes(w, r) {
			next.ServeHTTP(w, r)
		}
	})
}

// Only is the check that refuses other methods than those given.
func Only(methods ...string) Check {
	list := []string{strings.Join(methods, ",")}
	return func(w http.ResponseWriter, r *http.Request) bool {
		ok := slices.Contains(methods, r.Method)
		if !ok {
			NotAllowed(w, list)
		}
		return ok
	}
}

// NotAllowed sends 405. methods is the value of the header Allow, and may be nil.
func NotAllowed(w http.ResponseWriter, methods []string) {
	if methods != nil {
		w.Header()["Allow"] = methods
	}
	http.Error(w, "Method Not Allowed", http.StatusMethodNotAllowed)
}
