package tlsconfig

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"math/big"
	"net"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"pando/test/harness/certs"
	"pando/test/harness/must"
)

// returningClient is a client that offers its last session, and the port to which it connects.
type returningClient struct {
	t       *testing.T
	ca      *certs.Authority
	pair    certs.Pair // the client's first certificate, for the user ann
	client  *tls.Config
	options Options
	source  *Source
	server  *tls.Config
	ahead   time.Duration // of the server's clock
}

// eachReturningClient runs a test on both ports, with both versions of TLS, and with and without a
// revocation list, because a port with a list screens its tickets itself.
func eachReturningClient(t *testing.T, test func(*returningClient)) {
	for _, port := range []string{"client", "peer"} {
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			for _, list := range []string{"list", "no list"} {
				t.Run(port+"/"+tls.VersionName(version)+"/"+list, func(t *testing.T) {
					c := newReturningClient(t)
					c.options.Port, c.client.MaxVersion = port, version
					if list == "list" {
						c.options.CRLFile = c.ca.Revoke(t)
					}
					test(c)
				})
			}
		}
	}
}

func newReturningClient(t *testing.T) *returningClient {
	ca := certs.NewAuthority(t, "ca")
	c := &returningClient{t: t, ca: ca}
	c.pair = ca.Sign(t, certs.Leaf{Name: "ann", Hosts: []string{"192.0.2.1"}, NotAfter: time.Now().Add(time.Hour)})
	c.client = ca.Client(c.pair)
	c.client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	own := ca.Sign(t, certs.Leaf{})
	c.options = Options{Port: "client", CertFile: own.Cert, KeyFile: own.Key, TrustedCAFile: ca.File, ClientCertAuth: true}
	return c
}

// start loads the port's files.
func (c *returningClient) start() {
	c.source, _ = load(c.t, c.options)
	c.server = c.source.Server()
	choose := c.server.GetConfigForClient
	c.server.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		chosen, err := choose(hello)
		chosen = chosen.Clone()
		chosen.Time = func() time.Time { return time.Now().Add(c.ahead) }
		return chosen, err
	}
}

// expect connects once for each of the wanted outcomes.
func (c *returningClient) expect(outcomes ...string) {
	c.t.Helper()
	c.source.look()
	for i, want := range outcomes {
		if got := c.connect(); got != want {
			c.t.Errorf("connection %d: %s, want %s", i, got, want)
		}
	}
}

// connect returns the server's view of a handshake.
func (c *returningClient) connect() string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(c.t, err)
	defer listener.Close()
	var client sync.WaitGroup
	defer client.Wait()
	client.Go(func() {
		if conn, err := tls.Dial("tcp", listener.Addr().String(), c.client); err == nil {
			_, _ = io.ReadAll(conn) // TLS 1.3 sends the ticket after the handshake
			conn.Close()
		}
	})
	accepted, err := listener.Accept()
	must.Succeed(c.t, err)
	conn := tls.Server(accepted, c.server)
	defer conn.Close()
	if conn.Handshake() != nil {
		return "refused"
	}
	state, user := conn.ConnectionState(), "anonymous"
	if len(state.VerifiedChains) > 0 {
		user = state.VerifiedChains[0][0].Subject.CommonName
	}
	if state.DidResume {
		return user + " resumed"
	}
	return user
}

