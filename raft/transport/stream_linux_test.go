package transport

import (
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"golang.org/x/sys/unix"

	"pando/socket"
	"pando/test/harness/need"
	"pando/test/harness/timing"
)

// TestUnansweredStream: a connection on which nothing comes back ends soon, and is reported, while others may do well.
func TestUnansweredStream(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Root()) // to drop what arrives
	nodes := startNodes(t, 2)
	a, b := nodes[0], nodes[1]
	b.SetKind(1, Pando)
	b.awaitPresence(1, 1)
	a.held.mu.RLock()
	mine := a.held.own[2]
	a.held.mu.RUnlock()
	dropAll(t, mine.stream.now)
	a.hear(2)
	a.Send([]*raftpb.Message{heartbeat(1, 2, 3)})
	began := time.Now()
	await(t, "the end of the connection", func() bool {
		mine.stream.mu.Lock()
		defer mine.stream.mu.Unlock()
		return mine.stream.closed
	})
	timing.AtMost(t, "giving up the connection", time.Since(began), 2*ackTimeout)
	if id := receive(t, "word that messages may be lost", a.h.unreachable); id != 2 {
		t.Errorf("%d is unreachable", id)
	}
	await(t, "a warning", func() bool { return a.logs.FilterMessageSnippet("2 did not acknowledge").Len() == 1 })
}

// dropAll has the system drop whatever comes for a connection, unread and unanswered.
func dropAll(t *testing.T, c *socket.Conn) {
	t.Helper()
	raw, err := c.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	nothing := unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}
	var failed error
	if err := raw.Control(func(fd uintptr) {
		failed = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: 1, Filter: &nothing})
	}); err != nil || failed != nil {
		t.Fatal(err, failed)
	}
}
