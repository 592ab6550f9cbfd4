package keysapi_test

import (
	"net/http/httptest"
	"strings"
	"testing"

	"pando/httpapi"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/test/harness/apitest"
)

func TestNoConditionIsIgnored(t *testing.T) {
	const multipart = "--b\r\nContent-Disposition: form-data; name=\"prevTag\"\r\n\r\nx\r\n--b--\r\n"
	for _, c := range []struct {
		request, header, body string
		want                  int
	}{
		{"PUT keys/a", `If-Match: "4"`, "value=1", 200},
		{"PUT keys/a", `If-Match: 4`, "value=1&prevIndex=4", 200},
		{"PUT keys/a", `If-Match: *`, "value=1", 200},
		{"PUT keys/new", `If-None-Match: *`, "value=1", 201},
		{"DELETE keys/a", `If-Match: "4"`, "", 200},
		{"DELETE keys/d?recursive=true", `If-Match: *`, "", 200},
		{"PUT keys/a", `If-Match: `, "value=1", 200},
		{"PUT keys/a", `If-None-Match: `, "value=1", 200},
		{"PUT keys/a", `If-None-Match: ""`, "value=1", 200},
		{"PUT keys/a", `If-None-Match: "3", "other"`, "value=1", 200},
		{"PUT keys/new", `If-None-Match: "4"`, "value=1", 201},
		{"DELETE keys/a", `If-None-Match: "3"`, "", 200},
		{"PUT keys/a", "If-Unmodified-Since: Sat, 01 Jan 2000 00:00:00 GMT", "value=1", 200},
		{"POST txn", `If-Match: `, `{"ops":[{"method":"DELETE","key":"/a"}]}`, 200},

		{"PUT keys/a", `If-Match: "3"`, "value=1", 412},
		{"PUT keys/a", `If-Match: "3"`, "refresh=true&ttl=5", 412},
		{"PUT keys/a", `If-Match: "0"`, "value=1", 412},
		{"PUT keys/a", `If-Match: ""`, "value=1", 412},
		{"PUT keys/a", `If-Match: W/"4"`, "value=1", 412},
		{"PUT keys/a", `If-Match: "2", "3"`, "value=1", 412},
		{"PUT keys/a", `If-Match: "4"`, "prevIndex=3", 412},
		{"PUT keys/a", `If-Match: "4"`, "prevValue=other", 412},
		{"PUT keys/a", `If-Match: "4"`, "dir=true", 412},
		{"PUT keys/new", `If-Match: "4"`, "value=1", 412},
		{"PUT keys/new", `If-Match: "4"`, "prevExist=false", 412},
		{"PUT keys/new", `If-Match: *`, "value=1", 412},
		{"PUT keys/a", `If-None-Match: *`, "value=1", 412},
		{"PUT keys/a", `If-None-Match: "4"`, "value=1", 412},
		{"PUT keys/new", `If-None-Match: *`, "prevIndex=4", 412},
		{"PUT keys/new", `If-None-Match: *`, "prevExist=true", 412},
		{"PUT keys/a", `If-None-Match: "3", W/"4"`, "value=1", 412},
		{"PUT keys/a", `If-None-Match: "99"`, "value=1", 412}, // the key may have it by then
		{"DELETE keys/d?recursive=true", `If-None-Match: "a45302d6df8295a8b7e9c061"`, "", 412},
		{"POST keys/d", `If-Match: "4"`, "value=1", 412},
		{"DELETE keys/a", `If-Match: "3"`, "", 412},
		{"DELETE keys/a", `If-None-Match: *`, "", 412},
		{"DELETE keys/d?recursive=true", `If-Match: "4"`, "", 412},
		{"DELETE keys/d?recursive=true", `If-Match: "a45302d6df8295a8b7e9c061"`, "", 412},
		{"POST txn", `If-Match: "3"`, `{"ops":[{"method":"DELETE","key":"/a"}]}`, 412},
		{"PUT auth/roles/r", `If-None-Match: *`, `{"role":"r"}`, 412},

		{"DELETE keys/d?recursive=true&prevTag=x", "", "", 400},
		{"DELETE keys/d?recursive=true&prevTag=", "", "", 400},
		{"DELETE keys/d?recursive=true", "", "prevTag=x", 400},
		{"PUT keys/a", "", "value=1&prevTag=x", 400},
		{"POST keys/d?value=1", "", multipart, 400},
		{"GET keys/d?prevTag=x", "", "", 400},
	} {
		g := apitest.NewRig(t, httpapi.Options{})
		plant(g) // "a" has index 4
		method, target, _ := strings.Cut(c.request, " ")
		r := httptest.NewRequest(method, "/v2/"+target, strings.NewReader(c.body))
		r.Header.Set("Content-Type", parse.FormType)
		if name, value, given := strings.Cut(c.header, ": "); given {
			r.Header.Set(name, value)
		}
		w, before := httptest.NewRecorder(), g.View().Index
		g.Handler.ServeHTTP(w, r)
		written, advised := g.View().Index != before, strings.Contains(w.Body.String(), wire.TxnRoute)
		if w.Code != c.want || written != (c.want < 300) || c.want == 400 && !advised {
			t.Errorf("%+v: %d %s, written: %v", c, w.Code, w.Body, written)
		}
	}
}

func TestConditionsInTheBodyOfADelete(t *testing.T) {
	const multipart = "--b\r\nContent-Disposition: form-data; name=\"prevIndex\"\r\n\r\n3\r\n--b--\r\n"
	for _, c := range []struct {
		target, body string
		status       int
		text         string
	}{
		{"/d/k", "prevIndex=4", 200, `"compareAndDelete"`},
		{"/d/k", "prevValue=prevIndex+holder", 200, `"compareAndDelete"`},
		{"/d/k", "prevIndex=3", 412, "[3 != 4]"},
		{"/d/k", "other=1&prevValue=other", 412, "[other != prevIndex holder]"},
		{"/d/k", "other=" + strings.Repeat("x", 2*wire.ChunkSize) + "&prevIndex=3", 412, "[3 != 4]"},
		{"/d/k", multipart, 412, "[3 != 4]"},
		{"/d/k?prevIndex=3", "prevIndex=4", 412, "[3 != 4]"},
		{"/d/k?prevIndex=4", "prevValue=other", 412, "[other != "},
		{"/d/k", "prevIndex=x", 400, `"errorCode":203`},
		{"/d/k", "prevValue=", 400, `"errorCode":201`},
		{"/d/k", `{"prevIndex":3}`, 400, "is not a form"},
		{"/d/k", "prevValue=a;b", 400, "is not a form"},
		{"/d/k?prevIndex=4", `{"prevIndex":4}`, 200, `"compareAndDelete"`},

		// Nothing else counts.
		{"/d", "recursive=true&dir=true", 403, `"errorCode":102`},
		{"/d/k", "ttl=x&wait=true&prevExist=false", 200, `"delete"`},
		{"/d/k", "%zz;", 200, `"delete"`},
		{"/d/k", "{}", 200, `"delete"`},
	} {
		g := apitest.NewRig(t, httpapi.Options{})
		g.Request("PUT", "/v2/keys/d/k", "value=prevIndex+holder")
		w := g.Request("DELETE", wire.KeysRoute+c.target, c.body)
		deleted := g.Request("GET", "/v2/keys/d/k", "").Code == 404
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.text) || deleted != (c.status == 200) {
			t.Errorf("%s with %.50q: %d %s, deleted: %v", c.target, c.body, w.Code, w.Body, deleted)
		}
	}
}
