package server

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"pando/test/harness/environ"
)

// Package returns the path of the .deb that PANDO_TEST_PACKAGE names, or else of the one that
// `make release` makes of this checkout with the installed Go, once for each test process.
func Package(t testing.TB) string {
	t.Helper()
	return built(t, ownPackage)
}

// LastPackage returns the path of the last release's .deb. It is built from this repository's history,
// once for all checkouts. Without that commit the test is skipped, as by Release.
func LastPackage(t testing.TB) string {
	t.Helper()
	commit, gitDir := commitOf(t, LastVersion()), built(t, repository)
	return built(t, func() (string, error) {
		return makePackage(commit, `[ ! -e pando.deb ] || exit 0
			rm -rf source; mkdir source; git "$1" archive "$2" | tar -x -C source
			release source; rm -r source`, gitDir, commit)
	})
}

var ownPackage = sync.OnceValues(func() (string, error) {
	if path := os.Getenv("PANDO_TEST_PACKAGE"); path != "" {
		return filepath.Abs(path)
	}
	root, err := moduleRoot()
	if err != nil {
		return "", err
	}
	return makePackage(fmt.Sprintf("%x", sha256.Sum256([]byte(root)))[:16], `release "$1"`, root)
})

// packagePrelude locks the working directory, and defines `release SOURCE`, which leaves pando.deb
// there. The file is synced before it gets that name.
const packagePrelude = `exec 9>package.lock; flock 9
release() {
	make -C "$1" release ARCHS=` + runtime.GOARCH + ` MAC_ARCHS= DIST="$PWD/dist" ALLOW_OLD_GO=yes
	sync dist/*.deb; mv dist/*.deb pando.deb; rm -r dist
}
`

// makePackage runs a script in a directory of the user's cache.
func makePackage(name, script string, args ...string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	cmd := exec.Command("sh", append([]string{"-ec", packagePrelude + script, "sh"}, args...)...)
	cmd.Env = environ.ForDownloads()
	cmd.Dir = filepath.Join(cache, "pando-test", name)
	if err := os.MkdirAll(cmd.Dir, 0o700); err != nil {
		return "", err
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("make release: %w\n%s", err, out)
	}
	return filepath.Join(cmd.Dir, "pando.deb"), nil
}
