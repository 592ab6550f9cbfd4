//go:build long

package deployed

import (
	"regexp"
	"runtime"
	"strings"
	"testing"

	"pando/test/harness/hosts"
	"pando/test/harness/manual"
)

// forThisMachine returns a block of the manual that names a package's file.
func forThisMachine(t *testing.T, name string) string {
	return strings.ReplaceAll(manual.Block(t, name), "amd64", runtime.GOARCH)
}

// withSetAside returns commands for a shell into which the manual's function has been pasted.
func withSetAside(t *testing.T, commands string) string {
	return manual.Block(t, "set-aside") + commands
}

var (
	number      = regexp.MustCompile(`^\d+$`)
	placeholder = regexp.MustCompile(`^(TOKEN|[0-9a-f]{16})$`)
	position    = map[string]int{"a": 0, "b": 1, "c": 2, "node1": 0, "node2": 1, "node3": 2}
)

// follow types the commands of the named blocks.
func follow(t *testing.T, machines []*hosts.Machine, names ...string) {
	t.Helper()
	typeSteps(t, machines, manual.Session(t, names...))
}

// typeSteps types each command on the machine that its prompt names. If a command prints a token or
// a member's ID, the real value replaces the page's in later commands.
func typeSteps(t *testing.T, machines []*hosts.Machine, steps []manual.Step) {
	t.Helper()
	var actual []string
	for _, step := range steps {
		command := strings.NewReplacer(actual...).Replace(step.Command)
		got := machines[position[step.Machine]].Run(withSetAside(t, command))
		if want := strings.TrimSpace(step.Output); placeholder.MatchString(want) {
			actual = append(actual, want, got)
		} else if number.MatchString(want) && got != want {
			t.Fatalf("%s: %q, want %q", step.Command, got, want)
		}
	}
}
