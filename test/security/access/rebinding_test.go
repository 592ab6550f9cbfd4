package access

import (
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

func TestLoopbackServerRefusesABrowserWithAForeignName(t *testing.T) {
	t.Parallel()
	const browser, foreign = "Mozilla/5.0 Gecko/20100101 Firefox/140.0", "rebound.example"
	at := func(o server.Options, args ...string) *server.Server {
		o.Client = server.FreeAddr(t)
		_, port, _ := strings.Cut(o.Client, ":")
		for _, arg := range args {
			o.Args = append(o.Args, strings.ReplaceAll(arg, "PORT", port))
		}
		return server.Start(t, o)
	}
	local := at(server.Options{})
	container := at(server.Options{}, "--listen-client-urls=http://0.0.0.0:PORT", "--advertise-client-urls=http://localhost:PORT")
	listed := at(server.Options{}, "--host-whitelist=127.0.0.1,"+foreign)
	named := at(server.Options{}, "--advertise-client-urls=http://127.0.0.1:PORT,http://pando.example:PORT")
	proxy := at(server.Proxy("default=" + local.Peer))
	openProxy := at(server.Proxy("default="+listed.Peer), "--listen-client-urls=http://0.0.0.0:PORT")
	proxyOfListed := at(server.Proxy("default=" + listed.Peer))

	for name, c := range map[string]struct {
		server            *server.Server
		agent, host, path string
		want              int
	}{
		"a loopback URL":            {local, browser, foreign, "/v2/keys/", 421},
		"a container":               {container, browser, foreign, "/v2/keys/", 421},
		"a proxy on loopback":       {proxyOfListed, browser, foreign, "/v2/keys/", 421},
		"a monitor":                 {container, browser, foreign, "/health", 200},
		"a program":                 {container, "curl/8", foreign, "/v2/keys/", 200},
		"a program through a proxy": {proxy, "curl/8", foreign, "/v2/keys/", 200},
		"a tunnel":                  {container, browser, "localhost:9999", "/v2/keys/", 200},
		"a listed name":             {listed, browser, foreign, "/v2/keys/", 200},
		"a member on the network":   {named, browser, foreign, "/v2/keys/", 200},
		"a proxy on the network":    {openProxy, browser, foreign, "/v2/keys/", 200},
	} {
		r, err := http.NewRequest("GET", c.server.Endpoint+c.path, nil)
		must.Succeed(t, err)
		r.Host = c.host
		r.Header.Set("User-Agent", c.agent)
		response, err := server.HTTPClient(nil).Do(r)
		must.Succeed(t, err)
		response.Body.Close()
		if response.StatusCode != c.want {
			t.Errorf("%s: status %d, want %d", name, response.StatusCode, c.want)
		}
	}
}
