package cli

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// proxiedURL returns a URL for a loopback address that does not bypass a forward proxy. Go exempts the
// loopback addresses and "localhost", but not that name in capitals.
func proxiedURL(address string) string {
	return "http://" + strings.Replace(address, "127.0.0.1", "LOCALHOST", 1)
}

// forwardProxy starts a forward proxy, and returns the variable that names it.
func forwardProxy(t *testing.T, h http.Handler) string {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return "HTTP_PROXY=http://user:secret@" + s.Listener.Addr().String()
}

var refuseAll = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) })

// launchProxied starts two members whose advertised URLs do not bypass a forward proxy.
func launchProxied(t *testing.T, o server.Options) (members []*server.Server, peers, clients []string) {
	addresses := []string{server.FreeAddr(t), server.FreeAddr(t)}
	peers = []string{proxiedURL(addresses[0]), proxiedURL(addresses[1])}
	o.Bootstrap = []string{"--initial-cluster", "a=" + peers[0] + ",b=" + peers[1]}
	for i, name := range []string{"a", "b"} {
		o.Name, o.Peer, o.Client = name, addresses[i], server.FreeAddr(t)
		clients = append(clients, proxiedURL(o.Client))
		o.Args = []string{"--initial-advertise-peer-urls", peers[i], "--advertise-client-urls", clients[i]}
		members = append(members, server.Launch(t, o))
	}
	return members, peers, clients
}

func proxyWarning(url string) string {
	return "HTTP_PROXY sends Pando's requests for the member at " + url + " through"
}

func TestMemberWarnsOfAForwardProxy(t *testing.T) {
	t.Parallel()
	members, peers, _ := launchProxied(t, server.Options{Env: []string{forwardProxy(t, refuseAll)}})
	members[0].AwaitLog(t, proxyWarning(peers[1]), "add LOCALHOST to NO_PROXY")
	if log := members[0].Log(); strings.Contains(log, "secret") {
		t.Errorf("the log has the proxy's password:\n%s", log)
	}
}

func TestMembersStillWorkThroughAForwardProxy(t *testing.T) {
	t.Parallel()
	var requests atomic.Int64
	variable := forwardProxy(t, &httputil.ReverseProxy{
		Rewrite: func(*httputil.ProxyRequest) { requests.Add(1) }, FlushInterval: -1,
		ErrorHandler: func(w http.ResponseWriter, r *http.Request, _ error) { refuseAll(w, r) },
	})
	members, peers, _ := launchProxied(t, server.Options{Env: []string{variable}})
	server.AwaitReady(t, members...)
	server.Put(t, members[0].Endpoint, "/k", "v")
	if warnings := strings.Count(members[0].Log(), proxyWarning(peers[1])); warnings != 1 || requests.Load() == 0 {
		t.Errorf("%d warnings for %d requests", warnings, requests.Load())
	}
}

// The proxy finds the members at a URL that bypasses the forward proxy, and gets no request.
func TestProxyWarnsOfAForwardProxyThatMembersBypass(t *testing.T) {
	t.Parallel()
	variable := forwardProxy(t, refuseAll)
	members, peers, clients := launchProxied(t, server.Options{Env: []string{variable, "NO_PROXY=LOCALHOST"}})
	server.AwaitReady(t, members...)
	for _, m := range members {
		m.AwaitLog(t, "ready: clients connect")
		if strings.Contains(m.Log(), "NO_PROXY") {
			t.Errorf("a member warns although it bypasses the forward proxy:\n%s", m.Log())
		}
	}
	o := server.Proxy("a=" + members[0].Peer)
	o.Env = []string{variable}
	server.Launch(t, o).AwaitLog(t, proxyWarning(peers[0]), proxyWarning(peers[1]), proxyWarning(clients[0]))
}

func TestMigrateCheckWarnsOfAForwardProxy(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Program("etcd"))
	t.Parallel()
	members, peers, _ := launchProxied(t, server.Options{Binary: "etcd"})
	server.AwaitReady(t, members...)
	variable := forwardProxy(t, refuseAll)
	for noProxy, warns := range map[string]bool{"": true, "LOCALHOST": false} {
		cmd := exec.Command(server.Build(t), "migrate", "check", "--endpoints", members[0].Endpoint+","+members[1].Endpoint)
		cmd.Env = append(os.Environ(), variable, "NO_PROXY="+noProxy)
		out, err := cmd.CombinedOutput()
		if (err != nil) != warns { // the proxy refuses /health too, which is an obstacle
			t.Errorf("with NO_PROXY=%s: %v\n%s", noProxy, err, out)
		}
		for _, text := range []string{proxyWarning(peers[0]), proxyWarning(peers[1]), "NO_PROXY"} {
			if strings.Contains(string(out), text) != warns {
				t.Errorf("with NO_PROXY=%s, %q should be there: %t\n%s", noProxy, text, warns, out)
			}
		}
	}
}
