package apitest

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"

	"pando/httpapi"
	"pando/internal/member/health"
	"pando/internal/security/access"
	"pando/internal/security/auth"
	"pando/internal/security/budget"
	"pando/store"
	"pando/test/harness/server"
)

const formType = "application/x-www-form-urlencoded"

// Rig is a handler over a lone member.
type Rig struct {
	*Member
	Handler http.Handler
	Users   *auth.Service // set by NewRig
}

// NewRig returns a client port over a new Member. By default, its clock stands still. The test fails
// unless every request has given back its part of the budget when the connections have closed.
func NewRig(t testing.TB, o httpapi.Options) *Rig {
	if o.Now == nil {
		o.Now = Now
	}
	s := NewMember(t, store.Options{Now: o.Now})
	if o.Auth == nil {
		o.Auth = auth.NewService(s, zap.NewNop())
		o.Auth.Cheapen()
	}
	if o.Budget == nil {
		o.Budget = budget.New(budget.Options{Watchers: o.Limits.Watchers})
	}
	t.Cleanup(func() {
		server.Eventually(t, "an empty budget", func() error {
			if used := o.Budget.Usage().Used; used != (budget.Amounts{}) {
				return fmt.Errorf("requests have kept %+v", used)
			}
			return nil
		})
	})
	return &Rig{Member: s, Handler: NewHandler(s, o), Users: o.Auth}
}

// NewHandler is httpapi.New for a test that gives only the options that it is about.
func NewHandler(s httpapi.Server, o httpapi.Options) http.Handler {
	o.Logger = cmp.Or(o.Logger, zap.NewNop())
	o.Limits = cmp.Or(o.Limits, httpapi.DefaultLimits())
	if o.AwaitTurn == nil {
		o.AwaitTurn = func(context.Context, int64) func() { return func() {} }
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Alarms == nil {
		o.Alarms = func() health.Alarms { return health.Alarms{} }
	}
	if o.EngineStatus == nil {
		o.EngineStatus = func(context.Context) (json.RawMessage, error) { return nil, nil }
	}
	if o.Auth == nil {
		o.Auth = auth.NewService(s, o.Logger)
	}
	if o.Guard == nil {
		o.Guard = access.New(access.Options{Member: s, V2: o.Auth})
		o.Guard.SetCaughtUp()
	}
	if o.Budget == nil {
		o.Budget = budget.New(budget.Options{Logger: o.Logger})
	}
	return httpapi.New(s, o)
}

// NewAuthRig has authentication enabled, root:rpw, and u:upw, who may read and write what begins with /u. Guests may read
// /open.
func NewAuthRig(t testing.TB) *Rig {
	g := NewRig(t, httpapi.Options{})
	for _, c := range []struct{ target, body string }{
		{"/v2/auth/users/root", `{"user":"root","password":"rpw"}`},
		{"/v2/auth/roles/r", `{"role":"r","permissions":{"kv":{"read":["/u*"],"write":["/u*"]}}}`},
		{"/v2/auth/roles/guest", `{"role":"guest","permissions":{"kv":{"read":["/open"]}}}`},
		{"/v2/auth/users/u", `{"user":"u","password":"upw","roles":["r"]}`},
		{"/v2/auth/enable", ""},
	} {
		if w := g.As("", "PUT", c.target, c.body); w.Code > 201 {
			t.Fatal(c, w.Code, w.Body)
		}
	}
	return g
}

// Unauthorized is the response of the keys API to a client without the right.
const Unauthorized = `{"errorCode":110,"message":"The request requires user authentication","cause":"Insufficient credentials","index":0}` + "\n"

// Request sends one request without a socket. A form goes into the body.
func (g *Rig) Request(method, target, form string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, target, strings.NewReader(form))
	if form != "" {
		r.Header.Set("Content-Type", formType)
	}
	w := httptest.NewRecorder()
	g.Handler.ServeHTTP(w, r)
	return w
}

// As sends one request with credentials, "" for none; a body is JSON on /v2/auth and a form elsewhere.
func (g *Rig) As(login, method, target, body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, target, strings.NewReader(body))
	if name, password, given := strings.Cut(login, ":"); given {
		r.SetBasicAuth(name, password)
	}
	if body != "" && !strings.HasPrefix(target, "/v2/auth") {
		r.Header.Set("Content-Type", formType)
	}
	w := httptest.NewRecorder()
	g.Handler.ServeHTTP(w, r)
	return w
}

// CheckRefused reads an answer that has to be this v2 error.
func CheckRefused(t *testing.T, resp *http.Response, status, code int, cause string) {
	t.Helper()
	body, _ := io.ReadAll(resp.Body)
	if resp.StatusCode != status || !strings.Contains(string(body), fmt.Sprintf(`"errorCode":%d,`, code)) || !strings.Contains(string(body), cause) {
		t.Errorf("%d %.200s, want %d, error %d (%s)", resp.StatusCode, body, status, code, cause)
	}
}

// Heap is how many bytes are in use.
func Heap() int64 {
	runtime.GC()
	runtime.GC() // what a sync.Pool had goes with the second
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// Routes returns the rules of every route of the client port, by path.
func Routes(t testing.TB) map[string]access.Route {
	type table interface {
		Rules() map[string]access.Route
	}
	return NewHandler(NewMember(t, store.Options{}), httpapi.Options{}).(table).Rules()
}
