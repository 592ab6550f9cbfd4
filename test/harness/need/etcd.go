package need

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Etcd238 returns the path of the etcd 2.3.8 that PANDO_TEST_ETCD238 names.
func Etcd238(t testing.TB) string {
	t.Helper()
	return namedEtcd(t, "2.3.8")
}

// Etcd35 returns the path of the etcd 3.5 that PANDO_TEST_ETCD35 names.
func Etcd35(t testing.TB) string {
	t.Helper()
	return namedEtcd(t, "3.5")
}

// namedEtcd returns an etcd that no script can install. CI has none, so the binary counts as
// missing only in a release's tests.
func namedEtcd(t testing.TB, version string) string {
	t.Helper()
	variable := etcdVariable(version)
	path := os.Getenv(variable)
	if path == "" {
		Full(t)
		Test(t, Lack("needs etcd "+version+" ("+variable+"=path of the binary from etcd's own release)"))
	}
	checkEtcd(t, path, version)
	return path
}

// OldEtcd calls Full, and returns the path of an etcd of the series "3.2" or "3.3". Its etcdctl is in
// the same directory. The path is the value of PANDO_TEST_ETCD32 or PANDO_TEST_ETCD33, and otherwise
// where test/harness/install/oldetcd.sh installs that etcd.
func OldEtcd(t testing.TB, series string) string {
	t.Helper()
	Full(t)
	variable := etcdVariable(series)
	path := os.Getenv(variable)
	if path == "" {
		dir, err := installedBy("oldetcd.sh", series)
		path = filepath.Join(dir, "etcd")
		if err != nil || Program(path) != "" {
			Test(t, Lack("needs etcd "+series+" (test/harness/install/oldetcd.sh, or "+variable+"=path of its binary)"))
		}
	}
	checkEtcd(t, path, series)
	return path
}

func etcdVariable(version string) string {
	return "PANDO_TEST_ETCD" + strings.ReplaceAll(version, ".", "")
}

func checkEtcd(t testing.TB, path, version string) {
	t.Helper()
	out, err := exec.Command(path, "--version").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "etcd Version: "+version) {
		t.Fatalf("%s is not etcd %s: %v\n%s", path, version, err, out)
	}
}
