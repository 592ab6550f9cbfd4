package wire_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"pando/httpapi"
	"pando/test/harness/apitest"
)

func TestCORS(t *testing.T) {
	for _, c := range []struct {
		list         []string
		origin, want string
	}{
		{nil, "http://a", ""},
		{[]string{"*"}, "", "*"},
		{[]string{"http://a", " * "}, "http://a", "*"},
		{[]string{"http://a", " http://b "}, "http://b", "http://b"},
		{[]string{"http://a"}, "http://A", ""},
		{[]string{"http://a", ""}, "", ""},
	} {
		g := apitest.NewRig(t, httpapi.Options{CORS: c.list})
		for _, target := range []string{"/v2/keys", "/v2/keys/none", "/nonsense", "/v2//keys", "/v2/members", "/v2/keys?ttl=x"} {
			r, _ := http.NewRequest("GET", target, nil)
			if c.origin != "" {
				r.Header.Set("Origin", c.origin)
			}
			w := httptest.NewRecorder()
			g.Handler.ServeHTTP(w, r)
			h := w.Header()
			methods, headers := h.Get("Access-Control-Allow-Methods"), h.Get("Access-Control-Allow-Headers")
			if given := c.want != ""; h.Get("Access-Control-Allow-Origin") != c.want ||
				given != (methods == "POST, GET, OPTIONS, PUT, DELETE") || given != (headers == "accept, content-type, authorization") {
				t.Errorf("%q, Origin %q, %s: %v", c.list, c.origin, target, h)
			}
		}
	}
}
