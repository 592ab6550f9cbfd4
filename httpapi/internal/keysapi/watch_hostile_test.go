package keysapi_test

import (
	"bufio"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"pando/httpapi"
	"pando/httpapi/internal/keysapi"
	"pando/internal/security/budget"
	"pando/store"
	"pando/test/harness/apitest"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// A watch may last for ever, so it has to be noticed that its client has gone, whatever the client sent along.
func TestAWatcherThatHasGoneIsNoticed(t *testing.T) {
	long := strings.Repeat("x", 300_000)
	for name, rest := range map[string]string{
		"long body":         "Content-Length: 300000\r\n\r\n" + long,
		"long body in one":  "Transfer-Encoding: chunked\r\n\r\n493e0\r\n" + long + "\r\n0\r\n\r\n",
		"body that is owed": "Content-Length: 300000\r\n\r\n",
		"asks first":        "Content-Length: 5\r\nExpect: 100-continue\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			apitest.WithPatience(t, func(t *testing.T, g *apitest.Rig, dial func() *apitest.Conn) {
				c := dial()
				sent := make(chan struct{})
				go func() {
					defer close(sent)
					_, _ = c.Write([]byte("GET /v2/keys/k?wait=true HTTP/1.1\r\nHost: h\r\n" + rest))
				}()
				read := make(chan struct{})
				go func() {
					defer close(read)
					_, _ = http.ReadResponse(c.Reader, nil)
				}()
				apitest.Pass(time.Second)
				c.Close()
				<-sent
				<-read
				apitest.Pass(time.Second)
				if n := g.Store.Hub().Watchers(); n != 0 {
					t.Error(n, "watchers wait for a client that is not there")
				}
			})
		})
	}
}

// Long events are not encoded once for all: six bytes for each one of a value would stay as long as the history.
func TestLongEventsAreKeptAsTheyAre(t *testing.T) {
	need.Long(t)
	const events, size = 30, 200_000
	g := apitest.NewRig(t, httpapi.Options{})
	c := apitest.Dial(t, g.Listen(t))
	resp := c.Get("/v2/keys/k?wait=true&stream=true")
	lines := bufio.NewReader(resp.Body)
	value := strings.Repeat("%01", size)
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	for i := range events {
		want := g.Request("PUT", "/v2/keys/k", fmt.Sprintf("value=%d", i)+value).Body.String()
		if got := line(t, lines); got != want {
			t.Fatalf("event %d is %d bytes long and differs from the answer of %d bytes", i, len(got), len(want))
		}
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	if grown := int64(after.HeapAlloc) - int64(before.HeapAlloc); grown > 4*events*size {
		t.Errorf("%d MB more for %d MB of values", grown/1e6, events*size/1_000_000)
	}
}

// TestWatchesTakeWhatTheirPathsNeed: a path of eight kilobytes can take three hundred of them in the tree of watched paths.
func TestWatchesTakeWhatTheirPathsNeed(t *testing.T) {
	watchers := budget.New(budget.Options{Watchers: 1000})
	g := apitest.NewRig(t, httpapi.Options{Budget: watchers})
	addr := g.Listen(t)
	for _, path := range []string{strings.Repeat("/a", store.MaxElements-1), "/" + strings.Repeat("a", 400_000)} {
		var open []*apitest.Conn
		for n := range 20 {
			c := apitest.Dial(t, addr)
			resp := c.Get(fmt.Sprintf("/v2/keys/%d%s?wait=true", n, path))
			if resp.StatusCode != 200 {
				apitest.CheckRefused(t, resp, 503, 300, keysapi.CauseTooManyWatchers)
				break
			}
			open = append(open, c)
		}
		if n := len(open); n < 2 || n > 8 {
			t.Errorf("%d watches of paths of %d bytes were accepted", n, len(path))
		}
		for range 10 {
			c := apitest.Dial(t, addr)
			if resp := c.Get("/v2/keys/plain/path?wait=true"); resp.StatusCode != 200 {
				t.Error("a plain watch beside them:", resp.Status)
			}
			open = append(open, c)
		}
		if used := watchers.Usage().Used.Watchers; used < 300 {
			t.Errorf("they count for %d", used)
		}
		for _, c := range open {
			c.Close()
		}
		server.Await(t, "all of it is given back", time.Minute, func() error {
			if used := watchers.Usage().Used.Watchers; used != 0 {
				return fmt.Errorf("%d", used)
			}
			return nil
		})
	}
	addr = apitest.NewRig(t, httpapi.Options{Budget: budget.New(budget.Options{Watchers: 1})}).Listen(t)
	if resp := apitest.Dial(t, addr).Get("/v2/keys" + strings.Repeat("/a", store.MaxElements) + "?wait=true"); resp.StatusCode != 200 {
		t.Error("where there is room for one watch, that may be any:", resp.Status)
	}
}
