package httpapi

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strconv"

	"pando/auth"
	"pando/eventhistory"
	"pando/internal/cluster/peer"
	"pando/internal/member/outcome"
	"pando/internal/ports/refusals"
	"pando/store"
)

// fail answers a request on the keys API with an error, and returns the status. It is the only
// place that turns errors into answers there (docs/dev/spec/keys.md, section 11). If the server stops or
// the client has gone away, it closes the connection instead.
func (h *handler) fail(w http.ResponseWriter, r *http.Request, err error) int {
	var v2 *store.Error
	failure := failureOf(err)
	var cleared *eventhistory.ClearedError
	status := http.StatusInternalServerError
	if isRaw(r.URL.Path) {
		w.Header()["Cache-Control"] = noStore
	}
	switch {
	case errors.Is(err, errNotServed):
		h.notServed(w, r)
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
		h.failOver(w, r, failure)
		v2, status = store.NewError(store.CodeRaftInternal, failure.Cause, 0), failure.Status
	case mustCutConnection(err):
		panic(http.ErrAbortHandler)
	default:
		v2 = store.NewError(store.CodeRaftInternal, err.Error(), 0)
	}
	h.logRefusal(r, refusals.V2(err, status))
	failed, _ := errors.AsType[*opError](err)
	h.writeError(w, r, v2, status, failed)
	return status
}

// failureOf returns the Failure that err is or stands for, and nil if there is none.
func failureOf(err error) *Failure {
	e, ok := errors.AsType[*outcome.Error](err)
	if !ok {
		failure, _ := errors.AsType[*Failure](err)
		return failure
	}
	switch e.Kind {
	case outcome.InDoubt, outcome.TooFewStarted:
		return &Failure{http.StatusInternalServerError, e.Error()}
	case outcome.Unavailable, outcome.Busy, outcome.DiskFull, outcome.NotCapable:
		return &Failure{http.StatusServiceUnavailable, e.Error()}
	case outcome.TooLarge:
		return &Failure{http.StatusRequestEntityTooLarge, e.Error()}
	case outcome.Invalid:
		return &Failure{http.StatusBadRequest, e.Error()}
	case outcome.UnknownMember:
		return &Failure{http.StatusNotFound, e.Error()}
	case outcome.RemovedMember:
		return &Failure{http.StatusGone, e.Error()}
	}
	return &Failure{http.StatusConflict, e.Error()}
}

// mustCutConnection reports whether the server stops or the client has gone away.
func mustCutConnection(err error) bool {
	return errors.Is(err, ErrStopped) || errors.Is(err, context.Canceled) ||
		errors.Is(err, eventhistory.ErrStopped) || errors.Is(err, eventhistory.ErrCleared)
}

// failMessage answers a failed request for members, users or roles. Errors that the client did not
// cause go to the log, and the client gets no details, as from etcd.
func (h *handler) failMessage(w http.ResponseWriter, r *http.Request, err error) {
	var change *MemberError
	var record *auth.Error
	var refused *peer.Refusal
	failure := failureOf(err)
	status, message := http.StatusInternalServerError, "Internal Server Error"
	switch {
	case errors.Is(err, errNotServed):
		h.notServed(w, r)
		return
	case errors.As(err, &change):
		status, message = change.Status, change.Message
	case errors.As(err, &refused): // by a feature that serves a route itself
		status, message = refused.Status, refused.Message
	case errors.As(err, &record):
		status, message = record.Status, record.Message
	case errors.Is(err, auth.ErrDenied):
		status, message = http.StatusUnauthorized, causeCredentials
	case errors.Is(err, auth.ErrBusy):
		status, message = http.StatusServiceUnavailable, causeTooMany
	case failure != nil && failure.Status != http.StatusInternalServerError:
		h.failOver(w, r, failure)
		status, message = failure.Status, failure.Cause
	case failure != nil && isEnrollment(r): // etcd has no such routes, and their requests can be repeated
		status, message = http.StatusServiceUnavailable, failure.Cause
	case mustCutConnection(err):
		panic(http.ErrAbortHandler)
	}
	h.logRefusal(r, refusals.V2(err, status))
	writeMessage(w, status, message)
}

// notServed answers a request while the v2 API is off.
func (h *handler) notServed(w http.ResponseWriter, r *http.Request) {
	h.logRefusal(r, refusals.V2Off)
	http.Error(w, errNotServed.Error(), http.StatusNotFound)
}

func (h *handler) logRefusal(r *http.Request, why refusals.Reason) {
	h.refusals.Write(h.Logger, why, func() refusals.Request {
		who := credentialsOf(r)
		return refusals.Request{Method: r.Method, Path: r.URL.Path, From: who.From, User: cmp.Or(who.User, who.Certified)}
	})
}

// writeError writes an error. Its index is the etcd index if the store found the error, else 0.
// There are no raft headers. failed is nil outside a transaction.
func (h *handler) writeError(w http.ResponseWriter, r *http.Request, e *store.Error, status int, failed *opError) {
	header := w.Header()
	header["Content-Type"] = typeJSON
	header["X-Etcd-Cluster-Id"] = h.clusterID
	header["X-Etcd-Index"] = []string{decimal(e.Index)}
	size := 0
	for _, part := range e.LongCause() {
		size += len(part)
	}
	w, release := h.pinValues(w, size)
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
