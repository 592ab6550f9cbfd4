package transport

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// TestAskOftenKeepsItsConnection: questions share one handshake, until the peer closes the connection.
func TestAskOftenKeepsItsConnection(t *testing.T) {
	certificates := secured(t)
	routes := http.NewServeMux()
	routes.HandleFunc("/from", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Etcd-Cluster-ID", hex(testCluster))
		_, _ = io.WriteString(w, r.RemoteAddr)
	})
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

func TestFormerURLIsAskedOnlyUntilThePeerHasMoved(t *testing.T) {
	nodes := startNodes(t, 2)
	n, next := nodes[0], freeURLs(t, 1)
	answers := func(lastHeard time.Duration) bool {
		n.peers[2].heard.Store(int64(time.Since(epoch) + lastHeard))
		_, _, err := n.Ask(t.Context(), 2, "/any", nil)
		return err == nil
	}
	n.awaitActive(2) // or its 404 would not count
	n.answeredAs(2, true, n.urlsOf(2)[0])
	if err := n.UpdatePeer(2, next); err != nil {
		t.Fatal(err)
	}
	if !answers(time.Hour) {
		t.Error("a peer that still sends messages is not asked at its former URL")
	}
	if answers(-time.Hour) {
		t.Error("a silent peer is asked at its former URL")
	}
	n.answeredAs(2, true, next[0])
	if answers(time.Hour) {
		t.Error("a peer that has answered at its new URL is asked at its former URL")
	}
}
