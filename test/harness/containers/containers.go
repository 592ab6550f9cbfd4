// Package containers lets the tests of a package run real container engines without changing the
// machine. sandbox.sh says how, and image.sh builds the Dockerfile.
//
//	func TestMain(m *testing.M) { os.Exit(containers.Run(m, need.Program("containerd"))) }
package containers

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"pando/internal/host/syscalls"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// Image is the name of the Dockerfile's image in podman.
const Image = "localhost/pando:test"

const (
	scripts = "test/harness/containers/"
	// patience ends a test that hangs. Kubernetes waits up to five minutes before a restart.
	patience = 6 * time.Minute
)

// Scratch is a directory that is removed after the sandbox and its mounts have gone.
func Scratch() string { return os.Getenv("PANDO_TEST_SANDBOX") }

// Run builds Image and runs the tests, both in the sandbox and in the module's root. It returns the
// exit code. If anything is lacking it skips them, as need.Suite does.
func Run(m *testing.M, lacks ...need.Lack) int {
	if Scratch() != "" {
		if out, err := exec.Command(scripts + "image.sh").CombinedOutput(); err != nil {
			fmt.Fprintf(os.Stderr, "%sthe image was not built: %v\n", out, err)
			return 1
		}
		return m.Run()
	}
	if lack := cmp.Or(need.Root(), need.Program("podman", "runc", "ip"), cmp.Or(lacks...), rights()); lack != "" {
		return need.LeaveOut(lack)
	}
	if err := enterSandbox(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

func rights() need.Lack {
	if exec.Command("unshare", "--net", "--mount", "--cgroup", "--pid", "--fork", "--mount-proc", "true").Run() != nil {
		return "needs the right to make namespaces"
	}
	if unix.Access("/sys/fs/cgroup/cgroup.procs", unix.W_OK) != nil && unix.Access("/sys/fs/cgroup/memory", unix.W_OK) != nil {
		return "needs control groups that can be written"
	}
	const overlay = 0x794c7630 // OVERLAYFS_SUPER_MAGIC, which package unix has only on Linux
	if tmp := new(unix.Statfs_t); unix.Statfs("/tmp", tmp) != nil || tmp.Type == overlay {
		return "needs a /tmp that is not on an overlay file system"
	}
	return ""
}

func enterSandbox() error {
	module, err := Try("go mod download; go env GOMOD") // the sandbox has no network
	self, unknown := os.Executable()
	if err = cmp.Or(err, unknown); err != nil {
		return err
	}
	runtime.LockOSThread() // Pdeathsig goes by the thread
	cmd := exec.Command(scripts+"sandbox.sh", append([]string{self}, os.Args[1:]...)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = filepath.Dir(module), os.Stdout, os.Stderr
	syscalls.SignalOrphan(cmd, syscall.SIGTERM)
	return cmd.Run()
}

// Try runs a script of bash, and returns its standard output. The error has both outputs.
func Try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var complaints bytes.Buffer
	cmd := exec.CommandContext(ctx, "bash", "-eo", "pipefail", "-c", script)
	cmd.Stderr, cmd.WaitDelay = &complaints, server.Patience
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", script, err, out, &complaints)
	}
	return strings.TrimSpace(string(out)), err
}

// Must runs a script that has to succeed, and to print the texts.
func Must(t testing.TB, script string, texts ...string) string {
	t.Helper()
	out, err := Try(script)
	if err = cmp.Or(err, contains(script, out, texts)); err != nil {
		t.Fatal(err)
	}
	return out
}

// Fails runs a script that has to fail, and to say the texts. It returns both outputs.
func Fails(t testing.TB, script string, texts ...string) string {
	t.Helper()
	return Must(t, "! { "+script+"; } 2>&1", texts...)
}

// Await repeats a script until it succeeds and prints the texts.
func Await(t testing.TB, script string, texts ...string) (out string) {
	t.Helper()
	server.Await(t, "a script", patience, func() (err error) {
		out, err = Try(script)
		if err = cmp.Or(err, contains(script, out, texts)); err != nil {
			timing.Hold(time.Second) // the engines' clients are expensive
		}
		return err
	})
	return out
}

func contains(script, out string, texts []string) error {
	for _, text := range texts {
		if !strings.Contains(out, text) {
			return fmt.Errorf("%s does not print %q:\n%s", script, text, out)
		}
	}
	return nil
}
