package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"pando/eventhistory"
	"pando/internal/guard/budget"
	"pando/internal/member/outcome"
	"pando/store"
)

// Clients compare these causes of errors with etcd's.
const (
	causeTooMany     = "etcdserver: too many requests"
	causeCredentials = "Insufficient credentials"
)

// failureError is v2's error 300. It is released as httpapi.Failure, which documents the fields.
type failureError struct {
	Status int
	Cause  string
}

func (f *failureError) Error() string { return f.Cause }

// memberError is a refused change of the membership. It is released as httpapi.MemberError.
type memberError struct {
	Status  int
	Message string
}

func (e *memberError) Error() string { return e.Message }

// noSuchMember returns the error for an unknown member ID.
func noSuchMember(id string) *memberError {
	return &memberError{http.StatusNotFound, "No such member: " + id}
}

// failureOf returns the Failure that err is or stands for, and nil if there is none.
func failureOf(err error) *failureError {
	e, ok := errors.AsType[*outcome.Error](err)
	if !ok {
		failure, _ := errors.AsType[*failureError](err)
		return failure
	}
	switch e.Kind {
	case outcome.InDoubt, outcome.TooFewStarted:
		return &failureError{http.StatusInternalServerError, e.Error()}
	case outcome.Unavailable, outcome.Busy, outcome.DiskFull, outcome.NotCapable:
		return &failureError{http.StatusServiceUnavailable, e.Error()}
	case outcome.TooLarge:
		return &failureError{http.StatusRequestEntityTooLarge, e.Error()}
	case outcome.Invalid:
		return &failureError{http.StatusBadRequest, e.Error()}
	case outcome.UnknownMember:
		return &failureError{http.StatusNotFound, e.Error()}
	case outcome.RemovedMember:
		return &failureError{http.StatusGone, e.Error()}
	}
	return &failureError{http.StatusConflict, e.Error()}
}

// mustCutConnection reports whether the server stops or the client has gone away.
func mustCutConnection(err error) bool {
	return errors.Is(err, outcome.ErrStopped) || errors.Is(err, context.Canceled) ||
		errors.Is(err, eventhistory.ErrStopped) || errors.Is(err, eventhistory.ErrCleared)
}

// overBudget is the failure for a refusal. Clients compare the cause, so a header names the flag.
func overBudget(w http.ResponseWriter, r *budget.Refusal, cause string) error {
	w.Header().Set("X-Pando-Limit", r.Flag)
	return &failureError{Status: http.StatusServiceUnavailable, Cause: cause}
}

// invalidField returns v2's error 209 with a formatted cause.
func invalidField(format string, args ...any) error {
	return store.NewError(store.CodeInvalidField, fmt.Sprintf(format, args...), 0)
}
