//go:build long

package kubernetes

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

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
	run(t, exec.Command("ip", "address", "replace", n.address+"/32", "dev", "lo"))
	// kubeadm insists on a default route, to look for an address on its interface.
	n.write("/proc/net/route", []byte("Iface\tDestination\tGateway\nlo\t00000000\tFE00000A\n"))
	must.Succeed(t, os.MkdirAll(n.path("/usr/bin"), 0o755))
	must.Succeed(t, os.Symlink(server.Build(t), n.path("/usr/bin/pando")))

	manual, err := os.ReadFile("../../../docs/reference/kubernetes.md")
	must.Succeed(t, err)
	patch := regexp.MustCompile("(?s)```yaml\n# (/etc/kubernetes/patches/\\S+)\n(.*?)```").FindSubmatch(manual)
	if patch == nil {
		t.Fatal("docs/reference/kubernetes.md has no patch")
	}
	n.write(string(patch[1]), patch[2])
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

// process is a program in the background. It ends with the test at the latest.
type process struct {
	cmd    *exec.Cmd
	ended  chan struct{} // closed once it is gone
	output bytes.Buffer  // valid after ended
	err    error         // valid after ended
}

func start(t *testing.T, cmd *exec.Cmd) *process {
	t.Helper()
	p := &process{cmd: cmd, ended: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = &p.output, &p.output
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must.Succeed(t, cmd.Start())
	go func() {
		p.err = cmd.Wait()
		close(p.ended)
	}()
	t.Cleanup(func() {
		p.kill()
		if t.Failed() && p.err != nil {
			text := p.output.Bytes()
			t.Logf("%s ended with:\n%s", cmd.Path, text[max(0, len(text)-4000):])
		}
	})
	return p
}

func (p *process) kill() {
	_ = p.cmd.Process.Kill() // it may have ended
	<-p.ended
}

func (p *process) running() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// succeeds waits for the end of the process.
func (p *process) succeeds(t *testing.T) {
	t.Helper()
	select {
	case <-p.ended:
	case <-patient(t).Done():
		p.kill()
	}
	if p.err != nil {
		t.Fatalf("%v: %v", p.cmd.Args, p.err)
	}
}

func run(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	start(t, cmd).succeeds(t)
}
