package job

import (
	"bufio"
	"crypto/rand"
	"encoding/json"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"
)

// watchdogName is the name under which this program is a watchdog. It lacks the word "pando", so that
// `pkill -9 -f pando` spares the watchdog.
const watchdogName = "lock-watchdog"

// A watchdog never reaches main, so it also works in another program that embeds the client.
func init() {
	if len(os.Args) == 2 && os.Args[0] == watchdogName {
		signal.Ignore(syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT)
		last := lastReport()
		killAll(&tree{command: last.Command, known: last.Known, mark: os.Args[1]})
		os.Exit(0)
	}
}

// watchdog is a process that kills the job if the caller dies, as after kill -9. It reads reports
// from a pipe, which the system closes at the caller's death.
type watchdog struct {
	mark string // a variable that only the job's processes have
	cmd  *exec.Cmd
	pipe *os.File
}

// report is a line of JSON with what the caller knows of the job's tree.
type report struct {
	Command int
	Known   map[identity]bool
}

// startWatchdog returns a watchdog even with an error. That watchdog does nothing.
func startWatchdog() (*watchdog, error) {
	w := &watchdog{mark: "LOCKED_JOB_" + rand.Text() + "=1"} // the name is unique, because jobs can nest
	w.cmd = &exec.Cmd{Path: "/proc/self/exe", Args: []string{watchdogName, w.mark}}
	if _, err := os.Stat(w.cmd.Path); err != nil { // that path is preferred, because it outlasts an upgrade
		w.cmd.Path, w.cmd.Err = os.Executable()
	}
	reader, writer, err := os.Pipe()
	if err != nil {
		return w, err
	}
	defer reader.Close()
	w.cmd.Stdin, w.pipe = reader, writer
	w.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // out of reach of signals for the group
	return w, w.cmd.Start()
}

// tell sends a report. A stopped or killed watchdog must not hold up the caller, so errors are ignored.
func (w *watchdog) tell(t *tree) {
	_ = w.pipe.SetWriteDeadline(time.Now().Add(time.Second / 4))
	_ = json.NewEncoder(w.pipe).Encode(report{t.command, t.known})
}

// dismiss ends the watchdog, and leaves the job alone.
func (w *watchdog) dismiss() {
	if w.cmd.Process != nil {
		_ = w.cmd.Process.Kill()
		_ = w.cmd.Wait()
	}
	w.pipe.Close()
}

// lastReport returns when the caller has died.
func lastReport() (last report) {
	pipe := bufio.NewReader(os.Stdin)
	for {
		line, err := pipe.ReadBytes('\n')
		if err != nil {
			return last
		}
		var next report
		if json.Unmarshal(line, &next) == nil { // otherwise a write has timed out
			last = next
		}
	}
}

// killAll stops all processes before it kills any. Otherwise a process could fork after a scan, and
// leave an orphan that the next scan cannot trace.
func killAll(t *tree) {
	stopped := map[int]bool{}
	for before := -1; before < len(stopped); {
		before = len(stopped)
		for _, p := range t.scan() {
			if syscall.Kill(p.pid, syscall.SIGSTOP) == nil {
				stopped[p.pid] = true
			}
		}
	}
	if t.command != 0 { // also if the processes cannot be listed
		stopped[t.command] = true
	}
	for pid := range stopped {
		_ = syscall.Kill(pid, syscall.SIGKILL)
	}
}
