package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"runtime/debug"
	"time"

	"github.com/go-chi/chi/v5"
	"go.uber.org/zap"

	"pando/auth"
	"pando/slowlog"
)

// handler serves the client port.
type handler struct {
	server    Server
	auth      *auth.Service
	now       func() time.Time
	log       *zap.Logger
	cors      cors
	router    http.Handler
	clusterID []string // the header's value
	limits    Limits
	bodies    budget
	watchers  budget
	backups   budget
	alarms    func() Alarms

	observer     Observer
	keysAnswered func(method string, status int, took time.Duration)
	slow         *slowlog.Log

	stats        Statistics // may be nil, as what follows
	metrics      http.Handler
	engineStatus func(context.Context) (json.RawMessage, error)
	setLogLevel  func(name string) bool

	openV3        func(context.Context) error
	backup        func() (Backup, error)
	remoteBackups bool
	self          *Self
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
	if r.Method == http.MethodOptions {
		return // 200 without a body, for any path
	}
	if isUnclean(r.URL.Path) && r.Method != http.MethodConnect { // which need not have a path
		redirectToClean(w, r)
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
			h.log.Error("panic while serving a request", zap.String("method", r.Method), zap.Any("panic", p),
				zap.ByteString("stack", debug.Stack()))
		}
		panic(http.ErrAbortHandler)
	}
}

func (h *handler) routes(o Options) http.Handler {
	mux := chi.NewMux()
	handle := func(path, route string, f http.HandlerFunc) { mux.HandleFunc(path, h.observed(route, f)) }
	keys := func(w http.ResponseWriter, r *http.Request) {
		if key, ok := keyFromPath(r.URL.Path); ok {
			h.serveKey(w, r, key)
		}
	}
	mux.HandleFunc("/v2/keys", keys)
	mux.HandleFunc("/v2/keys/*", keys)
	handle("/v2/members", "members", h.serveMembers)
	handle("/v2/members/*", "members", h.serveMembers)
	handle("/v2/machines", "machines", allow(h.serveMachines, http.MethodGet, http.MethodHead))
	handle(enableRoute, "auth", h.capable(h.serveEnable))
	handle(usersRoute, "auth", h.capable(h.serveUsers))
	handle(usersRoute+"/*", "auth", h.capable(h.serveUsers))
	handle(rolesRoute, "auth", h.capable(h.serveRoles))
	handle(rolesRoute+"/*", "auth", h.capable(h.serveRoles))
	handle("/health", "health", allow(h.serveHealth, http.MethodGet))
	for root, checks := range map[string][]probe{"/livez": h.live(), "/readyz": h.ready()} {
		handle(root, "health", allow(serveProbes(root, checks), http.MethodGet))
		handle(root+"/*", "health", allow(serveProbes(root, checks), http.MethodGet))
	}
	handle("/version", "version", allow(serveVersion(h.server, o.V3), http.MethodGet))
	if h.openV3 != nil {
		handle(sharesRoute, "shares", h.serveShares)
		handle(sharesRoute+"/*", "shares", h.serveShares)
	}
	if h.stats != nil {
		handle("/v2/stats/self", "stats", allow(h.serveSelfStats, http.MethodGet))
		handle("/v2/stats/leader", "stats", allow(h.serveLeaderStats, http.MethodGet))
		handle("/v2/stats/store", "stats", allow(h.serveStoreStats, http.MethodGet))
	}
	if o.Directories != nil {
		handle("/v2/stats/directories", "stats", allow(func(w http.ResponseWriter, r *http.Request) {
			if err := h.authorizeRoot(r); err != nil {
				h.failMessage(w, r, err)
				return
			}
			writeJSON(w, http.StatusOK, map[string]any{"directories": o.Directories()})
		}, http.MethodGet))
	}
	if h.backup != nil {
		handle(snapshotRoute, "snapshot", allow(h.serveSnapshot, http.MethodGet, http.MethodHead))
	}
	if h.self != nil {
		handle(selfRoute, "self", h.serveSelf)
		handle(selfRoute+"/*", "self", h.serveSelf)
	}
	if o.Page != nil {
		handle("/ui/*", "ui", allow(o.Page.ServeHTTP, http.MethodGet, http.MethodHead))
		mux.HandleFunc("/ui", http.RedirectHandler("/ui/", http.StatusMovedPermanently).ServeHTTP)
	}
	if h.metrics != nil {
		handle("/metrics", "metrics", h.metrics.ServeHTTP)
	}
	if h.setLogLevel != nil {
		handle("/config/local/log", "log", allow(h.serveLogLevel, http.MethodPut))
	}
	mux.HandleFunc("/debug/vars", allow(h.serveVars, http.MethodGet))
	if o.Pprof {
		routeProfiles(mux)
	}
	mux.NotFound(http.NotFound)
	return mux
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
