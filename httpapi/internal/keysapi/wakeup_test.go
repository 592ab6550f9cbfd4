package keysapi_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"pando/config"
	"pando/eventhistory"
	"pando/httpapi"
	"pando/httpapi/internal/wire"
	"pando/store"
	"pando/test/harness/apitest"
	"pando/test/harness/moments"
)

func setKey(key, value string) store.Command {
	return store.Command{Method: store.MethodPut, Path: wire.KeysPrefix + key, Val: value}
}

func deleteKey(key string) store.Command {
	return store.Command{Method: store.MethodDelete, Path: wire.KeysPrefix + key, Recursive: true}
}

// wayToWait is a request at index 5. The key /d/k has index 4, and /d is mapped to the client as m.
type wayToWait struct {
	target, header string
	noise          []store.Command // wakes the handler, which then has to wait again
	change         store.Command   // a new value has to be sent, and a deletion has to end the response
	fromNow        bool            // the watch may leave out what X-Etcd-Index covers
}

const ownMapping = "/_self/192.0.2.1/m"

func waysToWait() map[string]wayToWait {
	const known, events = `If-None-Match: "4"`, "Accept: text/event-stream"
	update, unmap := setKey("/d/k", "awaited"), deleteKey(ownMapping)
	other := []store.Command{setKey("/d/k", "other")}
	fleeting := []store.Command{setKey("/d/new", "other"), deleteKey("/d/new")}
	foreign := []store.Command{setKey("/_self/192.0.2.2/m", "/d")}
	return map[string]wayToWait{
		"watch":           {"keys/d/k?", "", nil, update, true},
		"watch at index":  {"keys/d/k?waitIndex=6&", "", nil, update, false},
		"watch of parent": {"keys/d/k?", "", nil, deleteKey("/d"), true},
		"bookmark":        {"keys/d?recursive=true&waitTimeout=60&", "", nil, update, true},
		"only":            {"keys/?only=/x&only=/d/&waitIndex=6&", "", nil, update, false},
		"stream":          {"keys/d/k?stream=true&", "", other, update, true},
		"stream at index": {"keys/d/k?stream=true&waitIndex=4&heartbeat=60&", "", other, update, false},
		"events":          {"keys/d/k?", events, other, update, true},
		"events cleared":  {"keys/d/k?waitIndex=1&", events, other, update, true},
		"raw new":         {"raw/d/new?", "", fleeting, setKey("/d/new", "awaited"), false},
		"raw changed":     {"raw/d/k?", known, nil, update, false},
		"raw quorum":      {"raw/d/k?quorum=true&waitTimeout=60&", known, nil, update, false},
		"raw deleted":     {"raw/d/k?", known, nil, deleteKey("/d"), false},
		"self":            {"self/m/k?", "", foreign, update, true},
		"self unmapped":   {"self/m/k?stream=true&", "", other, unmap, false},
		"self in future":  {"self/m/k?waitIndex=100&", "", other, unmap, false},
	}
}

func TestNoWakeUpIsLost(t *testing.T) {
	for name, way := range waysToWait() {
		for _, parks := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ",parks=", parks), func(t *testing.T) {
				moments.Each(t, func(t *testing.T, m *moments.Moment) {
					synctest.Test(t, func(t *testing.T) { way.try(t, m, parks) })
				})
			})
		}
	}
}

func (way wayToWait) try(t *testing.T, m *moments.Moment, parks bool) {
	s := apitest.NewMember(t, store.Options{HistorySize: 4})
	s.Batch(setKey("/d/k", "old"), setKey(ownMapping, "/d"))
	m.Change = func() { s.Batch(way.change) }
	h := apitest.NewHandler(interrupted{s, m}, httpapi.Options{Self: config.Self{On: true}})
	r := httptest.NewRequestWithContext(t.Context(), "GET", "/v2/"+way.target+"wait=true", nil)
	if name, value, ok := strings.Cut(way.header, ": "); ok {
		r.Header.Set(name, value)
	}
	w, ended := interruptedWriter{httptest.NewRecorder(), m}, make(chan struct{}, 1)
	go func() { // synctest waits for it
		w.serve(h, r, parks)
		ended <- struct{}{}
	}()
	synctest.Wait()
	if !m.Passed() {
		s.Batch(way.noise...)
		synctest.Wait()
	}
	if !m.Passed() && len(ended) > 0 {
		t.Fatalf("the wait has ended too early: %d %s", w.Code, w.Body)
	}
	m.Waiting()
	synctest.Wait()

	told := len(ended) > 0
	if way.change.Method == store.MethodPut {
		told = strings.Contains(w.Body.String(), way.change.Val)
	}
	covered := way.fromNow && w.ResponseRecorder.Header().Get("X-Etcd-Index") == wire.Decimal(s.View().Index)
	if !told && !covered {
		t.Errorf("the client is still waiting, after %v %s", w.ResponseRecorder.Header(), w.Body)
	}
}

// interrupted is a member whose state can change between any two calls.
type interrupted struct {
	*apitest.Member
	*moments.Moment
}

func (s interrupted) View() *store.View {
	s.Call()
	defer s.Call()
	return s.Member.View()
}

func (s interrupted) Watch(targets []eventhistory.Target, stream bool, waitIndex uint64, wake func()) (*eventhistory.Watcher, error) {
	s.Call()
	defer s.Call()
	return s.Member.Watch(targets, stream, waitIndex, wake)
}

func (s interrupted) Led() context.Context {
	s.Call()
	return context.Background()
}

// interruptedWriter is the same for a response.
type interruptedWriter struct {
	*httptest.ResponseRecorder
	*moments.Moment
}

func (w interruptedWriter) Write(b []byte) (int, error) {
	w.Call()
	return w.ResponseRecorder.Write(b)
}

func (w interruptedWriter) Flush() { w.Call() }

// serve returns when the response is complete, or the client has left.
func (w interruptedWriter) serve(h http.Handler, r *http.Request, parks bool) {
	defer func() {
		if p := recover(); p != nil && p != http.ErrAbortHandler {
			panic(p)
		}
	}()
	if !parks {
		h.ServeHTTP(w, r)
		return
	}
	p := &parkedWriter{interruptedWriter: w, woken: make(chan struct{}, 100)}
	h.ServeHTTP(p, r)
	if p.write == nil {
		return
	}
	defer p.end()
	for !p.write(p) {
		select {
		case <-p.woken:
		case <-r.Context().Done():
			return
		}
	}
}

// parkedWriter is a response that can be parked, as in package httpserver.
type parkedWriter struct {
	interruptedWriter
	woken   chan struct{}
	write   func(http.ResponseWriter) bool
	end     func()
	yielded bool
}

// Yields postpones every message once, so the tests also put their changes between two turns.
func (p *parkedWriter) Yields(int) bool {
	p.Call()
	p.yielded = !p.yielded
	if p.yielded {
		p.woken <- struct{}{}
	}
	return p.yielded
}

func (p *parkedWriter) Waker() func() { return func() { p.woken <- struct{}{} } }

func (p *parkedWriter) Park(write func(http.ResponseWriter) bool, end func()) {
	p.Call()
	p.write, p.end = write, end
}

func (p *parkedWriter) ParkUnanswered(write func(http.ResponseWriter) bool, end func()) {
	p.Park(write, end)
}
