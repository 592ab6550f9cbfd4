package proxy

import (
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"pando/internal/endpoint"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// The member trusts the proxy, and the proxy has no address to append for a client of its socket.
func TestSocketClientHasNoAddress(t *testing.T) {
	t.Parallel()
	m := server.Start(t, server.Options{Client: server.FreeAddr(t), Args: []string{"--self", "--trusted-proxies", "127.0.0.1"}})
	server.Put(t, m.Endpoint, "/other/password", "secret")
	server.Put(t, m.Endpoint, "/_self/10.0.0.7/app", "/other")
	o := server.Proxy("default=" + m.Peer)
	o.Client = server.FreeAddr(t)
	socket := (&url.URL{Scheme: "unix", Path: filepath.Join(t.TempDir(), "s")}).String()
	o.Args = []string{"--listen-client-urls", "http://" + o.Client + "," + socket}
	p := server.Start(t, o)

	client := endpoint.NewClient(endpoint.Options{})
	for at, mapped := range map[string]bool{p.Endpoint: true, socket: false} {
		_, text, err := server.Fetch(client, http.MethodGet, at+"/v2/self?recursive=true", "", "X-Forwarded-For", "10.0.0.7")
		must.Succeed(t, err)
		if strings.Contains(text, "secret") != mapped {
			t.Errorf("%s responds with %s", at, text)
		}
	}
}
