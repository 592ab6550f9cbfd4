package proxy

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	// rpcWindow is how much of a call's answers is in memory while its client does not read.
	rpcWindow = 256 << 10
	// A silent member is sent a ping after pingAfter, and given up if it does not answer within
	// pingTimeout. Clients cannot notice a frozen member, because the proxy answers their pings.
	pingAfter, pingTimeout = 10 * time.Second, 10 * time.Second
	// rpcIdleTimeout ends a connection without calls before a member would, for its pings.
	rpcIdleTimeout = 25 * time.Second
)

// newRPCTransport returns the way to the members for gRPC: HTTP/2, with TLS or without.
func newRPCTransport(cfg Config) *http.Transport {
	t := &http.Transport{
		DialContext: connect(cfg), Protocols: new(http.Protocols), DisableCompression: true,
		IdleConnTimeout: rpcIdleTimeout, MaxResponseHeaderBytes: maxHeaderBytes,
		HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: rpcWindow, SendPingTimeout: pingAfter, PingTimeout: pingTimeout},
	}
	t.Protocols.SetHTTP2(true)
	t.Protocols.SetUnencryptedHTTP2(true)
	if cfg.SecureRPC != nil {
		t.DialTLSContext = cfg.SecureRPC(t.DialContext)
	}
	return t
}

// links are the connections to members that carry the gRPC calls of one client's connection.
// Clients share none, because a member keeps its budget by connection: it would disconnect all of
// them for one that does not read.
type links struct {
	mu    sync.Mutex
	conns map[*upstream]*http.ClientConn // nil after close
}

type linksKey struct{}

// linksOf returns those of a request; nil if its server was not given to Attach.
func linksOf(ctx context.Context) *links {
	l, _ := ctx.Value(linksKey{}).(*links)
	return l
}

// Attach lets the proxy pass gRPC on for the clients of a port. Call it before the port serves.
func (p *Proxy) Attach(port *http.Server) {
	port.Protocols = new(http.Protocols)
	port.Protocols.SetHTTP1(true)
	port.Protocols.SetHTTP2(true)
	port.Protocols.SetUnencryptedHTTP2(true)
	var all sync.Map // *links by net.Conn
	remember, follow := port.ConnContext, port.ConnState
	port.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		if remember != nil {
			ctx = remember(ctx, c)
		}
		l := &links{conns: map[*upstream]*http.ClientConn{}}
		all.Store(c, l)
		return context.WithValue(ctx, linksKey{}, l)
	}
	port.ConnState = func(c net.Conn, state http.ConnState) {
		if follow != nil {
			follow(c, state)
		}
		if state == http.StateClosed || state == http.StateHijacked {
			if l, ok := all.LoadAndDelete(c); ok {
				l.(*links).close()
			}
		}
	}
}

// to returns a connection that takes another call.
func (l *links) to(ctx context.Context, t *http.Transport, e *upstream) (*http.ClientConn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conns == nil {
		return nil, net.ErrClosed
	}
	if c := l.conns[e]; c != nil && c.Err() == nil && c.Available() > 0 {
		return c, nil
	}
	// One that is full or going away keeps its calls, and closes itself after the last.
	c, err := t.NewClientConn(ctx, e.url.Scheme, e.url.Host)
	if err != nil {
		return nil, err
	}
	l.conns[e] = c
	return c, nil
}

func (l *links) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		_ = c.Close() // it may have ended already
	}
	l.conns = nil
}