// TestSavedSessionEndsWithItsCertificate: each case prepares a port, and returns the change that
// shuts ann out. The same client gets in at once if it has a new certificate.
func TestSavedSessionEndsWithItsCertificate(t *testing.T) {
	for name, prepare := range map[string]func(*returningClient) (change func()){
		"expired": func(c *returningClient) func() {
			return func() { c.ahead = 2 * time.Hour }
		},
		"revoked": func(c *returningClient) func() {
			c.options.CRLFile = c.ca.Revoke(c.t)
			return func() { certs.Copy(c.t, c.options.CRLFile, c.ca.Revoke(c.t, c.pair)) }
		},
		"CA removed": func(c *returningClient) func() {
			return func() {
				c.ca = certs.NewAuthority(c.t, "new")
				certs.Copy(c.t, c.options.TrustedCAFile, c.ca.File)
			}
		},
		"not accepted": func(c *returningClient) func() {
			refusals := map[string]error{}
			c.options.Accept = func(leaf *x509.Certificate) error { return refusals[leaf.Subject.CommonName] }
			return func() { refusals["ann"] = errors.New("revoked") }
		},
	} {
		t.Run(name, func(t *testing.T) {
			eachReturningClient(t, func(c *returningClient) {
				change := prepare(c)
				c.start()
				c.expect("ann", "ann resumed", "ann resumed")
				saved, _ := c.client.ClientSessionCache.Get("127.0.0.1")
				change()
				c.expect("refused")

				c.client.ClientSessionCache.Put("127.0.0.1", saved)
				c.client.Certificates[0] = c.ca.Sign(c.t, certs.Leaf{Name: "renewed"}).TLS
				c.expect("renewed", "renewed resumed")
			})
		})
	}
}

func TestSavedSessionIsNoCertificate(t *testing.T) {
	eachReturningClient(t, func(c *returningClient) {
		demanded := false
		c.options.ClientCertAuth = false
		c.options.Demand = func(context.Context) bool { return demanded }
		c.client.Certificates = nil
		c.start()
		c.expect("anonymous", "anonymous resumed")
		demanded = true
		c.expect("refused")
	})
}

func TestAnonymousProtocolHasNoSessions(t *testing.T) {
	eachReturningClient(t, func(c *returningClient) {
		c.options.Anonymous = "join"
		c.start()
		c.expect("ann")
		c.client.NextProtos = []string{"join", "http/1.1"}
		c.expect("anonymous", "anonymous")
	})
}

func TestSavedSessionIsComparedWithItsAddress(t *testing.T) {
	eachReturningClient(t, func(c *returningClient) {
		compared := false
		c.options.CheckAddress = func(context.Context) bool { return compared }
		c.start()
		c.expect("ann", "ann resumed")
		compared = true
		c.expect("refused")
	})
}

// The CA has two certificates. One is revoked, and then the other expires.
func TestSavedSessionNeedsOneChainThatPassesAllChecks(t *testing.T) {
	c := newReturningClient(t)
	key := c.pair.TLS.PrivateKey // any key will do for the CA
	sign := func(cert, parent *x509.Certificate) []byte {
		der, err := x509.CreateCertificate(rand.Reader, cert, parent, c.pair.TLS.Leaf.PublicKey, key)
		must.Succeed(t, err)
		return der
	}
	ca := &x509.Certificate{IsCA: true, BasicConstraintsValid: true}
	ca.Subject.CommonName = "twice"
	var bundle []byte
	for i, life := range []time.Duration{10 * time.Minute, time.Hour} {
		ca.SerialNumber, ca.NotAfter = big.NewInt(int64(i+1)), time.Now().Add(life)
		bundle = append(bundle, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: sign(ca, ca)})...)
	}
	lasting, err := x509.ParseCertificate(sign(ca, ca))
	must.Succeed(t, err)
	c.client.Certificates[0] = tls.Certificate{Certificate: [][]byte{sign(c.pair.TLS.Leaf, lasting)}, PrivateKey: key}
	c.options.TrustedCAFile, c.options.CRLFile = filepath.Join(t.TempDir(), "ca.pem"), c.ca.Revoke(t)
	certs.Write(t, c.options.TrustedCAFile, bundle)
	c.start()
	c.source.revoked.value.Store(&revoked{revocation(lasting.RawIssuer, lasting.SerialNumber): true})
	c.expect("ann")
	c.ahead = 20 * time.Minute
	c.expect("refused")
}
