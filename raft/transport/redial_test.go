package transport

import (
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pando/internal/network/tlsconfig"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// proxyTo returns the URL of a TCP proxy. It closes a connection that it cannot pass on, and also
// the next one after drop has been set.
func proxyTo(t *testing.T, url string, drop *atomic.Bool) string {
	scheme, address, _ := strings.Cut(url, "://")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	t.Cleanup(func() { _ = l.Close() })
	relay := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}
	running.Go(func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			if drop.Swap(false) {
				_ = in.Close()
			} else if out, err := net.Dial("tcp", address); err != nil {
				_ = in.Close()
			} else {
				running.Go(func() { relay(out, in) })
				running.Go(func() { relay(in, out) })
			}
		}
	})
	return scheme + "://" + l.Addr().String()
}

func TestResetIsNoDeath(t *testing.T) {
	for name, certificates := range map[string]*tlsconfig.Source{"plain": nil, "TLS": secured(t)} {
		t.Run(name, func(t *testing.T) {
			var drop atomic.Bool
			b := startSecured(t, 2, testCluster, server.FreeAddr(t), certificates)
			url := proxyTo(t, b.url, &drop)
			a := startSecured(t, 1, testCluster, "127.0.0.1:0", certificates)
			if err := a.AddPeer(2, []string{url}); err != nil {
				t.Fatal(err)
			}
			a.SetKind(2, Pando)
			a.awaitPresence(2, 1)
			for i, twice := range []bool{false, true} {
				drop.Store(twice)
				b.held.cut(1)
				a.awaitPresence(2, i+2)
			}
			if len(a.broken) > 0 {
				t.Fatal("a living peer is taken for dead")
			}
			began := time.Now()
			b.cut()
			receive(t, "Broken", a.broken)
			timing.AtMost(t, "noticing a death behind a proxy", time.Since(began), 30*time.Millisecond)
		})
	}
}
