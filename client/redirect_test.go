package client

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

// TestLoginStaysWithItsServer: a redirect to another port of the same host gets no password.
func TestLoginStaysWithItsServer(t *testing.T) {
	echo := func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		fmt.Fprintf(w, `{"action":"get","node":{"key":"/k","value":%q}}`, password)
	}
	other := httptest.NewServer(http.HandlerFunc(echo))
	defer other.Close()
	mux := http.NewServeMux()
	mux.HandleFunc("/echo", echo)
	mux.Handle("/v2/keys/here", http.RedirectHandler("/echo", http.StatusTemporaryRedirect))
	mux.Handle("/v2/keys/away", http.RedirectHandler(other.URL, http.StatusTemporaryRedirect))
	own := httptest.NewServer(mux)
	defer own.Close()
	c, err := New(Config{Endpoints: []string{own.URL}, Username: "root", Password: "secret"})
	if err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]string{"/here": "secret", "/away": ""} {
		if r, err := c.Get(t.Context(), key, GetOptions{}); err != nil || r.Node.Value != want {
			t.Errorf("%s: %+v, %v", key, r, err)
		}
	}
}

// TestRedirectedWriteKeepsItsMeaning: a write is repeated whole and on the same route, or not at all.
// Without its query, a conditional write would be unconditional.
func TestRedirectedWriteKeepsItsMeaning(t *testing.T) {
	for _, c := range []struct {
		status   int
		path     string
		followed bool
	}{
		{http.StatusMovedPermanently, "/v2/keys/k", true},
		{http.StatusFound, "/gateway/v2/keys/k/", true},
		{http.StatusTemporaryRedirect, "/v2/keys/k", true},
		{http.StatusPermanentRedirect, "/v2/keys/k?prevValue=other", true},
		{http.StatusSeeOther, "/v2/keys/k", false},
		{http.StatusFound, "/login", false},
		{http.StatusTemporaryRedirect, "/v2/keys/other", false},
	} {
		t.Run(fmt.Sprint(c.status, c.path), func(t *testing.T) {
			var arrived atomic.Value
			member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				arrived.Store(fmt.Sprintf("%s %q if %q", r.Method, r.FormValue("value"), r.FormValue("prevValue")))
				fmt.Fprint(w, `{"action":"set","node":{"key":"/k"}}`)
			}))
			defer member.Close()
			gateway := httptest.NewServer(http.RedirectHandler(member.URL+c.path, c.status))
			defer gateway.Close()
			keys, err := New(Config{Endpoints: []string{gateway.URL}})
			if err != nil {
				t.Fatal(err)
			}
			check := func(write string, err error) {
				t.Helper()
				got := arrived.Load()
				if c.followed && (err != nil || got != write) {
					t.Errorf("%s has arrived as %v: %v", write, got, err)
				}
				if !c.followed && (err == nil || got != nil) {
					t.Errorf("%s must fail and not arrive, but the member has got %v: %v", write, got, err)
				}
			}
			_, err = keys.Set(t.Context(), "/k", "new", SetOptions{PrevValue: "old"})
			check(`PUT "new" if "old"`, err)
			_, err = keys.Delete(t.Context(), "/k", DeleteOptions{PrevValue: "new"})
			check(`DELETE "" if "new"`, err)
		})
	}
}
