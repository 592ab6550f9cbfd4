package transport

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// afterAFailedRequest returns two members with streams. The second has refused a request of the first.
func afterAFailedRequest(t *testing.T) (a, b *node) {
	t.Helper()
	nodes := startNodes(t, 2)
	a, b = nodes[0], nodes[1]
	await(t, "two streams in each direction", func() bool { return a.logs.FilterMessageSnippet("established").Len() >= 4 })
	// A snapshot never uses a stream, and this one is refused because it is empty.
	a.Send([]*raftpb.Message{{Type: raftpb.MsgSnap.Enum(), From: &a.id, To: &b.id}})
	if receive(t, "the outcome", a.h.snapshots) {
		t.Fatal("the request has succeeded")
	}
	return a, b
}

func TestFailedRequestLeavesThePeerConnected(t *testing.T) {
	a, b := afterAFailedRequest(t)
	if a.ActiveSince(b.id).IsZero() {
		t.Error("the peer counts as disconnected, although its streams are up")
	}
}

func TestPeerIsMissedAfterAFailedRequest(t *testing.T) {
	for name, event := range map[string]func(a, b *node){
		"it dies":                 func(_, b *node) { b.cut() },
		"it is removed":           func(a, b *node) { a.RemovePeer(b.id) },
		"it refuses every stream": func(a, b *node) { b.RemovePeer(a.id) },
	} {
		t.Run(name, func(t *testing.T) {
			a, b := afterAFailedRequest(t)
			event(a, b)
			await(t, "the peer to count as disconnected", func() bool { return a.ActiveSince(b.id).IsZero() })
		})
	}
}

func TestNewStreamIsNoticedAtAnyLogLevel(t *testing.T) {
	core, _ := observer.New(zap.ErrorLevel)
	transport := &Transport{log: zap.New(core)}
	transport.quiet().Info(streamOpened, zap.String("remote-peer-id", "2"))
	if _, noticed := transport.streaming.Load("2"); !noticed {
		t.Error("the stream was missed")
	}
}

// A member that can only read from a peer cannot reach that peer.
func TestPeerThatReadsNoStreamIsNotConnected(t *testing.T) {
	a := startNodes(t, 1)[0]
	a.quiet().Info(streamOpened, zap.String("remote-peer-id", "2"))
	end := a.streams.open(servedStream{peer: 2}, nil)
	if a.ActiveSince(2).IsZero() {
		t.Error("a peer that reads a stream counts as disconnected")
	}
	end()
	if !a.ActiveSince(2).IsZero() {
		t.Error("a peer that reads no stream counts as connected")
	}
}
