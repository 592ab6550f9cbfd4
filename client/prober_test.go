package client

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// etcd's /version has none of a member's headers, and a gateway may respond to that path by itself.
// A watch that took such a response for silence would begin again, and could miss events.
func TestAnyResponseIsASignOfLife(t *testing.T) {
	for _, body := range []string{`{"etcdserver":"3.4.23","etcdcluster":"3.4.0"}`, "<html>Welcome</html>"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			io.WriteString(w, body)
		}))
		defer server.Close()
		c, err := New(Config{Endpoints: []string{server.URL}, Timeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		if p := (prober{client: c}); !p.memberResponds(t.Context()) {
			t.Errorf("%s counts as no response", body)
		}
	}
}
