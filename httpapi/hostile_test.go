package httpapi_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"pando/httpapi"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/internal/network/httpconn"
	"pando/store"
	"pando/test/harness/apitest"
	"pando/test/harness/server"
)

func TestADeepPathIsRefused(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	c := apitest.Dial(t, g.Listen(t))
	deep := "/v2/keys" + strings.Repeat("/a", 100_000)
	for _, method := range []string{"PUT", "POST", "DELETE"} {
		c.Send(method + " " + deep + " HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\n\r\n")
		apitest.CheckRefused(t, c.Answer(method), 400, 209, "key is too deep")
	}
	apitest.CheckRefused(t, c.Get(deep+"?wait=true"), 400, 209, "key is too deep")
	apitest.CheckRefused(t, c.Get(deep), 404, 100, `"cause":"/a"`)
	if g.View().Index != 3 {
		t.Error("something was written")
	}
}

func TestTheDeepestKeyIsServed(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	key := strings.Repeat("/a", store.MaxElements-1)
	if w := g.Request("POST", "/v2/keys"+key, "value=v"); w.Code != 201 {
		t.Fatal(w.Code, w.Body)
	}
	w := g.Request("GET", "/v2/keys?recursive=true", "")
	if got := strings.Count(w.Body.String(), `"nodes":[`); w.Code != 200 || got != store.MaxElements {
		t.Errorf("%d, %d levels", w.Code, got)
	}
}

func TestTooManyParametersAreRefused(t *testing.T) {
	c := apitest.Dial(t, apitest.NewRig(t, httpapi.Options{}).Listen(t))
	form := strings.Repeat("k&", 1_000_000)
	c.Send(fmt.Sprintf("PUT /v2/keys/k HTTP/1.1\r\nHost: h\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n%s", parse.FormType, len(form), form))
	apitest.CheckRefused(t, c.Answer("PUT"), 400, 210, "number of URL query parameters exceeded limit")
}

func TestTheLongestForm(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	addr := g.Listen(t)
	value := strings.Repeat("h", int(httpapi.DefaultLimits().BodyBytes)-len("value="))
	for _, c := range []struct {
		extra  string
		status int
	}{{"", 201}, {"h", 400}} {
		for _, chunked := range []bool{false, true} {
			var body io.Reader = strings.NewReader("value=" + value + c.extra)
			if chunked {
				body = io.MultiReader(body) // of no known length
			}
			r, _ := http.NewRequest("PUT", fmt.Sprintf("http://%s/v2/keys/k?prevExist=false", addr), body)
			r.Header.Set("Content-Type", parse.FormType)
			resp, err := http.DefaultClient.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			if c.status == 400 {
				apitest.CheckRefused(t, resp, 400, 210, "http: POST too large")
			} else if resp.StatusCode != 201 {
				t.Error(resp.Status)
			}
			resp.Body.Close()
			g.Request("DELETE", "/v2/keys/k", "")
		}
	}
	if used := httpapi.KeysOf(g.Handler).Bodies.Used(); used != 0 {
		t.Error(used, "bytes of the budget are lost")
	}
}

func TestAnAnnouncedGigabyteTakesNoMemory(t *testing.T) {
	c := apitest.Dial(t, apitest.NewRig(t, httpapi.Options{}).Listen(t))
	head := "PUT /v2/keys/k HTTP/1.1\r\nHost: h\r\nContent-Length: 1073741824\r\nContent-Type: " + parse.FormType + "\r\n"
	c.Send(head + "Expect: 100-continue\r\n\r\n")
	apitest.CheckRefused(t, c.Answer("PUT"), 400, 210, "http: POST too large")

	addr := apitest.NewRig(t, httpapi.Options{}).Listen(t)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range 100 {
		apitest.Dial(t, addr).Send(head + "\r\nvalue=")
	}
	c = apitest.Dial(t, addr)
	c.Send(head + "\r\n")
	go func() { // it is read as far as it has to be, and then the connection goes
		zeros := make([]byte, 1<<20)
		for range 1024 {
			if _, err := c.Write(zeros); err != nil {
				return
			}
		}
	}()
	apitest.CheckRefused(t, c.Answer("PUT"), 400, 210, "http: POST too large")
	runtime.ReadMemStats(&after)
	if grown := int64(after.Sys) - int64(before.Sys); grown > 64<<20 {
		t.Error(grown>>20, "MiB more")
	}
}

