package httpapi_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"go.uber.org/zap"

	"pando/httpapi"
	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/wire"
	"pando/internal/member/outcome"
	"pando/internal/security/auth"
	"pando/store"
	"pando/test/harness/apitest"
)

func TestEveryOutcomeHasItsAnswer(t *testing.T) {
	statuses := map[outcome.Kind]int{
		outcome.InDoubt: 500, outcome.TooFewStarted: 500,
		outcome.Unavailable: 503, outcome.Busy: 503, outcome.DiskFull: 503, outcome.NotCapable: 503,
		outcome.TooLarge: 413, outcome.Invalid: 400, outcome.UnknownMember: 404, outcome.RemovedMember: 410,
		outcome.Conflict: 409, outcome.IDExists: 409, outcome.PeerURLExists: 409, outcome.LastMember: 409,
		outcome.NotLearner: 409, outcome.LearnerBehind: 409, outcome.TooManyLearners: 409,
	}
	api, g := httpapi.KeysOf(apitest.NewRig(t, httpapi.Options{}).Handler), &gate.Gate{Server: apitest.NewMember(t, store.Options{}), Logger: zap.NewNop()}
	for kind := outcome.InDoubt; kind <= outcome.TooManyLearners; kind++ {
		err := fmt.Errorf("wrapped: %w", &outcome.Error{Kind: kind, Message: "why", Hint: "; hint"})
		expect := func(w *httptest.ResponseRecorder, body string) {
			if w.Code != statuses[kind] || strings.TrimSpace(w.Body.String()) != body {
				t.Errorf("kind %d: got %d %s, want %d %s", kind, w.Code, w.Body, statuses[kind], body)
			}
		}
		keys, members := httptest.NewRecorder(), httptest.NewRecorder()
		api.Fail(keys, httptest.NewRequest("PUT", "/v2/keys/a", nil), err)
		expect(keys, `{"errorCode":300,"message":"Raft Internal Error","cause":"why; hint","index":0}`)
		g.FailMessage(members, httptest.NewRequest("POST", "/v2/members", nil), err)
		if statuses[kind] == 500 {
			expect(members, `{"message":"Internal Server Error"}`)
		} else {
			expect(members, `{"message":"why; hint"}`)
		}
	}
}

// What the server could not do says so in the form of its part of the API.
func TestAuthFailures(t *testing.T) {
	api, g := httpapi.KeysOf(apitest.NewRig(t, httpapi.Options{}).Handler), &gate.Gate{Server: apitest.NewMember(t, store.Options{}), Logger: zap.NewNop()}
	for _, c := range []struct {
		err           error
		status        int
		keys, message string
	}{
		{auth.ErrDenied, 401, apitest.Unauthorized, `{"message":"Insufficient credentials"}`},
		{auth.ErrBusy, 503, `{"errorCode":300,"message":"Raft Internal Error","cause":"etcdserver: too many requests","index":0}` + "\n", `{"message":"etcdserver: too many requests"}`},
		{&wire.Failure{Status: 503, Cause: "disk full"}, 503, `{"errorCode":300,"message":"Raft Internal Error","cause":"disk full","index":0}` + "\n", `{"message":"disk full"}`},
		{&wire.Failure{Status: 500, Cause: "timeout"}, 500, `{"errorCode":300,"message":"Raft Internal Error","cause":"timeout","index":0}` + "\n", `{"message":"Internal Server Error"}`},
		{errors.New("a bug"), 500, `{"errorCode":300,"message":"Raft Internal Error","cause":"a bug","index":0}` + "\n", `{"message":"Internal Server Error"}`},
	} {
		r := httptest.NewRequest("GET", "/", nil)
		for want, fail := range map[string]func(http.ResponseWriter, *http.Request, error){
			c.keys: api.Fail, c.message: g.FailMessage,
		} {
			w := httptest.NewRecorder()
			if fail(w, r, c.err); w.Code != c.status || w.Body.String() != want {
				t.Errorf("%v: %d %s, want %s", c.err, w.Code, w.Body, want)
			}
		}
	}
	defer func() {
		if recover() != http.ErrAbortHandler {
			t.Error("a client that has gone was answered")
		}
	}()
	g.FailMessage(httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil), context.Canceled)
}
