package tlsconfig

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"sync"

	"pando/internal/network/httpconn"
	"pando/internal/wait"
)

// connections are the open connections of a port on which a certificate can stop being enough.
type connections struct {
	mu   sync.Mutex
	open map[net.Conn]*admission // by the connection below TLS; nil during the handshake
}

// admission is what a handshake has verified.
type admission struct {
	chains  [][]*x509.Certificate
	checked *revoked // the last list that they were compared with
}

func (c *connections) add(conn net.Conn, a *admission) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open == nil {
		c.open = map[net.Conn]*admission{}
	}
	c.open[conn] = a
}

// verified notes the handshake of a connection that was added.
func (c *connections) verified(conn net.Conn, chains [][]*x509.Certificate) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, added := c.open[conn]; added {
		c.open[conn] = &admission{chains: chains}
	}
}

func (c *connections) remove(conn net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.open, conn)
}

// rechecks reports whether an open connection may have to be closed later.
func (s *Source) rechecks() bool { return s.revoked != nil || s.o.CatchUp != nil }

// noting returns a configuration that notes what the handshake of one connection verifies, and
// compares the certificate with the connection's address.
func (s *Source) noting(shared *tls.Config, hello *tls.ClientHelloInfo) *tls.Config {
	if !s.rechecks() && s.o.CheckAddress == nil {
		return shared
	}
	c := shared.Clone()
	c.VerifyConnection = func(state tls.ConnectionState) error {
		if s.o.CatchUp != nil && len(state.VerifiedChains) > 0 {
			s.o.CatchUp(hello.Context(), state.VerifiedChains[0][0])
		}
		if shared.VerifyConnection != nil {
			if err := shared.VerifyConnection(state); err != nil {
				return err
			}
		}
		if len(state.VerifiedChains) > 0 {
			if err := s.checkAddress(hello.Context(), state.VerifiedChains[0][0], hello.Conn.RemoteAddr()); err != nil {
				return err
			}
		}
		s.connections.verified(hello.Conn, state.VerifiedChains)
		return nil
	}
	return c
}

// Enforce closes connections whose certificate has been revoked. It knows the connections of ConnState
// and of DialTLS. It returns when ctx ends, and at once if no certificate can be revoked.
func (s *Source) Enforce(ctx context.Context) {
	if !s.rechecks() {
		return
	}
	for range wait.Ticks(ctx, glance) {
		for conn, why := range s.takeRefused() {
			s.logFailure("a connection of the "+s.o.Port+" port was closed", "", conn.RemoteAddr().String(), why)
			_ = conn.Close() // its owner closes it again
		}
	}
}

// takeRefused removes and returns the connections that a handshake would refuse now.
func (s *Source) takeRefused() map[net.Conn]error {
	var list *revoked
	if s.revoked != nil {
		list = s.revoked.get()
	}
	s.connections.mu.Lock()
	defer s.connections.mu.Unlock()
	refused := map[net.Conn]error{}
	for conn, a := range s.connections.open {
		if c, ok := conn.(httpconn.ClosedTeller); ok && c.Closed() {
			delete(s.connections.open, conn)
			continue
		}
		if a == nil || len(a.chains) == 0 {
			continue
		}
		if a.checked == list && s.o.CatchUp == nil {
			continue
		}
		a.checked = list
		if err := s.checkPeer(tls.ConnectionState{VerifiedChains: a.chains}); err != nil {
			refused[conn] = err
			delete(s.connections.open, conn)
		}
	}
	return refused
}
