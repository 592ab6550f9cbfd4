package parse_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"pando/httpapi"
	"pando/httpapi/internal/parse"
	"pando/test/harness/apitest"
)

// arrived is a body that has come with its head.
type arrived struct {
	io.ReadCloser
	text string
}

func (a arrived) Whole() string { return a.text }

func TestOnlyALongBodyThatWasAwaitedTakesATurn(t *testing.T) {
	long := strings.Repeat("v", 100_000)
	for name, c := range map[string]struct {
		request, body  string
		packed, denied bool
		turns, status  int
	}{
		"a short form":               {request: "PUT /v2/keys/k", body: "value=v", status: 201},
		"a long form":                {request: "PUT /v2/keys/k", body: "value=" + long, turns: 1, status: 201},
		"a long form that fails":     {request: "PUT /v2/keys/k?prevExist=true", body: "value=" + long, turns: 1, status: 404},
		"a long raw value":           {request: "PUT /v2/raw/k", body: long, turns: 1, status: 201},
		"a long transaction":         {request: "POST /v2/txn", body: `{"ops":[{"method":"PUT","key":"/k","value":"` + long + `"}]}`, turns: 1, status: 200},
		"a short, compressed form":   {request: "PUT /v2/keys/k", body: "value=" + long, packed: true, status: 201},
		"a long form without a turn": {request: "PUT /v2/keys/k", body: "value=" + long, denied: true, status: 503},
	} {
		t.Run(name, func(t *testing.T) {
			var begun, ended int
			rig := apitest.NewRig(t, httpapi.Options{AwaitTurn: func(context.Context, int64) func() {
				if c.denied {
					return nil
				}
				begun++
				return func() { ended++ }
			}})
			method, target, _ := strings.Cut(c.request, " ")
			r := httptest.NewRequest(method, target, strings.NewReader(c.body))
			r.Header.Set("Content-Type", parse.FormType)
			if c.packed {
				text := packed(t, "gzip", c.body)
				r.Header.Set("Content-Encoding", "gzip")
				r.Body, r.ContentLength = arrived{http.NoBody, text}, int64(len(text))
			}
			w := httptest.NewRecorder()
			rig.Handler.ServeHTTP(w, r)
			if w.Code != c.status {
				t.Errorf("status %d with %.200q, want %d", w.Code, w.Body, c.status)
			}
			if begun != c.turns || ended != c.turns {
				t.Errorf("%d turns have begun and %d have ended, want %d", begun, ended, c.turns)
			}
		})
	}
}
