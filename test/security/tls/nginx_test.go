//go:build long

package tls

import (
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// behindNginx starts an nginx with one server block for each certificate, and returns their URLs. The
// blocks have the same proxy_pass, so nginx offers each block's TLS session for the other blocks too.
func behindNginx(t *testing.T, endpoint string, pairs ...certs.Pair) (urls []string) {
	text := "daemon off; master_process off; pid pid; events {} http { access_log off;\n"
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		text += kind + "_temp_path " + kind + ";\n"
	}
	var address string
	for _, p := range pairs {
		address = server.FreeAddr(t)
		urls = append(urls, "http://"+address)
		text += fmt.Sprintf("server { listen %s; location / { proxy_pass %s;\n", address, endpoint) +
			fmt.Sprintf("proxy_ssl_certificate %q; proxy_ssl_certificate_key %q; } }\n", p.Cert, p.Key)
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "nginx.conf")
	certs.Write(t, file, []byte(text+"}"))
	server.LaunchCommand(t, "nginx", exec.Command("nginx", "-p", dir, "-e", "stderr", "-c", file))
	server.Eventually(t, "nginx listens", func() error {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return urls
}

// expectApart writes through two blocks in turn. The first may write, and the second gets a refusal.
func expectApart(t *testing.T, urls []string, refusal int) {
	t.Helper()
	for round := range 5 {
		for block, want := range []int{http.StatusCreated, refusal} {
			status, _, err := server.Fetch(client(nil), http.MethodPost, urls[block]+"/v2/keys/queue", "")
			must.Succeed(t, err)
			if status != want {
				t.Errorf("round %d, block %d: status %d, want %d", round, block, status, want)
			}
		}
	}
}

func TestNginxKeepsCertificatesApart(t *testing.T) {
	need.Test(t, need.Program("nginx"))
	t.Parallel()
	a := newAuthorities(t)
	root, app := a.ca.Sign(t, certs.Leaf{Name: "root"}), a.ca.Sign(t, certs.Leaf{Name: "app"})
	start := func(t *testing.T, flags ...string) string {
		args := a.server.Flags(append(flags, "--trusted-ca-file", a.ca.File, "--client-cert-auth")...)
		return server.Start(t, server.Options{TLS: a.ca.Client(root), Client: server.FreeAddr(t), Args: args}).Endpoint
	}
	t.Run("passwords", func(t *testing.T) {
		endpoint := start(t)
		for _, step := range [][2]string{
			{"users/root", `{"user":"root","password":"secret"}`},
			{"users/app", `{"user":"app","password":"secret"}`},
			{"roles/guest", `{"role":"guest"}`},
			{"enable", ""},
		} {
			must.Return(t)(server.FetchOK(client(a.ca.Client(root)), http.MethodPut, endpoint+"/v2/auth/"+step[0], step[1]))
		}
		expectApart(t, behindNginx(t, endpoint, root, app), http.StatusUnauthorized)
	})
	t.Run("init", func(t *testing.T) {
		m, dir := managed.Start(t, 1)[0], t.TempDir()
		certify := func(name, allowed string) certs.Pair {
			m.Pando(t, "cert", name, "--out", filepath.Join(dir, name), "--allow", allowed)
			return certs.Pair{Cert: filepath.Join(dir, name, name+".crt"), Key: filepath.Join(dir, name, name+".key")}
		}
		urls := behindNginx(t, m.Endpoint, certify("writer", "/queue"), certify("app", "/app/"))
		expectApart(t, urls, http.StatusUnauthorized)
		m.Pando(t, "cert", "revoke", "app")
		expectApart(t, urls, http.StatusBadGateway)
	})
	t.Run("revocation list", func(t *testing.T) {
		endpoint := start(t, "--client-crl-file", a.ca.Revoke(t, app))
		expectApart(t, behindNginx(t, endpoint, root, app), http.StatusBadGateway)
	})
	t.Run("invalid certificate", func(t *testing.T) {
		expectApart(t, behindNginx(t, start(t), root, a.stranger), http.StatusBadGateway)
	})
}
