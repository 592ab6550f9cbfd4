package wire

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"pando/eventhistory"
	"pando/internal/member/outcome"
	"pando/internal/security/budget"
	"pando/store"
)

// Clients compare these causes of errors with etcd's.
const (
	CauseTooMany     = "etcdserver: too many requests"
	CauseCredentials = "Insufficient credentials"
)

// Failure is v2's error 300: a timeout or a refusal that the store had no part in. The etcd index of
// the response is 0 (docs/dev/spec/keys.md, section 11). Outside the keys API, the response has only
// the status and the cause, and the status may also be a 4xx.
type Failure struct {
	Status int    // 500 if the outcome is not known, 503 if nothing was proposed
	Cause  string // is shown to the client
}

func (f *Failure) Error() string { return f.Cause }

// FailureOf returns the Failure that err is or stands for, and nil if there is none.
func FailureOf(err error) *Failure {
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

// MustCutConnection reports whether the server stops or the client has gone away.
func MustCutConnection(err error) bool {
	return errors.Is(err, outcome.ErrStopped) || errors.Is(err, context.Canceled) ||
		errors.Is(err, eventhistory.ErrStopped) || errors.Is(err, eventhistory.ErrCleared)
}

// OverBudget is the failure for a refusal. Clients compare the cause, so a header names the flag.
func OverBudget(w http.ResponseWriter, r *budget.Refusal, cause string) error {
	w.Header().Set("X-Pando-Limit", r.Flag)
	return &Failure{Status: http.StatusServiceUnavailable, Cause: cause}
}

// InvalidField returns v2's error 209 with a formatted cause.
func InvalidField(format string, args ...any) error {
	return store.NewError(store.CodeInvalidField, fmt.Sprintf(format, args...), 0)
}
