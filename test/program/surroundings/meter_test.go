//go:build long

package surroundings

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/net/http2"

	"pando/test/harness/must"
)

// cost is the traffic between a client and its surrounding. The bytes are of both directions.
type cost struct{ requests, bytes int64 }

func (c cost) String() string { return fmt.Sprintf("%d requests and %d bytes", c.requests, c.bytes) }

// meter passes connections on unchanged, and counts what they carry, in HTTP/1 and gRPC alike.
type meter struct {
	listener        net.Listener
	running         sync.WaitGroup
	requests, bytes atomic.Int64
}

func startMeter(t *testing.T, to string) *meter {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	m := &meter{listener: l}
	m.running.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			m.running.Go(func() { m.relay(conn, to) })
		}
	})
	t.Cleanup(func() { _ = l.Close() })
	return m
}

func (m *meter) address() string { return m.listener.Addr().String() }

// stop waits until the clients have closed their connections.
func (m *meter) stop() cost {
	_ = m.listener.Close()
	m.running.Wait()
	return cost{m.requests.Load(), m.bytes.Load()}
}

// relay ends when either side closes its connection. A failure shows as the client's own.
func (m *meter) relay(from net.Conn, address string) {
	defer from.Close()
	to, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer to.Close()
	m.running.Go(func() {
		_, _ = io.Copy(io.MultiWriter(m, from), to)
		_ = from.Close()
	})
	sent := bufio.NewReader(io.TeeReader(from, io.MultiWriter(m, to)))
	for {
		r, err := http.ReadRequest(sent)
		if err != nil {
			return
		}
		if r.ProtoMajor == 2 {
			m.countStreams(sent)
			return
		}
		m.requests.Add(1)
		_, _ = io.Copy(io.Discard, r.Body)
	}
}

// countStreams reads HTTP/2, of whose preface ReadRequest has taken the first line.
func (m *meter) countStreams(sent *bufio.Reader) {
	_, _ = sent.Discard(len("SM\r\n\r\n"))
	for frames := http2.NewFramer(nil, sent); ; {
		frame, err := frames.ReadFrame()
		if err != nil {
			return
		}
		if frame.Header().Type == http2.FrameHeaders {
			m.requests.Add(1)
		}
	}
}

func (m *meter) Write(data []byte) (int, error) {
	m.bytes.Add(int64(len(data)))
	return len(data), nil
}
