//go:build long

package law

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pando/internal/cli/keyfile"
	"pando/internal/security/policy"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// TestLawOfEdits deletes random lines from an export, and imports the rest with --prune. Either the import
// fails and changes nothing, or no right is left that the export gave and the edited file does not.
func TestLawOfEdits(t *testing.T) {
	ended, refused := 0, 0
	playSeeds(t, func() bool { return ended > 0 && refused > 0 }, func(t *testing.T, _ uint64, d dice, s setup) {
		r := newRoot(t, d, s)
		for round := range 10 {
			r.makeOddChanges()
			program := fmt.Sprint("program", round)
			if r.selfManaged {
				r.addProgram(program)
			}
			export, before := r.pando("auth", "export"), r.storedRules()
			edited := r.deleteLines(export, program)
			out, status := server.TryPando(t, append(r.clientFlags(), "auth", "import", "--prune", "--force", clitest.Saved(t, edited))...)
			after := r.storedRules()
			if status != 0 {
				refused++
				if !reflect.DeepEqual(before, after) {
					t.Fatalf("a failed import has changed the rules:\n%s\n%s", edited, out)
				}
				continue
			}
			kept, left := rightsInFile(t, edited), rightsInRules(after)
			for right := range rightsInFile(t, export) {
				if left[right] && !kept[right] {
					t.Fatalf("%q is left after this export\n%s\nwas imported as\n%s", right, export, edited)
				}
				if !kept[right] {
					ended++
				}
			}
		}
	})
}

// addProgram issues a certificate. At times, its user gets a second role, or lends its role to another user.
func (r *root) addProgram(name string) {
	must.Run(r.t, server.Build(r.t), "cert", name, "--out", "-", "--allow", "/"+name, "--data-dir", r.leader.Dir)
	apis := pick(r.dice, []api{v2}, []api{v3}, []api{v2, v3})
	switch r.IntN(4) {
	case 0:
		r.addOddUser(apis, name, ann.role)
	case 1:
		r.addOddUser(apis, "friend-of-"+name, policy.CertificateRole(name))
	}
}

// deleteLines deletes a few lines that are not comments. It mostly deletes all lines about a program too.
func (r *root) deleteLines(export, program string) string {
	lines, dropsProgram := slices.Collect(strings.Lines(export)), !r.oneIn(4)
	return strings.Join(slices.DeleteFunc(lines, func(line string) bool {
		if strings.HasPrefix(line, "#") {
			return false
		}
		return (dropsProgram && strings.Contains(line, program)) || r.oneIn(len(lines))
	}), "")
}

// right is either a user's role, or a role's pattern.
type right struct{ api, user, role, pattern string }

// rightsInFile returns the rights that the lines of a file give.
func rightsInFile(t *testing.T, text string) map[right]bool {
	file, err := keyfile.ParseAccess([]byte(text))
	must.Succeed(t, err)
	all := map[right]bool{}
	for name, user := range file.Users {
		for api, roles := range map[string][]string{"v2": user.V2, "v3": user.V3} {
			for _, role := range slices.Concat(user.Roles, roles) {
				all[right{api: api, user: name, role: role}] = true
			}
		}
	}
	for name, role := range file.Roles {
		for api, section := range map[string]*policy.Grants{"v2": role.V2, "v3": role.V3} {
			if section != nil {
				addGrants(all, api, name, *section)
			}
			if api == "v2" || name != guest {
				write := patternsOf(role.ReadWrite)
				addGrants(all, api, name, policy.Grants{Read: slices.Concat(write, patternsOf(role.Read)), Write: write})
			}
		}
	}
	return all
}

// patternsOf returns the pattern that covers the keys below each path. Both APIs store it alike, if the
// path begins with a slash.
func patternsOf(paths []string) (all []policy.Pattern) {
	prefixes, _ := policy.SplitPaths(paths)
	for _, prefix := range prefixes {
		all = append(all, policy.Pattern(prefix+"*"))
	}
	return all
}

func rightsInRules(rules policy.Rules) map[right]bool {
	all := map[right]bool{}
	for api, accounts := range map[string]policy.Accounts{"v2": rules.V2, "v3": rules.V3} {
		for user, roles := range accounts.Users {
			for _, role := range roles {
				all[right{api: api, user: user, role: role}] = true
			}
		}
		for role, grants := range accounts.Roles {
			addGrants(all, api, role, grants)
		}
	}
	return all
}

func addGrants(to map[right]bool, api, role string, g policy.Grants) {
	for verb, patterns := range map[string][]policy.Pattern{"read ": g.Read, "write ": g.Write} {
		for _, p := range patterns {
			to[right{api: api, role: role, pattern: verb + string(p)}] = true
		}
	}
}
