package keycmd_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// bySignal is the exit code of a process that a signal has ended.
const bySignal = -1

// execWatch is an exec-watch of /w whose shell script runs in dir, and writes to the file "out".
type execWatch struct {
	*server.Server
	t   *testing.T
	dir string
}

// startExecWatch gives the script the command "hold", which waits for release or the end of the test.
func startExecWatch(t *testing.T, s *server.Server, flags, script string) execWatch {
	dir := t.TempDir()
	const hold = `exec >>out 2>&1; hold() { while [ -e out ] && [ ! -e go ]; do sleep 0.2; done; }; `
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "out"), nil, 0o600))
	cmd := exec.Command(server.Build(t), append(clitest.At(s.Endpoint, "exec-watch -r "+flags+" /w -- sh -c"), hold+script)...)
	cmd.Dir = dir
	return execWatch{server.LaunchCommand(t, "exec-watch", cmd), t, dir}
}

func (w execWatch) output() string { return string(must.Read(w.t, filepath.Join(w.dir, "out"))) }

func (w execWatch) awaitOutput(want string) {
	w.t.Helper()
	server.Eventually(w.t, "the commands write "+want, func() error {
		if got := w.output(); got != want {
			return fmt.Errorf("they have written %q", got)
		}
		return nil
	})
}

func (w execWatch) release() { must.Succeed(w.t, os.WriteFile(filepath.Join(w.dir, "go"), nil, 0o600)) }

func TestKeysThatGoWithADirectoryAreReported(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, "set /w/d/k 1", "set /w/k 1")
	w := startExecWatch(t, s, "--serial", `echo "$ETCD_WATCH_ACTION $ETCD_WATCH_KEY"`)
	watch := clitest.Launch(t, clitest.At(s.Endpoint, "watch -f -r /w")...)
	server.AwaitWatchers(t, s.Endpoint, 2)
	clitest.Run(t, s, "mkdir /w/new", "rm -r /w/d", "setdir /w/k")
	w.awaitOutput("delete /w/d\ndelete /w/k\n")
	watch.AwaitLog(t, "[delete] /w/d\n", "[delete] /w/k\n")
}

// The first run ends only after the run for a later change of another key has begun.
func TestExecWatchKeepsTheOrderOfOneKey(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	for _, second := range []string{"set /w/d/k new", "rm -r /w/d"} {
		w := startExecWatch(t, s, "", `case $ETCD_WATCH_VALUE in old) hold; echo old;; other) touch go;; *) echo new;; esac`)
		server.AwaitWatchers(t, s.Endpoint, 1)
		clitest.Miss(w.Server, func() { clitest.Run(t, s, "set /w/d/k old", second, "set /w/e other") })
		w.awaitOutput("old\nnew\n")
		w.Kill()
		server.AwaitWatchers(t, s.Endpoint, 0)
	}
}

func TestABusyKeyHoldsUpNoOtherKey(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	w := startExecWatch(t, s, "", `if [ $ETCD_WATCH_VALUE = other ]; then touch go; else hold; fi; echo`)
	server.AwaitWatchers(t, s.Endpoint, 1)
	clitest.Miss(w.Server, func() {
		for range 70 {
			server.Put(t, s.Endpoint, "/w/busy", "1")
		}
		server.Put(t, s.Endpoint, "/w/quiet", "other")
	})
	w.awaitOutput(strings.Repeat("\n", 71))
}

func TestInterruptedExecWatchKeepsTheOrderOfItsWaitingRuns(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	w := startExecWatch(t, s, "", `case $ETCD_WATCH_VALUE in 0) hold;; other) kill -INT $PPID; exit;; esac; printf $ETCD_WATCH_VALUE`)
	server.AwaitWatchers(t, s.Endpoint, 1)
	for i := range 10 {
		server.Put(t, s.Endpoint, "/w/busy", fmt.Sprint(i))
	}
	server.Put(t, s.Endpoint, "/w/quiet", "other")
	server.AwaitWatchers(t, s.Endpoint, 0)
	w.release()
	w.Exits(t, 0)
	w.awaitOutput("0123456789")
}

