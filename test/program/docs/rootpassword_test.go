//go:build long

package docs

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestLostRootPassword follows the recipe of docs/security.md at a server with etcd's flags. The test
// stands in for systemd: it restarts the server with the variables in the file of settings.
func TestLostRootPassword(t *testing.T) {
	need.Test(t, need.OpenSSL())
	for api, flag := range map[string]string{"v2": "", "v3": "--v3 "} {
		t.Run(api, func(t *testing.T) {
			o := server.Options{
				Dir: t.TempDir() + "/data", Client: server.FreeAddr(t), Peer: server.FreeAddr(t),
				Own: []string{"--bcrypt-cost=4"},
			}
			usual := fmt.Sprintf("PANDO_LISTEN_CLIENT_URLS=http://%s\nPANDO_LISTEN_PEER_URLS=http://%s\n"+
				"PANDO_INITIAL_ADVERTISE_PEER_URLS=http://%[2]s\n", o.Client, o.Peer)
			settings := filepath.Join(t.TempDir(), "settings")
			must.Succeed(t, os.WriteFile(settings, []byte(usual), 0o600))
			start := func() *server.Server {
				lines := strings.Split(string(must.Read(t, settings)), "\n")
				o.Env = slices.DeleteFunc(lines, func(line string) bool { return !strings.HasPrefix(line, "PANDO_") })
				s := server.Launch(t, o)
				s.AwaitLog(t, "ready to serve client requests")
				return s
			}
			b := start()
			clitest.Run(t, b, flag+"set /k kept", flag+"user add root:lost", flag+"auth enable")

			r := newReader(t, b.Endpoint)
			here := strings.NewReplacer(
				"/var/lib/pando", o.Dir, "/etc/default/pando", settings, "127.0.0.1:12379", server.FreeAddr(t),
				"chown pando", fmt.Sprint("chown ", os.Getuid()), "| pando ", "| pando "+flag,
			)
			for _, step := range manual.Session(t, "security-reset") {
				var restarts bool
				step.Command, restarts = strings.CutSuffix(here.Replace(step.Command), " && systemctl restart pando")
				r.follow(step)
				if restarts {
					must.Succeed(t, b.Stop())
					b = start()
				}
			}

			for login, want := range map[string]bool{"-u root:new-secret": true, "-u root:lost": false, "": false} {
				_, said, err := clitest.Try(t, b.Endpoint, flag+login+" get /k")
				if (err == nil) != want {
					t.Errorf("%q should read: %t (%s)", login, want, said)
				}
			}
			if left := string(must.Read(t, settings)); strings.TrimSpace(left) != strings.TrimSpace(usual) {
				t.Errorf("the recipe leaves the settings\n%s", left)
			}
			if left, _ := filepath.Glob(o.Dir + "/root.*"); left != nil {
				t.Errorf("the recipe leaves %v", left)
			}
		})
	}
}
