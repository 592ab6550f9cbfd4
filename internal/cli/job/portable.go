//go:build !linux || portable

package job

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// adoptOrphans does nothing here. So a process escapes if its parent ends before a scan has seen it.
func adoptOrphans() error { return nil }

// hasVariable cannot read the environment of another process here.
func hasVariable(int, string) bool { return false }

// scanTimes receives when the job should look for new processes.
func scanTimes() <-chan time.Time { return time.Tick(time.Second / 2) }

// listProcesses leaves out zombies, which only their parents can remove.
func listProcesses() ([]process, error) {
	ps := exec.Command("/bin/ps", "-A", "-o", "pid=", "-o", "ppid=", "-o", "pgid=", "-o", "stat=", "-o", "lstart=")
	ps.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // out of reach of Ctrl-C
	table, err := ps.Output()
	var all []process
	for line := range strings.Lines(string(table)) {
		var p process
		var state string
		_, err := fmt.Sscan(line, &p.pid, &p.parent, &p.group, &state)
		if err == nil && state[0] != 'Z' && p.pid != ps.Process.Pid {
			p.identity = identityOf(p.pid, strings.Fields(line)[4:])
			all = append(all, p)
		}
	}
	return all, err
}
