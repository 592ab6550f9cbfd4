package grpcserver

import (
	"context"
	"net"
	"runtime"
	"slices"
	"sync"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/tap"

	"pando/internal/security/budget"
)

const (
	// maxUnadmitted bounds the streams of a connection whose refusal the client has not read.
	maxUnadmitted = 20_000
	// maxUnanswered bounds the bytes that a client sends between two writes of the server. Flow control
	// keeps a correct client's messages below it. Without the bound, gRPC could queue window updates without end.
	maxUnanswered = 2 * connWindow
	// freeMetadata is how many bytes of a call's headers are not charged. A header counts for
	// headerOverhead more than its text, as in HTTP/2.
	freeMetadata   = 8 << 10
	headerOverhead = 32
	// yieldAfter is the size of a write after which gRPC's writer lets other goroutines run. They
	// queue more watch events, which then share one system call. gRPC does that by itself only
	// before smaller writes.
	yieldAfter = 1000
)

type listener struct {
	net.Listener
	server *Server
}

// Accept implements net.Listener. It closes the connections that the budget has no room for.
func (l listener) Accept() (net.Conn, error) {
	for {
		raw, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if l.server.options.Budget.OpenConnection() == nil {
			return l.server.newConn(raw), nil
		}
		_ = raw.Close() // it was never used
	}
}

func (s *Server) newConn(raw net.Conn) *conn {
	o := &s.options
	c := &conn{Conn: raw, account: o.Budget.Open(raw), maxBytes: o.MessageBytes, streams: map[uint32]inbound{}}
	c.remote, c.oversized = raw.RemoteAddr().String(), o.Oversized
	s.conns.Store(c, nil)
	c.release = sync.OnceFunc(func() {
		s.conns.Delete(c)
		o.Budget.CloseConnection()
	})
	c.in = frames{began: c.clientFrame, data: c.clientData, skip: len(http2.ClientPreface)}
	c.out = frames{began: c.serverFrame, data: func(_ uint32, p []byte) { c.account.Moved(len(p)) }}
	// gRPC's Stop would wait for a client that is silent in the middle of its preface.
	c.forget = context.AfterFunc(s.life, func() { _ = raw.Close() })
	return c
}

// conn is a connection of Serve. Its frames show what gRPC does not tell: how long a stream lasts
// before and after its handler, and which requests are arriving.
type conn struct {
	net.Conn
	remote    string // RemoteAddr, which each call asks for
	account   *budget.Account
	maxBytes  int // of a message
	oversized func(remote string, bytes int64)
	forget    func() bool
	release   func()

	mu       sync.Mutex
	in, out  frames
	streams  map[uint32]inbound // the open ones; nil once the connection is closed
	newest   uint32
	admitted int   // streams that the account counts
	used     bool  // a frame has come, or a stream has ended, since closeIfIdle looked
	overrun  error // why the connection has to be cut

	unanswered int    // bytes that were read since the last write
	answered   uint32 // the newest stream that has had a frame written
	backlog    backlog
	rest       []byte // bytes that Read has kept back from gRPC; only Read uses it
}

// inbound is what the client is sending on one stream.
type inbound struct {
	arrival
	inPrefix int // bytes of the prefix that have come
	refused  bool
	excess   int // bytes since the refusal
}

// connAddr leads from the context of a call to its connection.
type connAddr struct {
	net.Addr
	conn *conn
}

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return connAddr{c.Conn.LocalAddr(), c} }

// Read implements net.Conn for buffers that are longer than a prefix.
func (c *conn) Read(p []byte) (n int, err error) {
	c.awaitRoom()
	kept := copy(p, c.rest)
	if !c.isEnough(c.rest) {
		n, err = c.Conn.Read(p[kept:])
	}
	c.mu.Lock()
	rest := c.in.scan(p[:kept+n], func(p []byte) bool { return c.backlog.hasRoom() && c.isEnough(p) })
	n, c.rest = kept+n-len(rest), slices.Concat(rest, c.rest[kept:])
	c.unanswered += n
	if c.unanswered > maxUnanswered {
		c.overrun = http2.ConnectionError(http2.ErrCodeFlowControl)
	}
	overrun := c.overrun
	c.mu.Unlock()
	if overrun != nil {
		c.account.Cut(overrun.Error())
		return 0, overrun
	}
	return n, err
}

// isEnough keeps the first bytes of a DATA frame together, so that a refusal can replace them.
func (c *conn) isEnough(p []byte) bool {
	return len(p) > 0 && len(p) >= min(c.in.content, len(refusedMessage))
}

// Write implements net.Conn. A stream stops counting before the client learns of its end.
func (c *conn) Write(p []byte) (int, error) {
	c.mu.Lock()
	c.out.scan(p, func([]byte) bool { return true })
	c.unanswered, c.backlog.writing = 0, true
	c.mu.Unlock()
	n, err := c.Conn.Write(p)
	c.wrote(n)
	if n >= yieldAfter {
		runtime.Gosched()
	}
	return n, err
}

