package keysapi_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pando/httpapi"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/internal/security/access"
	"pando/internal/security/budget"
	"pando/store"
	"pando/test/harness/apitest"
)

// rawRequest makes a request of "PUT /k?ttl=5 body", and of headers as "Name: value".
func rawRequest(request string, headers ...string) *http.Request {
	parts := append(strings.SplitN(request, " ", 3), "")
	r := httptest.NewRequest(parts[0], wire.RawRoute+parts[1], strings.NewReader(parts[2]))
	for _, header := range headers {
		if name, value, given := strings.Cut(header, ": "); given {
			r.Header.Add(name, value)
		}
	}
	return r
}

func doRaw(g *apitest.Rig, request string, headers ...string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	g.Handler.ServeHTTP(w, rawRequest(request, headers...))
	return w
}

func TestRawRequests(t *testing.T) {
	for _, c := range []struct {
		request, header string
		status          int
		tag, text       string
	}{
		{"GET /d/k", "", 200, `"4"`, "old"},
		{"GET /d/k/?quorum=true&", "", 200, `"4"`, "old"},
		{"HEAD /d/k", "", 200, `"4"`, ""},
		{"GET /d/k", `If-None-Match: "4"`, 304, `"4"`, ""},
		{"GET /d/k", `If-None-Match: "3", W/"4"`, 304, `"4"`, ""},
		{"HEAD /d/k", `If-None-Match: 4`, 304, `"4"`, ""},
		{"GET /d/k", `If-None-Match: "3"`, 200, `"4"`, "old"},
		{"GET /d/k?wait=true", `If-None-Match: ""`, 200, `"4"`, "old"},
		{"GET /d/k?wait=true", `If-None-Match: "other"`, 200, `"4"`, "old"},
		{"GET /d/k?wait=true", "Accept: text/event-stream", 200, `"4"`, "old"},
		{"GET /d/none", "", 404, "", `"errorCode":100`},
		{"GET /d/none?wait=true", `If-None-Match: "4"`, 404, "", `"errorCode":100`},
		{"GET /d/k/below", "", 400, "", `"errorCode":104`},
		{"GET /d/k/below?wait=true", `If-None-Match: "3"`, 404, "", `"errorCode":100`},
		{"GET /d", "", 403, "", `"errorCode":102`},
		{"GET /d?wait=true", "", 403, "", `"errorCode":102`},
		{"GET ", "", 403, "", `"errorCode":102`},
		{"GET /d/k?recursive=true", "", 400, "", `parameter \"recursive\"`},
		{"GET /d/k?wait=true&waitIndex=1", "", 400, "", `parameter \"waitIndex\"`},
		{"GET /d/k?wait=true&waitTimeout=soon", "", 400, "", "waitTimeout"},
		{"HEAD /d/k?wait=true", "", 400, "", ""},
		{"GET /d/k", `If-Match: "3", "4"`, 200, `"4"`, "old"},
		{"GET /d/k", `If-Match: *`, 200, `"4"`, "old"},
		{"GET /d/k", `If-Match: "3"`, 412, "", `"errorCode":101`},
		{"HEAD /d/k", `If-Match: "3"`, 412, "", ""},
		{"GET /d/none?wait=true", `If-Match: "3"`, 404, "", `"errorCode":100`},
		{"GET //d/k", "", 400, "", `"errorCode":209`},

		{"PUT /d/k value=a&dir=true", "Content-Type: " + parse.FormType, 200, `"5"`, `"value":"value=a\u0026dir=true"`},
		{"PUT /d/k new", "Content-Type: not a type", 200, `"5"`, `"value":"new"`},
		{"PUT /d/k", "", 200, `"5"`, `"value":""`},
		{"PUT /d/new?ttl=5&prevExist=false new", "", 201, `"5"`, `"ttl":5`},
		{"PUT /d/new new", "If-None-Match: *", 201, `"5"`, `"create"`},
		{"PUT /d/k?prevValue=old&prevIndex=4 new", "", 200, `"5"`, `"compareAndSwap"`},
		{"PUT /d/k new", `If-Match: "4"`, 200, `"5"`, `"compareAndSwap"`},
		{"PUT /d/k new", `If-Match: "3"`, 412, "", `"errorCode":101`},
		{"PUT /d/k new", "If-None-Match: *", 412, "", `"errorCode":105`},
		{"PUT /d/k?prevValue=other new", "", 412, "", `"errorCode":101`},
		{"PUT /d/k?prevIndex= new", "", 400, "", `"errorCode":203`},
		{"PUT /d/k?previndex=3 new", "", 400, "", `parameter \"previndex\"`},
		{"PUT /d/k?value=new", "", 400, "", `parameter \"value\"`},
		{"PUT /d/k?refresh=true&ttl=5", "", 400, "", `parameter \"refresh\"`},
		{"PUT /d/k ew", "Content-Range: bytes 1-2/3", 400, "", "Content-Range"},
		{"PUT /d/../k new", "", 400, "", `"errorCode":209`},
		{"PUT /d new", "", 403, "", `"errorCode":102`},
		{"PUT /d?prevExist=true&ttl=1", "", 403, "", `"errorCode":102`},
		{"PUT / new", "", 400, "", `"errorCode":107`},
		{"PUT /d/k?noValueOnSuccess=true new", "", 200, `"5"`,
			`{"key":"/d/k","modifiedIndex":5,"createdIndex":5},"prevNode":{"key":"/d/k","modifiedIndex":4,`},
		{"PUT /d/new?noValueOnSuccess=true new", "", 201, `"5"`, `{"key":"/d/new","modifiedIndex":5,`},
		{"PUT /d/k?noValueOnSuccess=false new", "", 200, `"5"`, `"value":"new"`},
		{"PUT /d/k?noValueOnSuccess=maybe new", "", 400, "", "noValueOnSuccess"},

		{"DELETE /d/k", "", 200, "", `"value":"old"`},
		{"DELETE /d/k?noValueOnSuccess=true", "", 200, "", `"prevNode":{"key":"/d/k","modifiedIndex":4,`},
		{"DELETE /d/k?prevValue=old&prevIndex=4&prevExist=true", "", 200, "", `"compareAndDelete"`},
		{"DELETE /d/k", `If-Match: "4"`, 200, "", `"compareAndDelete"`},
		{"DELETE /d/k", `If-Match: "3"`, 412, "", `"errorCode":101`},
		{"DELETE /d/k", `If-None-Match: "4"`, 412, "", `"errorCode":101`},
		{"DELETE /d/k", `If-None-Match: *`, 412, "", `"errorCode":101`},
		{"DELETE /d/k?prevValue=other", "", 412, "", `"errorCode":101`},
		{"DELETE /d/k?prevIndex=0", "", 400, "", "prevIndex"},
		{"DELETE /d/k?prevExist=false", "", 400, "", "prevExist"},
		{"DELETE /d/k prevValue=other", "", 400, "", "no body"},
		{"DELETE /d/none", "", 404, "", `"errorCode":100`},
		{"DELETE /d", "", 403, "", `"errorCode":102`},
		{"DELETE /d?recursive=true", "", 400, "", `parameter \"recursive\"`},
		{"DELETE ", "", 400, "", `"errorCode":107`},
	} {
		g := apitest.NewRig(t, httpapi.Options{})
		doRaw(g, "PUT /d/k old")
		w := doRaw(g, c.request, c.header)
		h, written := w.Header(), g.View().Index > 4
		writes := c.status < 300 && !wire.IsRead(rawRequest(c.request))
		if w.Code != c.status || h.Get("ETag") != c.tag || !strings.Contains(w.Body.String(), c.text) ||
			written != writes || h.Get("Cache-Control") != "no-store" || h.Get("X-Etcd-Index") == "" {
			t.Errorf("%s, %s: %d %v %s, written: %v", c.request, c.header, w.Code, h, w.Body, written)
		}
	}
}

