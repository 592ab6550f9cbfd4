package transport

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

// TestAskOftenKeepsItsConnection: questions share one handshake, until the peer closes the connection.
func TestAskOftenKeepsItsConnection(t *testing.T) {
	certificates := secured(t)
	routes := http.NewServeMux()
	routes.HandleFunc("/from", func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.RemoteAddr) })
	peer := httptest.NewUnstartedServer(routes)
	peer.Listener = tls.NewListener(peer.Listener, certificates.Server())
	peer.Start()
	t.Cleanup(peer.Close)
	n := startSecured(t, 1, testCluster, "127.0.0.1:0", certificates)
	if err := n.AddPeer(2, []string{"https://" + peer.Listener.Addr().String()}); err != nil {
		t.Fatal(err)
	}
	from := func() string {
		_, address, _ := n.AskOften(t.Context(), 2, "/from", nil)
		return string(address)
	}
	for range 2 {
		await(t, "two answers on one connection", func() bool {
			first := from()
			return first != "" && first == from()
		})
		peer.CloseClientConnections()
	}
}
