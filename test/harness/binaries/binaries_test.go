//go:build long

package binaries

import (
	"os/exec"
	"strings"
	"testing"

	"pando/config"
	"pando/test/harness/server"
)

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
	check("faults", config.Version, server.BuildFaults)
	for _, r := range server.Releases {
		check(r.Version, r.Version, server.ReleaseFunc(r.Version))
	}
}