// Close implements net.Conn.
func (c *conn) Close() error {
	c.forget()
	c.release()
	c.account.Close()
	c.mu.Lock()
	for id := range c.streams {
		c.closeStream(id)
	}
	c.streams = nil
	c.clearBacklog()
	c.mu.Unlock()
	return c.Conn.Close()
}

// closeIfIdle closes a connection without streams that was not used since the last call.
func (c *conn) closeIfIdle() {
	c.mu.Lock()
	idle := !c.used && len(c.streams) == 0
	c.used = false
	c.mu.Unlock()
	if idle {
		_ = c.Conn.Close() // gRPC notices it, and calls Close
	}
}

func (c *conn) clientFrame(kind http2.FrameType, _ http2.Flags, id uint32) {
	c.used = true
	if kind == http2.FrameHeaders || kind == http2.FrameSettings {
		c.backlog.costly++
	}
	switch {
	case kind == http2.FrameRSTStream:
		_, open := c.streams[id]
		unanswered := open && id > c.answered
		if unanswered && c.backlog.isBehind() {
			c.backlog.resets = append(c.backlog.resets, c.newest)
			c.backlog.mostOpen = max(c.backlog.mostOpen, len(c.streams)-1)
		}
		c.closeStream(id)
	case kind != http2.FrameHeaders || c.streams == nil:
	case id <= c.newest:
		// gRPC forgets the ID of a malformed stream, and would serve a lower one unmetered.
		c.overrun = http2.ConnectionError(http2.ErrCodeProtocol)
	case len(c.streams) >= c.admitted+maxUnadmitted:
		c.overrun = budget.ErrStreams
	default:
		c.newest, c.streams[id] = id, inbound{}
	}
}

func (c *conn) serverFrame(kind http2.FrameType, flags http2.Flags, id uint32) {
	if id > c.newest { // gRPC also resets streams that have never been opened
		return
	}
	c.answered = max(c.answered, id)
	c.releaseBefore(id)
	if kind == http2.FrameRSTStream || kind == http2.FrameHeaders && flags.Has(http2.FlagHeadersEndStream) {
		c.closeStream(id)
	}
}

func (c *conn) closeStream(id uint32) {
	c.used = true
	s := c.streams[id]
	s.end()
	delete(c.streams, id)
	c.uncountStreams()
}

// held is the number of streams for which gRPC may hold memory.
func (c *conn) held() int { return len(c.streams) + len(c.backlog.resets) }

func (c *conn) uncountStreams() {
	for ; c.admitted > c.held(); c.admitted-- {
		c.account.CloseStream()
	}
}

// clientData charges the messages that begin in p, which gRPC has not seen yet.
func (c *conn) clientData(id uint32, p []byte) {
	s, open := c.streams[id]
	if !open {
		return
	}
	for len(p) > 0 && !s.refused {
		if s.missing > 0 {
			n := int(min(int64(len(p)), s.missing))
			s.advance(n)
			p = p[n:]
			continue
		}
		n := copy(s.prefix[s.inPrefix:], p)
		s.inPrefix = (s.inPrefix + n) % prefixBytes
		s.refused = s.inPrefix == 0 && !s.begin(c.account, c.maxBytes)
		if s.missing > int64(c.maxBytes) {
			c.oversized(c.remote, s.missing)
		}
		if s.refused && (n < prefixBytes || copy(p, refusedMessage[:]) < len(refusedMessage)) {
			c.overrun = budget.ErrMemory // the start came in pieces, and cannot be replaced
		}
		p = p[n:]
	}
	if s.excess += len(p); s.excess > 2*streamWindow {
		c.overrun = budget.ErrMemory
	}
	c.streams[id] = s
}

// chargeStream is called by gRPC for each new stream of a connection of Serve.
func chargeStream(ctx context.Context, info *tap.Info) (context.Context, error) {
	client, _ := peer.FromContext(ctx)
	c := client.LocalAddr.(connAddr).conn
	if err := c.countStream(isMalformed(info.Header["content-type"])); err != nil {
		return ctx, err
	}
	size := len(info.FullMethodName)
	for name, values := range info.Header {
		for _, value := range values {
			size += len(name) + len(value) + headerOverhead
		}
	}
	if size > freeMetadata {
		hold := &budget.Hold{Account: c.account}
		if err := hold.Take(int64(size)); err != nil {
			return ctx, asStatus(err)
		}
		context.AfterFunc(ctx, func() { c.closeAfterQueue(hold) })
	}
	return ctx, nil
}

// countStream counts one more stream. gRPC does not say which, and it may have been reset already.
// The error is a status.
func (c *conn) countStream(malformed bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !malformed {
		c.backlog.costly--
	}
	if len(c.backlog.resets) >= maxResets+c.backlog.mostOpen {
		return errResets
	}
	if c.admitted == c.held() {
		return nil
	}
	if err := c.account.OpenStream(); err != nil {
		return asStatus(err)
	}
	c.admitted++
	return nil
}
