package httpapi

import (
	"cmp"
	"errors"
	"net/http"
	"path"
	"strings"

	"pando/auth"
	"pando/internal/cluster/peer"
	"pando/internal/guard/access"
	"pando/internal/history/audit"
	"pando/internal/history/traffic"
	"pando/internal/ports/refusals"
	"pando/store"
)

// errNotServed says that a route does not exist, because the v2 API is off.
var errNotServed = errors.New("404 page not found: the v2 API is off; --enable-v2 turns it on")

// FailFunc sends an error as the response to a request.
type FailFunc func(w http.ResponseWriter, r *http.Request, err error)

// orMessage returns a handler that passes an error of serve to failMessage.
func (g *Gate) orMessage(serve func(w http.ResponseWriter, r *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := serve(w, r); err != nil {
			g.failMessage(w, r, err)
		}
	}
}

// failMessage answers a failed request outside the keys API. Errors that the client did not
// cause go to the log, and the client gets no details, as from etcd.
func (g *Gate) failMessage(w http.ResponseWriter, r *http.Request, err error) {
	var change *memberError
	var record *auth.Error
	var refused *peer.Refusal
	failure := failureOf(err)
	status, message := http.StatusInternalServerError, "Internal Server Error"
	switch {
	case errors.Is(err, errNotServed):
		g.notServed(w, r)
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
		g.failOver(w, r, failure)
		status, message = failure.Status, failure.Cause
	case failure != nil && isEnrollment(r): // etcd has no such routes, and their requests can be repeated
		status, message = http.StatusServiceUnavailable, failure.Cause
	case mustCutConnection(err):
		panic(http.ErrAbortHandler)
	}
	g.logRefusal(r, refusals.V2(err, status))
	writeMessage(w, status, message)
}

func isEnrollment(r *http.Request) bool {
	return strings.HasPrefix(r.URL.Path, "/v2/tokens") || strings.HasPrefix(r.URL.Path, "/v2/certificates")
}

// notServed answers a request while the v2 API is off.
func (g *Gate) notServed(w http.ResponseWriter, r *http.Request) {
	g.logRefusal(r, refusals.V2Off)
	http.Error(w, errNotServed.Error(), http.StatusNotFound)
}

// logRefusal logs why a request was refused, at a limited rate.
func (g *Gate) logRefusal(r *http.Request, why refusals.Reason) {
	g.refusals.Write(g.Logger, why, func() refusals.Request {
		who := credentialsOf(r)
		return refusals.Request{Method: r.Method, Path: r.URL.Path, From: who.From, User: cmp.Or(who.User, who.Certified)}
	})
}

// recordRefusal records a request that has ended with an error, if that is a refusal. c is nil on
// other routes than that of keys.
func (g *Gate) recordRefusal(r *http.Request, client *traffic.Client, c *store.Command, err error) {
	if !errors.Is(err, auth.ErrDenied) {
		return
	}
	if g.Guard.ExplainRefusal(g.Logger, access.V2, r); g.Audit == nil {
		return
	}
	record := audit.Record{Action: r.Method, Key: r.URL.Path, User: credentialsOf(r).User}
	if c != nil {
		record.Flags, record.Key = audit.KeyV2, path.Join("/", clientKey(c.Path))
		if c.Recursive && r.Method == http.MethodDelete {
			record.Flags |= audit.Subtree
		}
	}
	g.Audit.Refused(record, client)
}
