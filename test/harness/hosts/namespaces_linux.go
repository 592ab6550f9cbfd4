package hosts

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

func newNamespaces(ownProcesses bool) *syscall.SysProcAttr {
	var flags uintptr = unix.CLONE_NEWNET | unix.CLONE_NEWNS | unix.CLONE_NEWUTS | unix.CLONE_NEWIPC
	if ownProcesses {
		flags |= unix.CLONE_NEWPID
	}
	return &syscall.SysProcAttr{Cloneflags: flags}
}

// enterNetwork moves the calling thread into a network namespace.
func enterNetwork(namespace *os.File) error {
	return unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET)
}
