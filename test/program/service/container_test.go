//go:build long

package service

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// image is what the Dockerfile makes, as far as this machine can make it: no base image is needed but for the Go toolchain.
type image struct {
	root   string   // its file system
	env    []string // its variables
	health []string // the command of its health check
	user   string   // uid:gid
}

// buildImage runs the line of the Dockerfile that builds, and copies what it copies.
func buildImage(t *testing.T) image {
	t.Helper()
	data, err := os.ReadFile("../../../Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.ReplaceAll(string(data), "\\\n", " ")
	find := func(pattern string) string {
		m := regexp.MustCompile(`(?m)^` + pattern + `$`).FindStringSubmatch(text)
		if m == nil {
			t.Fatalf("the Dockerfile has no line %s", pattern)
		}
		return m[1]
	}
	root, err := os.MkdirTemp("", "pando-image-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(root) })
	build := exec.Command("sh", "-c", strings.ReplaceAll(find(`RUN packaging/with-safe-go.sh (make build .*)`), "/out", root))
	build.Dir = "../../.."
	build.Env = append(os.Environ(), "COMMIT=tried")
	must.Output(t, build)
	if err := os.Chmod(root, 0o755); err != nil {
		t.Fatal(err)
	}
	// Every engine brings this file, and none needs it in the image.
	if err := os.Mkdir(filepath.Join(root, "etc"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(root, "etc", "hosts"), []byte("127.0.0.1 localhost\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	copySystemFiles(t, text, root)
	i := image{root: root, env: strings.Fields(find(`ENV (.*)`)), user: find(`USER (.*)`)}
	if err := json.Unmarshal([]byte(find(`HEALTHCHECK .*CMD (\[.*\])`)), &i.health); err != nil {
		t.Fatal(err)
	}
	return i
}

// command runs a program of the image as a container's runtime does: as process 1, in its own file system, which is read only
// but for the volume, and as its user, who may gain nothing.
func (i image) command(volume string, program ...string) *exec.Cmd {
	script := fmt.Sprintf(`mount --make-rprivate / && mount --bind %[1]s %[1]s && mount -o remount,bind,ro %[1]s &&
		mount --bind %[2]s %[1]s/data && exec setpriv --no-new-privs chroot --userspec=%[3]s --groups= %[1]s "$@"`, i.root, volume, i.user)
	cmd := exec.Command("sh", append([]string{"-c", script, "sh"}, program...)...)
	cmd.Env = append([]string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}, i.env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWIPC, Pdeathsig: syscall.SIGKILL}
	return cmd
}

// healthy runs the health check of the image and returns what it wrote.
func (i image) healthy(t *testing.T, volume string, more ...string) (output string, status int) {
	t.Helper()
	cmd := i.command(volume, i.health...)
	cmd.Env = append(cmd.Env, more...)
	out, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// The image's file system, user and variables are all that Pando needs; it is healthy when its health check says so, and as
// process 1 it ends with status 0.
func TestContainer(t *testing.T) {
	need.Test(t, need.Root())
	i := buildImage(t)
	volume := t.TempDir()
	// A volume of an etcd container belongs to root.
	refused := server.LaunchCommand(t, "the image", i.command(volume, "/pando"))
	refused.Exits(t, 1, "hand it over with: chown -R 65532:65532 '/data'")
	if err := os.Chown(volume, 65532, 65532); err != nil {
		t.Fatal(err)
	}
	for _, round := range []string{"first", "second"} {
		if out, status := i.healthy(t, volume); status != 1 || !strings.Contains(out, "not healthy: ") {
			t.Errorf("before the start: %d, %s", status, out)
		}
		s := server.LaunchCommand(t, "the image", i.command(volume, "/pando"))
		server.Until(t, "healthy", func() bool {
			out, status := i.healthy(t, volume)
			return status == 0 && out == `{"health": "true"}`+"\n"
		})
		server.Put(t, "http://localhost:2379", "/"+round, "v")
		if body := server.Get(t, "http://localhost:2379/v2/keys/first"); !strings.Contains(body, `"value":"v"`) {
			t.Errorf("the first key: %s", body)
		}
		s.Signal(syscall.SIGTERM)
		s.Exits(t, 0, stopped)
	}
	if files, err := filepath.Glob(i.root + "/*"); err != nil || len(files) != 3 {
		t.Errorf("the image has %q, %v", files, err)
	}
}
