package keysapi_test

import (
	"bufio"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"pando/httpapi"
	"pando/httpapi/internal/keysapi"
	"pando/test/harness/apitest"
)

// plant writes a small tree: two keys, a directory with a hidden key, and a value that is no UTF-8.
func plant(g *apitest.Rig) {
	for _, write := range []string{"a", "b", "d/x", "d/y/z", "d/_h"} {
		g.Request("PUT", "/v2/keys/"+write, "value="+write[len(write)-1:])
	}
	g.Request("PUT", "/v2/keys/raw", "value=%FF%00")
}

func TestReadAdditions(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	plant(g)
	for _, c := range []struct{ target, want string }{
		{"/?limit=2", `"nodes":[{"key":"/a","value":"a",?},{"key":"/b","value":"b",?}],"next":"b"`},
		{"/?limit=2&after=b", `"nodes":[{"key":"/d","dir":true,"count":2,?},{"key":"/raw","value":"\ufffd\u0000",?}],"partial":true}}`},
		{"/?limit=9&after=raw", `{"action":"get","node":{"dir":true,"partial":true}}`},
		{"/?limit=1&after=aa", `"nodes":[{"key":"/b","value":"b",?}],"next":"b"`},
		{"/d?hidden=true", `"nodes":[{"key":"/d/_h","value":"h",?},{"key":"/d/x","value":"x",?},{"key":"/d/y","dir":true,"count":1,?}]`},
		{"/?values=false", `"nodes":[{"key":"/a",?},{"key":"/b",?},{"key":"/d","dir":true,"count":2,?},{"key":"/raw",?}]`},
		{"/?recursive=true&depth=2&after=b&limit=1", `"nodes":[{"key":"/d","dir":true,"nodes":[{"key":"/d/x","value":"x",?},{"key":"/d/y","dir":true,"count":1,?}],?}],"next":"d"`},
		{"/?recursive=true&depth=1&values=false&limit=1", `{"action":"get","node":{"dir":true,"nodes":[{"key":"/a",?}],"next":"a"}}`},
		{"/?recursive=true&find=Z&values=false", `{"action":"get","node":{"dir":true,"nodes":[{"key":"/d/y/z",?}],"partial":true}}`},
		{"/d?recursive=true&find=y", `{"action":"get","node":{"key":"/d","dir":true,"nodes":[{"key":"/d/y","dir":true,"count":1,?}],"partial":true,?}}`},
		{"/?find=x", `{"action":"get","node":{"dir":true,"nodes":[],"partial":true}}`},
		{"/?recursive=true&depth=2&find=x&limit=1", `"nodes":[{"key":"/d/x","value":"x",?}]`},
		{"/?recursive=true&hidden=true&find=_", `"nodes":[{"key":"/d/_h","value":"h",?}]`},
		{"/raw?encoding=base64", `{"action":"get","node":{"key":"/raw","value64":"/wA=",?}}`},
		{"/a?encoding=base64", `{"action":"get","node":{"key":"/a","value":"a",?}}`},
	} {
		w := g.Request("GET", "/v2/keys"+c.target, "")
		if got := withoutIndexes(w.Body.String()); w.Code != 200 || !strings.Contains(got, c.want) {
			t.Errorf("%s: %d %s\nwant %s", c.target, w.Code, got, c.want)
		}
		if head := g.Request("HEAD", "/v2/keys"+c.target, ""); head.Header().Get("Content-Length") == "" || head.Body.Len() > 0 {
			t.Errorf("HEAD %s: %v %s", c.target, head.Header(), head.Body)
		}
	}
}

// A listing that lacks a key has to say so, whichever effect its parameter was declared with.
func TestNoParameterOmitsKeysSilently(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	plant(g)
	const listing = "/v2/keys/?recursive=true"
	all := strings.Count(g.Request("GET", listing, "").Body.String(), `"key"`)
	admitsGap := regexp.MustCompile(`"partial":true|"next":|"count":[1-9]`)
	for _, name := range keysapi.AddedParameters() {
		accepted := false
		for _, value := range []string{"true", "false", "1", "3", "b", "/b", "base64"} {
			w := g.Request("GET", listing+"&"+name+"="+value, "")
			if w.Code != 200 {
				continue
			}
			accepted = true
			body := w.Body.String()
			if strings.Count(body, `"key"`) < all && !admitsGap.MatchString(body) {
				t.Errorf("%s=%s omits keys, so declare it with filtersListing: %s", name, value, body)
			}
		}
		if !accepted {
			t.Errorf("this test needs a valid value for %s", name)
		}
	}
}

