package server

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"pando/test/harness/environ"
	"pando/test/harness/need"
)

// Releases lists the releases that tests can run: the first and the last. Package fixtures has the
// data of every release.
var Releases = []struct{ Version, Commit string }{
	{"1.0.0", "9a633d600b65a801a85f07c75a06e415a945b123"},
	{"1.15.0", "0d9ac943b61decd641add70287d340c48bc6d362"},
}

// LastVersion is the version of the newest release.
func LastVersion() string { return Releases[len(Releases)-1].Version }

// Release returns the path of an earlier release's binary, which is built from this repository's
// history.
func Release(t testing.TB, version string) string {
	t.Helper()
	commit := commitOf(t, version)
	return built(t, func() (string, error) { return cachedCommit(commit) })
}

// LastRelease is Release for the newest release.
func LastRelease(t testing.TB) string {
	t.Helper()
	return Release(t, LastVersion())
}

// commitOf returns a release's commit. A shallow clone and a source archive lack the commit, which
// counts as a missing tool.
func commitOf(t testing.TB, version string) string {
	t.Helper()
	for _, r := range Releases {
		if r.Version != version {
			continue
		}
		if exec.Command("git", built(t, repository), "cat-file", "-e", r.Commit).Run() != nil {
			need.Test(t, "needs git and the commits of earlier releases (git fetch --unshallow)")
		}
		return r.Commit
	}
	t.Fatalf("there is no release %q", version)
	return ""
}

// repository returns the flag that shows git this repository. git does not discover a repository of
// another user, but it reads one that is named.
func repository() (string, error) {
	root, err := moduleRoot()
	return "--git-dir=" + filepath.Join(root, ".git"), err
}

// cachedCommit returns the binary of a commit. All checkouts share it: the first process builds
// it, and the others wait on a file lock.
func cachedCommit(commit string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "pando-test", commit)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	lock, err := os.Create(filepath.Join(dir, "lock"))
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", err
	}
	path := filepath.Join(dir, "pando")
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	return path, compileCommit(commit, path)
}

// compileCommit builds a commit beside path. The binary is synced before it gets that name.
func compileCommit(commit, path string) error {
	gitDir, err := repository()
	if err != nil {
		return err
	}
	source := path + ".source"
	if err := errors.Join(os.RemoveAll(source), os.Mkdir(source, 0o700)); err != nil {
		return err
	}
	defer os.RemoveAll(source)
	for _, args := range [][]string{
		{"git", gitDir, "archive", "--output=source.tar", commit},
		{"tar", "-xf", "source.tar"},
		{"go", "build", "-buildvcs=false", "-ldflags=-w", "-o", "pando", "."},
		{"sync", "pando"},
	} {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir, cmd.Env = source, environ.ForDownloads()
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("building commit %.7s: %s: %w\n%s", commit, cmd, err, out)
		}
	}
	return os.Rename(filepath.Join(source, "pando"), path)
}
