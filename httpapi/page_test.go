package httpapi

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestOnlyBrowsersAreLedToThePage(t *testing.T) {
	const firefox, html = "Mozilla/5.0 (X11; Linux x86_64) Firefox/140.0", "text/html,*/*;q=0.8"
	on, off := newRig(t, Options{Page: http.NotFoundHandler()}), newRig(t, Options{})
	for _, c := range []struct {
		handler                     http.Handler
		method, path, agent, accept string
		status                      int
	}{
		{on.handler, "GET", "/", firefox, html, 302},
		{on.handler, "GET", "/ui", "curl/8.5.0", "*/*", 301},
		{on.handler, "GET", "/", "curl/8.5.0", "*/*", 404},
		{on.handler, "GET", "/", "Java/1.8.0", html, 404},
		{on.handler, "GET", "/", "Mozilla/5.0 PowerShell/7.4", "", 404},
		{on.handler, "POST", "/", firefox, html, 404},
		{on.handler, "GET", "/other", firefox, html, 404},
		{off.handler, "GET", "/", firefox, html, 404},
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
