package cli

import (
	"crypto/x509"
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// A first start ends with a command that works as it is typed, whatever the configuration; a second start does not repeat it.
func TestWelcome(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Program("curl"))
	ca := certs.NewAuthority(t, "it's the ca")
	both := []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	here, named := ca.Sign(t, certs.Leaf{Name: "here", Usages: both}), ca.Sign(t, certs.Leaf{Name: "named", Hosts: []string{"node1.example"}})
	tls := func(p certs.Pair, more ...string) []string {
		return append([]string{"--cert-file", p.Cert, "--key-file", p.Key}, more...)
	}
	for name, c := range map[string]struct {
		listen string
		args   []string
	}{
		"loopback":             {"http://127.0.0.1:", nil},
		"every address":        {"http://0.0.0.0:", nil},
		"IPv6":                 {"http://[::1]:", nil},
		"https":                {"https://127.0.0.1:", tls(here, "--trusted-ca-file", ca.File)},
		"client certificates":  {"https://127.0.0.1:", tls(here, "--trusted-ca-file", ca.File, "--client-cert-auth")},
		"another name":         {"https://127.0.0.1:", tls(named, "--trusted-ca-file", ca.File)},
		"an unknown authority": {"https://127.0.0.1:", tls(here)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, port, _ := strings.Cut(server.FreeAddr(t), ":")
			o := server.Options{Args: append([]string{
				"--listen-client-urls", c.listen + port, "--advertise-client-urls", strings.Replace(c.listen, "0.0.0.0", "127.0.0.1", 1) + port,
			}, c.args...)}
			s := server.Launch(t, o)
			s.AwaitLog(t, "ready: clients connect to ", "; try: ")
			_, command, _ := strings.Cut(s.Log(), "; try: ")
			command, _, _ = strings.Cut(command, "\n")
			if out, err := exec.Command("bash", "-c", command).CombinedOutput(); err != nil || !strings.Contains(string(out), `"value":"hello"`) {
				t.Errorf("%s\n%v: %s", command, err, out)
			}
			if err := s.Stop(); err != nil {
				t.Fatal(err)
			}
			o.Dir = s.Dir
			again := server.Launch(t, o)
			again.AwaitLog(t, "etcdserver: published {")
			again.AwaitLog(t, "ready to serve client requests", "ready: clients connect to ")
			if err := again.Stop(); err != nil || strings.Contains(again.Log(), "; try: ") {
				t.Errorf("%v, %s", err, again.Log())
			}
		})
	}
}
