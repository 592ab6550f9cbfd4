package httpapi

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"go.uber.org/zap"

	"pando/auth"
	"pando/store"
)

const rigFormType = "application/x-www-form-urlencoded"

// rig is a handler over a lone member.
type rig struct {
	*lone
	handler http.Handler
	Users   *auth.Service // set by NewRig
}

func newRig(t testing.TB, o Options) *rig {
	if o.Now == nil {
		o.Now = fixedTime
	}
	s := newLone(t, store.Options{Now: o.Now})
	if o.Auth == nil {
		o.Auth = auth.NewService(s, zap.NewNop())
		o.Auth.Cheapen()
	}
	return &rig{lone: s, handler: New(s, o), Users: o.Auth}
}

func newTxnRig(t testing.TB) *rig {
	s := newLone(t, store.Options{Now: fixedTime})
	return &rig{lone: s, handler: New(transacting{lone: s}, Options{Now: fixedTime})}
}

// newAuthRig has authentication enabled, root:rpw, and u:upw, who may read and write what begins with /u. Guests may read
// /open.
func newAuthRig(t testing.TB) *rig {
	g := newRig(t, Options{})
	for _, c := range []struct{ target, body string }{
		{"/v2/auth/users/root", `{"user":"root","password":"rpw"}`},
		{"/v2/auth/roles/r", `{"role":"r","permissions":{"kv":{"read":["/u*"],"write":["/u*"]}}}`},
		{"/v2/auth/roles/guest", `{"role":"guest","permissions":{"kv":{"read":["/open"]}}}`},
		{"/v2/auth/users/u", `{"user":"u","password":"upw","roles":["r"]}`},
		{"/v2/auth/enable", ""},
	} {
		if w := g.as("", "PUT", c.target, c.body); w.Code > 201 {
			t.Fatal(c, w.Code, w.Body)
		}
	}
	return g
}

const unauthorized = `{"errorCode":110,"message":"The request requires user authentication","cause":"Insufficient credentials","index":0}` + "\n"

// do sends one request without a socket. A form goes into the body.
func (g *rig) do(method, target, form string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, target, strings.NewReader(form))
	if form != "" {
		r.Header.Set("Content-Type", rigFormType)
	}
	w := httptest.NewRecorder()
	g.handler.ServeHTTP(w, r)
	return w
}

// as sends one request with credentials, "" for none; a body is JSON on /v2/auth and a form elsewhere.
func (g *rig) as(login, method, target, body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, target, strings.NewReader(body))
	if name, password, given := strings.Cut(login, ":"); given {
		r.SetBasicAuth(name, password)
	}
	if body != "" && !strings.HasPrefix(target, "/v2/auth") {
		r.Header.Set("Content-Type", rigFormType)
	}
	w := httptest.NewRecorder()
	g.handler.ServeHTTP(w, r)
	return w
}

// checkRefused reads an answer that has to be this v2 error.
func checkRefused(t *testing.T, resp *http.Response, status, code int, cause string) {
	t.Helper()
	body, _ := io.ReadAll(resp.Body)
	if resp.StatusCode != status || !strings.Contains(string(body), fmt.Sprintf(`"errorCode":%d,`, code)) || !strings.Contains(string(body), cause) {
		t.Errorf("%d %.200s, want %d, error %d (%s)", resp.StatusCode, body, status, code, cause)
	}
}

// heap is how many bytes are in use.
func heap() int64 {
	runtime.GC()
	runtime.GC() // what a sync.Pool had goes with the second
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
