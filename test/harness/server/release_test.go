//go:build long

package server

import (
	"os/exec"
	"strings"
	"testing"
)

// TestReleasesBuild also fills the cache of binaries before the long suites begin.
func TestReleasesBuild(t *testing.T) {
	for version, build := range map[string]func(testing.TB) string{
		"(devel)": ReleaseBeforeV3, "1.0.0": Release, "1.1.0": Release11, "1.2.0": Release12,
		"1.3.0": Release13, "1.4.0": Release14, "1.5.0": Release15, "1.6.0": Release16,
	} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			out, err := exec.Command(build(t), "--version").CombinedOutput()
			if err != nil || !strings.Contains(string(out), "Pando Version: "+version) {
				t.Errorf("%v:\n%s", err, out)
			}
		})
	}
}
