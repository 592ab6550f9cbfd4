//go:build linux && !portable

package job

import (
	"errors"
	"os"
	"os/signal"
	"strconv"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// adoptOrphans makes the caller the parent of each descendant whose own parent ends.
func adoptOrphans() error { return unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) }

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
			started := strconv.FormatUint(stat.Starttime, 10)
			all = append(all, process{identity{p.PID, started}, stat.PPID, stat.PGRP})
		}
	}
	return all, err
}
