package endpoint

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestSockets(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	for _, file := range []string{"a b.sock", "localhost:2379"} {
		l, err := net.Listen("unix", file)
		if err != nil {
			t.Fatal(err)
		}
		echo := func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, file, r.RequestURI) }
		s := httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(echo)}}
		s.Start()
		defer s.Close()
	}
	c := &http.Client{Transport: NewTransport(Options{}), CheckRedirect: KeepLogin}
	defer c.CloseIdleConnections()
	const route = "/v2/keys/a%2Fb%3F/?wait=true"
	for at, file := range map[string]string{
		"unix://" + dir + "/a%20b.sock": "a b.sock", "unix://./a%20b.sock": "a b.sock", "unix://localhost:2379": "localhost:2379",
	} {
		got, err := Call(t.Context(), c, http.MethodGet, at+route, nil)
		if string(got.Body) != file+route {
			t.Errorf("%s answers %q, %v", at, got.Body, err)
		}
	}

	remote := httptest.NewServer(http.RedirectHandler("unix://localhost:2379/", http.StatusTemporaryRedirect))
	defer remote.Close()
	_, err := Call(t.Context(), c, http.MethodGet, remote.URL, nil)
	if err == nil || !strings.Contains(err.Error(), "unix socket") {
		t.Errorf("a server leads the client to a local socket: %v", err)
	}
}
