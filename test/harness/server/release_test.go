//go:build long

package server

import (
	"os/exec"
	"strings"
	"testing"

	"pando/config"
)

// TestBinariesBuild also fills the cache of binaries before the long suites begin. Otherwise a test
// would build a binary on a busy machine, while its cluster waits.
func TestBinariesBuild(t *testing.T) {
	check := func(name, version string, build func(testing.TB) string) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out, err := exec.Command(build(t), "--version").CombinedOutput()
			if err != nil || !strings.Contains(string(out), "Pando Version: "+version) {
				t.Errorf("%v:\n%s", err, out)
			}
		})
	}
	check("faults", config.Version, BuildFaults)
	for _, r := range Releases {
		check(r.Version, r.Version, ReleaseFunc(r.Version))
	}
}
