package v3conn

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/client"
	"pando/internal/network/endpoint"
)

// failure says why an endpoint has not carried out a call, or may not have.
type failure struct {
	url   string
	cause error
	final bool // a write may have arrived, so no other endpoint is asked
}

func (f *failure) Error() string { return f.url + ": " + f.cause.Error() }
func (f *failure) Unwrap() error { return f.cause }

// errNoAnswer is part of the failure of an endpoint that was too slow.
var errNoAnswer = errors.New("no answer in time")

func noAnswer(timeout time.Duration) error { return fmt.Errorf("%w (%s)", errNoAnswer, timeout) }

// refusal is a gRPC status.
type refusal struct {
	code    codes.Code
	message string
	key     string // as in client.Error
	verdict endpoint.Verdict
}

// fromStatus judges a gRPC error. read and served are as in endpoint.Response.
func fromStatus(err error, read, served bool) *refusal {
	s := status.Convert(err)
	r := &refusal{code: s.Code(), message: s.Message(), verdict: endpoint.Declined}
	if r.message != status.Convert(rpctypes.ErrGRPCNotSupportedForLearner).Message() {
		r.verdict = endpoint.VerdictOf(endpoint.Response{Status: r.httpStatus(), Read: read, Served: served})
	}
	return r
}

// httpStatus returns the status that a gateway has sent, or the v2 API's status for a member's error.
func (r *refusal) httpStatus() (sent int) {
	_, _ = fmt.Sscanf(r.message, "unexpected HTTP status code received from server: %d", &sent) // gRPC keeps only this text
	switch {
	case sent >= http.StatusMultipleChoices:
		return sent
	case sent != 0, r.code == codes.Unimplemented && r.message == "": // a member always gives a reason
		return http.StatusNotFound
	case r.Is(rpctypes.ErrNotCapable):
	case r.code == codes.Unavailable, r.code == codes.DeadlineExceeded, r.code == codes.Canceled, r.code == codes.Internal:
		return http.StatusInternalServerError
	}
	return http.StatusBadRequest
}

func (r *refusal) Error() string {
	switch {
	case r.message == rpctypes.ErrUserEmpty.Error():
		return r.message + ": the v3 API asks for --username"
	case r.code == codes.Unavailable && strings.Contains(r.message, "HTTP/1.1 header"):
		return "the answer is not gRPC: the server has no v3 API, or a proxy passes only HTTP/1, " +
			"or the member waits for its disk or a repair"
	}
	return r.message
}

// Is matches the errors of package rpctypes. Pando may add a reason to their text.
func (r *refusal) Is(target error) bool {
	known, ok := target.(rpctypes.EtcdError)
	return ok && strings.HasPrefix(r.message, known.Error())
}

// Unwrap gives the refusal the form of package client, where a status from 500 on may pass.
func (r *refusal) Unwrap() error {
	e := &client.Error{Message: r.message, Status: http.StatusBadRequest, Key: r.key}
	if r.verdict != endpoint.Refused || r.Is(rpctypes.ErrTooManyRequests) {
		e.Status = http.StatusServiceUnavailable
	}
	return e
}

// lacksRoom reports whether a member has refused a write because its database or its log is full.
func lacksRoom(err error) bool {
	r, ok := errors.AsType[*refusal](err)
	return ok && (r.Is(rpctypes.ErrNoSpace) || strings.Contains(r.message, "writes are refused"))
}

// StreamError is an error of a stream in the form that calls have.
func StreamError(err error) error {
	if _, ok := status.FromError(err); !ok {
		return err
	}
	return fromStatus(err, true, true)
}

// Unavailable reports whether no endpoint has answered.
func Unavailable(err error) bool {
	_, ok := errors.AsType[*client.UnavailableError](err)
	return ok
}

// TooLarge reports whether a smaller request, or one for a smaller answer, may succeed.
func TooLarge(err error) bool {
	r, ok := errors.AsType[*refusal](err)
	return ok && !lacksRoom(r) &&
		(r.code == codes.ResourceExhausted || r.Is(rpctypes.ErrRequestTooLarge) || r.Is(rpctypes.ErrTooManyOps))
}

// TimedOut reports whether an endpoint was too slow.
func TimedOut(err error) bool { return errors.Is(err, errNoAnswer) }
