package admin_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"pando/httpapi"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/internal/member/outcome"
	"pando/test/harness/apitest"
)

// change sends a request that changes the membership.
func change(g *apitest.Rig, method, target, contentType, body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, target, strings.NewReader(body))
	if contentType != "" {
		r.Header.Set("Content-Type", contentType)
	}
	w := httptest.NewRecorder()
	g.Handler.ServeHTTP(w, r)
	return w
}

// TestMemberChanges has answers of 2.3.8 to the byte: docs/dev/spec/cluster.md, section 2.
func TestMemberChanges(t *testing.T) {
	const (
		json    = "application/json"
		members = "/v2/members"
		urls    = `{"peerURLs":["http://a:1"]}`
	)
	message := func(text string) string { return `{"message":"` + text + `"}` }
	for _, c := range []struct {
		method, target, contentType, body string
		status                            int
		answer, change                    string
	}{
		{"POST", members, json, `{"PEERURLS":[" http://b:2 ","http://a:1"],"name":"x","id":7}`, 201,
			`{"id":"beef","name":"","peerURLs":["http://a:1","http://b:2"],"clientURLs":[]}` + "\n", "add [http://a:1 http://b:2]"},
		{"POST", members + "/x/y", json, urls, 201, `{"id":"beef","name":"","peerURLs":["http://a:1"],"clientURLs":[]}` + "\n", "add [http://a:1]"},
		{"POST", members, "text/plain", urls, 415, message("Bad Content-Type text/plain, accept application/json"), ""},
		{"POST", members, "", urls, 415, message("Bad Content-Type , accept application/json"), ""},
		{"POST", members, parse.FormType, "peerURLs=http://a:1", 415, message("Bad Content-Type application/x-www-form-urlencoded, accept application/json"), ""},
		{"POST", members, json, "", 400, message("unexpected end of JSON input"), ""},
		{"POST", members, json, "{}", 400, message("no valid URLs given"), ""},
		{"POST", members, json, "null", 400, message("no valid URLs given"), ""},
		{"POST", members, json, `{"peerURLs":["unix://a:1"]}`, 400, message("URL scheme must be http or https: unix://a:1"), ""},
		{"POST", members, json, `{"peerURLs":["http://a"]}`, 400, message(`URL address does not have the form \"host:port\": http://a`), ""},
		{"POST", members, json, `{"peerURLs":["http://a:1/x"]}`, 400, message("URL must not contain a path: http://a:1/x"), ""},
		{"POST", members, json, `{"peerURLs":["a:1"]}`, 400, message("URL scheme must be http or https: a:1"), ""},
		{"POST", members, json, `{"peerURLs":["` + strings.Repeat("x", wire.ChunkSize) + `"]}`, 413, message("http: POST too large"), ""},
		{"PUT", members + "/c1", json, urls + strings.Repeat(" ", wire.ChunkSize-len(urls)), 204, "", "update c1 [http://a:1]"},
		{"PUT", members + "/c1", json, urls + strings.Repeat(" ", wire.ChunkSize-len(urls)+1), 413, message("http: POST too large"), ""},
		{"PUT", members + "/00C1", json, urls, 204, "", "update c1 [http://a:1]"},
		{"PUT", members + "/zzz", "", "", 404, message("No such member: zzz"), ""},
		{"PUT", members + "/c1/", json, urls, 404, message("No such member: c1/"), ""},
		{"PUT", members + "/0x12", json, urls, 404, message("No such member: 0x12"), ""},
		{"PUT", members + "/ffffffffffffffffff", json, urls, 404, message("No such member: ffffffffffffffffff"), ""},
		{"PUT", members + "/c1", json, "{", 400, message("unexpected end of JSON input"), ""},
		{"PUT", members + "/", json, urls, 405, "Method Not Allowed\n", ""},
		{"DELETE", members + "/0c1", "", "", 204, "", "remove c1"},
		{"DELETE", members + "/leader", "", "", 404, message("No such member: leader"), ""},
		{"DELETE", members, "", "", 405, "Method Not Allowed\n", ""},
	} {
		g := apitest.NewRig(t, httpapi.Options{})
		w := change(g, c.method, c.target, c.contentType, c.body)
		var changes []string
		if c.change != "" {
			changes = []string{c.change}
		}
		if w.Code != c.status || w.Body.String() != c.answer || w.Header().Get("Allow") != "" || !slices.Equal(g.Changes, changes) {
			t.Errorf("%s %s %.80s: %d %s, Allow %q, changes %q", c.method, c.target, c.body, w.Code, w.Body, w.Header().Get("Allow"), g.Changes)
		}
		if w.Header().Get("X-Etcd-Cluster-Id") != "abc" {
			t.Errorf("%s %s: %v", c.method, c.target, w.Header())
		}
		if kind := w.Header().Get("Content-Type"); c.status != 405 && c.status != 204 && kind != json {
			t.Errorf("%s %s: %q", c.method, c.target, kind)
		}
	}
}

