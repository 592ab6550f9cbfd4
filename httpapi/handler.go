package httpapi

import (
	"net/http"
	"runtime/debug"
	"time"

	"github.com/go-chi/chi/v5"
	"go.uber.org/zap"

	"pando/internal/guard/access"
	"pando/internal/guard/budget"
	"pando/internal/member/txn"
	"pando/internal/ports/ability"
	"pando/internal/ports/refusals"
	"pando/slowlog"
)

// handler serves the client port.
type handler struct {
	Options // with the defaults filled in

	server       Server
	cors         cors
	router       http.Handler
	clusterID    []string // the header's value
	bodies       allowance
	slow         *slowlog.Log
	refusals     refusals.Log
	keysAnswered func(method string, status int, took time.Duration)
}

// ServeHTTP does what comes before routing, and routes the hot path itself: chi costs as much as
// the whole rest of a GET.
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	defer h.logPanic(r)
	delete(r.Header, "Cookie") // never read; with HTTP/2 they take much more than the client has sent
	if awaitsBody(r) {
		startReadDeadline(w)
	}
	h.cors.set(w.Header(), r)
	h.setDate(w)
	if _, dropped := r.Body.(ability.DroppedBody); dropped {
		refuse(w, r, causeTooMany)
		return
	}
	if r.ProtoMajor > 1 {
		account := h.Budget.Account(r.Context())
		if account.OpenStream() != nil {
			h.fail(w, r, overBudget(w, budget.ErrStreams, causeTooMany))
			return
		}
		defer account.CloseStream()
	}
	if r.Method == http.MethodOptions {
		return // 200 without a body, for any path
	}
	if isUnclean(r.URL.Path) && r.Method != http.MethodConnect { // which need not have a path
		h.answerUnclean(w, r)
		return
	}
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodPut:
		if key, ok := keyFromPath(r.URL.Path); ok {
			h.serveKey(w, r, key)
			return
		}
	}
	h.router.ServeHTTP(w, prepareForChi(r))
}

// logPanic logs a panic with its stack and lets it go on to net/http, which closes the connection.
func (h *handler) logPanic(r *http.Request) {
	if p := recover(); p != nil {
		if p != http.ErrAbortHandler {
			h.Logger.Error("panic while serving a request", zap.String("method", r.Method), zap.Any("panic", p),
				zap.ByteString("stack", debug.Stack()))
		}
		panic(http.ErrAbortHandler)
	}
}

// userRoutes registers the routes of users, roles, tokens and certificates.
func (h *handler) userRoutes(handle register) {
	handle(enableRoute, "auth", h.orMessage(h.serveEnable), h.capable, recordMethods)
	handle(usersRoute, "auth", h.orMessage(h.serveUsers), h.capable, records(usersRoute))
	handle(usersRoute+"/*", "auth", h.orMessage(h.serveUsers), h.capable, records(usersRoute))
	handle(rolesRoute, "auth", h.orMessage(h.serveRoles), h.capable, records(rolesRoute))
	handle(rolesRoute+"/*", "auth", h.orMessage(h.serveRoles), h.capable, records(rolesRoute))
	if h.Enrollment != nil {
		for _, path := range enrollmentRoutes {
			handle(path, "auth", h.orMessage(h.serveEnrollment))
		}
	}
}

// reportRoutes registers the routes that tell what clients and members have done.
func (h *handler) reportRoutes(handle register) {
	if h.Statistics != nil {
		handle("/v2/stats/self", "stats", allow(h.serveSelfStats, http.MethodGet))
		handle("/v2/stats/leader", "stats", allow(h.serveLeaderStats, http.MethodGet))
		handle("/v2/stats/store", "stats", allow(h.serveStoreStats, http.MethodGet))
	}
	if h.Directories != nil {
		handle("/v2/stats/directories", "stats", func(w http.ResponseWriter, _ *http.Request) {
			writeJSON(w, http.StatusOK, map[string]any{"directories": h.Directories()})
		}, onlyGet)
	}
	if h.Cluster != nil {
		handle(historyRoute, "history", h.orMessage(h.serveHistory), onlyGet)
		handle(topRoute, "history", h.orMessage(h.serveTop), onlyGet, h.earlyWarnings)
	}
}

