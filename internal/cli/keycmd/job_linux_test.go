package keycmd_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"pando/client"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/shell"
	"pando/test/harness/timing"
)

// setting is where a job runs.
type setting string

const (
	inTerminal setting = "terminal"
	inPipeline setting = "pipeline" // with a terminal, which is not the standard input
	underCron  setting = "cron"
)

// These scripts start a program, which writes its process ID into the file "worker".
const (
	worker         = `sh -c 'echo $$ >worker; exec sleep 600'`
	stubbornWorker = `setsid sh -c 'trap "" TERM; echo $$ >worker; exec sleep 600'`
)

// lockedJob is `pando lock` or `pando elect` with a script, in a session of its own.
type lockedJob struct {
	t        *testing.T
	cmd      *exec.Cmd
	keyboard *os.File
}

func startJob(t *testing.T, where setting, endpoint, command, script string, change ...func(*exec.Cmd)) *lockedJob {
	args := []string{server.Build(t), "--no-sync", "--endpoints", endpoint}
	args = append(args, strings.Fields(command)...)
	cmd := exec.CommandContext(t.Context(), "env", append(args, "--", "sh", "-c", script)...)
	cmd.Dir, cmd.SysProcAttr = t.TempDir(), &syscall.SysProcAttr{Setsid: true}
	log, err := os.Create(filepath.Join(cmd.Dir, "log"))
	must.Succeed(t, err)
	defer log.Close()
	cmd.Stderr = log
	j := &lockedJob{t: t, cmd: cmd}
	if where != underCron {
		master, slave := shell.Terminal(t)
		defer slave.Close()
		j.keyboard, cmd.Stdin, cmd.Stdout = master, slave, slave
		cmd.SysProcAttr.Setctty, cmd.SysProcAttr.Ctty = true, 1
	}
	if where == inPipeline {
		cmd.Stdin = strings.NewReader("data\n")
	}
	for _, apply := range change {
		apply(cmd)
	}
	must.Succeed(t, cmd.Start())
	t.Cleanup(func() {
		if runs(j.worker()) {
			_ = syscall.Kill(j.worker(), syscall.SIGKILL)
		}
		_ = cmd.Wait()
	})
	return j
}

func (j *lockedJob) read(file string) string {
	text, _ := os.ReadFile(filepath.Join(j.cmd.Dir, file))
	return strings.TrimSpace(string(text))
}

func (j *lockedJob) worker() int {
	pid, _ := strconv.Atoi(j.read("worker"))
	return pid
}

// await reports whether the script has written a file before pando ended.
func (j *lockedJob) await(file string) bool {
	server.Until(j.t, "the job writes "+file, func() bool { return j.read(file) != "" || !runs(j.cmd.Process.Pid) })
	return j.read(file) != ""
}

func (j *lockedJob) mustAwait(file string) {
	j.t.Helper()
	if !j.await(file) {
		j.t.Fatalf("pando ended before the job wrote %s: %s", file, j.read("log"))
	}
}

// ends waits for pando, and returns an error unless its end is described by want.
func (j *lockedJob) ends(want string) error {
	server.Until(j.t, "pando ends", func() bool { return !runs(j.cmd.Process.Pid) })
	_ = j.cmd.Wait()
	if got := j.cmd.ProcessState.String(); got != want {
		return fmt.Errorf("%s, want %s: %s", got, want, j.read("log"))
	}
	return nil
}

func runs(pid int) bool {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return false
	}
	stat, err := p.Stat()
	return err == nil && stat.State != "Z"
}

