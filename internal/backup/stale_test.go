package backup_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestBackupWithoutQuorum: a member that may have missed writes gives a backup, with a warning, and
// that backup replaces no other.
func TestBackupWithoutQuorum(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 2})
	c.Members()[1].Kill()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "pando-20200101T000000Z-7.snap"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(server.Build(t), "--endpoints", c.Members()[0].Endpoint, "--no-sync",
		"backup", dir, "--keep", "1").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "may lack the latest writes") {
		t.Errorf("%v: %s", err, out)
	}
	if files, err := os.ReadDir(dir); len(files) != 2 {
		t.Errorf("the directory has %v, %v", files, err)
	}
}
