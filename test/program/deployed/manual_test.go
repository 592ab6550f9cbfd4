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

var number = regexp.MustCompile(`^\d+$`)

// follow types the commands of a block whose prompts name the machines a, b and c. What stands for
// TOKEN replaces it in later commands.
func follow(t *testing.T, machines []*hosts.Machine, name string) {
	t.Helper()
	var token string
	for _, step := range manual.Session(t, name) {
		got := machines[step.Machine[0]-'a'].Run(strings.ReplaceAll(step.Command, "TOKEN", token))
		if want := strings.TrimSpace(step.Output); want == "TOKEN" {
			token = got
		} else if number.MatchString(want) && got != want {
			t.Fatalf("%s: %q, want %q", step.Command, got, want)
		}
	}
}
