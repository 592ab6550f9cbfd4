package httpapi_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"pando/httpapi"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/internal/network/httpconn"
	"pando/test/harness/apitest"
)

// checkCut waits for the end of a connection and says how long that took.
func checkCut(t *testing.T, c *apitest.Conn, after time.Duration) {
	t.Helper()
	start := time.Now()
	n, err := io.Copy(io.Discard, c.Reader)
	if took := time.Since(start); n > 0 || took != after {
		t.Errorf("%d bytes and %v after %v, want nothing for %v", n, err, took, after)
	}
}

func TestAHeadThatNeverEndsIsCut(t *testing.T) {
	apitest.WithPatience(t, func(t *testing.T, g *apitest.Rig, dial func() *apitest.Conn) {
		checkCut(t, dial(), httpapi.DefaultLimits().HeaderTimeout)
		c := dial()
		fed := make(chan struct{})
		go func() {
			defer close(fed)
			for i := 0; ; i++ { // a byte now and then does not help
				if _, err := fmt.Fprintf(c, "%c", "GET /v2/keys HTTP/1.1\r\nX: yyyyyyyyyyyyyyyyyyyyyyyyyyyyyyyyy"[i]); err != nil {
					return
				}
				apitest.Pass(time.Second)
			}
		}()
		checkCut(t, c, httpapi.DefaultLimits().HeaderTimeout)
		c.Close()
		<-fed
	})
}

func TestABodyThatNeverComesIsCut(t *testing.T) {
	apitest.WithPatience(t, func(t *testing.T, g *apitest.Rig, dial func() *apitest.Conn) {
		head := "PUT /v2/keys/k HTTP/1.1\r\nHost: h\r\nContent-Type: " + parse.FormType + "\r\nContent-Length: 70000\r\n\r\n"
		c := dial()
		c.Send(head + "value=")
		checkCut(t, c, httpconn.PaceTimeout)

		c = dial()
		c.Send(head + "value=" + strings.Repeat("x", wire.ChunkSize))
		apitest.Pass(httpconn.PaceTimeout - 1)
		c.Send(strings.Repeat("x", wire.ChunkSize))
		checkCut(t, c, httpconn.PaceTimeout)
		if g.View().Index != 3 {
			t.Error("something was written")
		}
		if used := httpapi.KeysOf(g.Handler).Bodies.Used(); used != 0 {
			t.Error(used, "bytes of the budget are lost")
		}
	})
}

// The answer waits for a body that nobody looks at, but not for ever.
func TestABodyThatIsNotReadIsNotWaitedForEither(t *testing.T) {
	apitest.WithPatience(t, func(t *testing.T, g *apitest.Rig, dial func() *apitest.Conn) {
		for _, request := range []string{"GET /v2/keys", "PUT /v2/keys/k", "DELETE /v2/keys/k", "POST /nonsense", "OPTIONS *", "GET /v2/keys?quorum=true"} {
			c := dial()
			start := time.Now()
			c.Send(request + " HTTP/1.1\r\nHost: h\r\nContent-Type: application/json\r\nContent-Length: 10\r\n\r\n{")
			_, err := io.Copy(io.Discard, c.Reader)
			took := time.Since(start) // net/http lingers for half a second before it closes the connection
			if err != nil || took.Truncate(time.Second) != httpconn.PaceTimeout {
				t.Errorf("%s: %v after %v", request, err, took)
			}
		}
		if g.View().Index != 3 {
			t.Error("something was written")
		}
	})
}

func TestASlowBodyIsNotCut(t *testing.T) {
	apitest.WithPatience(t, func(t *testing.T, g *apitest.Rig, dial func() *apitest.Conn) {
		c := dial()
		c.Send("PUT /v2/keys/k HTTP/1.1\r\nHost: h\r\nContent-Type: " + parse.FormType + "\r\nContent-Length: 70006\r\n\r\nvalue=")
		for range 7 {
			apitest.Pass(httpconn.PaceTimeout / 5)
			c.Send(strings.Repeat("x", 10_000))
		}
		if resp := c.Answer("PUT"); resp.StatusCode != 201 {
			t.Error(resp.Status)
		}
	})
}

