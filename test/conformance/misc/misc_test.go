package misc_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/test/conformance"
	"pando/test/conformance/misc"
	"pando/test/conformance/openapi"
	"pando/test/conformance/rawhttp"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestMisc(t *testing.T) {
	runOnPando(t, func(c *misc.Case) bool { return !hashesPasswords(c) })
}

func TestMiscWithPasswords(t *testing.T) {
	need.Long(t)
	runOnPando(t, hashesPasswords)
}

// hashesPasswords picks the cases that spend their time in bcrypt, whose cost is fixed in v2.
func hashesPasswords(c *misc.Case) bool {
	return slices.Contains([]string{"auth-enable.json", "auth-keys.json", "auth-users.json"}, c.File) ||
		slices.Contains([]string{"cli-auth", "cli-user"}, c.Name)
}

// runOnPando runs cases on Pando, with Pando itself as the client.
func runOnPando(t *testing.T, wanted func(*misc.Case) bool) {
	binary := server.Build(t)
	own := filepath.Join(t.TempDir(), "etcdctl") // the name makes it etcd's
	if err := os.Symlink(binary, own); err != nil {
		t.Fatal(err)
	}
	runCases(t, binary, own, wanted)
}

// runCases runs the wanted cases. Those that deviations.txt names are answered otherwise on purpose: they must fail.
func runCases(t *testing.T, binary, client string, wanted func(*misc.Case) bool) {
	suite := misc.New(binary, client, t.TempDir(), func() string { return server.FreeAddr(t) })
	suite.Inspect = func(method, path string, reply rawhttp.Reply) {
		if err := openapi.Check(method, path, reply); err != nil {
			t.Error(err)
		}
	}
	cases, err := misc.Load(conformance.Misc())
	if err != nil {
		t.Fatal(err)
	}
	deviating := deviating(t, cases)
	groups := map[string][]*misc.Case{}
	for _, c := range cases {
		if !wanted(c) {
			continue
		}
		name := c.Name
		if c.Shared {
			name = "shared " + strings.Join(c.Args, " ")
		}
		groups[name] = append(groups[name], c)
	}
	t.Run("cases", func(t *testing.T) {
		for name, group := range groups {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				suite.Run(group, false, func(c *misc.Case, wrong []string) {
					switch {
					case deviating[c.Name] && len(wrong) == 0:
						t.Errorf("%s passes: take it from deviations.txt", c.Name)
					case !deviating[c.Name] && len(wrong) > 0:
						t.Errorf("%s (%s): %s\n  %s", c.Name, c.File, c.Why, strings.Join(wrong, "\n  "))
					}
				})
			})
		}
	})
}

// deviating reads the names of the cases that must fail: on each line a name, blanks, and the reason.
func deviating(t *testing.T, cases []*misc.Case) map[string]bool {
	t.Helper()
	text, err := os.ReadFile("deviations.txt")
	if err != nil {
		t.Fatal(err)
	}
	known := map[string]bool{}
	for _, c := range cases {
		known[c.Name] = true
	}
	names := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		name, reason, _ := strings.Cut(strings.TrimSpace(line), " ")
		if name == "" || name[0] == '#' {
			continue
		}
		if !known[name] || names[name] || strings.TrimSpace(reason) == "" {
			t.Fatalf("deviations.txt: %q names no case, or one for the second time, or gives no reason", line)
		}
		names[name] = true
	}
	return names
}
