package hosts

import (
	"context"
	"io"
	"net"
	"sync"
)

// Forward returns a loopback address of the real machine that leads to an address on the host.
func (h *Host) Forward(address string) string {
	t := h.network.t
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			outer, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { h.relay(t.Context(), outer, address) })
		}
	})
	t.Cleanup(func() {
		listener.Close()
		running.Wait()
	})
	return listener.Addr().String()
}

// relay copies both ways until one side closes or ctx ends.
func (h *Host) relay(ctx context.Context, outer net.Conn, address string) {
	inner, err := h.Dial(ctx, "tcp", address)
	if err != nil {
		outer.Close()
		return
	}
	defer context.AfterFunc(ctx, func() { outer.Close() })()
	var copying sync.WaitGroup
	for from, to := range map[net.Conn]net.Conn{inner: outer, outer: inner} {
		copying.Go(func() {
			_, _ = io.Copy(to, from)
			to.Close()
		})
	}
	copying.Wait()
}
