package tlsconfig

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"time"
)

// handshakeTimeout bounds the handshake of a connection to a member.
const handshakeTimeout = 10 * time.Second

// Dial connects to an address; it has the form of net.Dialer.DialContext and of http.Transport.DialTLSContext.
type Dial func(ctx context.Context, network, address string) (net.Conn, error)

// Client returns the configuration of a connection that is made now. Our certificate is shown to whoever asks for one,
// fitting or not: who refuses it can say why. Where certificates are made up, the others' are too, and nothing is checked.
func (s *Source) Client() *tls.Config {
	c := s.base()
	c.RootCAs, c.InsecureSkipVerify = s.authorities(), s.o.MadeUp != nil
	if s.o.MadeUp == nil {
		s.narrow(c)
	}
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		switch s.own {
		case nil:
			return &tls.Certificate{}, nil
		case s.pair:
			return s.certificate(), nil
		}
		return s.own.get(), nil
	}
	return c
}

// DialTLS makes a dial function for http.Transport.DialTLSContext from one that connects. A handshake that fails, or a
// certificate of ours that is refused, is logged now and then, with what to do about it. HTTP/2 is not offered.
func (s *Source) DialTLS(connect Dial) Dial { return s.dialTLS(connect, nil) }

// DialHTTP2 is DialTLS for HTTP/2, which net/http speaks only on a bare *tls.Conn. So connect has to
// return an httpconn.ClosedTeller, or Enforce keeps the connection in memory after its end.
func (s *Source) DialHTTP2(connect Dial) Dial {
	dial := s.dialTLS(connect, []string{"h2"})
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return c.(*dialled).Conn, nil
	}
}

func (s *Source) dialTLS(connect Dial, protocols []string) Dial {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		plain, err := connect(ctx, network, address)
		if err != nil {
			return nil, err
		}
		config := s.Client()
		config.NextProtos = protocols
		config.ServerName, _, _ = net.SplitHostPort(address) // connect has accepted the address
		ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
		defer cancel()
		conn := tls.Client(plain, config)
		if err := conn.HandshakeContext(ctx); err != nil {
			_ = plain.Close()
			s.logFailure("cannot connect to a member: the TLS handshake failed", address, address, err)
			return nil, err
		}
		if s.revoked != nil {
			s.connections.add(plain, &admission{chains: conn.ConnectionState().VerifiedChains})
		}
		return &dialled{Conn: conn, s: s, address: address}, nil
	}
}

// dialled is a connection of DialTLS. In TLS 1.3 the other side refuses a certificate after the handshake has ended here.
type dialled struct {
	*tls.Conn
	s       *Source
	address string
}

// Read logs what the other side has against us.
func (d *dialled) Read(p []byte) (int, error) {
	n, err := d.Conn.Read(p)
	if err != nil && IsAlert(err) {
		d.s.logFailure("a member refuses the TLS connection", d.address, d.address, err)
	}
	return n, err
}

// Close implements net.Conn.
func (d *dialled) Close() error {
	d.s.connections.remove(d.NetConn())
	return d.Conn.Close()
}

// Transport returns an HTTP client's transport for requests to members, http or https. The caller may set its other fields
// before it is used, and closes its idle connections. The log warns once of each URL that goes through a forward proxy.
func (s *Source) Transport(connect Dial) *http.Transport {
	proxy := s.proxied.Proxy
	if s.o.Anonymous != "" { // members that join by a token do so without a proxy, and go on that way
		proxy = nil
	}
	return &http.Transport{
		Proxy:          proxy,
		DialContext:    connect,
		DialTLSContext: s.DialTLS(connect),
		// Through a proxy, which net/http dials itself:
		TLSClientConfig:     s.Client(),
		TLSHandshakeTimeout: handshakeTimeout,
	}
}