func TestWatchersGetAValueThatTheWriterOmits(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	doRaw(g, "PUT /k old")
	doRaw(g, "PUT /k?noValueOnSuccess=true new")
	event := g.Request("GET", "/v2/keys/k?wait=true&waitIndex=5", "").Body.String()
	if !strings.Contains(event, `"new"`) || !strings.Contains(event, `"old"`) {
		t.Error(event)
	}
}

func TestOtherMethodsOfRaw(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	doRaw(g, "PUT /k 1")
	for _, request := range []string{"POST /k 2", "PATCH /k 2"} {
		if w := doRaw(g, request); w.Code != 405 || w.Header().Get("Allow") != "HEAD,GET,PUT,DELETE" {
			t.Errorf("%s: %d %v", request, w.Code, w.Header())
		}
	}
	if w := g.Request("GET", "/v2/rawk", ""); w.Body.String() != "404 page not found\n" {
		t.Error(w.Code, w.Body)
	}
}

func TestRawBehindTheClientsTag(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	doRaw(g, "PUT /k old")
	g.Barrier = func() { doRaw(g, "PUT /k seen"); doRaw(g, "PUT /k newer") }
	if w := doRaw(g, "GET /k", `If-None-Match: "4"`); w.Code != 304 || g.Barrier == nil {
		t.Fatalf("a member that has reached the tag: %d, quorum read: %v", w.Code, g.Barrier == nil)
	}
	instant := &holder{ResponseRecorder: httptest.NewRecorder(), inPoller: true}
	g.Handler.ServeHTTP(instant, rawRequest("GET /k", `If-None-Match: "5"`))
	if !instant.declined || g.Barrier == nil {
		t.Fatal("a handler that may not wait has not declined the request")
	}
	if w := doRaw(g, "GET /k?wait=true", `If-None-Match: "5"`); w.Body.String() != "newer" {
		t.Errorf("a lagging member: %d %s", w.Code, w.Body)
	}
	if w := doRaw(g, "GET /k?wait=true", `If-None-Match: "99"`); w.Body.String() != "newer" {
		t.Errorf("after a restore: %d %s", w.Code, w.Body)
	}
	g.Barrier = func() { doRaw(g, "PUT /k latest") }
	if w := doRaw(g, "GET /k", `If-Match: "7"`); w.Body.String() != "latest" {
		t.Errorf("If-Match on a lagging member: %d %s", w.Code, w.Body)
	}
	g.Fail = &wire.Failure{Status: http.StatusServiceUnavailable}
	for _, w := range []*httptest.ResponseRecorder{doRaw(g, "GET /k", `If-None-Match: "99"`), doRaw(g, "HEAD /k?quorum=true")} {
		if w.Code != 503 {
			t.Errorf("without a quorum: %d %s", w.Code, w.Body)
		}
	}
}

