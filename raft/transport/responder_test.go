package transport

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

// peerThatResponds gives a node the peer 2, which names the cluster in each response.
func peerThatResponds(t *testing.T, respond http.HandlerFunc) *node {
	t.Helper()
	peer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Etcd-Cluster-ID", hex(testCluster))
		respond(w, r)
	}))
	t.Cleanup(peer.Close)
	n := startNode(t, 1, "127.0.0.1:0")
	if err := n.AddPeer(2, []string{peer.URL}); err != nil {
		t.Fatal(err)
	}
	return n
}

// etcd 3 refuses with 403 for two reasons, and only one of them is a removal.
func TestOnlyTheRefusalOfARemovedMemberExpels(t *testing.T) {
	for reason, expels := range map[string]bool{"from removed member": true, "to mismatch member": false} {
		t.Run(reason, func(t *testing.T) {
			n := peerThatResponds(t, func(w http.ResponseWriter, _ *http.Request) {
				http.Error(w, `{"message":"cannot process message `+reason+`"}`, http.StatusForbidden)
			})
			m := snapshotMessage(1, 2)
			m.Snapshot.Data = []byte("x")
			n.Send([]*raftpb.Message{m})
			if receive(t, "the end of the request", n.h.snapshots) {
				t.Fatal("the snapshot counts as sent")
			}
			if expels {
				receive(t, "the news", n.expelled)
				return
			}
			n.close()
			if len(n.expelled)+len(n.raft.ErrorC) > 0 {
				t.Error("the member takes itself for removed")
			}
		})
	}
}

func TestInvalidVersionInAResponseIsAnError(t *testing.T) {
	n := peerThatResponds(t, func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("X-Server-Version", "1.2") })
	await(t, "the failure of the stream", func() bool {
		_, cause := n.LastFailure(2)
		return strings.Contains(cause, `invalid version "1.2"`)
	})
}

// A route may give a meaning to an empty 404: the leader says so that a lease has ended.
func TestNotFoundWithoutAClusterCountsOnlyBesideStreams(t *testing.T) {
	n, other := startNode(t, 1, "127.0.0.1:0"), startNode(t, 2, "127.0.0.1:0")
	stranger := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNotFound) }))
	t.Cleanup(stranger.Close)
	if status, _, err := n.ask(t.Context(), n.client, 2, stranger.URL, nil); err == nil {
		t.Errorf("without streams, the status %d counts as the member's", status)
	}
	n.connect(other)
	other.connect(n)
	n.awaitActive(2)
	status, text, err := n.ask(t.Context(), n.client, 2, stranger.URL, nil)
	if err != nil || status != http.StatusNotFound || len(text) == 0 {
		t.Errorf("got %d %q, %v; want the 404 of a missing route, which has a text", status, text, err)
	}
}
