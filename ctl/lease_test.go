package ctl_test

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
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// TestSignals: a command that is told to stop ends by that signal and leaves nothing behind.
func TestSignals(t *testing.T) {
	s := server.Start(t, server.Options{})
	c := clientOf(t, s)
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		lock := exec.Command(server.Build(t), "--endpoints", s.Endpoint, "lock", "held", "--", "sleep", "60")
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
		endBy(t, lock, sig)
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
	if strings.HasPrefix(c.script, "trap") && status == 128+int(syscall.SIGKILL) && took >= ttl/3+ttl/10 {
		return wrong
	}
	t.Fatalf("after %v with a TTL of %v: %v", took, ttl, wrong)
	return nil
}

// lateAnswer is a proxy that is slow to pass on the answer to the nth write. The channel is closed
// when the server has carried that write out.
func lateAnswer(t *testing.T, s *server.Server, nth int32) (endpoint string, written <-chan struct{}) {
	t.Helper()
	target, err := url.Parse(s.Endpoint)
	if err != nil {
		t.Fatal(err)
	}
	var writes atomic.Int32
	done := make(chan struct{})
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(r *http.Response) error {
		if r.Request.Method != http.MethodGet && writes.Add(1) == nth {
			close(done)
			timing.Hold(200 * time.Millisecond)
		}
		return nil
	}
	front := httptest.NewServer(proxy)
	t.Cleanup(front.Close)
	return front.URL, done
}

// A signal between a write and its answer leaves no key that others would have to wait for.
func TestSignalBeforeTheAnswer(t *testing.T) {
	for name, c := range map[string]struct {
		command, dir string
		write        int32
	}{
		"lock":    {"lock a -- sleep 60", "/_locks/a", 1},
		"elect":   {"elect /office/a me -- sleep 60", "/office", 1},
		"refresh": {"elect --ttl 6 /office/a me -- sleep 60", "/office", 2},
	} {
		t.Run(name, func(t *testing.T) {
			s := server.Start(t, server.Options{})
			endpoint, written := lateAnswer(t, s, c.write)
			cmd := exec.CommandContext(t.Context(), server.Build(t), strings.Fields("--no-sync --endpoints "+endpoint+" "+c.command)...)
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			select {
			case <-written:
			case <-time.After(30 * time.Second):
				t.Error("nothing is written")
			}
			endBy(t, cmd, syscall.SIGTERM)
			if left, err := below(t, clientOf(t, s), c.dir); err != nil || len(left) > 0 {
				t.Errorf("left behind: %v, %v", left, err)
			}
		})
	}
}

// endBy sends a signal to a command, which has to end by it.
func endBy(t *testing.T, cmd *exec.Cmd, sig syscall.Signal) {
	t.Helper()
	if err := cmd.Process.Signal(sig); err != nil {
		t.Fatal(err)
	}
	var exit *exec.ExitError
	if err := cmd.Wait(); !errors.As(err, &exit) || exit.Sys().(syscall.WaitStatus).Signal() != sig {
		t.Errorf("%v: ended with %v", sig, err)
	}
}