// CutOff is a member that can lose its leader.
type cutOff struct {
	*apitest.Member
	led context.Context
}

func (s cutOff) Led() context.Context { return s.led }

// inOneBatch publishes commands together, so that nobody sees the states between them.
func inOneBatch(g *apitest.Rig, commands ...store.Command) {
	for _, c := range commands {
		g.Store.Apply(1, 1, c)
	}
	g.Store.Publish(1, 1)
	g.Store.Notify()
}

func TestWhatEndsAWait(t *testing.T) {
	const waitTimeout = time.Minute
	var loseLeader context.CancelFunc
	keys := func(method, target string) func(*apitest.Rig) {
		return func(g *apitest.Rig) { g.Request(method, wire.KeysRoute+target, "") }
	}
	put := func(path string) store.Command { return store.Command{Method: "PUT", Path: path, Val: "v"} }
	remove := func(path string) store.Command { return store.Command{Method: "DELETE", Path: path, Recursive: true} }
	for name, c := range map[string]struct {
		key      string // /d/k is known by its tag, and others are missing
		happens  func(*apitest.Rig)
		status   int
		timesOut bool
	}{
		"a change":          {"/d/k", keys("PUT", "/d/k?value=new"), 200, false},
		"a deletion":        {"/d/k", keys("DELETE", "/d/k"), 404, false},
		"its directory":     {"/d/k", keys("DELETE", "/d?recursive=true"), 404, false},
		"its expiry":        {"/d/k", func(g *apitest.Rig) { g.Expire(t, apitest.Time.Add(time.Hour)) }, 404, false},
		"a file above":      {"/d/k", func(g *apitest.Rig) { inOneBatch(g, remove("/1/d"), put("/1/d")) }, 404, false},
		"a refresh":         {"/d/k", keys("PUT", "/d/k?refresh=true&ttl=9"), 304, true},
		"another key":       {"/d/k", keys("PUT", "/d/other?value=new"), 304, true},
		"it appears":        {"/e/f/k", keys("PUT", "/e/f/k?value=new"), 200, false},
		"a hidden key":      {"/_e/_k", keys("PUT", "/_e/_k?value=new"), 200, false},
		"a key below":       {"/e", keys("PUT", "/e/k?value=new"), 403, false},
		"it comes and goes": {"/e", func(g *apitest.Rig) { inOneBatch(g, put("/1/e"), remove("/1/e")) }, 404, true},
		"it comes back": {"/e", func(g *apitest.Rig) {
			inOneBatch(g, put("/1/e"), remove("/1/e"))
			synctest.Wait()
			doRaw(g, "PUT /e new")
		}, 200, false},
		"below a file": {"/d/k/below", func(*apitest.Rig) {}, 404, true},
		"a snapshot without history": {"/e", func(g *apitest.Rig) {
			g.Store.Hub().Restore(nil, 5000, nil)
			synctest.Wait()
			g.Store.StopWatches()
		}, 503, false},
		"a stop":    {"/d/k", func(g *apitest.Rig) { g.Store.StopWatches() }, 503, false},
		"no leader": {"/d/k", func(*apitest.Rig) { loseLeader() }, 503, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			g := apitest.NewRig(t, httpapi.Options{})
			member := cutOff{Member: g.Member}
			member.led, loseLeader = context.WithCancel(t.Context())
			defer loseLeader()
			watchers := budget.New(budget.Options{})
			g.Handler = apitest.NewHandler(member, httpapi.Options{Now: apitest.Now, Budget: watchers})
			doRaw(g, "PUT /d/k?ttl=5 old")
			tag := map[string]string{"/d/k": `"4"`}[c.key]
			began, answered := time.Now(), make(chan *httptest.ResponseRecorder)
			go func() { answered <- doRaw(g, "GET "+c.key+"?wait=true&waitTimeout=60", "If-None-Match: "+tag) }()
			synctest.Wait()
			c.happens(g)
			synctest.Wait()
			if c.timesOut || name == "no leader" {
				g.Store.Hub().WakeAll()
			}
			w := <-answered
			timedOut := time.Now().Equal(began.Add(waitTimeout))
			if w.Code != c.status || timedOut != c.timesOut || (w.Code == 200 && w.Body.String() != "new") ||
				(w.Code == 304 && w.Header().Get("ETag") != tag) || w.Header().Get("Cache-Control") != "no-store" {
				t.Errorf("%s: %d %v %s, timed out: %v", name, w.Code, w.Header(), w.Body, timedOut)
			}
			if left := watchers.Usage().Used.Watchers; left != 0 || g.Store.Hub().Watchers() != 0 {
				t.Errorf("%s: a watcher is left", name)
			}
		})
	}
}

