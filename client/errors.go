package client

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"pando/internal/network/endpoint"
)

// The codes of the errors that programs react to.
const (
	CodeKeyNotFound  = 100
	CodeTestFailed   = 101
	CodeNotFile      = 102
	CodeNotDir       = 104
	CodeNodeExists   = 105
	CodeNotEmpty     = 108
	CodeUnauthorized = 110
	CodeCleared      = 401 // the history does not reach back to the index that a watch asked for
)

// ErrUnknownOutcome is part of the error of a write that was sent and not answered: it may have been
// carried out, or may still be. An *Error matches it too, unless the response proves that nothing was
// written. The outcome is also unknown after an error of the write's context.
var ErrUnknownOutcome = endpoint.ErrInDoubt

// Error is a response other than success, from a member or from a gateway in front of the member.
// A key or a name that the client refuses to send gives an Error with the status 400.
type Error struct {
	Code    int    `json:"errorCode"` // 0 for members, users and roles
	Message string `json:"message"`
	Cause   string `json:"cause"`
	Index   uint64 `json:"index"`
	Status  int    `json:"-"` // of HTTP
	// Key is the key that a request lacked the permission for, if that is known.
	Key string `json:"-"`

	unproven   bool // the verdict is unknown, whatever the status suggests
	inDoubt    bool // besides, the request was a write
	fromMember bool // the response had one of a member's marks
}

// refuse returns the error of a request that is not sent.
func refuse(why string) error { return &Error{Message: why, Status: http.StatusBadRequest} }

// Is matches ErrUnknownOutcome if the request was a write that may have been carried out.
func (e *Error) Is(target error) bool { return e.inDoubt && target == ErrUnknownOutcome }

// IsRefusal reports whether a request has changed nothing, and would be refused again. Examples are a
// failed comparison, a wrong password and a wrong URL. An outage or a rate limit is no refusal.
func IsRefusal(err error) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok || e.unproven || errors.As(err, new(*UnavailableError)) {
		return false
	}
	return endpoint.VerdictOf(endpoint.Response{Status: e.Status, Read: true}) == endpoint.Refused
}

// IsFromMember reports whether an error has the response of a member or a proxy, rather than a gateway's.
func IsFromMember(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.fromMember
}

// Error has the form that etcd's own client gives it.
func (e *Error) Error() string {
	if e.Code == 0 {
		return e.Message
	}
	return fmt.Sprintf("%d: %s (%s) [%d]", e.Code, e.Message, e.Cause, e.Index)
}

// IsCode reports whether err is an *Error with that code.
func IsCode(err error, code int) bool {
	var e *Error
	return errors.As(err, &e) && e.Code == code
}

// isMissing reports whether a member has said that a key does not exist, or that a directory above it is a key.
func isMissing(err error) bool { return IsCode(err, CodeKeyNotFound) || IsCode(err, CodeNotDir) }

// UnavailableError says why each of the endpoints gave no answer.
type UnavailableError struct{ Failures []error }

// Error begins as that of etcd's own client.
func (e *UnavailableError) Error() string {
	var b strings.Builder
	b.WriteString("client: etcd cluster is unavailable or misconfigured")
	for i, err := range e.Failures {
		fmt.Fprintf(&b, "; error #%d: %v", i, err)
	}
	return b.String()
}

// Unwrap returns the failures.
func (e *UnavailableError) Unwrap() []error { return e.Failures }

// readError makes an error of an answer that refuses, and closes it.
func readError(r *reply) error {
	err := readRefusal(r)
	if r.verdict == endpoint.Unknown {
		return r.inDoubt(err)
	}
	return err
}

// inDoubt marks an error after which the outcome is unknown, if the request was a write.
func (r *reply) inDoubt(err error) error {
	if err == nil || !r.wrote {
		return err
	}
	return endpoint.MarkInDoubtIfTracked(r.Request.Context(), err)
}

func readRefusal(r *reply) error {
	defer r.Close()
	body, err := io.ReadAll(io.LimitReader(r.Body, maxErrorBytes))
	if err != nil {
		return err
	}
	r.refusal = body
	e := &Error{}
	if json.Unmarshal(body, e) != nil || e.Message == "" {
		e = &Error{Message: strings.TrimSpace(string(body))}
	}
	if r.isWebPage() {
		e.Message = r.fromStranger("a web page").Error()
	}
	if to, err := r.Location(); err == nil && r.StatusCode < http.StatusBadRequest {
		e.Message = fmt.Sprintf("the request cannot follow the redirect (%d) to %s", r.StatusCode, to.Redacted())
	}
	if e.Message == "" {
		e.Message = fmt.Sprintf("unexpected status code %d", r.StatusCode)
	}
	e.Status, e.unproven = r.StatusCode, r.verdict == endpoint.Unknown
	e.fromMember = endpoint.Response{Header: r.Header, Body: string(body)}.FromMember()
	e.inDoubt = e.unproven && r.wrote
	if e.Code == CodeUnauthorized {
		e.Key = keyInPath(r.Request.URL.Path)
	}
	var failed struct{ Op *int }
	if json.Unmarshal(body, &failed) == nil && failed.Op != nil {
		return &OpError{*failed.Op, e}
	}
	return e
}

// succeeded reports whether the status is one of success.
func succeeded(status int) bool {
	return status >= http.StatusOK && status < http.StatusMultipleChoices
}
