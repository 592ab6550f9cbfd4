package grpcserver

import (
	"crypto/tls"
	"net"

	"google.golang.org/grpc/credentials"
)

// Secure is a connection whose TLS handshake is complete. Its Close must not wait for the client.
type Secure interface {
	ConnectionState() tls.ConnectionState
}

// handshaken shows handlers the certificate of a Secure connection, as gRPC's own TLS would.
type handshaken struct {
	credentials.TransportCredentials // for the others
}

// ServerHandshake implements credentials.TransportCredentials.
func (h handshaken) ServerHandshake(c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	secure, ok := c.(*conn).Conn.(Secure)
	if !ok {
		return h.TransportCredentials.ServerHandshake(c)
	}
	level := credentials.CommonAuthInfo{SecurityLevel: credentials.PrivacyAndIntegrity}
	return c, credentials.TLSInfo{State: secure.ConnectionState(), CommonAuthInfo: level}, nil
}
