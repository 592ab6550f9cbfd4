package keysapi_test

import (
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"pando/httpapi"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/internal/member/outcome"
	"pando/internal/security/access"
	"pando/raft"
	"pando/store"
	"pando/test/harness/apitest"
)

// holder is a response that can be held, as those of package httpserver.
type holder struct {
	*httptest.ResponseRecorder
	inPoller bool
	declined bool
	waits    bool
	woken    chan struct{}
	held     func(http.ResponseWriter) bool
}

func (w *holder) OnlyWrites() bool                          { return true }
func (w *holder) MayWait() bool                             { return !w.inPoller }
func (w *holder) Decline()                                  { w.declined = true }
func (w *holder) WillWait()                                 { w.waits = true }
func (w *holder) Waker() func()                             { return func() { w.woken <- struct{}{} } }
func (w *holder) Hold(write func(http.ResponseWriter) bool) { w.held = write }

// TestHeldWrites: a write among many, whose response is held, gets the answer that it gets alone.
func TestHeldWrites(t *testing.T) {
	requests := []struct{ method, target, form string }{
		{"PUT", "/v2/keys/a", "value=1"},
		{"PUT", "/v2/keys/a", "value=2&ttl=5"},
		{"PUT", "/v2/keys/a?prevValue=2", "value=3"},
		{"PUT", "/v2/keys/a?prevValue=2", "value=4"},
		{"PUT", "/v2/keys/a/b", "value=1"},
		{"PUT", "/v2/keys/d?dir=true", ""},
		{"PUT", "/v2/keys/d?dir=true", ""},
		{"PUT", "/v2/keys/e?prevExist=true", "value=1"},
		{"PUT", "/v2/keys/e?ttl=x", "value=1"},
		{"PUT", "/v2/keys/e", "{}"},
		{"POST", "/v2/keys/d", "value=1"},
		{"DELETE", "/v2/keys/d", ""},
		{"DELETE", "/v2/keys/d?recursive=true", ""},
		{"DELETE", "/v2/keys/nothing", ""},
	}
	alone, crowd := apitest.NewRig(t, httpapi.Options{}), apitest.NewRig(t, httpapi.Options{})
	crowd.IsCrowded = true
	for i, r := range requests {
		want, got := alone.Request(r.method, r.target, r.form), doHeld(t, crowd, r.method, r.target, r.form, i%2 == 0)
		if got.Code != want.Code || got.Body.String() != want.Body.String() || !maps.EqualFunc(got.Header(), want.Header(), equalValues) {
			t.Errorf("%s %s: %d %v %s, alone %d %v %s", r.method, r.target, got.Code, got.Header(), got.Body, want.Code, want.Header(), want.Body)
		}
	}
}

func equalValues(a, b []string) bool { return strings.Join(a, "\n") == strings.Join(b, "\n") }

// doHeld is Rig.Request with a response that can be held.
func doHeld(t *testing.T, g *apitest.Rig, method, target, form string, inPoller bool) *httptest.ResponseRecorder {
	t.Helper()
	r := httptest.NewRequest(method, target, strings.NewReader(form))
	if form != "" {
		r.Header.Set("Content-Type", parse.FormType)
	}
	w := &holder{ResponseRecorder: httptest.NewRecorder(), inPoller: inPoller, woken: make(chan struct{}, 1)}
	g.Handler.ServeHTTP(w, r)
	if w.held == nil {
		if w.Code != http.StatusBadRequest {
			t.Errorf("%s %s: status %d without being held", method, target, w.Code)
		}
		return w.ResponseRecorder
	}
	select {
	case <-w.woken:
	case <-time.After(time.Minute):
		t.Fatalf("%s %s: it is never woken", method, target)
	}
	if !w.held(w) {
		t.Errorf("%s %s: it is woken, and has no answer", method, target)
	}
	return w.ResponseRecorder
}

// undecided is a Server whose test gives the outcome of a write.
type undecided struct {
	*apitest.Member
	then func(store.Result, raft.Timing, error)
}

func (s *undecided) WriteThen(_ store.Command, _ *access.Admission, then func(store.Result, raft.Timing, error)) error {
	s.then = then
	return nil
}

// putInPoller calls a handler that may not wait. login is "name:password", or "" for none.
func putInPoller(h http.Handler, login, key string) *holder {
	r := httptest.NewRequest("PUT", wire.KeysRoute+key+"?value=1", nil)
	if name, password, given := strings.Cut(login, ":"); given {
		r.SetBasicAuth(name, password)
	}
	w := &holder{ResponseRecorder: httptest.NewRecorder(), inPoller: true, woken: make(chan struct{}, 1)}
	h.ServeHTTP(w, r)
	return w
}

