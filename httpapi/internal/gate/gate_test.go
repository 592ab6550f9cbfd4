package gate_test

import (
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"go.uber.org/zap"

	"pando/httpapi"
	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/wire"
	"pando/internal/security/access"
	"pando/store"
	"pando/test/harness/apitest"
)

// Before the log has been replayed nobody knows whether authentication is enabled: nothing may be changed.
func TestNothingIsChangedBeforeTheReplay(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	g.NotReady = &wire.Failure{Status: http.StatusInternalServerError, Cause: "not yet"}
	for _, c := range []struct{ method, target string }{
		{"POST", "/v2/members"}, {"DELETE", "/v2/members/c1"}, {"PUT", "/v2/auth/enable"}, {"GET", "/v2/auth/enable"},
		{"DELETE", "/v2/auth/users/u"}, {"GET", "/v2/auth/roles"}, {"PUT", "/v2/keys/k"},
	} {
		if w := g.As("", c.method, c.target, ""); w.Code != 500 {
			t.Errorf("%s %s: %d %s", c.method, c.target, w.Code, w.Body)
		}
	}
	if len(g.Changes) != 0 {
		t.Error(g.Changes)
	}
}

// A change of users or roles is judged by what the cluster has, not by what a lagging member knows.
func TestChangeOfRecordsCatchesUp(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	put := func(want int, target, body string) {
		t.Helper()
		if w := g.As("", "PUT", "/v2/auth/"+target, body); w.Code != want {
			t.Errorf("%s %s: %d %s, want %d", target, body, w.Code, w.Body, want)
		}
	}
	const grant = `{"role":"r","grant":{"kv":{"read":["/a"]}}}`
	g.Barrier = func() { put(201, "roles/r", `{"role":"r"}`) }
	put(200, "roles/r", grant)

	put(201, "users/root", `{"user":"root","password":"rpw"}`)
	g.Barrier = func() { put(200, "enable", "") }
	put(401, "roles/r", grant) // and not that it has been granted
}

// FuzzCredentials: a header is either none, or malformed, or says what its base64 says.
func FuzzCredentials(f *testing.F) {
	for _, header := range []string{"", "Basic", "basic dTpw", "BASIC dTpwOnA=", "Basic !", "Bearer x", "Basic  dTpw", "Basic dQ==", "Basic Og==", "Basic /w=="} {
		f.Add(header)
	}
	f.Fuzz(func(t *testing.T, header string) {
		r := httptest.NewRequest("GET", "/", nil)
		r.Header["Authorization"] = []string{header}
		c := gate.CredentialsOf(r)
		text, err := base64.StdEncoding.DecodeString(header[min(len(header), len("Basic ")):])
		good := strings.HasPrefix(strings.ToLower(header), "basic ") && err == nil && strings.Contains(string(text), ":")
		switch {
		case c.From == "" || c.Anonymous != (header == "") || c.Malformed != (header != "" && !good):
			t.Errorf("%q: %+v", header, c)
		case good && c.User+":"+c.Password != string(text), !good && c.User+c.Password != "":
			t.Errorf("%q: %+v", header, c)
		}
	})
}

func TestRouteWithoutAClassOrCostIsRefused(t *testing.T) {
	s, w := apitest.NewMember(t, store.Options{}), httptest.NewRecorder()
	g := &gate.Gate{Server: s, Guard: access.New(access.Options{Member: s}), Logger: zap.NewNop()}
	g.Admit(access.Route{}, g.FailMessage)(http.NotFoundHandler()).ServeHTTP(w, httptest.NewRequest("GET", "/new", nil))
	if w.Code != 401 {
		t.Error(w.Code)
	}
	w = httptest.NewRecorder()
	g.Admit(access.Route{Read: access.Rule{Class: access.Public}}, g.FailMessage)(http.NotFoundHandler()).ServeHTTP(w, httptest.NewRequest("GET", "/new", nil))
	if w.Code != 503 {
		t.Error(w.Code)
	}
}
