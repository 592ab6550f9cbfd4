package keysapi_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"weak"

	"pando/config"
	"pando/httpapi"
	"pando/httpapi/internal/wire"
	"pando/internal/security/budget"
	"pando/internal/security/traffic"
	"pando/test/harness/apitest"
	"pando/test/harness/need"
)

func TestBytesOfAWriteAreCountedOnce(t *testing.T) {
	const target, form = "/v2/keys/k", "value=1"
	for _, held := range []bool{false, true} {
		clients := traffic.NewTable()
		g := apitest.NewRig(t, httpapi.Options{Clients: clients})
		var w *httptest.ResponseRecorder
		if held {
			w = doHeld(t, g, "PUT", target, form, true)
		} else {
			w = g.Request("PUT", target, form)
		}
		want := uint64(len(target) + len(form) + w.Body.Len())
		if loads := clients.Loads(); len(loads) != 1 || loads[0].Requests != 1 || loads[0].Bytes != want {
			t.Errorf("held %t: %+v, want one request and %d bytes", held, loads, want)
		}
	}
}

func TestHeldWriteReleasesItsBodyOnce(t *testing.T) {
	memory := budget.New(budget.Options{})
	g := apitest.NewRig(t, httpapi.Options{Budget: memory})
	form := "value=" + strings.Repeat("x", 3*wire.ChunkSize)
	for _, status := range []int{http.StatusCreated, http.StatusPreconditionFailed} {
		w := doHeld(t, g, "PUT", "/v2/keys/k?prevExist=false", form, true)
		if used := memory.Usage().Used.Memory; w.Code != status || used != 0 {
			t.Errorf("status %d, want %d; the budget has %d bytes in use", w.Code, status, used)
		}
	}
}

// A wait can last for days, so it must not keep the tree that it began with.
func TestWaitKeepsNoOldView(t *testing.T) {
	for _, target := range []string{"keys/k?wait=true", "raw/k?wait=true", "raw/k?wait=true&quorum=true", "self/m/k?wait=true"} {
		synctest.Test(t, func(t *testing.T) {
			g := apitest.NewRig(t, httpapi.Options{Self: config.Self{On: true}})
			g.Batch(setKey(ownMapping, "/"))
			old := weak.Make(g.View())
			go g.Request("GET", "/v2/"+target, "") // synctest waits for it
			synctest.Wait()
			g.Batch(setKey("/other", ""))
			runtime.GC()
			if old.Value() != nil {
				t.Errorf("%s keeps its View", target)
			}
			g.Batch(setKey("/k", "awaited"))
		})
	}
}

// fieldsWriter takes header fields as package httpserver does, and allocates nothing.
type fieldsWriter struct{ fields []byte }

func (w *fieldsWriter) Header() http.Header         { return nil }
func (w *fieldsWriter) Write(p []byte) (int, error) { return len(p), nil }
func (w *fieldsWriter) WriteHeader(int)             {}
func (w *fieldsWriter) FieldBuffer() []byte         { return w.fields[:0] }
func (w *fieldsWriter) SetFields(lines []byte)      { w.fields = lines }

// The one allocation is the key's path. A second one would mean that the request has left the stack.
func TestGetAllocatesOnce(t *testing.T) {
	need.NoRaceDetector(t)
	g := apitest.NewRig(t, httpapi.Options{})
	g.Batch(setKey("/d/k", "value"))
	for _, route := range []string{wire.KeysRoute, wire.RawRoute} {
		w, r := &fieldsWriter{}, httptest.NewRequest("GET", route+"/d/k", nil)
		if n := testing.AllocsPerRun(100, func() { g.Handler.ServeHTTP(w, r) }); n > 1 {
			t.Errorf("a GET of %s allocates %v times", route, n)
		}
	}
}

// The response to a HEAD has no body, so no write gives the search's turn back.
func TestSearchWithoutABodyGivesItsTurnBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := apitest.NewRig(t, httpapi.Options{})
		for i := range 5000 {
			g.Batch(setKey(fmt.Sprint("/d/", i), ""))
		}
		for i := range 10 {
			if w := g.Request("HEAD", "/v2/keys/d", ""); w.Code != http.StatusOK {
				t.Fatalf("search %d: status %d", i, w.Code)
			}
		}
	})
}
