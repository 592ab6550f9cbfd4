package httpapi_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"pando/httpapi"
	"pando/httpapi/internal/parse"
	"pando/store"
	"pando/test/harness/apitest"
)

// silent is a ResponseWriter that costs nothing, to see what the handler costs.
type silent struct{ header http.Header }

func (s *silent) Header() http.Header         { return s.header }
func (s *silent) Write(p []byte) (int, error) { return len(p), nil }
func (s *silent) WriteHeader(int)             {}

func benchmark(b *testing.B, g *apitest.Rig, method, target, form string) {
	r, err := http.NewRequest(method, target, nil)
	if err != nil {
		b.Fatal(err)
	}
	if form != "" {
		r.Header.Set("Content-Type", parse.FormType)
		r.ContentLength = int64(len(form))
	}
	body := &whole{}
	r.Body = body
	w := &silent{http.Header{}}
	b.ReportAllocs()
	for b.Loop() {
		body.rest = form
		g.Handler.ServeHTTP(w, r)
	}
}

// whole is a body as package httpserver has it.
type whole struct{ rest string }

func (w *whole) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }
func (w *whole) Close() error             { return nil }

func (w *whole) Whole() (all string) {
	all, w.rest = w.rest, ""
	return all
}

// sizes are those between which a GET and a PUT must not get dearer.
var sizes = []int{1000, 1_000_000}

func fillTree(g *apitest.Rig, keys int) {
	for i := range keys {
		g.Store.Apply(1, 1, store.Command{Method: store.MethodPut, Path: fmt.Sprintf("/1/d%d/%d", i/1000, i), Val: strings.Repeat("v", 100)})
	}
	g.Store.Publish(1, 1)
}

func BenchmarkGet(b *testing.B) {
	for _, keys := range sizes {
		g := apitest.NewRig(b, httpapi.Options{})
		fillTree(g, keys)
		b.Run(fmt.Sprintf("keys=%d", keys), func(b *testing.B) { benchmark(b, g, "GET", "/v2/keys/d0/500", "") })
	}
}

// lean is silent, and takes header fields as package httpserver does.
type lean struct {
	silent
	fields []byte
}

func (l *lean) FieldBuffer() []byte    { return l.fields[:0] }
func (l *lean) SetFields(lines []byte) { l.fields = lines }

func BenchmarkGetOnEachRoute(b *testing.B) {
	g := apitest.NewRig(b, httpapi.Options{})
	fillTree(g, sizes[0])
	for _, route := range []string{"keys", "raw"} {
		b.Run(route, func(b *testing.B) {
			r, w := httptest.NewRequest("GET", "/v2/"+route+"/d0/500", nil), &lean{}
			b.ReportAllocs()
			for b.Loop() {
				g.Handler.ServeHTTP(w, r)
			}
		})
	}
}

func BenchmarkPut(b *testing.B) {
	for _, keys := range sizes {
		g := apitest.NewRig(b, httpapi.Options{})
		fillTree(g, keys)
		b.Run(fmt.Sprintf("keys=%d", keys), func(b *testing.B) {
			benchmark(b, g, "PUT", "/v2/keys/d0/500", "value="+strings.Repeat("v", 100))
		})
	}
}

func BenchmarkPutWithTTL(b *testing.B) {
	benchmark(b, apitest.NewRig(b, httpapi.Options{}), "PUT", "/v2/keys/lock", "value=holder&ttl=30")
}

func BenchmarkList(b *testing.B) {
	g := apitest.NewRig(b, httpapi.Options{})
	for i := range 10_000 {
		g.Request("PUT", fmt.Sprintf("/v2/keys/d/%d", i), "value=some+value")
	}
	benchmark(b, g, "GET", "/v2/keys?recursive=true&sorted=true", "")
}

// BenchmarkSocketGet includes net/http, and a client on the same processor. In package httpserver is what most requests go through.
func BenchmarkSocketGet(b *testing.B) {
	g := apitest.NewRig(b, httpapi.Options{})
	g.Request("PUT", "/v2/keys/some/key", "value="+strings.Repeat("v", 100))
	c := apitest.Dial(b, g.Listen(b))
	buf := make([]byte, 4096)
	b.ReportAllocs()
	for b.Loop() {
		c.Send("GET /v2/keys/some/key HTTP/1.1\r\nHost: h\r\n\r\n")
		if n, err := c.Read(buf); err != nil || n < 100 {
			b.Fatal(n, err)
		}
	}
}
