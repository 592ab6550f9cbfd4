//go:build long

package packages

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// withGo runs a command line in the checkout. Its go has a version, and takes that of GOTOOLCHAIN
// unless OFFLINE is set.
func withGo(t *testing.T, version, line string) (string, error) {
	t.Helper()
	dir := t.TempDir()
	server.WriteProgram(t, filepath.Join(dir, "go"), `#!/bin/sh
[ -z "$GOTOOLCHAIN" ] || [ -z "$OFFLINE" ] || exit 1
echo "${GOTOOLCHAIN:-`+version+`}"`)
	cmd := exec.Command("sh", "-c", line)
	cmd.Dir = root
	cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "DIST=" + dir}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestReleaseGetsASafeGo(t *testing.T) {
	const which, safe = "packaging/with-safe-go.sh go env GOVERSION", "go1.27.5"
	for _, version := range []string{"go1.26.12", "go1.27rc1", "go1.27.0", "go1.27.4", "go1.27.2-X:simd"} {
		out, err := withGo(t, version, which)
		if err != nil || !strings.Contains(out, "through the Go proxy") || !strings.HasSuffix(out, "\n"+safe+"\n") {
			t.Errorf("%s: %v, %s", version, err, out)
		}
		out, err = withGo(t, version, "OFFLINE=yes make release")
		if err == nil || !strings.Contains(out, "cannot be fetched") {
			t.Errorf("%s, offline: %v, %s", version, err, out)
		}
		out, err = withGo(t, version, "ALLOW_OLD_GO=yes "+which)
		if err != nil || !strings.HasSuffix(out, "do not publish this build\n"+version+"\n") {
			t.Errorf("%s, overruled: %v, %s", version, err, out)
		}
	}
	for _, version := range []string{safe, "go1.27.6 X:simd", "go1.27.10", "go1.28.0"} {
		out, err := withGo(t, version, which)
		if err != nil || out != version+"\n" {
			t.Errorf("%s: %v, %s", version, err, out)
		}
	}
}

// Most of Pando's packages compile only on Linux, macOS and FreeBSD.
func TestOtherSystemsCompileOnlyTheAdvice(t *testing.T) {
	for _, system := range []string{"openbsd", "windows"} {
		got := must.Run(t, "env", "GOOS="+system, "go", "list", "-f", "{{.Imports}}", root)
		if got != "[fmt os]\n" {
			t.Errorf("on %s, the program imports %s", system, got)
		}
	}
}
