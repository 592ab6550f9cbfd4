package httpapi

import (
	"net/http"
	"runtime/debug"
	"strings"

	"go.uber.org/zap"

	"pando/httpapi/internal/keysapi"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/internal/network/httpconn"
	"pando/internal/security/access"
	"pando/internal/security/budget"
)

// handler serves the client port.
type handler struct {
	keys   *keysapi.Handler
	table  []route
	router http.Handler
	cors   wire.CORS
	budget *budget.Budget
	log    *zap.Logger
}

// ServeHTTP does what comes before routing, and routes the hot path itself: chi costs as much as
// the whole rest of a GET.
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	defer h.logPanic(r)
	delete(r.Header, "Cookie") // never read; with HTTP/2 they take much more than the client has sent
	if parse.AwaitsBody(r) {
		parse.StartReadDeadline(w)
	}
	h.cors.Set(w.Header(), r)
	h.keys.SetDate(w)
	if _, dropped := r.Body.(httpconn.DroppedBody); dropped {
		keysapi.Refuse(w, r, wire.CauseTooMany)
		return
	}
	if r.ProtoMajor > 1 {
		account := h.budget.Account(r.Context())
		if account.OpenStream() != nil {
			h.keys.Fail(w, r, wire.OverBudget(w, budget.ErrStreams, wire.CauseTooMany))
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
		if key, ok := wire.KeyFromPath(r.URL.Path); ok {
			h.keys.ServeKey(w, r, key)
			return
		}
	}
	h.router.ServeHTTP(w, prepareForChi(r))
}

// Rules returns the rules of each path, also of a route that is off. The tests of rights walk them, so
// that no new route goes untested.
func (h *handler) Rules() map[string]access.Route {
	rules := map[string]access.Route{}
	for _, r := range h.table {
		rules[r.base()] = r.rules()
	}
	return rules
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

// IsWrite reports whether a request changes keys and is not compressed. Its handler needs no
// goroutine: it holds the response, or declines the request if a password has to be checked.
func IsWrite(r *http.Request) bool {
	switch r.Method {
	case http.MethodPut, http.MethodPost, http.MethodDelete:
		return strings.HasPrefix(r.URL.Path, wire.KeysRoute) && r.Header["Content-Encoding"] == nil
	}
	return false
}

// IsPast reports whether a path is one of the routes of the past, whose answers may take long.
func IsPast(path string) bool { return strings.HasPrefix(path, "/v2/past") }