// TestHeldWriteIsWokenEarly: nothing is written before the log has answered, and nothing of the
// write before.
func TestHeldWriteIsWokenEarly(t *testing.T) {
	s := &undecided{Member: apitest.NewMember(t, store.Options{})}
	h := apitest.NewHandler(s, httpapi.Options{})
	for _, cause := range []string{"too late", "too many"} {
		w := putInPoller(h, "", "/a")
		if w.held(w) || w.Body.Len() > 0 {
			t.Fatal("it answers without an outcome")
		}
		s.then(store.Result{}, raft.Timing{}, &wire.Failure{Status: http.StatusServiceUnavailable, Cause: cause})
		if !w.held(w) || w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), cause) {
			t.Errorf("%d %s", w.Code, w.Body)
		}
	}
	w := putInPoller(h, "", "/a")
	s.then(store.Result{}, raft.Timing{}, outcome.ErrStopped)
	defer func() {
		if p := recover(); p == nil || !errors.Is(p.(error), http.ErrAbortHandler) {
			t.Errorf("a server that stops cuts the connection, and this panics with %v", p)
		}
	}()
	w.held(w)
}

// TestASlowHeldWriteAnnouncesItsLogLine: a log that blocks must not hold up other responses.
func TestASlowHeldWriteAnnouncesItsLogLine(t *testing.T) {
	now := apitest.Time
	g := apitest.NewRig(t, httpapi.Options{Slow: time.Second, Now: func() time.Time { return now }})
	for took, slow := range map[time.Duration]bool{time.Millisecond: false, time.Minute: true} {
		w := putInPoller(g.Handler, "", "/a")
		<-w.woken
		now = now.Add(took)
		if !w.held(w) || w.waits != slow {
			t.Errorf("after %v: %s, WillWait: %v", took, w.Body, w.waits)
		}
	}
}

// TestThePollerChecksNoPassword: it serves users whose passwords are remembered, within their
// rights, and declines all others without a trace.
func TestThePollerChecksNoPassword(t *testing.T) {
	g := apitest.NewAuthRig(t)
	declines := func(login string) {
		t.Helper()
		before := g.Store.Stats()
		w := putInPoller(g.Handler, login, "/u")
		if !w.declined || w.held != nil || w.Body.Len() > 0 || g.Store.Stats() != before {
			t.Errorf("%s: declined %v, %q, %+v", login, w.declined, w.Body, g.Store.Stats())
		}
	}
	declines("u:upw")
	g.As("u:upw", "GET", "/v2/keys/u", "")
	declines("nobody:upw")

	w := putInPoller(g.Handler, "u:upw", "/u")
	if w.held == nil {
		t.Fatalf("a remembered password: declined %v, %s", w.declined, w.Body)
	}
	if <-w.woken; !w.held(w) || w.Code != http.StatusCreated {
		t.Errorf("a remembered password: %d %s", w.Code, w.Body)
	}
	for _, login := range []string{"u:upw", ""} {
		if w := putInPoller(g.Handler, login, "/secret"); w.Body.String() != apitest.Unauthorized {
			t.Errorf("%q without the right: %d %s", login, w.Code, w.Body)
		}
	}

	g.As("root:rpw", "PUT", "/v2/auth/users/u", `{"user":"u","password":"another"}`)
	declines("u:upw")
	declines("u:wrong")
	declines("u:upw") // or the right guess would stand out
}

func TestThePollerGivesNoDirectoryATTL(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	g.Request("PUT", "/v2/keys/d/key", "value=1")
	for target, declines := range map[string]bool{
		"/d?dir=true&prevExist=true&ttl=5": true, "/d?dir=true&prevExist=true": false,
		"/d/key?value=2&ttl=5": false, "/new?dir=true&ttl=5": false,
	} {
		w := &holder{ResponseRecorder: httptest.NewRecorder(), inPoller: true, woken: make(chan struct{}, 1)}
		g.Handler.ServeHTTP(w, httptest.NewRequest("PUT", wire.KeysRoute+target, nil))
		if w.declined != declines {
			t.Errorf("%s: declined %v, want %v", target, w.declined, declines)
		}
	}
}

func TestReadsThatMayNotWait(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	g.Request("PUT", "/v2/keys/d/short", "value=1")
	g.Request("PUT", "/v2/keys/long", "value="+strings.Repeat("x", wire.ChunkSize+1))
	for target, declines := range map[string]bool{
		"/d/short": false, "/d?recursive=true&quorum=false": false, "/missing": false, "/d?sorted=x": false,
		"/long": true, "/": true, "/d?quorum=1": true, "/missing?w%61it=true": true, "/d?limit=1": true,
	} {
		w := &holder{ResponseRecorder: httptest.NewRecorder(), inPoller: true}
		g.Handler.ServeHTTP(w, httptest.NewRequest("GET", wire.KeysRoute+target, nil))
		want := ""
		if !declines {
			want = g.Request("GET", wire.KeysRoute+target, "").Body.String()
		}
		if w.declined != declines || w.Body.String() != want {
			t.Errorf("%s: declined %t, with %.100q", target, w.declined, w.Body)
		}
	}
}