// routes registers every route behind the check of its class and cost, which package access declares.
func (h *handler) routes() http.Handler {
	mux := chi.NewMux()
	unobserved := func(path string, f http.HandlerFunc) { mux.HandleFunc(path, h.guarded(access.RouteOf(path), f, nil)) }
	handle := func(path, route string, f http.HandlerFunc, checks ...precheck) {
		checks = append(checks, unconditional)
		mux.HandleFunc(path, h.observed(route, h.guarded(access.RouteOf(path), f, checks)))
	}
	keys := func(w http.ResponseWriter, r *http.Request) {
		if key, ok := keyFromPath(r.URL.Path); ok {
			h.serveKey(w, r, key)
		}
	}
	for _, route := range []string{keysRoute, rawRoute} {
		unobserved(route, keys)
		unobserved(route+"/*", keys)
	}
	if _, ok := h.server.(txn.Transactor); ok {
		handle(txnRoute, "txn", h.serveTxn, only(http.MethodPost))
	}
	handle("/v2/members", "members", h.orMessage(h.serveMembers), membersMethods, h.countChange)
	handle("/v2/members/*", "members", h.orMessage(h.serveMembers), membersMethods, h.countChange)
	handle("/v2/machines", "machines", allow(h.serveMachines, http.MethodGet, http.MethodHead))
	h.userRoutes(handle)
	handle("/health", "health", allow(h.serveHealth, http.MethodGet))
	for root := range probes {
		handle(root, "health", allow(h.serveProbes, http.MethodGet))
		handle(root+"/*", "health", allow(h.serveProbes, http.MethodGet))
	}
	handle("/version", "version", allow(serveVersion(h.server, h.V3), http.MethodGet))
	if h.OpenV3 != nil {
		handle(sharesRoute, "shares", h.serveShares)
		handle(sharesRoute+"/*", "shares", h.serveShares)
	}
	if h.Migration != nil {
		handle(migrationRoute, "members", h.orMessage(h.serveMigration), only(http.MethodGet, http.MethodDelete))
	}
	h.reportRoutes(handle)
	if h.Backup != nil {
		handle(snapshotRoute, "snapshot", h.orMessage(h.serveSnapshot), only(http.MethodGet, http.MethodHead))
	}
	h.pastRoutes(handle)
	h.selfRoutes(handle)
	if h.Page != nil {
		handle("/ui/*", "ui", allow(h.Page.ServeHTTP, http.MethodGet, http.MethodHead))
		unobserved("/ui", redirectToPage(http.StatusMovedPermanently))
	}
	if h.Metrics != nil {
		handle("/metrics", "metrics", h.Metrics.ServeHTTP)
	}
	if h.SetLogLevel != nil {
		handle("/config/local/log", "log", allow(h.serveLogLevel, http.MethodPut))
	}
	unobserved("/openapi.yaml", allow(serveOpenAPI, http.MethodGet, http.MethodHead))
	unobserved("/debug/vars", allow(h.serveVars, http.MethodGet))
	if h.Pprof {
		unobserved(pprofPath, serveProfile)
		unobserved(pprofPath+"/*", serveProfile)
	}
	mux.NotFound(h.notFound)
	return mux
}

// register adds a route to the router, under the name by which it is counted.
type register = func(path, route string, f http.HandlerFunc, checks ...precheck)

func (h *handler) selfRoutes(handle register) {
	if h.Self != nil {
		handle(selfRoute, "self", allow(h.serveSelf, http.MethodGet, http.MethodHead))
		handle(selfRoute+"/*", "self", allow(h.serveSelf, http.MethodGet, http.MethodHead))
	}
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
