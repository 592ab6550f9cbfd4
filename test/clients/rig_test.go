//go:build long

package clients

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"pando/test/harness/environ"
	"pando/test/harness/timing"
)

// programTimeout ends a client program that hangs.
const programTimeout = 5 * time.Minute

// buildDir holds what is built once and shared by the tests; TestMain owns it.
var buildDir string

// run runs a command to its end in dir ("" = this package's directory) and
// fails the test with all that it printed unless it exits 0 in time.
func run(t *testing.T, dir string, command ...string) {
	t.Helper()
	if err := try(t, dir, command...); err != nil {
		t.Fatal(err)
	}
}

// speed is how a program states a bound on time, which counts only in `make bench-timing`.
var speed = regexp.MustCompile(`timing: (.+) took (\S+), at most (\S+)`)

// try is run, but returns the failure.
func try(t *testing.T, dir string, command ...string) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), programTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir = dir
	cmd.WaitDelay = 10 * time.Second
	out, err := cmd.CombinedOutput()
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", strings.Join(command, " "), err, out)
	}
	t.Logf("%s", bytes.TrimSpace(out))
	for _, m := range speed.FindAllStringSubmatch(string(out), -1) {
		took, err1 := time.ParseDuration(m[2])
		bound, err2 := time.ParseDuration(m[3])
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		timing.AtMost(t, m[1], took, bound)
	}
	return nil
}

// statusLate is the exit status of a program that failed when a key of its own may have expired.
const statusLate = 75

// outrun runs a program that has to act before a key expires. Its arguments are an endpoint and the
// key's TTL. If it was too slow, it runs again with a longer TTL.
func outrun(t *testing.T, ttl time.Duration, command ...string) {
	t.Helper()
	timing.Outrun(t, ttl, func(timer *timing.Timer) error {
		err := try(t, "", append(command, endpoint(t), fmt.Sprint(timer.Seconds()))...)
		var exit *exec.ExitError
		if err != nil && (!errors.As(err, &exit) || exit.ExitCode() != statusLate) {
			t.Fatal(err)
		}
		return err
	})
}

// goTool runs the go command in dir and returns what it printed on standard
// output. The nested modules must not be seen through a workspace.
func goTool(dir string, args ...string) (string, error) {
	cmd := exec.Command("go", args...)
	cmd.Dir = dir
	cmd.Env = append(environ.ForDownloads(), "GOWORK=off")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

// buildGoPrograms builds the programs of the module in golang, once.
var buildGoPrograms = sync.OnceValue(func() error {
	_, err := goTool("golang", "build", "-o", buildDir+string(filepath.Separator), "./...")
	return err
})

// goProgram returns the path of a built program of the module in golang.
func goProgram(t *testing.T, name string) string {
	t.Helper()
	if err := buildGoPrograms(); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(buildDir, name)
}

// goEtcdSuite builds the tests that the module github.com/coreos/go-etcd
// ships, from a copy of the module (it has no go.mod), and returns the path
// of the test program. It must run in its own directory, where it writes.
func goEtcdSuite(t *testing.T) string {
	t.Helper()
	src, err := goTool("golang", "list", "-m", "-f", "{{.Dir}}", "github.com/coreos/go-etcd")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(src, "etcd"))); err != nil {
		t.Fatalf("go-etcd's sources (is its module downloaded?): %v", err)
	}
	mod := []byte("module github.com/coreos/go-etcd/etcd\n\ngo 1.17\n")
	if err := os.WriteFile(filepath.Join(dir, "go.mod"), mod, 0o644); err != nil {
		t.Fatal(err)
	}
	suite := filepath.Join(dir, "suite")
	if _, err := goTool(dir, "test", "-c", "-vet=off", "-o", suite); err != nil {
		t.Fatal(err)
	}
	return suite
}
