package httpapi_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"pando/httpapi"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/test/harness/apitest"
)

// Each request is long enough to reserve memory, or is a watch, and then fails in an ordinary way. The
// test checks the allowance of the bodies, and the rig checks the budget.
func TestRefusedRequestsKeepNoReservation(t *testing.T) {
	long := strings.Repeat("x", 3*wire.ChunkSize)
	form := "value=" + long
	txn := func(op string) string { return `{"ops":[{"method":"PUT","value":"` + long + `",` + op + `}]}` }
	g := apitest.NewAuthRig(t)
	for range 1001 { // the history moves on
		g.As("u:upw", "PUT", "/v2/keys/u/k", "value=1")
	}
	bodies := httpapi.KeysOf(g.Handler).Bodies
	for _, c := range []struct {
		status                       int
		method, target, body, header string
	}{
		{400, "PUT", "/v2/keys/u/k?ttl=never", form, ""},
		{400, "PUT", "/v2/keys/u/k?prevValue=", form, ""},
		{400, "PUT", "/v2/keys/u/k", form + "%zz", ""},
		{400, "PUT", "/v2/keys/u/k?refresh=true&ttl=1", form, ""},
		{400, "PUT", "/v2/keys/u/k", "\x1f\x8b" + long, "Content-Encoding: gzip"},
		{400, "PUT", "/v2/keys/u/k", "value=" + strings.Repeat(long, 120), ""},
		{400, "PUT", "/v2/keys" + strings.Repeat("/u", 100_000), form, ""},
		{401, "PUT", "/v2/keys/closed", form, ""},
		{401, "PUT", "/v2/keys/u/k", form, "Authorization: Basic dTp3cm9uZw=="},
		{403, "PUT", "/v2/keys/u", form, ""},
		{400, "POST", "/v2/keys/u/k", form, ""},
		{404, "PUT", "/v2/keys/u/missing?prevExist=true", form, ""},
		{412, "PUT", "/v2/keys/u/k?prevValue=2", form, ""},
		{400, "PUT", "/v2/raw/u/k?ttl=never", long, ""},
		{401, "PUT", "/v2/raw/closed", long, ""},
		{412, "PUT", "/v2/raw/u/k?prevExist=false", long, ""},
		{400, "POST", wire.TxnRoute, txn(`"key":`), ""},
		{400, "POST", wire.TxnRoute, txn(`"key":"/u/k","unknown":1`), ""},
		{401, "POST", wire.TxnRoute, txn(`"key":"/closed"`), ""},
		{412, "POST", wire.TxnRoute, txn(`"key":"/u/k","prevValue":"2"`), ""},
		{400, "GET", "/v2/keys/u/k?wait=true&waitIndex=1", "", ""},
		{400, "GET", "/v2/keys/u/k?wait=true&stream=true&waitIndex=1", "", ""},
		{401, "GET", "/v2/keys/closed?wait=true", "", ""},
		{401, "GET", "/v2/raw/closed?wait=true", "", ""},
	} {
		r := httptest.NewRequest(c.method, c.target, strings.NewReader(c.body))
		r.SetBasicAuth("u", "upw")
		r.Header.Set("Content-Type", parse.FormType)
		if name, value, ok := strings.Cut(c.header, ": "); ok {
			r.Header.Set(name, value)
		}
		w := httptest.NewRecorder()
		g.Handler.ServeHTTP(w, r)
		if w.Code != c.status {
			t.Errorf("%s %.60s %s gets %d %.200s, want %s", c.method, c.target, c.header, w.Code, w.Body, http.StatusText(c.status))
		}
		if !bodies.Take(bodies.Limit) {
			t.Fatalf("%s %.60s %s has kept a part of the allowance", c.method, c.target, c.header)
		}
		bodies.Give(bodies.Limit)
	}
}