func TestExecWatchBesideCommandsThatHang(t *testing.T) {
	need.Long(t)
	t.Parallel()
	t.Run("a later change of the key waits, and SIGTERM ends it", func(t *testing.T) {
		t.Parallel()
		s := server.Start(t, server.Options{})
		w := startExecWatch(t, s, "", `echo $ETCD_WATCH_VALUE; hold`)
		server.AwaitWatchers(t, s.Endpoint, 1)
		clitest.Run(t, s, "set /w/k 1", "set /w/k 2")
		w.AwaitLog(t, "held back", "an earlier change of their key")
		w.Signal(syscall.SIGTERM)
		w.Exits(t, bySignal, "leaves its commands running", "before it has run the command for the latest changes")
		w.awaitOutput("1\n")
	})
	t.Run("a command in the background holds nothing back", func(t *testing.T) {
		t.Parallel()
		s := server.Start(t, server.Options{})
		w := startExecWatch(t, s, "", `echo $ETCD_WATCH_VALUE; hold &`)
		server.AwaitWatchers(t, s.Endpoint, 1)
		clitest.Run(t, s, "set /w/k 1", "set /w/k 2")
		w.awaitOutput("1\n2\n")
	})
	t.Run("a refusal ends it", func(t *testing.T) {
		t.Parallel()
		s := server.Start(t, server.Options{Args: []string{"--bcrypt-cost=4"}})
		w := startExecWatch(t, s, "", `echo began; hold`)
		server.AwaitWatchers(t, s.Endpoint, 1)
		clitest.Run(t, s, "set /w/k 1")
		w.awaitOutput("began\n")
		clitest.Run(t, s, "user add root:pw", "auth enable", "-u root:pw role remove guest", "-u root:pw set /w/k 2")
		w.Exits(t, 4, "leaves its commands running", "110")
	})
	t.Run("it says that it holds changes back", func(t *testing.T) {
		t.Parallel()
		s := server.Start(t, server.Options{})
		w := startExecWatch(t, s, "", `hold; echo`)
		server.AwaitWatchers(t, s.Endpoint, 1)
		for i := range 65 {
			server.Put(t, s.Endpoint, fmt.Sprint("/w/", i), "1")
		}
		w.AwaitLog(t, "held back", "at most 64")
		w.release()
		w.awaitOutput(strings.Repeat("\n", 65))
	})
	t.Run("it says that a change got no run", func(t *testing.T) {
		t.Parallel()
		s := server.Start(t, server.Options{})
		w := startExecWatch(t, s, "--serial", `hold`)
		server.AwaitWatchers(t, s.Endpoint, 1)
		clitest.Run(t, s, "set /w/k 1", "set /w/k 2")
		w.AwaitLog(t, "held back")
		w.Signal(os.Interrupt)
		w.Exits(t, 0, "before it has run the command for the latest changes")
	})
}

// The runs take longer in all than exec-watch waits for anything else, and later runs are faster.
func TestExecWatchEndsOnTheLastValueOfABurst(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	w := startExecWatch(t, s, "", `sleep 0.$((80 - 3 * ETCD_WATCH_VALUE)); echo $ETCD_WATCH_VALUE`)
	server.AwaitWatchers(t, s.Endpoint, 1)
	var want string
	for i := range 14 {
		server.Put(t, s.Endpoint, "/w/k", fmt.Sprint(i))
		want += fmt.Sprintln(i)
	}
	w.awaitOutput(want)
}

func TestExecWatchWaitsForAShortCommand(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	w := startExecWatch(t, s, "", `kill $PPID; sleep 0.2; echo ended`)
	server.AwaitWatchers(t, s.Endpoint, 1)
	clitest.Run(t, s, "set /w/k 1")
	w.Exits(t, bySignal)
	if got := w.output(); got != "ended\n" {
		t.Errorf("exec-watch has exited when its command had written %q, want its last line", got)
	}
}

func TestExecWatchSync(t *testing.T) {
	t.Parallel()
	for _, api := range []string{"--v3=false", "--v3"} {
		t.Run(api, func(t *testing.T) {
			t.Parallel()
			s := server.Start(t, server.Options{})
			get := server.Build(t) + " " + strings.Join(clitest.At(s.Endpoint, api+" get /w/k"), " ")
			w := startExecWatch(t, s, api+" --sync", get+" 2>/dev/null || echo none; hold; [ -e failed ] || ! touch failed")
			w.awaitOutput("none\n")
			w.release()
			w.AwaitLog(t, "the command has failed (exit status 1), and runs again in 1s")
			w.awaitOutput("none\nnone\n")

			clitest.Run(t, s, api+" set /w/k 0")
			w.awaitOutput("none\nnone\n0\n")
		})
	}
}

func TestExecWatchSyncRunsOnceForManyChanges(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	w := startExecWatch(t, s, "--sync", `echo ran; hold`)
	w.awaitOutput("ran\n")
	for i := range 50 {
		server.Put(t, s.Endpoint, fmt.Sprint("/w/", i), "1")
	}
	server.AwaitWatchers(t, s.Endpoint, 1) // it has received all events
	w.release()
	w.awaitOutput("ran\nran\n")
	w.Signal(syscall.SIGTERM)
	w.Exits(t, bySignal)
	w.awaitOutput("ran\nran\n")
	clitest.Says(t, 1, clitest.At(s.Endpoint, "exec-watch --sync --after-index 1 /w -- true"), "omit")
}
