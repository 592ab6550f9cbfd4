//go:build long

package local

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/server"
)

// withToken fills the variable in, as Compose does.
func withToken(all []process, token string) []process {
	all = slices.Clone(all)
	for i := range all {
		all[i].env = strings.Split(strings.ReplaceAll(strings.Join(all[i].env, "\n"), "${PANDO_JOIN:-}", token), "\n")
	}
	return all
}

// TestComposeSecure runs the secure members of docker-compose.yml: with a token, and again without.
func TestComposeSecure(t *testing.T) {
	dir := t.TempDir()
	linkProgram(t, dir)
	all, _ := compose(t, dir, "secure")
	inside := func(p process, script string) (out []byte) { // as docker compose exec
		t.Helper()
		server.Eventually(t, p.name+": "+script, func() (err error) {
			cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
			cmd.Dir, cmd.Env = dir, append(environment(), p.env...)
			if out, err = cmd.CombinedOutput(); err != nil {
				err = fmt.Errorf("%w: %s", err, out)
			}
			return err
		})
		return out
	}
	const asRoot = `bin/pando health; eval "$(bin/pando env)"; `
	stopFirst := runAll(t, dir, all[:1])
	joiners := withToken(all[1:], strings.TrimSpace(string(inside(all[0], "bin/pando token"))))
	stopOthers := runAll(t, dir, joiners)
	for _, p := range joiners {
		inside(p, asRoot+"bin/pando set /"+p.name+" x")
	}
	stopOthers()
	stopFirst()
	all = withToken(all, "")
	defer runAll(t, dir, all)()
	for _, p := range all {
		inside(p, asRoot+"bin/pando get /second; bin/pando get /third")
	}
}
