//go:build long

package browser

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// onRequest returns a URL at which a script has the test do something.
func onRequest(t *testing.T, do func()) string {
	orders := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { do() }))
	t.Cleanup(orders.Close)
	return orders.URL
}

func TestClusterThatDoesNotForm(t *testing.T) {
	t.Parallel()
	a := server.Options{Name: "a", Client: server.FreeAddr(t), Peer: server.FreeAddr(t)}
	b := server.Options{Name: "b", Client: server.FreeAddr(t), Peer: server.FreeAddr(t)}
	a.Bootstrap = []string{"--initial-cluster", "a=http://" + a.Peer + ",b=http://" + b.Peer}
	b.Bootstrap = a.Bootstrap
	server.Launch(t, a)
	endpoint := "http://" + a.Client
	server.Eventually(t, "the page is served", func() error {
		_, _, err := server.Fetch(http.DefaultClient, "GET", endpoint+"/ui/", "")
		return err
	})
	walk(t, "unformed.js", endpoint, onRequest(t, func() { server.Launch(t, b) }))
}

func TestViewThatThrows(t *testing.T) {
	t.Parallel()
	s, _ := start(t)
	walk(t, "thrown.js", s.Endpoint)
}

func TestMemberReturns(t *testing.T) {
	need.Full(t)
	t.Parallel()
	endpoint, control := startControlled(t)
	walk(t, "returned.js", endpoint, control)
}
