package transport

import (
	"syscall"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"golang.org/x/sys/unix"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/timing"
)

// TestUnansweredStream: a connection on which nothing comes back ends soon, and is reported, while others may do well.
func TestUnansweredStream(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Linux())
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

// dropAll makes the kernel drop every packet that arrives for a connection. It demands a higher TTL
// than the packets have, because a socket filter would need root on some kernels.
func dropAll(t *testing.T, c syscall.Conn) {
	t.Helper()
	raw, err := c.SyscallConn()
	must.Succeed(t, err)
	must.Succeed(t, raw.Control(func(fd uintptr) {
		must.Succeed(t, unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_MINTTL, 255))
	}))
}
