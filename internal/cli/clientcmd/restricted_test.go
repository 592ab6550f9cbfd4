//go:build long

package clientcmd_test

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"pando/client"
	"pando/internal/cli/account"
	"pando/internal/cli/keyspace"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// startRestricted starts a server with passwords in both APIs. Only one API has the user app, who
// may read and write /app/*, take the lock job, read /public and /half*, and write /inbox and /half/a.
func startRestricted(t *testing.T, v3 bool) *server.Server {
	s := server.Start(t, server.Options{Client: server.FreeAddr(t), Args: []string{"--bcrypt-cost=4", "--enable-v3"}})
	ctx, rights := t.Context(), []string{"/app/*", "/_locks/job*"}
	for _, inV3 := range []bool{false, true} {
		accounts := account.RegistryOf(clitest.SpaceOf(t, s, inV3, "root"))
		must.Succeed(t, accounts.AddUser(ctx, "root", "pw"))
		must.Succeed(t, accounts.AddRole(ctx, "guest"))
		if inV3 == v3 {
			must.Succeed(t, accounts.AddRole(ctx, "app"))
			must.Succeed(t, accounts.GrantRole(ctx, "app", client.Grants{Read: append(rights, "/public", "/half*"), Write: rights}))
			must.Succeed(t, accounts.GrantRole(ctx, "app", client.Grants{Write: []string{"/inbox", "/half/a"}}))
			must.Succeed(t, accounts.AddUser(ctx, "app", "pw"))
			must.Succeed(t, accounts.GrantUser(ctx, "app", []string{"app"}))
		}
		must.Succeed(t, accounts.EnableAuth(ctx))
	}
	return s
}

// restrictedUse is a command line of a user who may read and write /app/*. $U is the server, $F a
// file with the keys of /app/d, $G a file with the keys a and b, and $I the index before the first
// change of /app/k.
type restrictedUse struct {
	line string
	// v2 and v3 are works, lacking, or the key that the error has to name.
	v2, v3 string
}

const (
	works   = "works"
	lacking = "the API lacks this command"
)

// The lines that work run in this order. Each is also tried outside the user's directory.
var restrictedUses = []restrictedUse{
	{"get /app/k", works, works},
	{"get -r /app/", works, works},
	{"get --wait /app/k", works, lacking},
	{"ls /app/", works, works},
	{"ls /app", "/app", works},
	{"ls --at $I /app/", works, works},
	{"tree /app/", works, works},
	{"du /app/", works, works},
	{"export /app/", works, works},
	{"export /app", works, works},
	{"diff /app/d $F", works, works},
	{"diff /app/ $U", works, works},
	{"undo --yes --before $I /app/none", works, works},
	{"watch -r --after-index $I /app/", works, works},
	{"watch -r --after-index $I /app", "/app", works},
	{"exec-watch -r --after-index $I /app/ -- echo changed", works, works},
	{"set --ttl 1h /app/k 2", works, works},
	{"update /app/k 3", works, works},
	{"edit /app/k", works, works},
	{"mk /app/new 1", works, works},
	{"mk --in-order /app/ job", works, lacking},
	{"rm /app/new", works, works},
	{"mkdir /app/e/", works, lacking},
	{"setdir /app/f", works, lacking},
	{"updatedir --ttl 1h /app/f", works, lacking},
	{"rmdir /app/f/", works, lacking},
	{"prune /app/", works, lacking},
	{"cp -r /app/d /app/copy", works, works},
	{"cp /app/k /out", "/out", "/out"},
	{"mv -r --atomic /app/copy /app/moved", works, works},
	{"mv --atomic /app/k /out", "/out", "/out"},
	{"mv --atomic /public /app/taken", "/public", "/public"},
	{"rm -r /app/moved/", works, works},
	{"mirror --once $U/app/d $U/app/mirrored", works, works},
	{"undo --yes --before $I /app/mirrored", works, works},
	{"undo --yes --before $I /app/", works, works},
	{"import --to /app/ --prune --force $F", works, works},
	{"import --to /app $F", works, works},
	{"import --atomic --to /half/ $G", "/half/b", "/half/b"},
	{"elect --ttl 1h /app/leader me -- true", works, lacking},
	{"lock --ttl 1h job -- true", works, lacking},
	{"lock --ttl 1h foreign -- true", "/_locks/foreign", lacking},
	{"set /inbox 1", works, works},
	{"rm /inbox", works, works},
	{"rm -r /app/", "/app", works},
	{"set /app/last 1", works, works},
	{"rm -r /app", "/app", works},
}

