package netns

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"pando/test/harness/must"
	"pando/test/harness/need"
)

// inside marks the process that runs the tests.
const inside = "PANDO_TEST_IN_NETNS"

const forbidden = "needs a network of its own, which takes root here"

// Run runs the tests in a process of their own in a new network, and returns the exit code of both. Where the kernel
// allows no network without root, the tests are left out, see package need.
func Run(m *testing.M) int {
	return run(m, leaveOut, nil)
}

// RunWithResolver is Run for tests that start a name server on 127.0.0.1:53. The settings are further
// lines of /etc/resolv.conf. Only the tests' processes see that file, and no hosts but localhost.
func RunWithResolver(m *testing.M, settings string) int {
	return run(m, leaveOut, map[string]string{
		"/etc/resolv.conf":   "nameserver 127.0.0.1\n" + settings,
		"/etc/nsswitch.conf": "hosts: files dns\n",
		"/etc/hosts":         "127.0.0.1 localhost\n",
	})
}

func leaveOut() int { return need.LeaveOut(forbidden) }

// RunIfAllowed is Run for a package whose tests can also run in the machine's network. Each test that
// cannot has to check Own.
func RunIfAllowed(m *testing.M) int { return run(m, m.Run, nil) }

// Own is what a test lacks if it runs in the machine's network.
func Own() need.Lack {
	if os.Getenv(inside) == "" {
		return forbidden
	}
	return ""
}

// statusForbidden is the exit code of a process that got a namespace, but no rights in it.
const statusForbidden = 77

// run shows the tests other texts in some files, which are given by their paths.
func run(m *testing.M, ifForbidden func() int, files map[string]string) int {
	if os.Getenv(inside) != "" {
		if err := setUp(files); errors.Is(err, os.ErrPermission) {
			return statusForbidden
		} else if err != nil {
			fmt.Fprintln(os.Stderr, "setting up a new network:", err)
			return 1
		}
		return m.Run()
	}
	// What the system watches is the thread that has started the child.
	runtime.LockOSThread()
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Env = append(os.Environ(), inside+"=1")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if files != nil {
		cmd.SysProcAttr.Unshareflags = unix.CLONE_NEWNS // Go then also makes all mounts private
	}
	if uid := os.Geteuid(); uid != 0 {
		cmd.SysProcAttr.Cloneflags |= unix.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: uid, Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getegid(), Size: 1}}
	}
	if err := cmd.Start(); err != nil {
		if errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EINVAL) {
			return ifForbidden()
		}
		fmt.Fprintln(os.Stderr, "a network of the tests' own:", err)
		return 1
	}
	_ = cmd.Wait() // the exit code tells
	switch code := cmd.ProcessState.ExitCode(); code {
	case statusForbidden:
		return ifForbidden()
	case -1: // a signal
		return 1
	default:
		return code
	}
}

func setUp(files map[string]string) error {
	for path, text := range files {
		if err := mountText(path, text); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return loopbackUp()
}

// mountText mounts a temporary file over path. The mount keeps that file's content.
func mountText(path, text string) error {
	f, err := os.CreateTemp("", "pando-netns-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	_, err = f.WriteString(text)
	if err := errors.Join(err, f.Chmod(0o644), f.Close()); err != nil {
		return err
	}
	return unix.Mount(f.Name(), path, "", unix.MS_BIND, "")
}

func loopbackUp() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	loopback, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	loopback.SetUint16(unix.IFF_UP)
	return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, loopback)
}

// AddAddress gives the loopback interface an address, with the whole network of the address's class.
func AddAddress(t *testing.T, address [4]byte) {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	must.Succeed(t, err)
	defer unix.Close(fd)
	alias, err := unix.NewIfreq(fmt.Sprint("lo:", address[0]))
	must.Succeed(t, err)
	must.Succeed(t, alias.SetInet4Addr(address[:]))
	must.Succeed(t, unix.IoctlIfreq(fd, unix.SIOCSIFADDR, alias))
}
