//go:build long

package clients

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestMain(m *testing.M) {
	os.Exit(runAll(m))
}

// runAll runs the tests with a scratch directory that they share for what is
// built once, and removes it afterwards.
func runAll(m *testing.M) int {
	dir, err := os.MkdirTemp("", "pando-clients-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	buildDir = dir
	return m.Run()
}

// These two mostly wait for keys to expire.
func TestCtdb(t *testing.T) {
	parallel(t)
	outrun(t, 9*time.Second, "bash", "ctdb/program.sh")
}

func TestTooz(t *testing.T) {
	parallel(t)
	outrun(t, 2*time.Second, "/usr/bin/python3", "tooz/program.py")
}

func TestCurl(t *testing.T) {
	parallel(t)
	run(t, "", "bash", "curl/program.sh", endpoint(t))
}

func TestCurlForms(t *testing.T) {
	parallel(t)
	run(t, "", "bash", "curl/forms.sh", endpoint(t))
}

func TestEtcdctl(t *testing.T) {
	parallel(t)
	run(t, "", "bash", "etcdctl/program.sh", endpoint(t))
}

func TestEtcdctlAuth(t *testing.T) {
	parallel(t)
	run(t, "", "bash", "etcdctl/auth.sh", endpoint(t))
}

// The interpreter is named in full: python3-etcd is a Debian package, which
// another Python earlier in PATH would not find.
func TestPythonEtcd(t *testing.T) {
	parallel(t)
	run(t, "", "/usr/bin/python3", "python/program.py", endpoint(t))
}

// Only Pando has transactions, whichever server the other tests are pointed at.
func TestPythonEtcdSeesWholeTransactions(t *testing.T) {
	parallel(t)
	run(t, "", "/usr/bin/python3", "python/txn.py", server.Start(t, server.Options{}).Endpoint)
}

func TestPythonEtcd3(t *testing.T) {
	parallel(t)
	run(t, "", "/usr/bin/python3", "python/v3.py", endpoint(t))
}

func TestEtcd3gwMovesFromEtcd32(t *testing.T) {
	o := server.Options{Binary: need.OldEtcd(t, "3.2"), Client: server.FreeAddr(t), Peer: server.FreeAddr(t)}
	t.Parallel()
	etcd := server.Start(t, o)
	run(t, "", "/usr/bin/python3", "python/gateway.py", etcd.Endpoint, "0")
	_ = etcd.Stop() // etcd exits by the signal
	o.Binary, o.Dir = "", etcd.Dir
	run(t, "", "/usr/bin/python3", "python/gateway.py", server.Start(t, o).Endpoint, "1")
}

func TestCrypt(t *testing.T) {
	parallel(t)
	run(t, "", "bash", "crypt/program.sh", endpoint(t))
}

// TestVipManager has a network namespace to itself, in which an address may be put on an interface.
func TestVipManager(t *testing.T) {
	parallel(t)
	inside := namespace(t)
	startAt4001(t, inside)
	run(t, "", append(inside, "bash", "vipmanager/program.sh", "http://127.0.0.1:4001")...)
}

func TestNodeEtcd(t *testing.T) {
	need.Test(t, need.Node())
	parallel(t)
	run(t, "", "node", "node/program.js", endpoint(t))
}

func TestGoClientV2(t *testing.T) {
	parallel(t)
	run(t, "", goProgram(t, "clientv2"), endpoint(t))
}

// TestGoEtcd covers what TestGoEtcdOwnSuite leaves out.
func TestGoEtcd(t *testing.T) {
	parallel(t)
	run(t, "", goProgram(t, "goetcd"), endpoint(t))
}

// TestGoEtcdOwnSuite runs the tests that go-etcd itself ships. They know only
// http://127.0.0.1:4001, so server and suite share a network namespace in
// which that port is free. The four tests left out fail now and then on etcd
// too: TestSync wants three machines, TestSetCurlChan reads lines that it does
// not order, TestWatch and TestWatchAll count goroutines.
func TestGoEtcdOwnSuite(t *testing.T) {
	parallel(t)
	suite := goEtcdSuite(t)
	for again := 4; ; again-- {
		inside := namespace(t)
		startAt4001(t, inside)
		err := try(t, filepath.Dir(suite), append(inside, suite, "-test.v", "-test.timeout=4m",
			"-test.skip=^(TestSync|TestSetCurlChan|TestWatch|TestWatchAll)$")...)
		if err == nil {
			return
		}
		if again == 0 || !onlySlowTestsFailed(err.Error()) {
			t.Fatal(err)
		}
		t.Logf("too slow for the suite's exact TTLs: %v", err)
	}
}

// failedTest matches a failure in the output of Go tests, with its whole seconds.
var failedTest = regexp.MustCompile(`--- FAIL: \S+ \((\d+)\.\d+s\)`)

// onlySlowTestsFailed reports whether each failed test took a second or more. go-etcd's tests set a
// TTL of 5 and expect to read 5, which is only true within the first second.
func onlySlowTestsFailed(output string) bool {
	failed := failedTest.FindAllStringSubmatch(output, -1)
	return len(failed) > 0 && !slices.ContainsFunc(failed, func(m []string) bool { return m[1] == "0" })
}
