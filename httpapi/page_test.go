package httpapi_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"pando/httpapi"
	"pando/test/harness/apitest"
)

func TestOnlyBrowsersAreLedToThePage(t *testing.T) {
	const firefox, html = "Mozilla/5.0 (X11; Linux x86_64) Firefox/140.0", "text/html,*/*;q=0.8"
	on, off := apitest.NewRig(t, httpapi.Options{Page: http.NotFoundHandler()}), apitest.NewRig(t, httpapi.Options{})
	for _, c := range []struct {
		handler                     http.Handler
		method, path, agent, accept string
		status                      int
	}{
		{on.Handler, "GET", "/", firefox, html, 302},
		{on.Handler, "GET", "/ui", "curl/8.5.0", "*/*", 301},
		{on.Handler, "GET", "/", "curl/8.5.0", "*/*", 404},
		{on.Handler, "GET", "/", "Java/1.8.0", html, 404},
		{on.Handler, "GET", "/", "Mozilla/5.0 PowerShell/7.4", "", 404},
		{on.Handler, "POST", "/", firefox, html, 404},
		{on.Handler, "GET", "/other", firefox, html, 404},
		{off.Handler, "GET", "/", firefox, html, 404},
	} {
		r := httptest.NewRequest(c.method, c.path, nil)
		r.Header.Set("User-Agent", c.agent)
		r.Header.Set("Accept", c.accept)
		w := httptest.NewRecorder()
		c.handler.ServeHTTP(w, r)
		location := w.Header().Get("Location")
		if w.Code != c.status || (location == "ui/") == (c.status == 404) {
			t.Errorf("%s %s by %s: %d, to %q", c.method, c.path, c.agent, w.Code, location)
		}
	}
}
