package cli

import (
	"net/http"
	"net/http/httputil"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

func TestProxyAsksAForwardProxyForTheMember(t *testing.T) {
	t.Parallel()
	address := server.FreeAddr(t)
	member := server.Start(t, server.Options{Client: address, Args: []string{"--advertise-client-urls", proxiedURL(address)}})
	o := server.Proxy("default=" + member.Peer)
	forward := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Host = address
		r.Out.Header = r.In.Header // a forward proxy passes on X-Forwarded-Host too
	}}
	o.Env = []string{forwardProxy(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.RequestURI, proxiedURL(address)+"/") {
			t.Errorf("the forward proxy is asked for %s, want the member", r.RequestURI)
		}
		forward.ServeHTTP(w, r)
	}))}
	p := server.Start(t, o)
	for origin, want := range map[string]int{p.Endpoint: http.StatusCreated, "http://other.test": http.StatusForbidden} {
		got, body, err := server.Fetch(http.DefaultClient, "POST", p.Endpoint+"/v2/keys/queue?value=v", "", "Origin", origin)
		must.Succeed(t, err)
		if got != want {
			t.Errorf("a page of %s gets %d %s, want %d", origin, got, body, want)
		}
	}
}
