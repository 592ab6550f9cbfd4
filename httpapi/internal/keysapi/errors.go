package keysapi

import (
	"errors"
	"net/http"
	"strconv"

	"pando/eventhistory"
	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/internal/member/refusals"
	"pando/internal/security/auth"
	"pando/store"
)

// hintCleared follows the message of a watch's error 401 in the log, and thus in `pando status`.
func (h *Handler) hintCleared(r *http.Request) string {
	if h.QuietWatches || r.URL.Query().Has("waitTimeout") {
		return " (its keys may have changed, so the client has to read them again; --event-history keeps more events)"
	}
	return " (all keys share the event history: --quiet-watches can help, at the price that " +
		"docs/reference/api.md#watches-that-end-and-quiet-keys names, and --event-history keeps more events)"
}

// Fail sends an error in the form of the keys API, for a request that another package serves.
func (h *Handler) Fail(w http.ResponseWriter, r *http.Request, err error) { h.fail(w, r, err) }

// fail answers a request on the keys API with an error, and returns the status. It is the only
// place that turns errors into answers there (docs/dev/spec/keys.md, section 11). If the server stops or
// the client has gone away, it closes the connection instead.
func (h *Handler) fail(w http.ResponseWriter, r *http.Request, err error) int {
	var v2 *store.Error
	failure := wire.FailureOf(err)
	var cleared *eventhistory.ClearedError
	status := http.StatusInternalServerError
	if wire.IsRaw(r.URL.Path) {
		w.Header()["Cache-Control"] = noStore
	}
	switch {
	case errors.Is(err, gate.ErrNotServed):
		h.gate.NotServed(w, r)
		return http.StatusNotFound
	case errors.Is(err, auth.ErrDenied):
		v2, status = store.NewError(store.CodeUnauthorized, wire.CauseCredentials, 0), http.StatusUnauthorized
	case errors.Is(err, auth.ErrBusy):
		v2, status = store.NewError(store.CodeRaftInternal, wire.CauseTooMany, 0), http.StatusServiceUnavailable
	case errors.As(err, &v2):
		status = v2.Status()
	case errors.As(err, &cleared):
		v2 = store.NewError(store.CodeIndexCleared, cleared.Error(), cleared.Index)
		status, err = v2.Status(), v2
	case failure != nil:
		h.gate.FailOver(w, r, failure)
		v2, status = store.NewError(store.CodeRaftInternal, failure.Cause, 0), failure.Status
	case wire.MustCutConnection(err):
		panic(http.ErrAbortHandler)
	default:
		v2 = store.NewError(store.CodeRaftInternal, err.Error(), 0)
	}
	why := refusals.V2(err, status)
	if errors.Is(err, errOnlyHiddenDenied) {
		why = refusals.HiddenDenied
	}
	if v2.Code == store.CodeIndexCleared && r.URL.Query().Has("wait") {
		why.Text += h.hintCleared(r)
	}
	// The web page finds the oldest event that it can show by asking for an older one.
	if v2.Code != store.CodeIndexCleared || r.Header.Get("X-Pando-Site") == "" {
		h.gate.LogRefusal(r, why)
	}
	failed, _ := errors.AsType[*parse.OpError](err)
	h.writeError(w, r, v2, status, failed)
	return status
}

// writeError writes an error. Its index is the etcd index if the store found the error, else 0.
// There are no raft headers. failed is nil outside a transaction.
func (h *Handler) writeError(w http.ResponseWriter, r *http.Request, e *store.Error, status int, failed *parse.OpError) {
	header := w.Header()
	header["Content-Type"] = wire.TypeJSON
	header["X-Etcd-Cluster-Id"] = h.clusterID
	header["X-Etcd-Index"] = []string{wire.Decimal(e.Index)}
	size := 0
	for _, part := range e.LongCause() {
		size += len(part)
	}
	w, release := h.gate.PinValues(w, size)
	defer release()
	enc := newEncoder(w)
	defer enc.free()
	enc.head = r.Method == http.MethodHead
	enc.status = status
	enc.errorFields(e)
	if failed != nil {
		enc.raw(`,"op":` + strconv.Itoa(failed.Op))
	}
	enc.raw("}\n")
	enc.end()
}

// Refuse sends 503 in the form of the keys API, whatever was asked for.
func Refuse(w http.ResponseWriter, r *http.Request, cause string) {
	w.Header()["Content-Type"] = wire.TypeJSON
	enc := newEncoder(w)
	defer enc.free()
	enc.head = r.Method == http.MethodHead
	enc.status = http.StatusServiceUnavailable
	enc.error(store.NewError(store.CodeRaftInternal, cause, 0))
	enc.end()
}

func (h *Handler) refuseMethod(w http.ResponseWriter, r *http.Request, allowed []string) {
	h.gate.LogRefusal(r, refusals.V2(nil, http.StatusMethodNotAllowed))
	wire.NotAllowed(w, allowed)
}
