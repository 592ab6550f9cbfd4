// Package need is for tests that cannot run everywhere: without root, or without a program. They are skipped then, with a
// reason that says what to install; `make test` lists the reasons at its end. On CI (CI or PANDO_CI is set) everything has to
// run, so there they fail.
//
//	need.Test(t, need.Program("etcd"))
//
//	func TestMain(m *testing.M) { os.Exit(need.Suite(m, need.Root())) }
package need

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"pando/internal/host/syscalls"
)

// Mark stands before each reason in the output of a test.
const Mark = "left out: "

// Lack is why a test cannot run here, and what to do about it; "" is nothing.
type Lack string

// Linux is lacking on other systems, and with the build tag portable.
func Linux() Lack {
	if syscalls.Portable {
		return "needs Linux"
	}
	return ""
}

// Root is what an ordinary user lacks, also where he is root in a namespace that knows nobody else.
func Root() Lack {
	if lack := Linux(); lack != "" {
		return lack
	}
	text, err := os.ReadFile("/proc/self/uid_map")
	var inside, outside, users uint64
	if _, scanned := fmt.Sscan(string(text), &inside, &outside, &users); os.Geteuid() == 0 && (err != nil || scanned != nil || users > 1) {
		return ""
	}
	return "needs root"
}

// packages are the Debian packages that programs are in, where the name is another.
var packages = map[string]string{
	"etcd": "etcd-server", "etcdctl": "etcd-client", "discovery.etcd.io": "etcd-discovery", "systemd-analyze": "systemd",
	"ctr": "containerd", "bridge": "containernetworking-plugins", "promtool": "prometheus",
	"ip": "iproute2", "mkfs.ext4": "e2fsprogs", "mkfs.xfs": "xfsprogs", "mkfs.btrfs": "btrfs-progs",
	"nft": "nftables", "systemd-nspawn": "systemd-container", "pgrep": "procps",
	"vde_switch": "vde-switch", "wirefilter": "vde-wirefilter", "qemu-aarch64": "qemu-user",
}

// Program is what the machine lacks if one of the programs is not in PATH, or at the path that is given.
func Program(names ...string) Lack {
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			name = name[strings.LastIndexByte(name, '/')+1:]
			debian := name
			if other := packages[name]; other != "" {
				debian = other
			}
			return Lack(fmt.Sprintf("needs %s (apt-get install %s)", name, debian))
		}
	}
	return ""
}

// Kubernetes is Program for what test/harness/install/kubernetes.sh installs. It adds that to PATH.
func Kubernetes(names ...string) Lack {
	if dirs, err := installedBy("kubernetes.sh"); err == nil {
		os.Setenv("PATH", os.Getenv("PATH")+":"+dirs)
	}
	if Program(names...) == "" {
		return ""
	}
	return Lack("needs " + strings.Join(names, ", ") + " in PATH (make prove takes them from conda-forge if there is micromamba)")
}

// installDir is test/harness/install, as a word for the shell.
const installDir = `"$(dirname "$(go env GOMOD)")/test/harness/install"`

// installedBy asks a script in test/harness/install where it puts its programs.
func installedBy(script string, args ...string) (string, error) {
	const where = installDir + `/"$0" --where "$@"`
	out, err := exec.Command("sh", append([]string{"-c", where, script}, args...)...).Output()
	return strings.TrimSpace(string(out)), err
}

// Test skips the test if anything is lacking.
func Test(t testing.TB, lacks ...Lack) {
	t.Helper()
	switch lack := first(lacks); {
	case lack == "":
	case CI():
		t.Fatalf("everything has to run on CI, and this %s", lack)
	default:
		t.Skip(Mark + string(lack))
	}
}

// Suite runs the tests of a package, or says why it does not, and returns the exit code.
func Suite(m *testing.M, lacks ...Lack) int {
	lack := first(lacks)
	if lack == "" {
		return m.Run()
	}
	return LeaveOut(lack)
}

// LeaveOut says why none of a package's tests run, and returns the exit code.
func LeaveOut(lack Lack) int {
	if CI() {
		fmt.Fprintf(os.Stderr, "everything has to run on CI, and this %s\n", lack)
		return 1
	}
	// By the second line `go test` knows that nothing ran.
	fmt.Printf("%s%s\ntesting: warning: no tests to run\n", Mark, lack)
	return 0
}

// CI reports whether everything has to run.
func CI() bool { return os.Getenv("CI") != "" || os.Getenv("PANDO_CI") != "" }

func first(lacks []Lack) Lack {
	for _, l := range lacks {
		if l != "" {
			return l
		}
	}
	return ""
}

// ControlGroup makes a control group for the test in each hierarchy that systemd uses, and returns their folders. It skips the
// test in a container that may not have any.
func ControlGroup(t testing.TB) (dirs []string) {
	t.Helper()
	name := "pando-test-" + rand.Text() // systemd expects one name in all hierarchies
	for _, top := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/systemd", "/sys/fs/cgroup/unified"} {
		if _, err := os.Stat(top + "/cgroup.procs"); err != nil {
			continue
		}
		dir := top + "/" + name
		if err := os.Mkdir(dir, 0o755); err != nil {
			Test(t, "needs control groups that can be written")
		}
		t.Cleanup(func() { removeGroup(dir) })
		dirs = append(dirs, dir)
	}
	if dirs == nil {
		Test(t, "needs control groups")
	}
	return dirs
}

// MemoryGroup makes a control group with a limit of memory and no swap, and returns the file that takes
// the IDs of its processes. It skips the test as ControlGroup does.
func MemoryGroup(t testing.TB, bytes int) (procs string) {
	t.Helper()
	for top, files := range map[string][2]string{
		"/sys/fs/cgroup/memory": {"/memory.limit_in_bytes", "/memory.swappiness"},
		"/sys/fs/cgroup":        {"/memory.max", "/memory.swap.max"},
	} {
		dir, err := os.MkdirTemp(top, "pando-test-")
		if err != nil {
			continue
		}
		t.Cleanup(func() { removeGroup(dir) })
		if _, err := os.Stat(dir + files[0]); err == nil && os.WriteFile(dir+files[0], fmt.Append(nil, bytes), 0) == nil {
			_ = os.WriteFile(dir+files[1], []byte("0"), 0) // a kernel without swap has no such file
			return dir + "/cgroup.procs"
		}
	}
	Test(t, "needs control groups that can limit memory")
	return ""
}

// removeGroup removes a control group and those below it, from which all processes are gone.
func removeGroup(dir string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if e.IsDir() {
			removeGroup(dir + "/" + e.Name())
		}
	}
	_ = os.Remove(dir)
}
