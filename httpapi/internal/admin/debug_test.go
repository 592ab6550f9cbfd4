package admin_test

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"pando/httpapi"
	"pando/test/harness/apitest"
)

func TestLogLevel(t *testing.T) {
	var set []string
	g := apitest.NewRig(t, httpapi.Options{SetLogLevel: func(name string) bool {
		set = append(set, name)
		return name == "DEBUG"
	}})
	for _, c := range []struct {
		method, body string
		status       int
		answer       string
	}{
		{"PUT", `{"Level":"DEBUG"}`, 204, ""},
		{"PUT", `{"level":"DEBUG"} and more`, 204, ""},
		{"PUT", `{"Level":"bogus"}`, 400, `{"message":"Invalid log level bogus"}`},
		{"PUT", `{}`, 400, `{"message":"Invalid log level "}`},
		{"PUT", ``, 400, `{"message":"Invalid json body"}`},
		{"PUT", `{"Level":5}`, 400, `{"message":"Invalid json body"}`},
		{"PUT", `{"Level":"` + strings.Repeat("x", 1<<20) + `"}`, 400, `{"message":"Invalid json body"}`},
		{"POST", `{"Level":"DEBUG"}`, 405, "Method Not Allowed\n"},
	} {
		r, err := http.NewRequest(c.method, "/config/local/log", strings.NewReader(c.body))
		if err != nil {
			t.Fatal(err)
		}
		w := httptest.NewRecorder()
		g.Handler.ServeHTTP(w, r)
		if w.Code != c.status || w.Body.String() != c.answer {
			t.Errorf("%s %.40s: %d %.100s", c.method, c.body, w.Code, w.Body)
		}
	}
	if want := []string{"DEBUG", "DEBUG", "bogus", ""}; !slices.Equal(set, want) {
		t.Errorf("set to %q", set)
	}
}

func TestVars(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{EngineStatus: func(context.Context) (json.RawMessage, error) { return json.RawMessage(`{"id":"c1"}`), nil }})
	w := g.Request("GET", "/debug/vars", "")
	var vars struct {
		Cmdline  []string `json:"cmdline"`
		Files    uint64   `json:"file_descriptor_limit"`
		Memstats struct{ Sys uint64 }
		Raft     struct{ ID string } `json:"raft.status"`
	}
	if err := json.Unmarshal(w.Body.Bytes(), &vars); err != nil || w.Header().Get("Content-Type") != "application/json; charset=utf-8" {
		t.Fatal(err, w.Header())
	}
	if len(vars.Cmdline) == 0 || vars.Files == 0 || vars.Memstats.Sys == 0 || vars.Raft.ID != "c1" {
		t.Errorf("%+v", vars)
	}
}

// TestProfiles: nothing is served below /debug/pprof unless it was asked for.
func TestProfiles(t *testing.T) {
	off, on := apitest.NewRig(t, httpapi.Options{}), apitest.NewRig(t, httpapi.Options{Pprof: true})
	for _, path := range []string{"", "/", "/cmdline", "/goroutine?debug=1", "/heap", "/symbol"} {
		if w := off.Request("GET", "/debug/pprof"+path, ""); w.Code != 404 {
			t.Errorf("%s when off: %d", path, w.Code)
		}
		if w := on.Request("GET", "/debug/pprof"+path, ""); w.Code != 200 {
			t.Errorf("%s when on: %d", path, w.Code)
		}
	}
	if w := on.Request("GET", "/debug/pprof/nosuch", ""); w.Code != 404 {
		t.Errorf("an unknown profile: %d", w.Code)
	}
	if w := on.Request("PUT", "/debug/pprof/heap", ""); w.Code != 405 {
		t.Errorf("PUT: %d", w.Code)
	}
}
