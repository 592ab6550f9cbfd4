package proxy

import (
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"pando/internal/network/endpoint"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// The member trusts the proxy, and the proxy has no address to append for a client of its socket.
func TestSocketClientHasNoAddress(t *testing.T) {
	t.Parallel()
	m := server.Start(t, server.Options{Client: server.FreeAddr(t), Args: []string{"--self", "--trusted-proxies", "127.0.0.1"}})
	for address, key := range map[string]string{"10.0.0.7": "/other", "127.0.0.1": "/own"} {
		server.Put(t, m.Endpoint, key+"/password", "secret of "+address)
		server.Put(t, m.Endpoint, "/_self/"+address+"/app", key)
	}
	o := server.Proxy("default=" + m.Peer)
	o.Client = server.FreeAddr(t)
	socket := (&url.URL{Scheme: "unix", Path: filepath.Join(t.TempDir(), "s")}).String()
	o.Args = []string{"--listen-client-urls", "http://" + o.Client + "," + socket}
	p := server.Start(t, o)

	client := endpoint.NewClient(endpoint.Options{})
	for _, c := range []struct{ at, claims, gets string }{
		{p.Endpoint, "10.0.0.7", "10.0.0.7"}, {socket, "10.0.0.7", ""}, {socket, "", "127.0.0.1"},
	} {
		_, text, err := server.Fetch(client, http.MethodGet, c.at+"/v2/self?recursive=true", "", "X-Forwarded-For", c.claims)
		must.Succeed(t, err)
		_, owner, _ := strings.Cut(text, "secret of ")
		owner, _, _ = strings.Cut(owner, `"`)
		if owner != c.gets {
			t.Errorf("%+v: the response is %s", c, text)
		}
	}
}