func TestBodiesShareABudget(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	bodies := httpapi.KeysOf(g.Handler).Bodies
	bodies.Limit = 200 << 10 // for one body, and not for two
	addr := g.Listen(t)
	half := strings.Repeat("v", 60<<10) // a whole one fits into the sockets: it may be refused before it has been sent
	head := fmt.Sprintf("PUT /v2/keys/k HTTP/1.1\r\nHost: h\r\nContent-Length: %d\r\nContent-Type: %s\r\n\r\n", 2*len(half), parse.FormType)
	apitest.Dial(t, addr).Send(head + half)
	server.Until(t, "the first body has its memory", func() bool { return bodies.Used() > 0 })
	other := apitest.Dial(t, addr)
	other.Send(head + half + half)
	apitest.CheckRefused(t, other.Answer("PUT"), 503, 300, "etcdserver: too many requests")
	if w := g.Request("PUT", "/v2/keys/small", "value=x"); w.Code != 201 {
		t.Error("a small body needs no budget:", w.Code)
	}
}

func TestALongHeadIsRefused(t *testing.T) {
	c := apitest.Dial(t, apitest.NewRig(t, httpapi.Options{}).Listen(t))
	go c.Write([]byte("GET /v2/keys/k?x=" + strings.Repeat("a", 1_200_000) + " HTTP/1.1\r\nHost: h\r\n\r\n"))
	if resp := c.Answer("GET"); resp.StatusCode != 431 || resp.Header.Get("Content-Type") != wire.TypeText[0] {
		t.Error(resp.Status, resp.Header)
	}
}

func TestBytesThatAreNotUTF8(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	c := apitest.Dial(t, g.Listen(t))
	c.Send("PUT /v2/keys/%ff%00/\xfe HTTP/1.1\r\nHost: h\r\nContent-Type: " + parse.FormType + "\r\nContent-Length: 10\r\n\r\nvalue=\xc3%28")
	body, err := io.ReadAll(c.Answer("PUT").Body)
	want := `{"action":"set","node":{"key":"/\ufffd\u0000/\ufffd","value":"\ufffd(","modifiedIndex":4,"createdIndex":4}}` + "\n"
	if err != nil || string(body) != want {
		t.Errorf("%s, %v", body, err)
	}
	if w := g.Request("GET", "/v2/keys/%ff%00/%fe", ""); w.Code != 200 {
		t.Error("the key is not the bytes that were sent:", w.Body)
	}
	if w := g.Request("GET", "/v2/keys/%fe%00/%fe", ""); w.Code != 404 {
		t.Error("another key prints alike and is taken for this one")
	}
}

// A broken chunked body is an error; nothing of it is written.
func TestABrokenBodyIsRefused(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	c := apitest.Dial(t, g.Listen(t))
	c.Send("PUT /v2/keys/k HTTP/1.1\r\nHost: h\r\nContent-Type: " + parse.FormType + "\r\nTransfer-Encoding: chunked\r\n\r\n7\r\nvalue=x\r\nzz\r\n")
	apitest.CheckRefused(t, c.Answer("PUT"), 400, 210, "")
	if g.View().Index != 3 {
		t.Error("something was written")
	}
}

func TestTxnBeyondTheBudgetWritesNothing(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	httpapi.KeysOf(g.Handler).Bodies.Limit = wire.ChunkSize
	w := g.Request("POST", wire.TxnRoute, `{"ops":[{"method":"PUT","key":"a","value":"`+strings.Repeat("x", 2*wire.ChunkSize)+`"}]}`)
	if w.Code != 400 || !strings.Contains(w.Body.String(), "--memory-limit") || g.View().Index != 3 {
		t.Error(w.Code, g.View().Index)
	}
}

func TestDroppedBodyIsRefused(t *testing.T) {
	r, _ := http.NewRequest("PUT", "/v2/keys/k", httpconn.DroppedBody{})
	w := httptest.NewRecorder()
	apitest.NewRig(t, httpapi.Options{}).Handler.ServeHTTP(w, r)
	if w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), wire.CauseTooMany) {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}
