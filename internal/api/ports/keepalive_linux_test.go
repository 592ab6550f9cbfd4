package ports

import (
	"net"
	"testing"

	"go.uber.org/zap"
	"golang.org/x/sys/unix"

	"pando/config"
)

func TestAcceptedSocketsHaveKeepAlive(t *testing.T) {
	ls, err := listen([]config.Listen{local(false, "127.0.0.1:0")}, zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	defer ls.close()
	client, err := net.Dial("tcp", ls[0].Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	accepted, err := ls[0].Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	file, err := accepted.(*net.TCPConn).File()
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for name, want := range map[string]socketOption{
		"keep-alive": {unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1},
		"idle time":  {unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, 30},
		"interval":   {unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, 15},
		"probes":     {unix.IPPROTO_TCP, unix.TCP_KEEPCNT, 9},
	} {
		got, err := unix.GetsockoptInt(int(file.Fd()), want.level, want.name)
		if err != nil || got != want.value {
			t.Errorf("%s: %d, %v; want %d", name, got, err, want.value)
		}
	}
}
