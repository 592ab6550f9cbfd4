//go:build long

package gateways

import (
	"net/http"
	"strings"
	"testing"

	"pando/internal/cli/account"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// The commands that outlast a gateway's faults must not wait for a mistake to pass.
func TestMistakesEndEveryCommand(t *testing.T) {
	s := server.Start(t, server.Options{Args: []string{"--bcrypt-cost=4", "--enable-v3"}})
	for _, api := range []string{"v2", "v3"} {
		space := bothAPIs(t, s, "root")[api]
		must.Succeed(t, account.RegistryOf(space).AddUser(t.Context(), "root", "pw"))
		must.Succeed(t, account.RegistryOf(space).EnableAuth(t.Context()))
	}
	site := func(status int) string {
		l, address := overTCP(t, s).listen()
		serveBoth(t, l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, http.StatusText(status), status) }))
		return "http://" + address
	}
	for name, mistake := range map[string]struct{ url, v2, v3 string }{
		"password":           {s.Endpoint, "credentials", "authentication failed"},
		"gateway's password": {site(401), "Unauthorized", "Unauthorized"},
		"another site":       {site(404), "Not Found", "Not Found"},
		"peer port":          {s.Peer, "not a peer port", ""},
	} {
		for _, line := range []string{
			"set /k 1", "watch -f /k", "exec-watch /k -- true", "get --wait /k", "lock l", "elect /k me", "mirror $U/a $U/b",
			"--v3 set /k 1", "--v3 watch -f /k", "--v3 mirror $U/a $U/b",
		} {
			want := mistake.v2
			if strings.HasPrefix(line, "--v3") {
				want = mistake.v3
			}
			if want == "" { // a port without gRPC looks like a member that waits for its disk
				continue
			}
			t.Run(name+" "+line, func(t *testing.T) {
				command := launch(t, strings.ReplaceAll(patient+"-u root:wrong --endpoints $U "+line, "$U", mistake.url))
				if command.ExitCode(t) == 0 || strings.Contains(command.Log(), "trying again") {
					t.Error("the command has succeeded, or has retried")
				}
				command.Said(t, want)
			})
		}
	}
}

const patient = "--no-sync --timeout 1m --total-timeout 1h "
