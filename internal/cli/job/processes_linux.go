//go:build linux && !portable

package job

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/signal"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// adoptOrphans makes the caller the parent of each descendant whose own parent ends.
func adoptOrphans() error { return unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) }

// hasVariable reports whether a process was started with a variable.
func hasVariable(pid int, variable string) bool {
	all, _ := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid)) // this fails for another user's process
	return bytes.Contains(all, []byte(variable))
}

// scanTimes receives when an adopted process may have to be reaped.
func scanTimes() <-chan os.Signal {
	due := make(chan os.Signal, 1)
	due <- unix.SIGCHLD // for a process that has already ended
	signal.Notify(due, unix.SIGCHLD)
	return due
}

func listProcesses() ([]process, error) {
	self, err := procfs.Self()
	if err != nil || self.PID != os.Getpid() {
		return nil, errors.New("/proc is not mounted for this PID namespace")
	}
	procs, err := procfs.AllProcs()
	var all []process
	for _, p := range procs {
		if stat, err := p.Stat(); err == nil { // otherwise the process has ended
			all = append(all, process{identityOf(p.PID, stat.Starttime), p.PID, stat.PPID, stat.PGRP})
		}
	}
	return all, err
}
