package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/internal/security/auth"
	"pando/internal/security/policy"
	"pando/store"
)

// Access serves /v2/access, the route of `pando auth who`, `auth export` and `auth import`.
type Access struct {
	Policy *policy.Service
	// Reach and Mappings are those of the keys API. Mappings is nil unless /v2/self is served.
	Reach    policy.ReachFunc
	Mappings func(*store.View) []policy.Mapping
	Gate     *gate.Gate
}

// Answer returns a view of the rules for a GET, and imports the body of a PUT.
func (a *Access) Answer(w http.ResponseWriter, r *http.Request) (any, error) {
	if r.Method == http.MethodPut {
		return a.importFile(w, r)
	}
	return a.show(w, r)
}

func (a *Access) show(w http.ResponseWriter, r *http.Request) (body any, err error) {
	var raw bool
	query, err := parseAccessQuery(r, map[string]*bool{"raw": &raw}, "key")
	if err != nil {
		return nil, err
	}
	if err := a.Gate.Server.ReadBarrier(r.Context()); err != nil {
		return nil, err
	}
	switch v := a.Gate.Server.View(); {
	case query.Has("key"):
		body, err = a.who(r.Context(), v, query.Get("key"))
	case raw:
		body = a.Policy.Rules()
	default:
		body = a.Policy.Export(v, a.mappings(v))
	}
	if err != nil {
		return nil, err
	}
	return body, a.Gate.AuthorizeOperator(w, r) // the rules that were read may no longer admit the client
}

func (a *Access) who(ctx context.Context, v *store.View, key string) (any, error) {
	if key == "" {
		return nil, badRequest("the key is empty")
	}
	if strings.Count(key, "/") > store.MaxElements {
		return nil, badRequest("the key is too deep")
	}
	rows, err := a.Policy.Who(ctx, v, key, a.mappings(v), a.Reach)
	return map[string]any{"key": key, "rows": rows}, err
}

func (a *Access) mappings(v *store.View) []policy.Mapping {
	if a.Mappings == nil {
		return nil
	}
	return a.Mappings(v)
}

func (a *Access) importFile(w http.ResponseWriter, r *http.Request) (any, error) {
	o := policy.ImportOptions{Caller: &policy.Caller{Login: gate.CredentialsOf(r)}, From: wire.ClientAddress(r)}
	if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		o.Caller.Certificate = r.TLS.VerifiedChains[0][0].Subject.CommonName
	}
	text, err := parse.WholeBody(w, r, policy.MaxBytes)
	if errors.Is(err, parse.ErrTooLong) {
		return nil, &auth.Error{Status: http.StatusRequestEntityTooLarge, Message: fmt.Sprintf("a file may have at most %d MiB", policy.MaxBytes>>20)}
	}
	if err != nil {
		return nil, badRequest("the body cannot be read: %v", err)
	}
	if _, err := parseAccessQuery(r, map[string]*bool{"dryRun": &o.DryRun, "prune": &o.Prune, "force": &o.Force}); err != nil {
		return nil, err
	}
	file, err := policy.ParseJSON(text)
	if err != nil {
		return nil, err
	}
	return a.Policy.Import(r.Context(), file, o)
}

// parseAccessQuery sets the flags of a request. It refuses unknown parameters, because a misspelled
// dryRun would change the rules.
func parseAccessQuery(r *http.Request, flags map[string]*bool, others ...string) (url.Values, error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, badRequest("the query cannot be read: %v", err)
	}
	for name, values := range query {
		switch {
		case len(values) > 1:
			return nil, badRequest("the parameter %q is given twice", name)
		case slices.Contains(others, name):
		case flags[name] == nil:
			return nil, badRequest("a %s has no parameter %q", r.Method, name)
		case !parse.Flag(values[0], flags[name]):
			return nil, badRequest("%s has to be true or false", name)
		}
	}
	return query, nil
}

func badRequest(format string, args ...any) error {
	return &auth.Error{Status: http.StatusBadRequest, Message: fmt.Sprintf(format, args...)}
}
