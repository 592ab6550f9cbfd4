package proxy

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pando/test/harness/must"
	"pando/test/harness/timing"
)

// relay stands between the proxy and a member's client port, which it can make slow or useless.
type relay struct {
	address, target string
	slow            atomic.Bool // each piece of a response comes late
	breaking        atomic.Bool // each request breaks its connection

	listener net.Listener
	running  sync.WaitGroup
}

// slowBy outlasts an impatient client, but not the proxy's question.
const slowBy = impatience + 300*time.Millisecond

func (r *relay) open(t *testing.T) {
	l, err := net.Listen("tcp", r.address)
	must.Succeed(t, err)
	r.listener = l
	r.running.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			r.running.Go(func() { r.serve(c) })
		}
	})
}

// close waits for the connections, which end with the member or the proxy.
func (r *relay) close() {
	r.listener.Close()
	r.running.Wait()
}

func (r *relay) serve(proxy net.Conn) {
	defer proxy.Close()
	member, err := net.Dial("tcp", r.target)
	if err != nil {
		return
	}
	r.running.Go(func() {
		defer member.Close()
		pass(member, proxy, func() bool { return !r.breaking.Load() })
	})
	pass(proxy, member, func() bool {
		if r.slow.Load() {
			timing.Hold(slowBy)
		}
		return true
	})
}

// pass copies until either side fails, or admit refuses a piece.
func pass(to io.Writer, from io.Reader, admit func() bool) {
	piece := make([]byte, 32<<10)
	for {
		n, err := from.Read(piece)
		if err != nil || !admit() {
			return
		}
		if _, err := to.Write(piece[:n]); err != nil {
			return
		}
	}
}
