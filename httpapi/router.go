package httpapi

import (
	"net/http"
	"strings"
	"time"

	"github.com/go-chi/chi/v5"

	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/keysapi"
	"pando/httpapi/internal/wire"
	"pando/internal/guard/access"
	"pando/internal/history/tracing"
)

// router registers routes behind the common middleware. Each route has a name under which its
// requests are counted, and may have checks of its own.
type router struct {
	mux      *chi.Mux
	gate     *gate.Gate
	keys     *keysapi.Handler
	observer Observer
	tracer   *tracing.Tracer
}

// unobserved is the name of the routes whose requests the router neither counts nor traces. It also
// leaves their conditions, such as If-Match, to their handlers.
const unobserved = ""

// handle registers one pattern.
func (rt *router) handle(pattern, name string, f http.HandlerFunc, checks ...wire.Check) {
	rt.with(pattern, name, checks).Handle(pattern, f)
}

// subtree registers a path, and all paths below it.
func (rt *router) subtree(path, name string, f http.HandlerFunc, checks ...wire.Check) {
	rt.handle(path, name, f, checks...)
	rt.handle(path+"/*", name, f, checks...)
}

// mount registers the sub-router of a collection.
func (rt *router) mount(path, name string, collection chi.Router, checks ...wire.Check) {
	rt.with(path, name, checks).Mount(path, collection)
}

// with returns the middleware of a route, in the order in which a request passes through it. As in
// etcd, a route's own checks come before the client's rights, and so run outside any sub-router.
func (rt *router) with(pattern, name string, checks []wire.Check) chi.Router {
	row := access.RouteOf(pattern)
	chain := rt.mux.With()
	if name != unobserved {
		chain.Use(rt.observe(strings.TrimSuffix(pattern, "/*"), name))
		checks = append(checks, unconditional)
	}
	chain.Use(rt.gate.Served(row).Then)
	for _, check := range checks {
		chain.Use(check.Then)
	}
	fail := rt.gate.FailMessage
	if IsPast(pattern) {
		fail = rt.keys.Fail
	}
	return chain.With(rt.gate.Admit(row, fail))
}

// observe returns the middleware that counts and traces the requests at and below a path.
func (rt *router) observe(path, name string) func(http.Handler) http.Handler {
	answered := rt.observer.Route(name)
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			began := time.Now()
			response := &wire.StatusWriter{ResponseWriter: w, Status: http.StatusOK}
			next.ServeHTTP(response, r)
			answered(r.Method, response.Status, time.Since(began))
			if rt.tracer == nil {
				return
			}
			route := path
			if r.URL.Path != path {
				route += "/*"
			}
			if span := wire.StartSpan(rt.tracer, r, route, began); span != nil {
				wire.EndSpan(span, r, route, response.Status, time.Since(began))
			}
		})
	}
}

// unconditional is the check of all routes but the keys: nothing that they change has an ETag.
func unconditional(w http.ResponseWriter, r *http.Request) bool {
	for _, name := range wire.ConditionHeaders {
		if wire.ConditionOf(r, name) != "" && !wire.IsRead(r) {
			wire.WriteMessage(w, http.StatusPreconditionFailed, name+" cannot be compared on this route")
			return false
		}
	}
	return true
}

// allow refuses other methods than those given. It does so after all middleware, whereas the check
// wire.Only comes before the client's rights and turn.
func allow(f http.HandlerFunc, methods ...string) http.HandlerFunc {
	return wire.Only(methods...).Then(f).ServeHTTP
}

// prepareForChi makes chi match the decoded path, and unknown methods. chi would answer an unknown
// method before it looks at the path, without a 404 and without the list of allowed methods. PATCH
// stands for all of them: no route has it.
func prepareForChi(r *http.Request) *http.Request {
	r.URL.RawPath = ""
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodPut, http.MethodPost, http.MethodDelete:
	default:
		r.Method = http.MethodPatch
	}
	return r
}
