package misc

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"pando/test/conformance/ordered"
)

const (
	cliTime   = 15 * time.Second
	spawnTime = 4 * time.Second // after which a server that was started runs
	stopTime  = 15 * time.Second
)

var signals = map[string]syscall.Signal{"TERM": syscall.SIGTERM, "INT": syscall.SIGINT, "KILL": syscall.SIGKILL,
	"HUP": syscall.SIGHUP, "QUIT": syscall.SIGQUIT, "USR1": syscall.SIGUSR1, "USR2": syscall.SIGUSR2, "ABRT": syscall.SIGABRT}

var signalNames = func() map[syscall.Signal]string {
	names := map[syscall.Signal]string{}
	for name, s := range signals {
		names[s] = name
	}
	return names
}()

// ending says how a process ended, as goldens do: its status, or the signal.
func ending(state *os.ProcessState) any {
	if ws, ok := state.Sys().(syscall.WaitStatus); ok && ws.Signaled() {
		return "killed by SIG" + signalNames[ws.Signal()]
	}
	return ordered.Int(state.ExitCode())
}

// cli runs the command-line client.
func (r *run) cli(st *Step) (outcome, error) {
	var stdout, stderr output
	cmd := r.client(st.Bare, st.CLI)
	for name, value := range st.Env {
		cmd.Env = append(cmd.Env, name+"="+r.expand(value))
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(st.Stdin), &stdout, &stderr
	began := time.Now()
	if err := cmd.Start(); err != nil {
		return outcome{}, err
	}
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait() // told by its state
		close(ended)
	}()
	if st.Then != nil {
		r.meanwhile(st, &stdout, ended)
		if s, ok := signals[st.Signal]; ok {
			_ = cmd.Process.Signal(s)
		}
	}
	if !within(ended, ms(st.TimeoutMS, cliTime)) {
		_ = cmd.Process.Kill()
		<-ended
		return outcome{got: ordered.Object{{Name: "rc", Value: "timeout"}}}, nil
	}
	o := outcome{got: ordered.Object{{Name: "rc", Value: ending(cmd.ProcessState)}}}
	what := st.Compare
	if what == nil {
		what = []string{"stdout", "stderr"}
	}
	out := st.withFullTTL(stdout.String(), time.Since(began))
	for _, name := range what {
		switch name {
		case "stdout":
			o.got.Add("stdout", out)
		case "stdout_sorted":
			o.got.Add("stdout", sortedLines(out))
		case "stdout1":
			first, _, _ := strings.Cut(out, "\n")
			o.got.Add("stdout1", first)
		case "stderr":
			o.got.Add("stderr", stderr.String())
		}
	}
	for name, pattern := range st.Capture {
		m := regexp.MustCompile(pattern).FindStringSubmatch(out)
		if m == nil {
			return o, fmt.Errorf("nothing like %s in %.200q", pattern, out)
		}
		r.names[name] = m[1]
	}
	return o, nil
}

// withFullTTL gives a printed TTL back the whole seconds that it may have lost while the command ran.
func (st *Step) withFullTTL(out string, took time.Duration) string {
	i := slices.Index(st.CLI, "--ttl")
	if i < 0 || i+1 == len(st.CLI) {
		return out
	}
	ttl, _ := strconv.Atoi(st.CLI[i+1]) // some cases give no number
	line := func(ttl int) string { return fmt.Sprintf("\nTTL: %d\n", ttl) }
	for lost := 1; lost <= int(took.Seconds()) && lost < ttl; lost++ {
		out = strings.Replace(out, line(ttl-lost), line(ttl), 1)
	}
	return out
}

func sortedLines(s string) []any {
	var lines []any
	for _, l := range slices.Sorted(strings.Lines(s)) {
		lines = append(lines, strings.TrimRight(l, "\n"))
	}
	return lines
}

// client is the client as a command that is yet to run.
func (r *run) client(bare bool, args []string) *exec.Cmd {
	var argv []string
	if !r.impatient { // on a busy machine, bcrypt alone takes longer than the client waits by default
		argv = append(argv, "--timeout", cliTime.String(), "--total-timeout", cliTime.String())
	}
	if !bare {
		argv = append(argv, "--endpoints", "http://"+r.server.client)
	}
	for _, a := range args {
		argv = append(argv, r.expand(a))
	}
	cmd := exec.Command(r.suite.ctl, argv...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + r.suite.dir, "ETCDCTL_API=2"}
	cmd.Dir = r.suite.dir
	return cmd
}

// meanwhile runs a step's commands once the client watches, and waits until it has printed as many
// lines as are expected. If either never happens, the comparison of the output says so.
func (r *run) meanwhile(st *Step, stdout *output, ended chan struct{}) {
	await(ended, func() bool {
		var stats struct{ Watchers int }
		reply, err := r.server.get("/v2/stats/store")
		return err == nil && json.Unmarshal(reply.Body, &stats) == nil && stats.Watchers > 0
	})
	for _, args := range st.Then {
		_ = r.client(false, args).Run() // what it does is seen by the client that waits
	}
	want, _ := st.Expect.Get("stdout")
	lines := strings.Count(fmt.Sprint(want), "\n")
	await(ended, func() bool { return strings.Count(stdout.String(), "\n") >= lines })
}

// await polls until a condition holds, a process has ended, or readyTime has passed.
func await(ended chan struct{}, done func() bool) {
	for deadline := time.Now().Add(readyTime); !done() && time.Now().Before(deadline); {
		if within(ended, poll) {
			return
		}
	}
}

// output collects what a process prints. It can be read while the process runs.
type output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// within waits for a channel to be closed.
func within(done <-chan struct{}, timeout time.Duration) bool {
	late := time.NewTimer(timeout)
	defer late.Stop()
	select {
	case <-done:
		return true
	case <-late.C:
		return false
	}
}

// spawn runs the server with just the step's flags, until it ends or is seen to go on.
func (r *run) spawn(st *Step) (outcome, error) {
	var args []string
	for _, a := range st.Spawn {
		args = append(args, r.expand(a))
	}
	var out output
	cmd := exec.Command(r.suite.binary, args...)
	cmd.Stdout, cmd.Stderr = &out, &out
	cmd.Env = r.suite.environment(st.Env, r.expand)
	dir, err := os.MkdirTemp(r.suite.dir, "spawn")
	if err != nil {
		return outcome{}, err
	}
	cmd.Dir = dir
	if err := cmd.Start(); err != nil {
		return outcome{}, err
	}
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait()
		close(ended)
	}()
	running := !within(ended, ms(st.TimeoutMS, spawnTime))
	if rc, _ := st.Expect.Get("rc"); running && rc != "running" { // it may only be slow
		await(ended, func() bool { return strings.Contains(out.String(), "published") })
		running = !within(ended, poll)
	}
	if running {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		if !within(ended, stopTime) {
			_ = cmd.Process.Kill()
			<-ended
		}
	}
	o := outcome{got: ordered.Object{{Name: "rc", Value: ending(cmd.ProcessState)}}}
	if running {
		o.got = ordered.Object{{Name: "rc", Value: "running"}}
	}
	for _, text := range st.Says {
		if !strings.Contains(out.String(), r.expand(text)) {
			o.extra = append(o.extra, fmt.Sprintf("it did not say %q but %.400q", text, out.String()))
		}
	}
	return o, os.RemoveAll(dir)
}

var errNotReady = errors.New("the server was not ready")

func sorted(s []string) []string {
	slices.Sort(s)
	return s
}
