package gate

import (
	"cmp"
	"errors"
	"net/http"
	"path"
	"slices"
	"strings"

	"pando/httpapi/internal/wire"
	"pando/internal/member/refusals"
	"pando/internal/monitoring/audit"
	"pando/internal/network/peer"
	"pando/internal/security/access"
	"pando/internal/security/auth"
	"pando/internal/security/traffic"
	"pando/store"
)

// ErrNotServed says that a route does not exist, because the v2 API is off.
var ErrNotServed = errors.New("404 page not found: the v2 API is off; --enable-v2 turns it on")

// FailFunc sends an error as the response to a request.
type FailFunc func(w http.ResponseWriter, r *http.Request, err error)

// OrMessage returns a handler that passes an error of serve to FailMessage.
func (g *Gate) OrMessage(serve func(w http.ResponseWriter, r *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := serve(w, r); err != nil {
			g.FailMessage(w, r, err)
		}
	}
}

// FailMessage answers a failed request outside the keys API. Errors that the client did not
// cause go to the log, and the client gets no details, as from etcd.
func (g *Gate) FailMessage(w http.ResponseWriter, r *http.Request, err error) {
	var record *auth.Error
	var refused *peer.Refusal
	failure := wire.FailureOf(err)
	status, message := http.StatusInternalServerError, "Internal Server Error"
	switch {
	case errors.Is(err, ErrNotServed):
		g.NotServed(w, r)
		return
	case errors.As(err, &refused): // by a feature that serves a route itself
		status, message = refused.Status, refused.Message
	case errors.As(err, &record):
		status, message = record.Status, record.Message
	case errors.Is(err, auth.ErrDenied):
		status, message = http.StatusUnauthorized, wire.CauseCredentials
	case errors.Is(err, auth.ErrBusy):
		status, message = http.StatusServiceUnavailable, wire.CauseTooMany
	case failure != nil && failure.Status != http.StatusInternalServerError:
		g.FailOver(w, r, failure)
		status, message = failure.Status, failure.Cause
	case failure != nil && isRepeatable(r): // etcd has no such routes, and their requests can be repeated
		status, message = http.StatusServiceUnavailable, failure.Cause
	case wire.MustCutConnection(err):
		panic(http.ErrAbortHandler)
	}
	why := refusals.V2(err, status)
	if deniesWarnings(r, err) {
		why = refusals.WarningsDenied
	}
	g.LogRefusal(r, why)
	wire.WriteMessage(w, status, message)
}

// deniesWarnings reports whether err only says that the recent warnings are for root. Any other
// user of `pando status` gets that response.
func deniesWarnings(r *http.Request, err error) bool {
	return r.URL.Path == "/v2/top" && r.URL.Query().Has("recent") &&
		errors.Is(err, auth.ErrDenied) && !errors.Is(err, auth.ErrWrongPassword)
}

func isRepeatable(r *http.Request) bool {
	return slices.ContainsFunc([]string{"/v2/access", "/v2/tokens", "/v2/certificates"}, func(route string) bool {
		return strings.HasPrefix(r.URL.Path, route)
	})
}

// probedPaths are tried by `pando status` and `pando migrate status` on any server. A line about them
// would hide a real v2 client.
var probedPaths = map[string]bool{
	"/v2/members": true, "/v2/stats/self": true, "/v2/auth/enable": true, "/v2/keys/pando-migrate-status": true,
}

// NotServed answers a request while the v2 API is off.
func (g *Gate) NotServed(w http.ResponseWriter, r *http.Request) {
	if !probedPaths[r.URL.Path] {
		g.LogRefusal(r, refusals.V2Off)
	}
	http.Error(w, ErrNotServed.Error(), http.StatusNotFound)
}

// LogRefusal logs why a request was refused, at a limited rate.
func (g *Gate) LogRefusal(r *http.Request, why refusals.Reason) {
	g.refusals.Write(g.Logger, why, func() refusals.Request {
		who := CredentialsOf(r)
		return refusals.Request{Method: r.Method, Path: r.URL.Path, From: who.From, User: cmp.Or(who.User, who.Certified)}
	})
}

// RecordRefusal records a request that has ended with an error, if that is a refusal. c is nil on
// other routes than that of keys.
func (g *Gate) RecordRefusal(r *http.Request, client *traffic.Client, c *store.Command, err error) {
	if !errors.Is(err, auth.ErrDenied) || deniesWarnings(r, err) {
		return
	}
	if g.Guard.ExplainRefusal(g.Logger, access.V2, r); g.Audit == nil {
		return
	}
	record := audit.Record{Action: r.Method, Key: r.URL.Path, User: CredentialsOf(r).User}
	if c != nil {
		record.Flags, record.Key = audit.KeyV2, path.Join("/", wire.ClientKey(c.Path))
		if c.Recursive && r.Method == http.MethodDelete {
			record.Flags |= audit.Subtree
		}
	}
	g.Audit.Refused(record, client)
}