func TestAWaitWhoseClientLeavesGetsNoEmptyValue(t *testing.T) {
	ctx, leave := context.WithCancel(t.Context())
	leave()
	defer func() {
		if p := recover(); p != http.ErrAbortHandler {
			t.Errorf("the connection was not cut: %v", p)
		}
	}()
	apitest.NewRig(t, httpapi.Options{}).Handler.ServeHTTP(httptest.NewRecorder(), rawRequest("GET /k?wait=true").WithContext(ctx))
}

func TestRawCountsAsKeys(t *testing.T) {
	o := &apitest.Observer{}
	g := apitest.NewRig(t, httpapi.Options{Observer: o})
	for _, request := range []string{"PUT /a 1", "GET /a", "GET /a?quorum=true", "GET /b", "GET /b?wait=true&waitTimeout=0"} {
		doRaw(g, request)
	}
	if want := []string{"keys PUT 201", "keys GET 200", "keys QGET 200", "keys GET 404"}; !slices.Equal(o.Told, want) {
		t.Errorf("told of %q, want %q", o.Told, want)
	}
}

func TestAHeldRawWriteHasItsTag(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	g.IsCrowded = true
	if w := doHeld(t, g, "PUT", "/v2/raw/k", "1", false); w.Code != 201 || w.Header().Get("ETag") != `"4"` {
		t.Error(w.Code, w.Header())
	}
}

// endingShare ends a share of /sh as soon as a View with its key has been read.
type endingShare struct{ *apitest.Member }

func (s endingShare) View() *store.View {
	v := s.Member.View()
	if n, _ := v.Lookup(wire.KeysPrefix + "/sh/k"); n != nil {
		s.Batch(deleteKey("/sh"))
		s.Store.NoteRemovedInV2("/sh")
		s.Batch(setKey("/other", ""))
	}
	return v
}

type passwordsInV3 struct{ access.UsersV3 }

func (passwordsInV3) Enabled() bool { return true }

// The wait sees the key in a share, but checks its client's rights only after that share has ended.
func TestRawWaitDoesNotReadAnEndedShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := apitest.NewMember(t, store.Options{})
		guard := access.New(access.Options{Member: s, V3: passwordsInV3{}})
		g := &apitest.Rig{Member: s, Handler: apitest.NewHandler(endingShare{s}, httpapi.Options{Guard: guard})}
		response := make(chan *httptest.ResponseRecorder)
		go func() { response <- doRaw(g, "GET /sh/k?wait=true") }()
		synctest.Wait()
		s.Batch(setKey("/sh/k", "secret"))
		if w := <-response; w.Code != http.StatusNotFound {
			t.Errorf("%d %s", w.Code, w.Body)
		}
	})
}
