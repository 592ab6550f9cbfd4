//go:build !linux

package server

import (
	"fmt"
	"io"
	"net"
	"testing"

	"pando/test/harness/need"
)

// SmallDisk skips the test.
func SmallDisk(t *testing.T, size string) string {
	t.Helper()
	need.Test(t, need.Linux())
	return ""
}

// reserve takes a TCP port for this test process by holding the UDP port with the same number. It
// returns nil if another process has the port.
func reserve(port int) io.Closer {
	c, err := net.ListenPacket("udp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		return nil
	}
	return c
}

func isFree(port int) bool {
	l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
	return err == nil && l.Close() == nil
}