// withoutIndexes puts a question mark in the place of both indexes of each node.
func withoutIndexes(text string) string {
	var b strings.Builder
	for {
		before, rest, found := strings.Cut(text, `"modifiedIndex"`)
		b.WriteString(before)
		if !found {
			return b.String()
		}
		b.WriteString("?")
		text = rest[strings.IndexByte(rest, '}'):]
	}
}

// TestWithoutAdditionsNothingChanges: what etcd would not know is ignored as by etcd, and what it knows is answered as ever.
func TestWithoutAdditionsNothingChanges(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	plant(g)
	plain := g.Request("GET", "/v2/keys/?recursive=true", "").Body.String()
	for _, target := range []string{"/?recursive=true&Limit=1", "/?recursive=true&pretty", "/?recursive=true&heartbeat=5"} {
		if got := g.Request("GET", "/v2/keys"+target, "").Body.String(); got != plain {
			t.Errorf("%s: %s, want %s", target, got, plain)
		}
	}
	if w := g.Request("GET", "/v2/keys/a", ""); w.Header().Get("Etag") != "" {
		t.Error("a tag that nobody asked for")
	}
}

func TestWrongAdditionsAreRefused(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	for _, query := range []string{
		"find=", "limit=0", "limit=-1", "limit=x", "depth=0", "after=", "values=maybe", "hidden=2", "encoding=hex", "wait=true&waitTimeout=x",
		"wait=true&waitTimeout=-1", "wait=true&stream=true&heartbeat=0", "wait=true&heartbeat=", "wait=true&only=a", "wait=true&only=", "limit=%zz1",
	} {
		w := g.Request("GET", "/v2/keys/?"+query, "")
		if w.Code != 400 || !strings.Contains(w.Body.String(), `"errorCode":2`) {
			t.Errorf("%s: %d %s", query, w.Code, w.Body)
		}
	}
	if w := g.Request("GET", "/v2/keys/a?wait=true&only=/b", ""); w.Code != 400 || !strings.Contains(w.Body.String(), "not below") {
		t.Errorf("a target elsewhere: %d %s", w.Code, w.Body)
	}
}

func TestConditionalRead(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	plant(g) // "a" has index 4
	for _, c := range []struct {
		known string
		want  int
	}{{`"4"`, 304}, {`W/"4"`, 304}, {`"3", "4"`, 304}, {"*", 304}, {`"5"`, 200}, {`""`, 200}, {"", 200}} {
		r := httptest.NewRequest("GET", "/v2/keys/a", nil)
		r.Header.Set("If-None-Match", c.known)
		w := httptest.NewRecorder()
		g.Handler.ServeHTTP(w, r)
		if w.Code != c.want || w.Header().Get("Etag") != `"4"` || (w.Body.Len() > 0) != (c.want == 200) {
			t.Errorf("%s: %d %v %s", c.known, w.Code, w.Header(), w.Body)
		}
	}
	r := httptest.NewRequest("GET", "/v2/keys/d", nil)
	r.Header.Set("If-None-Match", "*")
	w := httptest.NewRecorder()
	if g.Handler.ServeHTTP(w, r); w.Code != 200 || w.Header().Get("Etag") != "" {
		t.Errorf("a directory: %d %v", w.Code, w.Header())
	}
}

func TestWaitThatEnds(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	plant(g)
	for _, c := range []struct{ query, want string }{
		{"waitTimeout=0", `{"action":"bookmark","index":9}`},
		{"waitTimeout=0&waitIndex=4", `{"action":"set","node":{"key":"/a","value":"a",?}}`},
		{"waitTimeout=0&waitIndex=5", `{"action":"bookmark","index":9}`},
		{"waitTimeout=0&waitIndex=50", `{"action":"bookmark","index":49}`},
		{"waitTimeout=1&stream=true&waitIndex=4", `{"action":"set","node":{"key":"/a","value":"a",?}}` + "\n" + `{"action":"bookmark","index":9}`},
	} {
		w := g.Request("GET", "/v2/keys/a?wait=true&"+c.query, "")
		if got := strings.TrimSpace(withoutIndexes(w.Body.String())); w.Code != 200 || got != c.want {
			t.Errorf("%s: %d %s, want %s", c.query, w.Code, got, c.want)
		}
	}
}

