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

// BeforeV3 stands for the version of the Pando without the v3 API, which had no number.
const BeforeV3 = "(devel)"

// Releases lists the earlier releases, oldest first. CI builds only 1.0.0 and the last row, so a new
// row does not make CI longer.
var Releases = []struct{ Version, Commit string }{
	{BeforeV3, "1c6082699bfea22ac02088c1b62f6461eec16f0c"},
	{"1.0.0", "9a633d600b65a801a85f07c75a06e415a945b123"},
	{"1.1.0", "6f52ae98c406c21ac567db1b00e858aaba522746"},
	{"1.2.0", "413639de671d9595d49d3b0948ccb6db4248ff31"},
	{"1.3.0", "c3f6ee4b5a21fd801a34c1ff3b88f8b1381db62d"},
	{"1.4.0", "bac0344bdb225ca9526785338cf6aa5d02e499da"},
	{"1.5.0", "a091e206e0f9402cdb5c542d8c53aadfce1b5781"},
	{"1.6.0", "2f51183a15ae6f5236d002d2a8553feab8d4631e"},
	{"1.7.0", "4094cf3b23e3dcee58ce87856a8284f33b558793"},
	{"1.8.0", "4d2a33f4b0d8e9083f227e14600f39656059fc62"},
	{"1.9.0", "8fb55a04f55b71f0d4c6e9b4fbdaaf000ab2b347"},
	{"1.10.0", "c5aa314e609ec22790bd0f58fcc6662dc89e49c0"},
	{"1.11.0", "9382dbf6cedcf16065bc45cd2c2828386f688e2e"},
	{"1.12.0", "92a93e4239886099a71d6596203c52929e8399ca"},
	{"1.13.0", "d0371c3c02bdd59e9f5c1a0c06afbef0527c4f7c"},
	{"1.14.0", "616d46b4fd92c2ca204a4b3e13d69f43d9ffb69b"},
}

// LastVersion is the version of the newest release.
func LastVersion() string { return Releases[len(Releases)-1].Version }

// Release returns the path of an earlier release's binary, which is built from this repository's
// history. A test of a release that CI does not build is skipped without the build tag full.
func Release(t testing.TB, version string) string {
	t.Helper()
	if version != "1.0.0" && version != LastVersion() {
		need.Full(t)
	}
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
