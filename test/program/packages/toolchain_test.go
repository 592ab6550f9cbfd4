//go:build long

package packages

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/must"
)

// withGo runs a command line in the checkout, with a go that only prints a version.
func withGo(t *testing.T, version, line string) (string, error) {
	t.Helper()
	dir := t.TempDir()
	script := []byte("#!/bin/sh\necho " + version + "\n")
	if err := os.WriteFile(filepath.Join(dir, "go"), script, 0o755); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("sh", "-c", line)
	cmd.Dir = root
	cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "DIST=" + dir}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestVulnerableGoIsRefused(t *testing.T) {
	for _, version := range []string{"go1.26.0", "go1.26.9", "go1.26.8-X:jsonv2", "go1.27rc1", "go1.27.2"} {
		out, err := withGo(t, version, "make release")
		if err == nil || !strings.Contains(out, "Use at least Go") {
			t.Errorf("%s: %v, %s", version, err, out)
		}
		out, err = withGo(t, version, "ALLOW_OLD_GO=yes packaging/check-go.sh")
		if err != nil || !strings.Contains(out, "do not publish") {
			t.Errorf("%s, overruled: %v, %s", version, err, out)
		}
	}
	for _, version := range []string{"go1.26.10", "go1.26.11 X:jsonv2", "go1.27.3", "go1.27.10", "go1.28.0"} {
		out, err := withGo(t, version, "packaging/check-go.sh")
		if err != nil || out != "" {
			t.Errorf("%s: %v, %s", version, err, out)
		}
	}
}

// Most of Pando's packages compile only on Linux.
func TestOtherSystemsCompileOnlyTheAdvice(t *testing.T) {
	for _, system := range []string{"darwin", "windows"} {
		got := must.Run(t, "env", "GOOS="+system, "go", "list", "-f", "{{.Imports}}", root)
		if got != "[fmt os]\n" {
			t.Errorf("on %s, the program imports %s", system, got)
		}
	}
}
