package httpapi

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"go.uber.org/zap"

	"pando/internal/member/outcome"
)

func TestEveryOutcomeHasItsAnswer(t *testing.T) {
	statuses := map[outcome.Kind]int{
		outcome.InDoubt: 500, outcome.TooFewStarted: 500,
		outcome.Unavailable: 503, outcome.Busy: 503, outcome.DiskFull: 503, outcome.NotCapable: 503,
		outcome.TooLarge: 413, outcome.Invalid: 400, outcome.UnknownMember: 404, outcome.RemovedMember: 410,
		outcome.Conflict: 409, outcome.IDExists: 409, outcome.PeerURLExists: 409, outcome.LastMember: 409,
		outcome.NotLearner: 409, outcome.LearnerBehind: 409, outcome.TooManyLearners: 409,
	}
	h := &handler{Options: Options{Logger: zap.NewNop()}}
	for kind := outcome.InDoubt; kind <= outcome.TooManyLearners; kind++ {
		err := fmt.Errorf("wrapped: %w", &outcome.Error{Kind: kind, Message: "why", Hint: "; hint"})
		expect := func(w *httptest.ResponseRecorder, body string) {
			if w.Code != statuses[kind] || strings.TrimSpace(w.Body.String()) != body {
				t.Errorf("kind %d: got %d %s, want %d %s", kind, w.Code, w.Body, statuses[kind], body)
			}
		}
		keys, members := httptest.NewRecorder(), httptest.NewRecorder()
		h.fail(keys, httptest.NewRequest("PUT", "/v2/keys/a", nil), err)
		expect(keys, `{"errorCode":300,"message":"Raft Internal Error","cause":"why; hint","index":0}`)
		h.failMessage(members, httptest.NewRequest("POST", "/v2/members", nil), err)
		if statuses[kind] == 500 {
			expect(members, `{"message":"Internal Server Error"}`)
		} else {
			expect(members, `{"message":"why; hint"}`)
		}
	}
}