// TestMemberSpellings: headers and URLs that mean the same do the same, for a new member and for one that moves.
func TestMemberSpellings(t *testing.T) {
	const one = `{"peerURLs":["http://a:1"]}`
	for contentType, bodies := range map[string][]string{
		"application/json":                 {one, `{"peerURLs":["http://a:1/"]}`, `{"peerURLs":["HTTP://a:1", ""]}`, `{"peerURLs":["http://a:1","http://a:1/"]}`},
		"application/json; charset=utf-8":  {one},
		"application/json;charset=UTF-8":   {one},
		"Application/JSON":                 {one},
		" application/json ; charset=utf8": {one},
		"application/json;":                {one},
		"application/json charset=utf-8":   {one},
		parse.FormType:                     {one, " \n" + one}, // curl -d
	} {
		for _, body := range bodies {
			g := apitest.NewRig(t, httpapi.Options{})
			added, moved := change(g, "POST", "/v2/members", contentType, body), change(g, "PUT", "/v2/members/c1", contentType, body)
			if added.Code != 201 || moved.Code != 204 || !slices.Equal(g.Changes, []string{"add [http://a:1]", "update c1 [http://a:1]"}) {
				t.Errorf("%q, %s: %d %s, %d %s, changes %q", contentType, body, added.Code, added.Body, moved.Code, moved.Body, g.Changes)
			}
		}
	}
}

// TestMemberChangeFromAPage: a browser sends a form to whomever a page names, and asks first only for other types.
func TestMemberChangeFromAPage(t *testing.T) {
	for contentType, want := range map[string]int{parse.FormType: 415, "": 415, "text/plain": 415, "application/json": 201} {
		g := apitest.NewRig(t, httpapi.Options{})
		r := httptest.NewRequest("POST", "/v2/members", strings.NewReader(`{"peerURLs":["http://a:1"]}`))
		r.Header.Set("Origin", "http://elsewhere.example")
		r.Header.Set("Content-Type", contentType)
		w := httptest.NewRecorder()
		if g.Handler.ServeHTTP(w, r); w.Code != want || (len(g.Changes) > 0) != (want == 201) {
			t.Errorf("%q: %d %s, changes %q", contentType, w.Code, w.Body, g.Changes)
		}
	}
}

func TestRefusedMemberChanges(t *testing.T) {
	for _, c := range []struct {
		err    error
		status int
		answer string
	}{
		{&wire.Failure{Status: http.StatusConflict, Cause: "etcdserver: peerURL exists"}, 409, `{"message":"etcdserver: peerURL exists"}`},
		{fmt.Errorf("wrapped: %w", &wire.Failure{Status: http.StatusNotFound, Cause: "No such member: c1"}), 404, `{"message":"No such member: c1"}`},
		{context.DeadlineExceeded, 500, `{"message":"Internal Server Error"}`},
		{errors.New("what only the log is told"), 500, `{"message":"Internal Server Error"}`},
	} {
		g := apitest.NewRig(t, httpapi.Options{})
		g.Refusal = c.err
		for _, w := range []*httptest.ResponseRecorder{
			change(g, "POST", "/v2/members", "application/json", `{"peerURLs":["http://a:1"]}`),
			change(g, "PUT", "/v2/members/c1", "application/json", `{"peerURLs":["http://a:1"]}`),
			change(g, "DELETE", "/v2/members/c1", "", ""),
		} {
			if w.Code != c.status || w.Body.String() != c.answer {
				t.Errorf("%v: %d %s", c.err, w.Code, w.Body)
			}
		}
	}
	g := apitest.NewRig(t, httpapi.Options{})
	g.Refusal = outcome.ErrStopped
	defer func() {
		if recover() != http.ErrAbortHandler {
			t.Error("a server that stops answers")
		}
	}()
	change(g, "DELETE", "/v2/members/c1", "", "")
}
