package tlsconfig

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
)

// screenTickets makes a server ignore the ticket of a session that checkPeer would refuse now. The
// client then gets a full handshake, in which it can show a new certificate. Otherwise a client
// whose old certificate was revoked would offer the same session again and again.
//
// A session with several chains is never resumed. Package tls could find one chain still trusted,
// and checkPeer could find another chain not revoked.
func (s *Source) screenTickets(c *tls.Config) {
	c.WrapSession = func(state tls.ConnectionState, session *tls.SessionState) ([]byte, error) {
		if len(state.VerifiedChains) == 1 {
			for _, cert := range state.VerifiedChains[0] {
				session.Extra = append(session.Extra, cert.Raw)
			}
		}
		return c.EncryptTicket(state, session)
	}
	c.UnwrapSession = func(ticket []byte, state tls.ConnectionState) (*tls.SessionState, error) {
		session, err := c.DecryptTicket(ticket, state)
		if session == nil || !s.admitsChain(session.Extra) {
			return nil, err
		}
		return session, nil
	}
}

// admitsChain reports whether checkPeer accepts a chain of certificates in DER.
func (s *Source) admitsChain(raw [][]byte) bool {
	chain, err := x509.ParseCertificates(bytes.Join(raw, nil))
	if err != nil || len(chain) == 0 {
		return false
	}
	return s.checkPeer(tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{chain}}) == nil
}
