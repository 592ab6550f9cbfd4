package transport

import (
	"net"
	"testing"

	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"
	"golang.org/x/sys/unix"

	"pando/test/harness/need"
)

// Loopback loses no acknowledgement, so test/cluster/gray shows the effect.
func TestAcceptedConnectionEndsWithoutAcknowledgements(t *testing.T) {
	need.Test(t, need.Linux())
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	port, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	defer port.Close()
	dialled, err := net.Dial("tcp", port.Addr().String())
	check(err)
	defer dialled.Close()
	accepted, err := NewListener(port).Accept()
	check(err)
	defer accepted.Close()
	raw, err := below(accepted).SyscallConn()
	check(err)
	check(raw.Control(func(fd uintptr) {
		limit, err := unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)
		if int64(limit) != rafthttp.ConnWriteTimeout.Milliseconds() {
			t.Errorf("the limit is %d ms, %v", limit, err)
		}
	}))
}
