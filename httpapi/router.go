package httpapi

import (
	"net/http"
	"strings"
	"time"

	"github.com/go-chi/chi/v5"

	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/keysapi"
	"pando/httpapi/internal/wire"
	"pando/internal/monitoring/tracing"
	"pando/internal/security/access"
)

// route is a row of the table in routes.go.
type route struct {
	path    string
	subtree bool // the handler also gets all paths below
	// name labels the route's metrics. Without a name, the router neither counts nor traces requests,
	// and leaves their conditions, such as If-Match, to the handler.
	name string

	handler    http.HandlerFunc
	collection chi.Router   // a sub-router, in place of a handler
	checks     []wire.Check // run before the client's rights are checked
	off        bool         // this server lacks the feature

	class        access.Class // who may use the route; without a class, nobody may
	publicReads  bool         // the class does not apply to GET and HEAD
	read, change access.Cost  // of GET and HEAD, and of all other methods
	served       access.Served
}

// base is the route's path without a wildcard.
func (r route) base() string { return strings.TrimSuffix(r.path, "/*") }

func (r route) rules() access.Route {
	rules := access.Route{
		Read:   access.Rule{Class: r.class, Cost: r.read},
		Change: access.Rule{Class: r.class, Cost: r.change},
		Served: r.served,
	}
	if r.publicReads {
		rules.Read.Class = access.Public
	}
	return rules
}

// router serves routes behind the common middleware.
type router struct {
	mux      *chi.Mux
	gate     *gate.Gate
	keys     *keysapi.Handler
	observer Observer
	tracer   *tracing.Tracer
}

func newRouter(table []route, o Options, g *gate.Gate, keys *keysapi.Handler) http.Handler {
	rt := &router{mux: chi.NewMux(), gate: g, keys: keys, observer: o.Observer, tracer: o.Tracer}
	for _, r := range table {
		if !r.off {
			rt.register(r)
		}
	}
	if o.Page != nil {
		rt.mux.NotFound(notFoundOrPage)
	}
	return rt.mux
}

func (rt *router) register(r route) {
	chain := rt.middleware(r)
	if r.collection != nil {
		chain.Mount(r.path, r.collection)
		return
	}
	chain.Handle(r.path, r.handler)
	if r.subtree {
		chain.Handle(r.path+"/*", r.handler)
	}
}

// middleware returns the middleware of a route, in the order in which a request passes through it. As
// in etcd, a route's own checks come before the client's rights, and so run outside any sub-router.
func (rt *router) middleware(r route) chi.Router {
	chain, checks := rt.mux.With(), r.checks
	if r.name != "" {
		chain.Use(rt.observe(r.base(), r.name))
		checks = append(checks, unconditional)
	}
	chain.Use(rt.gate.Served(r.rules()).Then)
	for _, check := range checks {
		chain.Use(check.Then)
	}
	fail := rt.gate.FailMessage
	if IsPast(r.path) {
		fail = rt.keys.Fail
	}
	return chain.With(rt.gate.Admit(r.rules(), fail))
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

// only returns the checks that refuse other methods than those given, before the client's rights and turn.
func only(methods ...string) []wire.Check { return []wire.Check{wire.Only(methods...)} }

// allow refuses other methods than those given, after the client's rights and turn.
func allow(f http.HandlerFunc, methods ...string) http.HandlerFunc {
	return wire.Only(methods...).Then(f).ServeHTTP
}

// optional returns the function of a handler that is nil while its route is off.
func optional(h http.Handler) http.HandlerFunc {
	if h == nil {
		return nil
	}
	return h.ServeHTTP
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
