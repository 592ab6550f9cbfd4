package tls

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// trusting is a client that trusts an authority and shows these certificates, whatever the server asks for.
func trusting(ca *certs.Authority, shown ...certs.Pair) *tls.Config {
	c := &tls.Config{RootCAs: ca.Pool()}
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if len(shown) > 0 {
			return &shown[0].TLS, nil
		}
		return new(tls.Certificate), nil
	}
	return c
}

// client makes a client with connections of its own.
func client(config *tls.Config) *http.Client {
	return &http.Client{Timeout: server.Patience, Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: config}}
}

// outcome asks once the server listens, and says what came of it in a word or two.
func outcome(t *testing.T, url string, config *tls.Config) (said string) {
	t.Helper()
	server.Eventually(t, "an answer of "+url, func() error {
		status, body, err := server.Fetch(client(config), http.MethodGet, url, "")
		if errors.Is(err, syscall.ECONNREFUSED) {
			return err
		}
		if status != 0 {
			said = fmt.Sprint(status)
			if strings.Contains(body, "HTTPS server") {
				said = "https only"
			}
			return err
		}
		switch text := err.Error(); {
		case strings.Contains(text, "certificate required"), strings.Contains(text, "bad certificate"),
			strings.Contains(text, "unknown certificate authority"):
			said = "alert"
		case strings.Contains(text, "server gave HTTP response"):
			said = "http only"
		default:
			said = text
		}
		return nil
	})

	return said
}

// authorities are one that is trusted and one that is not, with what they have signed.
type authorities struct {
	ca, other                         *certs.Authority
	server, good, stranger, serverish certs.Pair
}

func newAuthorities(t *testing.T) *authorities {
	a := &authorities{ca: certs.NewAuthority(t, "ca"), other: certs.NewAuthority(t, "other")}
	a.server = a.ca.Sign(t, certs.Leaf{Name: "server"})
	a.good = a.ca.Sign(t, certs.Leaf{Name: "client", Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	a.stranger = a.other.Sign(t, certs.Leaf{Name: "stranger"})
	a.serverish = a.ca.Sign(t, certs.Leaf{Name: "serverish", Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
	return a
}

// put writes a key through a client.
func put(c *http.Client, endpoint, key, value string) error {
	_, err := server.FetchOK(c, http.MethodPut, endpoint+"/v2/keys/"+key, "value="+value,
		"Content-Type", server.FormType)
	return err
}

// handshakes makes connections to a port of a server until it has logged a text. None of them may fail.
func handshakes(t *testing.T, s *server.Server, address, text string, config *tls.Config) {
	t.Helper()
	server.Until(t, text, func() bool {
		must.Return(t)(shows(address, config))
		return strings.Contains(s.Log(), text)
	})
}

// shows returns the serial number of the certificate that a new connection is shown.
func shows(address string, config *tls.Config) (string, error) {
	conn, err := tls.Dial("tcp", address, config)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0].SerialNumber.String(), nil
}
