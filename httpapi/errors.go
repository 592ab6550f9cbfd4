package httpapi

import (
	"errors"
	"net/http"
	"strconv"

	"pando/auth"
	"pando/eventhistory"
	"pando/internal/ports/refusals"
	"pando/store"
)

// Fail sends an error in the form of the keys API, for a request that another package serves.
func (h *keysHandler) Fail(w http.ResponseWriter, r *http.Request, err error) { h.fail(w, r, err) }

// fail answers a request on the keys API with an error, and returns the status. It is the only
// place that turns errors into answers there (docs/dev/spec/keys.md, section 11). If the server stops or
// the client has gone away, it closes the connection instead.
func (h *keysHandler) fail(w http.ResponseWriter, r *http.Request, err error) int {
	var v2 *store.Error
	failure := failureOf(err)
	var cleared *eventhistory.ClearedError
	status := http.StatusInternalServerError
	if isRaw(r.URL.Path) {
		w.Header()["Cache-Control"] = noStore
	}
	switch {
	case errors.Is(err, errNotServed):
		h.gate.notServed(w, r)
		return http.StatusNotFound
	case errors.Is(err, auth.ErrDenied):
		v2, status = store.NewError(store.CodeUnauthorized, causeCredentials, 0), http.StatusUnauthorized
	case errors.Is(err, auth.ErrBusy):
		v2, status = store.NewError(store.CodeRaftInternal, causeTooMany, 0), http.StatusServiceUnavailable
	case errors.As(err, &v2):
		status = v2.Status()
	case errors.As(err, &cleared):
		v2 = store.NewError(store.CodeIndexCleared, cleared.Error(), cleared.Index)
		status, err = v2.Status(), v2
	case failure != nil:
		h.gate.failOver(w, r, failure)
		v2, status = store.NewError(store.CodeRaftInternal, failure.Cause, 0), failure.Status
	case mustCutConnection(err):
		panic(http.ErrAbortHandler)
	default:
		v2 = store.NewError(store.CodeRaftInternal, err.Error(), 0)
	}
	h.gate.logRefusal(r, refusals.V2(err, status))
	failed, _ := errors.AsType[*opError](err)
	h.writeError(w, r, v2, status, failed)
	return status
}

// writeError writes an error. Its index is the etcd index if the store found the error, else 0.
// There are no raft headers. failed is nil outside a transaction.
func (h *keysHandler) writeError(w http.ResponseWriter, r *http.Request, e *store.Error, status int, failed *opError) {
	header := w.Header()
	header["Content-Type"] = typeJSON
	header["X-Etcd-Cluster-Id"] = h.clusterID
	header["X-Etcd-Index"] = []string{decimal(e.Index)}
	size := 0
	for _, part := range e.LongCause() {
		size += len(part)
	}
	w, release := h.gate.pinValues(w, size)
	defer release()
	enc := newEncoder(w)
	defer enc.free()
	enc.head = r.Method == http.MethodHead
	enc.status = status
	enc.errorFields(e)
	if failed != nil {
		enc.raw(`,"op":` + strconv.Itoa(failed.op))
	}
	enc.raw("}\n")
	enc.end()
}

// refuse sends 503 in the form of the keys API, whatever was asked for.
func refuse(w http.ResponseWriter, r *http.Request, cause string) {
	w.Header()["Content-Type"] = typeJSON
	enc := newEncoder(w)
	defer enc.free()
	enc.head = r.Method == http.MethodHead
	enc.status = http.StatusServiceUnavailable
	enc.error(store.NewError(store.CodeRaftInternal, cause, 0))
	enc.end()
}
