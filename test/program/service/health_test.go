//go:build long

package service

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/cluster"
	"pando/test/harness/server"
)

// health runs the health check with a server's own flags.
func health(t *testing.T, args ...string) (output string, status int) {
	t.Helper()
	return server.TryPando(t, append([]string{"health"}, args...)...)
}

// at are the flags of a server that listens on url.
func at(url string, more ...string) []string {
	return append([]string{"--listen-client-urls", url, "--advertise-client-urls", url}, more...)
}

// The health check finds the server by the server's own flags, and fails when no member leads and when nobody is there.
func TestHealth(t *testing.T) {
	m := cluster.New(t, cluster.Options{Size: 2, Direct: true}).Members()[0]
	m.Launch()
	server.AwaitAnswer(t, m.Endpoint+"/health", http.StatusServiceUnavailable, "")
	if out, status := health(t, at(m.Endpoint)...); status != 1 || out != `not healthy: 503 Service Unavailable: {"health": "false"}`+"\n" {
		t.Errorf("without a leader: %d, %s", status, out)
	}
	m.Kill()
	if out, status := health(t, at(m.Endpoint)...); status != 1 || !strings.Contains(out, "connection refused") {
		t.Errorf("without a server: %d, %s", status, out)
	}
	if _, status := health(t, "--no-such-flag"); status != 1 { // Docker reserves 2
		t.Errorf("with a wrong flag: %d", status)
	}
}

func TestHealthWithAClientFlagNeedsOnlyTheUsualPort(t *testing.T) {
	server.Start(t, server.Options{Client: "127.0.0.1:2379"})
	if out, status := health(t, "--timeout", "1m"); status != 0 {
		t.Errorf("without endpoints: %d, %s", status, out)
	}
	if out, status := health(t, "--endpoints", "http://127.0.0.1:2379,http://127.0.0.1:4001"); status != 1 || !strings.Contains(out, "4001") {
		t.Errorf("with both ports as endpoints: %d, %s", status, out)
	}
}

// The whitelist need not name the listen address, which in the image is 0.0.0.0.
func TestHealthWithAHostWhitelist(t *testing.T) {
	for _, hosts := range []string{"pando.example,localhost", "::1", "*"} {
		addr := server.FreeAddr(t)
		flags := at("http://"+addr, "--host-whitelist", hosts)
		server.Launch(t, server.Options{Client: addr, Args: flags})
		server.Eventually(t, "the health check with "+hosts, func() error {
			if out, status := health(t, flags...); status != 0 {
				return errors.New(out)
			}
			return nil
		})
	}
}

// It gets through TLS by the server's own certificate, unless that is not one for clients and no http URL stands beside.
func TestHealthTLS(t *testing.T) {
	ca := certs.NewAuthority(t, "pando CA")
	both := ca.Sign(t, certs.Leaf{Name: "both", Hosts: []string{"localhost"}})
	only := ca.Sign(t, certs.Leaf{Name: "server", Hosts: []string{"localhost"}, Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
	for _, c := range []struct {
		name   string
		pair   certs.Pair
		beside bool
		status int
	}{
		{"for both", both, false, 0},
		{"for servers", only, false, 1},
		{"for servers, with http", only, true, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			addr, plain := server.FreeAddr(t), ""
			if c.beside {
				plain = ",http://" + server.FreeAddr(t)
			}
			files := []string{"--cert-file", c.pair.Cert, "--key-file", c.pair.Key, "--trusted-ca-file", ca.File, "--client-cert-auth"}
			flags := at("https://"+addr+plain, files...)
			server.Start(t, server.Options{Client: addr, Args: flags, TLS: &tls.Config{
				RootCAs: ca.Pool(), ServerName: "localhost", Certificates: []tls.Certificate{both.TLS},
			}})
			if out, status := health(t, flags...); status != c.status {
				t.Errorf("status %d, want %d: %s", status, c.status, out)
			}
		})
	}
}
