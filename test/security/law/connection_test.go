//go:build long

package law

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
)

// member is a member as its clients know it.
type member struct {
	*cluster.Member
	t           *testing.T
	secureURL   string // has TLS. Endpoint has none, unless the two are equal
	trusted     *x509.CertPool
	connections map[*certificate]*connections
	applied     int // an epoch whose rules the member is known to have
}

// connections are the ways to a member with one certificate.
type connections struct {
	url          string
	http, narrow *http.Transport
	http2        *http.Transport
	grpc         *grpc.ClientConn
}

func newMember(t *testing.T, m *cluster.Member, secureURL string, trusted *x509.CertPool) *member {
	return &member{Member: m, t: t, secureURL: secureURL, trusted: trusted, connections: map[*certificate]*connections{}}
}

// with returns the connections that show a certificate. They stay open until the test ends.
func (m *member) with(shown *certificate) *connections {
	if m.connections[shown] == nil {
		m.connections[shown] = m.connect(shown)
	}
	return m.connections[shown]
}

func (m *member) connect(shown *certificate) *connections {
	// With Certificates, Go would withhold a certificate of a CA that the server has not asked for.
	config := &tls.Config{
		RootCAs: m.trusted, CurvePreferences: []tls.CurveID{tls.X25519},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &shown.pair, nil },
	}
	transport := func() *http.Transport {
		tr := &http.Transport{DisableCompression: true, TLSClientConfig: config.Clone()}
		m.t.Cleanup(tr.CloseIdleConnections)
		return tr
	}
	c := &connections{url: m.secureURL, http: transport(), narrow: transport(), http2: transport()}
	c.narrow.DialContext = (&net.Dialer{Control: shrinkBuffers}).DialContext
	c.http2.ForceAttemptHTTP2 = true

	security := credentials.NewTLS(config)
	if shown == noTLS {
		c.url, security = m.Endpoint, insecure.NewCredentials()
	}
	_, address, _ := strings.Cut(c.url, "://")
	var err error
	c.grpc, err = grpc.NewClient(address, grpc.WithTransportCredentials(security), grpc.WithStaticStreamWindowSize(64<<10))
	must.Succeed(m.t, err)
	m.t.Cleanup(func() { c.grpc.Close() })
	return c
}

// shrinkBuffers lets a stream fall behind after kilobytes instead of megabytes. The kernel sizes the
// server's buffer by the size of a segment.
func shrinkBuffers(_, _ string, c syscall.RawConn) (err error) {
	return errors.Join(c.Control(func(fd uintptr) {
		err = errors.Join(syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, 536),
			syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 4<<10))
	}), err)
}
