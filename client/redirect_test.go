package client

import (
	"fmt"
	"net/http"
	"net/http/httptest"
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
