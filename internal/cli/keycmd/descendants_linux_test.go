//go:build !portable

package keycmd_test

import (
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// Only the build for Linux adopts orphans. It reaps those that end, and stops the others if the
// command is killed.
func TestOrphansOfAJob(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	j := startJob(t, underCron, s.Endpoint, "lock --ttl 600 a", `(setsid sleep 600 & echo $! >worker)
		orphan=$(sleep 600 >/dev/null & echo $!)
		while kill $orphan; do :; done
		kill -KILL $$`)
	must.Succeed(t, j.ends("exit status 137"))
	if runs(j.worker()) {
		t.Error("the orphan has outlived the lock")
	}
}

// Only the build for Linux finds an orphan that no scan has seen.
func TestOrphanEndsWithPando(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	j := startJob(t, underCron, s.Endpoint, "lock --ttl 600 a", "kill -STOP $PPID; ("+stubbornWorker+" &)")
	j.mustAwait("worker")
	must.Succeed(t, syscall.Kill(-j.cmd.Process.Pid, syscall.SIGKILL))
	server.Until(t, "the orphan ends", func() bool { return !runs(j.worker()) })
}

// counters are two shells, of which one has left the process group. Each notes its signals in a file,
// and ends after SIGHUP.
const counters = `count='trap "echo got >>$0" INT TERM; trap "stop=yes" HUP; echo $$ >$0.pid
		until [ $stop ]; do sleep 0.01; done; sleep 0.01; exit 0'
	setsid -f sh -c "$count" outside
	exec sh -c "$count" inside`

// startCounters returns when pando's witnesses run too. The IDs are those of the witnesses and shells.
func startCounters(t *testing.T, where setting, s *server.Server) (j *lockedJob, pids []int) {
	j = startJob(t, where, s.Endpoint, "lock --ttl 600 "+t.Name(), counters)
	server.Until(t, "the witnesses run", func() bool {
		pids = childrenNamed(j.cmd.Process.Pid, "cat")
		return len(pids) == 2
	})
	for _, file := range []string{"inside.pid", "outside.pid"} {
		j.mustAwait(file)
		pid, _ := strconv.Atoi(j.read(file))
		pids = append(pids, pid)
	}
	return j, pids
}

func childrenNamed(parent int, name string) (pids []int) {
	all, _ := procfs.AllProcs()
	for _, p := range all {
		stat, _ := p.Stat() // the process may have ended
		if stat.PPID == parent && stat.Comm == name {
			pids = append(pids, p.PID)
		}
	}
	return pids
}

// counts returns how many signals each of the counters has got.
func (j *lockedJob) counts() []int {
	return []int{strings.Count(j.read("inside"), "got"), strings.Count(j.read("outside"), "got")}
}

// A supervisor signals pando first, and others a moment later. A second SIGTERM would abort a clean-up.
func TestSupervisorsSignalArrivesOnce(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	for supervisor, others := range map[string]func(pando int, job []int) []int{
		"timeout": func(pando int, _ []int) []int { return []int{-pando} },
		"systemd": func(_ int, job []int) []int { return job },
		"wrapper": func(pando int, _ []int) []int { return []int{pando} },
	} {
		t.Run(supervisor, func(t *testing.T) {
			var got []int
			// On a busy machine, the test itself may be too slow to pass for one request to stop.
			server.Until(t, "the signals are sent in quick succession", func() bool {
				j, pids := startCounters(t, underCron, s)
				moment := time.Now().Add(150 * time.Millisecond)
				must.Succeed(t, j.cmd.Process.Signal(syscall.SIGTERM))
				timing.Hold(50 * time.Millisecond)
				for _, pid := range others(j.cmd.Process.Pid, pids) {
					_ = syscall.Kill(pid, syscall.SIGTERM)
				}
				quick := time.Now().Before(moment)
				server.Until(t, "both shells get SIGTERM", func() bool { return slices.Min(j.counts()) > 0 })
				must.Succeed(t, j.cmd.Process.Signal(syscall.SIGHUP), j.ends("exit status 0"))
				got = j.counts()
				return quick
			})
			if slices.Max(got) != 1 {
				t.Errorf("the shells inside and outside the group got %v signals, want one each", got)
			}
		})
	}
}

func TestSecondCtrlCArrives(t *testing.T) {
	t.Parallel()
	j, _ := startCounters(t, inTerminal, server.Start(t, server.Options{}))
	for n := 1; n <= 2; n++ {
		must.Return(t)(j.keyboard.WriteString("\x03"))
		server.Until(t, "both shells get Ctrl-C", func() bool { return slices.Equal(j.counts(), []int{n, n}) })
	}
}

func TestExitStatusAsProcess1(t *testing.T) {
	need.Test(t, need.Root(), need.Program("unshare"))
	t.Parallel()
	s := server.Start(t, server.Options{})
	j := startJob(t, underCron, s.Endpoint, "lock --ttl 600 a", "kill $PPID; exec sleep 600", func(cmd *exec.Cmd) {
		cmd.Args = slices.Insert(cmd.Args, 1, "unshare", "--pid", "--kill-child", "--mount-proc")
	})
	must.Succeed(t, j.ends("exit status 143"))
}
