package transport

import (
	"io"
	"net"
	"net/http"
	"sync"
	"testing"

	"pando/internal/network/socket"
	"pando/test/harness/must"
	"pando/test/harness/need"
)

// serveAppends registers a new TCP connection as the rafthttp stream from which a peer reads appends.
func serveAppends(t *testing.T, n *node, peer uint64) (here *socket.Conn, there *net.TCPConn) {
	need.Test(t, need.Linux())
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must.Succeed(t, err)
	defer l.Close()
	dialed, err := net.Dial("tcp", l.Addr().String())
	must.Succeed(t, err)
	t.Cleanup(func() { dialed.Close() })
	there, err = l.AcceptTCP()
	must.Succeed(t, err)
	t.Cleanup(func() { there.Close() })
	here = below(socket.Direct(dialed))
	t.Cleanup(n.streams.open(servedStream{peer, here}, new(http.ResponseController)))
	return here, there
}

func TestCarriesEntriesOnAStreamOfRafthttp(t *testing.T) {
	const size = 16 << 20 // more than the receiver's kernel takes
	n := startNodes(t, 1)[0]
	here, there := serveAppends(t, n, 2)
	var writer sync.WaitGroup
	defer writer.Wait()
	defer there.Close()
	writer.Go(func() { _, _ = here.Write(make([]byte, size)) }) // the reader notices a failure
	await(t, "unread entries to count", func() bool { return n.Carries(2) })
	if n.Carries(3) {
		t.Error("the entries count for another peer")
	}
	must.Return(t)(io.CopyN(io.Discard, there, size))
	await(t, "the entries to arrive", func() bool { return !n.Carries(2) })
}

func TestADeadStreamCarriesNothing(t *testing.T) {
	n := startNodes(t, 1)[0]
	here, there := serveAppends(t, n, 2)
	dropAll(t, there)
	must.Return(t)(here.Write(make([]byte, idleBytes)))
	if n.Carries(2) {
		t.Error("rafthttp's heartbeats count as entries")
	}
	must.Return(t)(here.Write(make([]byte, idleBytes)))
	await(t, "the connection to stall", here.Stalled)
	if n.Carries(2) {
		t.Error("entries on a dead connection count as under way")
	}
}
