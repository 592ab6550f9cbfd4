package httpapi

import (
	"net/http"
	"slices"
	"strings"
)

// precheck reports whether a request may continue. If not, the check has sent the response.
type precheck func(w http.ResponseWriter, r *http.Request) bool

// Then is the check as middleware.
func (passes precheck) Then(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if passes(w, r) {
			next.ServeHTTP(w, r)
		}
	})
}

// only is the check that refuses other methods than those given.
func only(methods ...string) precheck {
	list := []string{strings.Join(methods, ",")}
	return func(w http.ResponseWriter, r *http.Request) bool {
		ok := slices.Contains(methods, r.Method)
		if !ok {
			notAllowed(w, list)
		}
		return ok
	}
}

// notAllowed sends 405. methods is the value of the header Allow, and may be nil.
func notAllowed(w http.ResponseWriter, methods []string) {
	if methods != nil {
		w.Header()["Allow"] = methods
	}
	http.Error(w, "Method Not Allowed", http.StatusMethodNotAllowed)
}