func TestNoTimeoutEndsAWatch(t *testing.T) {
	apitest.WithPatience(t, func(t *testing.T, g *apitest.Rig, dial func() *apitest.Conn) {
		c := dial()
		c.Send("PUT /v2/keys/k HTTP/1.1\r\nHost: h\r\nContent-Type: " + parse.FormType + "\r\nContent-Length: 7\r\n\r\nvalue=x")
		if _, err := io.Copy(io.Discard, c.Answer("PUT").Body); err != nil {
			t.Fatal(err)
		}
		c.Send("GET /v2/keys/k?wait=true&stream=true HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\n{}")
		resp := c.Answer("GET")
		for range 3 {
			apitest.Pass(30 * 24 * time.Hour)
			g.Request("PUT", "/v2/keys/k", "value=y")
			buf := make([]byte, 1000)
			if n, err := resp.Body.Read(buf); err != nil || !strings.Contains(string(buf[:n]), `"value":"y"`) {
				t.Fatalf("%s, %v", buf[:n], err)
			}
		}
	})
}

func TestAnIdleConnectionIsKeptForAnHour(t *testing.T) {
	apitest.WithPatience(t, func(t *testing.T, g *apitest.Rig, dial func() *apitest.Conn) {
		c := dial()
		for range 2 {
			if _, err := io.Copy(io.Discard, c.Get("/v2/keys").Body); err != nil {
				t.Fatal(err)
			}
			apitest.Pass(httpapi.DefaultLimits().IdleTimeout - time.Second)
		}
		checkCut(t, c, time.Second)
	})
}

// A listing holds an old state in memory as long as its client takes to read it.
func TestAListingThatNobodyReadsIsCut(t *testing.T) {
	apitest.WithPatience(t, func(t *testing.T, g *apitest.Rig, dial func() *apitest.Conn) {
		for i := range 2000 {
			g.Request("PUT", fmt.Sprintf("/v2/keys/d/%04d", i), "value=v")
		}
		c := dial()
		resp := c.Get("/v2/keys/d")
		apitest.Pass(httpconn.PaceTimeout + time.Second)
		if _, err := io.Copy(io.Discard, resp.Body); err == nil {
			t.Error("all of it came")
		}
		c = dial()
		resp = c.Get("/v2/keys/d") // and one that is read slowly is not
		want := g.Request(http.MethodGet, "/v2/keys/d", "").Body.Len()
		got, buf := 0, make([]byte, 1000)
		for {
			n, err := resp.Body.Read(buf)
			if got += n; err == io.EOF {
				break
			} else if err != nil {
				t.Fatal(err)
			}
			apitest.Pass(500 * time.Millisecond)
		}
		if got != want {
			t.Error(got, "bytes, want", want)
		}
		if resp := c.Get("/version"); resp.StatusCode != 200 {
			t.Error("the connection is of no more use")
		}
	})
}

// Buffers hide a client's reads from the server, and then take much at once.
func TestAListingThatIsTakenInStepsIsNotCut(t *testing.T) {
	apitest.WithPatience(t, func(t *testing.T, g *apitest.Rig, dial func() *apitest.Conn) {
		const step = 4 // chunks
		g.Request("PUT", "/v2/keys/d/k", "value="+strings.Repeat("v", 4*step*wire.ChunkSize))
		body := dial().Get("/v2/keys/d").Body
		for {
			_, err := io.CopyN(io.Discard, body, step*wire.ChunkSize)
			if err == io.EOF {
				return
			} else if err != nil {
				t.Fatal(err)
			}
			apitest.Pass(step * httpconn.PaceTimeout)
		}
	})
}
