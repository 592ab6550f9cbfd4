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

// Release returns the path of the binary of Pando 1.0.0: the one that PANDO_TEST_RELEASE names, or
// else one built from this repository's history. It skips the test, also on CI, if the history
// lacks the commit, as a shallow clone or a source archive does.
func Release(t testing.TB) string {
	t.Helper()
	return released(t, "9a633d600b65a801a85f07c75a06e415a945b123", "PANDO_TEST_RELEASE")
}

// Release11 is Release for Pando 1.1.0, which PANDO_TEST_RELEASE_1_1 names.
func Release11(t testing.TB) string {
	t.Helper()
	return released(t, "6f52ae98c406c21ac567db1b00e858aaba522746", "PANDO_TEST_RELEASE_1_1")
}

// Release12 is Release for Pando 1.2.0, which PANDO_TEST_RELEASE_1_2 names.
func Release12(t testing.TB) string {
	t.Helper()
	return released(t, "413639de671d9595d49d3b0948ccb6db4248ff31", "PANDO_TEST_RELEASE_1_2")
}

// Release13 is Release for Pando 1.3.0, which PANDO_TEST_RELEASE_1_3 names.
func Release13(t testing.TB) string {
	t.Helper()
	return released(t, "c3f6ee4b5a21fd801a34c1ff3b88f8b1381db62d", "PANDO_TEST_RELEASE_1_3")
}

// Release14 is Release for Pando 1.4.0, which PANDO_TEST_RELEASE_1_4 names.
func Release14(t testing.TB) string {
	t.Helper()
	return released(t, "bac0344bdb225ca9526785338cf6aa5d02e499da", "PANDO_TEST_RELEASE_1_4")
}

// Release15 is Release for Pando 1.5.0, which PANDO_TEST_RELEASE_1_5 names.
func Release15(t testing.TB) string {
	t.Helper()
	return released(t, "a091e206e0f9402cdb5c542d8c53aadfce1b5781", "PANDO_TEST_RELEASE_1_5")
}

// Release16 is Release for Pando 1.6.0, which PANDO_TEST_RELEASE_1_6 names.
func Release16(t testing.TB) string {
	t.Helper()
	return released(t, "2f51183a15ae6f5236d002d2a8553feab8d4631e", "PANDO_TEST_RELEASE_1_6")
}

// ReleaseBeforeV3 is Release for the Pando without the v3 API, which PANDO_TEST_BEFORE_V3 names.
func ReleaseBeforeV3(t testing.TB) string {
	t.Helper()
	return released(t, "1c6082699bfea22ac02088c1b62f6461eec16f0c", "PANDO_TEST_BEFORE_V3")
}

var errNoCommit = errors.New("the history lacks the commit")

func released(t testing.TB, commit, variable string) string {
	t.Helper()
	return built(t, func() (string, error) {
		if path := os.Getenv(variable); path != "" {
			return filepath.Abs(path)
		}
		path, err := cachedCommit(commit)
		if errors.Is(err, errNoCommit) {
			t.Skipf("%sneeds git and commit %.7s (git fetch --unshallow, or %s=path of its binary)",
				need.Mark, commit, variable)
		}
		return path, err
	})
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
	root, err := moduleRoot()
	if err != nil {
		return err
	}
	// git does not discover a repository of another user, but it reads one that is named.
	repository := "--git-dir=" + filepath.Join(root, ".git")
	if exec.Command("git", repository, "cat-file", "-e", commit).Run() != nil {
		return errNoCommit
	}
	source := path + ".source"
	if err := errors.Join(os.RemoveAll(source), os.Mkdir(source, 0o700)); err != nil {
		return err
	}
	defer os.RemoveAll(source)
	for _, args := range [][]string{
		{"git", repository, "archive", "--output=source.tar", commit},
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
