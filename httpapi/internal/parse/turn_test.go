package parse_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pando/httpapi"
	"pando/httpapi/internal/parse"
	"pando/internal/wait"
	"pando/test/harness/apitest"
)

func TestALongBodyTakesATurn(t *testing.T) {
	const put = "PUT /v2/keys/k"
	long := strings.Repeat("v", 100_000)
	for name, c := range map[string]struct {
		request, body  string
		packed, closed bool // the body is compressed; the client has closed its side
		wait           time.Duration
		turns, status  int
	}{
		"a short form":            {request: put, body: "value=v", status: 201},
		"a long form":             {request: put, body: "value=" + long, wait: time.Second, turns: 1, status: 201},
		"a long form that fails":  {request: put + "?prevExist=true", body: "value=" + long, turns: 1, status: 404},
		"a long raw value":        {request: "PUT /v2/raw/k", body: long, turns: 1, status: 201},
		"a long transaction":      {request: "POST /v2/txn", body: `{"ops":[{"method":"PUT","key":"/k","value":"` + long + `"}]}`, turns: 1, status: 200},
		"a compressed form":       {request: put, body: "value=" + long, packed: true, turns: 1, status: 201},
		"no turn comes":           {request: put, body: "value=" + long, wait: time.Hour, status: 503},
		"the client half-closes":  {request: put, body: "value=" + long, closed: true, wait: time.Millisecond, turns: 1, status: 201},
		"the client has given up": {request: put, body: "value=" + long, closed: true, wait: time.Second, turns: 1, status: 503},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var begun, ended int
				rig := apitest.NewRig(t, httpapi.Options{AwaitTurn: func(ctx context.Context, _ int64) func() {
					ctx, cancel := context.WithTimeout(ctx, time.Minute)
					defer cancel()
					if !wait.Sleep(ctx, c.wait) {
						return nil
					}
					begun++
					return func() { ended++ }
				}})
				w := httptest.NewRecorder()
				rig.Handler.ServeHTTP(w, formRequest(t, c.request, c.body, c.packed, c.closed))
				if w.Code != c.status {
					t.Errorf("status %d with %.200q, want %d", w.Code, w.Body, c.status)
				}
				if begun != c.turns || ended != c.turns {
					t.Errorf("%d turns have begun and %d have ended, want %d", begun, ended, c.turns)
				}
			})
		})
	}
}

func formRequest(t *testing.T, line, body string, compressed, closed bool) *http.Request {
	header := http.Header{"Content-Type": {parse.FormType}}
	if compressed {
		body = packed(t, "gzip", body)
		header.Set("Content-Encoding", "gzip")
	}
	ctx, closeSide := context.WithCancel(t.Context())
	t.Cleanup(closeSide)
	if closed {
		closeSide()
	}
	method, target, _ := strings.Cut(line, " ")
	r := httptest.NewRequestWithContext(ctx, method, target, strings.NewReader(body))
	r.Header = header
	return r
}