// subscribe opens a stream with a header of its own.
func subscribe(t *testing.T, g *apitest.Rig, target, header string) *bufio.Reader {
	c := apitest.Dial(t, g.Listen(t))
	c.Send("GET " + target + " HTTP/1.1\r\nHost: h\r\n" + header + "\r\n")
	resp := c.Answer(http.MethodGet)
	if resp.StatusCode != 200 {
		body, _ := io.ReadAll(resp.Body)
		t.Fatalf("%s: %s %s", target, resp.Status, body)
	}
	if got := resp.Header.Get("Content-Type"); strings.Contains(header, "event-stream") != (got == "text/event-stream") {
		t.Errorf("%s: the content type is %s", target, got)
	}
	return bufio.NewReader(resp.Body)
}

// TestOneWatchOverManyKeys: each event comes once, in order, whatever it is for.
func TestOneWatchOverManyKeys(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	plant(g)
	r := subscribe(t, g, "/v2/keys/?wait=true&recursive=true&stream=true&only=/a&only=/d/&only=/d/x&waitIndex=4", "")
	g.Request("PUT", "/v2/keys/b", "value=no")
	g.Request("PUT", "/v2/keys/a/below", "value=no") // refused: a is a key
	g.Request("PUT", "/v2/keys/d/x", "value=1")
	g.Request("DELETE", "/v2/keys/d?recursive=true", "")
	for _, want := range []string{`"/a","value":"a"`, `"/d/x","value":"x"`, `"/d/y/z"`, `"/d/_h"`, `"/d/x","value":"1"`, `{"action":"delete","node":{"key":"/d"`} {
		if got := line(t, r); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestHeartbeats(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	const before, after = `{"action":"bookmark","index":3}` + "\n", `{"action":"bookmark","index":4}` + "\n"
	began := time.Now()
	r := subscribe(t, g, "/v2/keys/k?wait=true&stream=true&heartbeat=1", "")
	if got := line(t, r); got != before || time.Since(began) < 900*time.Millisecond {
		t.Errorf("%s after %v", got, time.Since(began))
	}
	g.Request("PUT", "/v2/keys/other", "value=1")
	earlier := time.Since(began)/time.Second - 1
	got := line(t, r)
	for ; earlier > 0 && got == before; earlier-- {
		got = line(t, r) // on a busy machine more were due before the write
	}
	if got != after {
		t.Error(got)
	}
}

func TestServerSentEvents(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	plant(g)
	expect := func(r *bufio.Reader, lines ...string) {
		t.Helper()
		for _, want := range append(lines, "\n") {
			if got := line(t, r); !strings.HasPrefix(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	}
	accept := "Accept: text/event-stream\r\n"
	r := subscribe(t, g, "/v2/keys/?wait=true&recursive=true&encoding=base64&waitIndex=5", accept+"Last-Event-ID: 8\r\n")
	expect(r, "id: 9\n", "event: set\n", `data: {"action":"set","node":{"key":"/raw","value64":"/wA="`)
	g.Request("PUT", "/v2/keys/a", "value=1")
	expect(r, "id: 10\n", "event: set\n", `data: {"action":"set","node":{"key":"/a"`)
	for range 1100 {
		g.Request("PUT", "/v2/keys/b", "value=1")
	}
	// The history has moved on: the client is told, and hears what comes.
	r = subscribe(t, g, "/v2/keys/a?wait=true", accept+"Last-Event-ID: 8\r\n")
	expect(r, "id: 1110\n", "event: cleared\n", `data: {"errorCode":401`)
	g.Request("PUT", "/v2/keys/a", "value=2")
	expect(r, "id: 1111\n", "event: set\n", `data: {"action":"set"`)
}