// lossyProxy drops the requests for which lose is true.
func lossyProxy(t *testing.T, s *server.Server, lose func(*http.Request) bool) string {
	target, err := url.Parse(s.Endpoint)
	must.Succeed(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if lose(r) {
			panic(http.ErrAbortHandler)
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	return front.URL
}

// A job that is cut off has ended when a rival gets the lock. That includes a program that has left
// the session and ignores SIGTERM. Nobody reads pando's messages, as after `2>&1 | head`.
func TestLockedJobEndsBeforeTheNextHolder(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	rival := clitest.ClientOf(t, s)
	reader, broken, err := os.Pipe()
	must.Succeed(t, err, reader.Close())
	t.Cleanup(func() { broken.Close() })
	for where, command := range map[setting]string{inTerminal: "lock a", inPipeline: "elect b me", underCron: "lock c"} {
		t.Run(string(where), func(t *testing.T) {
			t.Parallel()
			words := strings.Fields(command)
			// The timer is the tenth of the TTL that is left for SIGKILL.
			timing.Outrun(t, 300*time.Millisecond, func(timer *timing.Timer) error {
				var cut atomic.Bool
				endpoint := lossyProxy(t, s, func(*http.Request) bool { return cut.Load() })
				timer.Begin()
				j := startJob(t, where, endpoint, fmt.Sprint(command, " --ttl ", 10*timer.Length),
					stubbornWorker+"; true", func(cmd *exec.Cmd) { cmd.Stderr = broken })
				if !j.await("worker") {
					return errors.New("the job has not started")
				}
				cut.Store(true)
				var l *client.Lock
				var err error
				if words[0] == "lock" {
					l, err = rival.Lock(t.Context(), words[1], client.LockOptions{TTL: time.Hour})
				} else {
					l, err = rival.Elect(t.Context(), words[1], "rival", time.Hour)
				}
				must.Succeed(t, err)
				overlap := runs(j.worker())
				must.Succeed(t, l.Unlock(), j.ends("exit status 143"))
				if runs(j.worker()) {
					t.Fatal("the worker has outlived pando")
				}
				if overlap {
					return errors.New("the worker ran while the rival had the lock")
				}
				return nil
			})
		})
	}
}

// A job that was asked to stop is no success, even if the lock recovers while the job cleans up.
func TestLockRecoversDuringTheCleanUp(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	timing.Outrun(t, 300*time.Millisecond, func(timer *timing.Timer) error {
		asked := filepath.Join(t.TempDir(), "asked")
		endpoint := lossyProxy(t, s, func(r *http.Request) bool {
			_, notYet := os.Stat(asked)
			return r.Method == http.MethodPut && notYet != nil
		})
		ttl := (10 * timer.Length).Seconds()
		timer.Begin()
		j := startJob(t, underCron, endpoint, fmt.Sprint("lock a --ttl ", ttl),
			fmt.Sprintf(`trap ': >%q; sleep %g; exit 0' TERM; %s`, asked, ttl/2, worker))
		err := j.ends("exit status 1")
		if j.cmd.ProcessState.Success() {
			t.Fatal(err)
		}
		return err
	})
}

func TestLockedJob(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	lock := func(t *testing.T) string { return "lock --ttl 600 " + t.Name() }

	for name, c := range map[string]struct {
		where setting
		stop  func(*lockedJob) error
		end   string
	}{
		"kill":         {inTerminal, func(j *lockedJob) error { return j.cmd.Process.Signal(syscall.SIGTERM) }, "signal: terminated"},
		"closed":       {inPipeline, func(j *lockedJob) error { return j.keyboard.Close() }, "exit status 129"},
		"group killed": {underCron, func(j *lockedJob) error { return syscall.Kill(-j.cmd.Process.Pid, syscall.SIGKILL) }, "signal: killed"},
	} {
		t.Run(name, func(t *testing.T) {
			j := startJob(t, c.where, s.Endpoint, lock(t), worker+"; true")
			j.mustAwait("worker")
			must.Succeed(t, c.stop(j), j.ends(c.end))
			server.Until(t, "the worker ends", func() bool { return !runs(j.worker()) })
		})
	}
	t.Run("a password from the terminal", func(t *testing.T) {
		j := startJob(t, inPipeline, s.Endpoint, lock(t), `read a </dev/tty; read b; test "$a $b" = "secret data"`)
		must.Return(t)(j.keyboard.WriteString("secret\n"))
		must.Succeed(t, j.ends("exit status 0"))
	})
	// The worker is outside the group, so its end shows that pando has passed the signal on.
	t.Run("Ctrl-C arrives once", func(t *testing.T) {
		need.Test(t, need.Program("pgrep"))
		j := startJob(t, inPipeline, s.Endpoint, lock(t), `until pgrep -xP $PPID cat >/dev/null; do kill -0 $PPID || exit; done
			trap : INT
			setsid `+worker+` | {
				trap 'trap - INT; echo yes >cleaning; read end; exit 0' INT
				echo yes >ready
				while kill -0 $PPID; do sleep 0.05; done
			}`)
		j.mustAwait("ready")
		j.mustAwait("worker")
		must.Succeed(t, j.cmd.Process.Signal(syscall.SIGSTOP))
		must.Return(t)(j.keyboard.WriteString("\x03"))
		j.mustAwait("cleaning")
		must.Succeed(t, j.cmd.Process.Signal(syscall.SIGCONT), j.ends("exit status 0"))
	})
	t.Run("a background program that ignores SIGINT", func(t *testing.T) {
		j := startJob(t, underCron, s.Endpoint, lock(t), worker+" & wait")
		j.mustAwait("worker")
		must.Succeed(t, j.cmd.Process.Signal(syscall.SIGINT), j.ends("signal: interrupt"))
		if runs(j.worker()) {
			t.Error("the worker has outlived the lock")
		}
	})
	t.Run("nohup", func(t *testing.T) {
		j := startJob(t, underCron, s.Endpoint, lock(t), "kill -HUP 0", func(cmd *exec.Cmd) {
			cmd.Args = slices.Insert(cmd.Args, 1, "nohup")
		})
		must.Succeed(t, j.ends("exit status 0"))
	})
	t.Run("a normal end leaves a daemon alone", func(t *testing.T) {
		j := startJob(t, underCron, s.Endpoint, lock(t), "sleep 600 & echo $! >worker; exit 3")
		must.Succeed(t, j.ends("exit status 3"))
		if !runs(j.worker()) {
			t.Error("the daemon was stopped")
		}
	})
	t.Run("the release fails", func(t *testing.T) {
		endpoint := lossyProxy(t, s, func(r *http.Request) bool { return r.Method == http.MethodDelete })
		j := startJob(t, underCron, endpoint, lock(t), "true")
		must.Succeed(t, j.ends("exit status 0"))
		if !strings.Contains(j.read("log"), "may stay until its TTL ends") {
			t.Errorf("no warning: %s", j.read("log"))
		}
	})
}
