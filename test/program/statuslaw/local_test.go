//go:build long

package statuslaw

import (
	"slices"
	"strings"
	"testing"

	"pando/internal/cli/clientcmd"
	"pando/test/harness/managed"
)

// localArguments has a correct line for each command that takes arguments.
var localArguments = map[string]string{
	"token": "create", "token revoke": "TOKEN", "cert": "app --out -", "cert revoke": "app",
	"bench": "put --count 1", "help": "commands",
}

// TestSlipsInLocalCommands holds the commands about this machine to the law. Each slip has to end with
// status 2 (1 for health), before the command has changed or started anything.
func TestSlipsInLocalCommands(t *testing.T) {
	t.Parallel()
	m := managed.Start(t, 1)[0]
	token := m.Token(t)
	m.Pando(t, "cert", "app", "--out", "-")
	observe := func() string { return m.Pando(t, "token", "list") + m.Pando(t, "cert", "list") + m.Pando(t, "ls") }
	before := observe()
	for _, row := range clientcmd.Rows() {
		if !row.Local || row.Name == "serve" { // whose flags are etcd's, with etcd's statuses
			continue
		}
		line := strings.Fields(row.Name + " " + strings.ReplaceAll(localArguments[row.Name], "TOKEN", token))
		want := 2
		if row.Name == "health" { // without this flag, its words are the server's
			line, want = append(line, "--endpoints", m.Endpoint), 1
		}
		for _, slip := range [][]string{{"surplus"}, {""}, {"--nosuch"}, {"--output", ""}, {"--output=json", "--output=simple"}} {
			cmd := m.Command(t, slices.Concat(line, slip)...)
			out, _ := cmd.CombinedOutput() // the status tells the outcome
			if status := cmd.ProcessState.ExitCode(); status != want {
				t.Errorf("pando %s %q: status %d, want %d\n%s", row.Name, slip, status, want, out)
			}
		}
	}
	if after := observe(); after != before {
		t.Errorf("the slips have changed\n%s\ninto\n%s", before, after)
	}
}
