//go:build long

package statuslaw

import (
	"bytes"
	"io"
	"net"
	"sync"
	"testing"

	"pando/test/harness/must"
)

// tap passes connections on to a server, and records what the clients send, in HTTP and gRPC alike.
type tap struct {
	url  string
	mu   sync.Mutex
	sent bytes.Buffer
}

func startTap(t *testing.T, to string) *tap {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	p := &tap{url: "http://" + l.Addr().String()}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() { p.relay(conn, to) })
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		running.Wait()
	})
	return p
}

// relay ends when the client closes its connection. A failure shows as the command's own.
func (p *tap) relay(from net.Conn, address string) {
	defer from.Close()
	to, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	var responses sync.WaitGroup
	responses.Go(func() {
		_, _ = io.Copy(from, to)
		_ = from.Close()
	})
	_, _ = io.Copy(io.MultiWriter(p, to), from)
	_ = to.Close()
	responses.Wait()
}

func (p *tap) Write(data []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sent.Write(data)
}

// recorded returns what was sent since the previous call.
func (p *tap) recorded() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	defer p.sent.Reset()
	return p.sent.String()
}
