package packages

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"pando/test/harness/must"
)

// TestWorkflowsOnlyCallMake covers what actionlint cannot know: each command is a target of the
// Makefile, and each action is pinned to a commit.
func TestWorkflowsOnlyCallMake(t *testing.T) {
	makefile := string(must.Read(t, root+"/Makefile"))
	setting := regexp.MustCompile(`\b(run|uses|target): ([^,\n]+)`)
	pinned := regexp.MustCompile(`^actions/[\w-]+@[0-9a-f]{40} # v`)
	for _, name := range []string{"test.yml", "release.yml"} {
		text := string(must.Read(t, filepath.Join(root, ".github/workflows", name)))
		for _, m := range setting.FindAllStringSubmatch(text, -1) {
			key, value := m[1], m[2]
			switch {
			case key == "uses":
				if !pinned.MatchString(value) {
					t.Errorf("%s: %s is not pinned to a commit", name, value)
				}
			case value == "make ${{ matrix.target }}":
			case value == "sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0":
			case !strings.Contains(makefile, "\n"+strings.TrimPrefix(value, "make ")+":"):
				t.Errorf("%s: %q is not a target of the Makefile", name, value)
			}
		}
	}
}
