package v3

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/server"
)

func TestSnapshotWithoutAnyOfTheKeysIsRefused(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	for _, step := range []struct {
		command string
		saved   bool
	}{
		{"ls /", true},
		{"lock --ttl 600 job -- true", true},
		{"mkdir /service/members", true},
		{"set /service/_hidden 1", false},
		{"set --v3 /a 1", true},
		{"rm --v3 /a", false},
	} {
		clitest.Run(t, s, step.command)
		file := filepath.Join(t.TempDir(), "saved")
		out, err := server.Etcdctl(t, "--endpoints", s.Endpoint, "snapshot", "save", file).CombinedOutput()
		_, missing := os.Stat(file)
		refused := err != nil && missing != nil && strings.Contains(string(out), "pando backup FILE")
		if (step.saved && err != nil) || (!step.saved && !refused) {
			t.Errorf("after %q, want a saved snapshot: %t, got %v\n%s", step.command, step.saved, err, out)
		}
	}
}