// notForKeys are the first words of the commands that are for root, or need no right to any key.
var notForKeys = strings.Fields(`backup restore recover rejoin inspect dump-log share completion status cluster-health
	history top migrate member user role auth`)

func TestEveryCommandAsARestrictedUser(t *testing.T) {
	t.Parallel()
	for _, row := range clientRows() {
		name := row.Name
		uses := func(u restrictedUse) bool { return strings.HasPrefix(u.line, name+" ") }
		if !slices.ContainsFunc(restrictedUses, uses) && !slices.Contains(notForKeys, strings.Fields(name)[0]) {
			t.Errorf("the command %s has no line in restrictedUses", name)
		}
	}
	t.Run("v2", func(t *testing.T) { useRestricted(t, false) })
	t.Run("v3", func(t *testing.T) { useRestricted(t, true) })
}

func useRestricted(t *testing.T, v3 bool) {
	s := startRestricted(t, v3)
	root := clitest.SpaceOf(t, s, v3, "root")
	first, err := root.Set(t.Context(), "/app/d/a", "1", client.SetOptions{})
	must.Succeed(t, err)
	must.Return(t)(root.Set(t.Context(), "/app/k", "1", client.SetOptions{}))
	variables := strings.NewReplacer("$U", s.Endpoint, "$F", clitest.Saved(t, `{"a":"1"}`), "$I", fmt.Sprint(first.Index),
		"$G", clitest.Saved(t, `{"a":"2","b":"2"}`))
	launch := func(t *testing.T, line string) *server.Server {
		line = fmt.Sprintf("-u app:pw --v3=%t %s", v3, variables.Replace(line))
		cmd := exec.Command(server.Build(t), clitest.At(s.Endpoint, line)...)
		cmd.Env = append(os.Environ(), "VISUAL=", "EDITOR=sed -i s/3/4/")
		return server.LaunchCommand(t, line, cmd)
	}
	refused := map[string]string{} // the key that each line's error has to name
	for _, use := range restrictedUses {
		outcome := use.v2
		if v3 {
			outcome = use.v3
		}
		if outcome != works {
			refused[use.line] = outcome
			continue
		}
		if strings.Contains(use.line, "/app") {
			refused[strings.ReplaceAll(use.line, "/app", "/other")] = "/other"
		}
		t.Run(use.line, func(t *testing.T) {
			command := launch(t, use.line)
			if strings.HasPrefix(use.line, "exec-watch") {
				command.AwaitLog(t, "changed")
			} else {
				command.Exits(t, 0)
			}
		})
	}
	t.Run("no refusal is left", func(t *testing.T) { wantNoRefusal(t, s) })
	// v2's commands probe v3 without a login. A user cannot keep a request out of the history as a probe.
	t.Run("probes in the history", func(t *testing.T) {
		history := clitest.Run(t, s, "-u root:pw history")
		if strings.Contains(history, "Range") != v3 {
			t.Errorf("refused probes must be recorded if and only if they have a login:\n%s", history)
		}
	})
	for _, key := range []string{"/app/k", "/public", "/half/a"} {
		must.Return(t)(root.Set(t.Context(), key, "1", client.SetOptions{}))
	}
	for line, key := range refused {
		if key == lacking {
			continue
		}
		t.Run(line, func(t *testing.T) {
			before := stateOf(t, root)
			command := launch(t, line)
			if command.ExitCode(t) == 0 {
				t.Error("the command has succeeded")
			}
			command.Said(t, "Access to "+key)
			if after := stateOf(t, root); after != before {
				t.Errorf("the refused command has changed %s to %s", before, after)
			}
		})
	}
	s.AwaitLog(t, "was refused")
}

// stateOf returns the value of /app/k and the index of the API, which a change of any key raises.
func stateOf(t *testing.T, root keyspace.Space) string {
	t.Helper()
	r, err := root.Get(t.Context(), "/app/k", client.GetOptions{})
	must.Succeed(t, err)
	return fmt.Sprintf("%q at index %d", r.Node.Value, r.Index)
}

func wantNoRefusal(t *testing.T, s *server.Server) {
	status, _, _ := clitest.Try(t, s.Endpoint, "-u root:pw status --since 1h") // a slow disk would fail it
	for line := range strings.Lines(status + s.Log()) {
		isRefusal := strings.Contains(line, "refused") || strings.Contains(line, "wrong user name")
		if isRefusal && !strings.Contains(line, " INFO ") {
			t.Error(line)
		}
	}
}
