package tls

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"pando/test/harness/certs"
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
		resp, err := client(config).Get(url)
		if errors.Is(err, syscall.ECONNREFUSED) {
			return err
		}
		if err == nil {
			defer resp.Body.Close()
			body, err := io.ReadAll(resp.Body)
			if err != nil {
				return err
			}
			said = fmt.Sprint(resp.StatusCode)
			if strings.Contains(string(body), "HTTPS server") {
				said = "https only"
			}
			return nil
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

// handshakes makes connections to a member's peer port until it has logged a text. None of them may fail.
func (c *cluster) handshakes(i int, text string, config *tls.Config) {
	c.t.Helper()
	server.Eventually(c.t, text, func() error {
		if _, err := shows(c.options[i].Peer, config); err != nil {
			c.t.Fatalf("a handshake with m%d failed: %v", i, err)
		}
		if !strings.Contains(c.members[i].Log(), text) {
			return fmt.Errorf("not logged by m%d", i)
		}
		return nil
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
