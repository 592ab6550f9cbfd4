package packages

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"pando/test/harness/manual"
	"pando/test/harness/server"
)

// The package manager always succeeds here. dnf 4 does so although the package's script has failed, and
// apt does so if the member runs but is unhealthy.
func TestTheGuidesUpgradeHaltsIfTheMemberStaysDown(t *testing.T) {
	withApt := manual.Block(t, "upgrade-package")
	withDnf := regexp.MustCompile(`apt install .*# Fedora: `).ReplaceAllString(withApt, "")
	for manager, lines := range map[string]string{"apt": withApt, "dnf": withDnf} {
		t.Run(manager, func(t *testing.T) {
			s := server.Start(t, server.Options{})
			upgrade := func(effect string) (string, error) {
				sh := exec.Command("sh", "-c", fmt.Sprintf(`pando() { "$0" "$@" --endpoints %s; }; %s() { echo installed; %s; }; %s`,
					s.Endpoint, manager, effect, lines), server.Build(t))
				sh.Dir = t.TempDir()
				out, err := sh.CombinedOutput()
				return string(out), err
			}
			if out, err := upgrade("true"); err != nil || !strings.Contains(out, "installed") {
				t.Errorf("the member is back: %v\n%s", err, out)
			}
			if out, err := upgrade(fmt.Sprint("kill -9 ", s.PID())); err == nil || !strings.Contains(out, "installed") {
				t.Errorf("the member stays down: %v\n%s", err, out)
			}
		})
	}
}
