//go:build long

package kubernetes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// node is a machine of the control plane.
type node struct {
	t        *testing.T
	name     string
	address  string
	loopback string // stands for its 127.0.0.1, which the nodes cannot share
	root     string // its file system
	etcd     *server.Server
}

// newNode prepares node number i as the manual says: it has Pando and the patch.
func newNode(t *testing.T, i int) *node {
	n := &node{
		t: t, name: fmt.Sprint("cp", i), root: t.TempDir(),
		address: fmt.Sprint("10.0.0.", i), loopback: fmt.Sprint("127.0.0.", i),
	}
	must.Run(t, "ip", "address", "replace", n.address+"/32", "dev", "lo")
	// kubeadm insists on a default route, to look for an address on its interface.
	n.write("/proc/net/route", []byte("Iface\tDestination\tGateway\nlo\t00000000\tFE00000A\n"))
	must.Succeed(t, os.MkdirAll(n.path("/usr/bin"), 0o755))
	must.Succeed(t, os.Symlink(server.Build(t), n.path("/usr/bin/pando")))

	file, patch, _ := strings.Cut(manual.Block(t, "kubeadm-patch"), "\n") // a comment names the file
	n.write(strings.TrimPrefix(file, "# "), []byte(patch))
	return n
}

func (n *node) path(name string) string { return filepath.Join(n.root, name) }

func (n *node) read(name string) []byte {
	n.t.Helper()
	return must.Read(n.t, n.path(name))
}

func (n *node) write(name string, data []byte) {
	n.t.Helper()
	must.Succeed(n.t, os.MkdirAll(filepath.Dir(n.path(name)), 0o755))
	must.Succeed(n.t, os.WriteFile(n.path(name), data, 0o600))
}

func (n *node) clientURL() string { return "https://" + n.address + ":2379" }
func (n *node) peerURL() string   { return "https://" + n.address + ":2380" }

// client talks to the node's member alone, with the certificate that kubeadm makes for operators.
func (n *node) client() *clientv3.Client {
	n.t.Helper()
	const pki = "/etc/kubernetes/pki/etcd/"
	return content.ConnectWith(n.t, clientv3.Config{
		Endpoints: []string{n.clientURL()},
		TLS: tlsConfig(n.t, n.read(pki+"ca.crt"),
			n.read(pki+"healthcheck-client.crt"), n.read(pki+"healthcheck-client.key")),
	})
}

func tlsConfig(t *testing.T, ca, cert, key []byte) *tls.Config {
	t.Helper()
	pair, err := tls.X509KeyPair(cert, key)
	must.Succeed(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}}
}

// patient bounds a call that should not hang.
func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}
