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
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/clitest"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// TestSignals: a command that is told to stop ends by that signal and leaves nothing behind.
func TestSignals(t *testing.T) {
	s := server.Start(t, server.Options{})
	c := clitest.ClientOf(t, s)
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		lock := exec.Command(server.Build(t), "--endpoints", s.Endpoint, "lock", "--ttl", "600", "held", "--", "sleep", "60")
		if err := lock.Start(); err != nil {
			t.Fatal(err)
		}
		held := func() error {
			r, err := c.Get(t.Context(), "/_locks/held", client.GetOptions{})
			if err == nil && len(r.Node.Nodes) != 1 {
				err = errors.New("nobody has the lock")
			}
			return err
		}
		server.Await(t, "the lock is held", server.Patience, held)
		if err := endBy(lock, sig); err != nil {
			t.Error(err)
		}
		if held() == nil {
			t.Errorf("%v: the lock is still held", sig)
		}
	}
}

// leaseLoss is a command whose script takes the lease away from it, and how the command has to end.
type leaseLoss struct {
	command, script string
	status          int
	says, leader    string
}

// TestLostLease: whoever loses a lock or the leadership does not go on, and it is no success.
func TestLostLease(t *testing.T) {
	need.Long(t)
	t.Parallel()
	const unlock, usurp = `$PANDO rm -r /_locks/a && echo TAKEN; `, `$PANDO set /leader usurper && echo TAKEN; `
	for name, c := range map[string]leaseLoss{
		"lock":    {"lock a", unlock + `exec sleep 60`, 143, "lease is in danger", ""},
		"trapped": {"lock a", `trap "exit 0" TERM; ` + unlock + `sleep 60 & wait`, 1, "lease is lost", ""},
		"elect":   {"elect /leader me", usurp + `exec sleep 60`, 143, "", "usurper"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			timing.Outrun(t, time.Second, func(timer *timing.Timer) error { return c.run(t, timer) })
		})
	}
}

// run returns an error only if the script was too slow. Any other wrong end fails the test at once.
// The timer is the third of the TTL that a request may take.
func (c leaseLoss) run(t *testing.T, timer *timing.Timer) error {
	s := server.Start(t, server.Options{Client: server.FreeAddr(t)})
	ttl := 3 * timer.Length
	args := strings.Fields(fmt.Sprint(c.command, " --ttl ", ttl.Seconds(), " -- sh -c"))
	cmd := exec.CommandContext(t.Context(), server.Build(t), append(args, c.script)...)
	cmd.Env = append(os.Environ(), "PANDO="+cmd.Path, "PANDO_ENDPOINTS="+s.Endpoint)
	timer.Begin()
	began := time.Now()
	out, err := cmd.CombinedOutput()
	took, status := time.Since(began), cmd.ProcessState.ExitCode()
	left := server.Do(t, s.Endpoint, http.MethodGet, "/v2/keys/leader")

	var wrong error
	switch {
	case status != c.status || !strings.Contains(string(out), c.says):
		wrong = fmt.Errorf("%v, want status %d and %q:\n%s", err, c.status, c.says, out)
	case c.leader != "" && (!left.OK() || left.Node.Value != c.leader):
		wrong = fmt.Errorf("the leader is %v, want %s", left, c.leader)
	}
	if wrong == nil || !strings.Contains(string(out), "TAKEN") {
		return wrong
	}
	// The loss shows at the first refresh. A trap then has a tenth of the TTL before SIGKILL.
	if strings.HasPrefix(c.script, "trap") && status == 128+int(syscall.SIGKILL) && took >= ttl/5+ttl/10 {
		return wrong
	}
	t.Fatalf("after %v with a TTL of %v: %v", took, ttl, wrong)
	return nil
}

// lateAnswer is a proxy that is slow to pass on the answer to the nth write. The channel receives
// when the server has carried out a write, up to that one.
func lateAnswer(t *testing.T, s *server.Server, nth int32) (endpoint string, written <-chan struct{}) {
	t.Helper()
	target, err := url.Parse(s.Endpoint)
	if err != nil {
		t.Fatal(err)
	}
	var writes atomic.Int32
	done := make(chan struct{}, nth)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(r *http.Response) error {
		if r.Request.Method == http.MethodGet {
			return nil
		}
		n := writes.Add(1)
		if n <= nth {
			done <- struct{}{}
		}
		if n == nth {
			timing.Hold(200 * time.Millisecond)
		}
		return nil
	}
	front := httptest.NewServer(proxy)
	t.Cleanup(front.Close)
	return front.URL, done
}

// interruption is a command that gets a signal during its nth write, and the directory of its key.
type interruption struct {
	command, dir string
	write        int32
}

// A signal between a write and its answer leaves no key that others would have to wait for.
func TestSignalBeforeTheAnswer(t *testing.T) {
	need.Long(t)
	const lingers = 2 * time.Second // how long a command waits for that answer
	for name, c := range map[string]interruption{
		"lock":    {"lock a", "/_locks", 1},
		"elect":   {"elect /office/a me", "/office", 1},
		"refresh": {"elect /office/a me", "/office", 2},
	} {
		t.Run(name, func(t *testing.T) {
			timing.Outrun(t, lingers, func(timer *timing.Timer) error { return c.run(t, timer) })
		})
	}
}

// run returns what went wrong. The timer is the third of the TTL that a request may take.
func (c interruption) run(t *testing.T, timer *timing.Timer) error {
	s := server.Start(t, server.Options{})
	endpoint, written := lateAnswer(t, s, c.write)
	awaitWrite := func() error {
		select {
		case <-written:
			return nil
		case <-time.After(server.Patience):
			return errors.New("nothing is written")
		}
	}
	args := fmt.Sprintf("--no-sync --endpoints %s %s --ttl %d -- sleep 60", endpoint, c.command, 3*timer.Seconds())
	cmd := exec.CommandContext(t.Context(), server.Build(t), strings.Fields(args)...)
	timer.Begin()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	err := awaitWrite()
	if c.write > 1 {
		if err = errors.Join(err, timer.Late()); err == nil {
			err = awaitWrite()
			timer.Begin() // the pause before the refresh is no request
		}
	}
	if err = errors.Join(err, endBy(cmd, syscall.SIGTERM)); err != nil {
		return err
	}
	if left, err := clitest.Below(t, clitest.ClientOf(t, s), c.dir); err != nil || len(left) > 0 {
		return fmt.Errorf("left behind: %v, %v", left, err)
	}
	return nil
}

// endBy sends a signal to a command, which has to end by it.
func endBy(cmd *exec.Cmd, sig syscall.Signal) error {
	if err := cmd.Process.Signal(sig); err != nil {
		return err
	}
	var exit *exec.ExitError
	if err := cmd.Wait(); !errors.As(err, &exit) || exit.Sys().(syscall.WaitStatus).Signal() != sig {
		return fmt.Errorf("%v: ended with %v", sig, err)
	}
	return nil
}
