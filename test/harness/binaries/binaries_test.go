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
			cmd := exec.Command(build(t), "--version")
			cmd.Env = []string{"PANDO_FAULTS={}"} // the server with faults does not start without it
			out, err := cmd.CombinedOutput()
			if err != nil || !strings.Contains(string(out), "Pando Version: "+version) {
				t.Errorf("%v:\n%s", err, out)
			}
		})
	}
	check("faults", config.Version, server.BuildFaults)
	for _, r := range server.Releases {
		check(r.Version, r.Version, func(t testing.TB) string { return server.Release(t, r.Version) })
	}
}
