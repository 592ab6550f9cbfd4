package server

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"pando/test/harness/keys"
	"pando/test/harness/must"
)

// Patience bounds every wait for something that should come soon: a busy machine takes its time.
const Patience = 60 * time.Second

// PatientClient is the environment that gives the command-line client that patience.
var PatientClient = []string{"PANDO_TIMEOUT=" + Patience.String(), "PANDO_TOTAL_TIMEOUT=" + Patience.String()}

// PatientEtcdctl does the same for etcd's v3 client, which then refuses the flags of these variables.
var PatientEtcdctl = []string{"ETCDCTL_DIAL_TIMEOUT=" + Patience.String(), "ETCDCTL_COMMAND_TIMEOUT=" + Patience.String()}

// PatientFlags do the same for etcd's own v2 client, which has no variables for them.
var PatientFlags = []string{"--timeout", Patience.String(), "--total-timeout", Patience.String()}

// Every client that a test starts inherits PatientClient.
func init() {
	for _, variable := range PatientClient {
		name, value, _ := strings.Cut(variable, "=")
		_ = os.Setenv(name, value) // the name is valid
	}
}

// Context returns a context that ends after Patience, or with the test.
func Context(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	t.Cleanup(cancel)
	return ctx
}

// Eventually is Await with Patience.
func Eventually(t testing.TB, what string, try func() error) {
	t.Helper()
	Await(t, what, Patience, try)
}

// Until waits until a condition holds.
func Until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	Eventually(t, what, func() error {
		if holds() {
			return nil
		}
		return errors.New("not yet")
	})
}

// AwaitReady waits until all of the servers are ready: members of a cluster become so together.
func AwaitReady(t testing.TB, servers ...*Server) {
	t.Helper()
	for _, s := range servers {
		if err := s.Ready(Patience); err != nil {
			t.Fatalf("%v\n%s", err, s.Log())
		}
	}
}

// Do sends one request of the keys API on a connection of its own. It has to be answered, in whatever way.
func Do(t testing.TB, endpoint, method, target string, form ...string) *keys.Answer {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	c := keys.New(endpoint, 1)
	defer c.Close()
	a, err := c.Do(ctx, method, target, keys.Form(form...))
	if err != nil {
		t.Fatalf("%s %s%s: %v", method, endpoint, target, err)
	}
	return a
}

// Put writes a key, which has to succeed.
func Put(t testing.TB, endpoint, key, value string) *keys.Answer {
	t.Helper()
	a := Do(t, endpoint, http.MethodPut, keys.Path(key), "value", value)
	if !a.OK() {
		t.Fatalf("PUT %s at %s: %v", key, endpoint, a)
	}
	return a
}

// AwaitLog waits until the server has written all of the texts.
func (s *Server) AwaitLog(t testing.TB, texts ...string) {
	t.Helper()
	Eventually(t, "the log", func() error {
		for _, text := range texts {
			if !strings.Contains(s.Log(), text) {
				return fmt.Errorf("%q is not in it", text)
			}
		}
		return nil
	})
}

// AwaitStageOfStart waits until a server has reached a random stage of its start. A random delay alone
// would reach only the first stage on a busy machine. The last stage needs a majority of the members.
func (s *Server) AwaitStageOfStart(t testing.TB, random *rand.Rand) {
	t.Helper()
	stages := []string{"starting Pando", "this is member", "is the leader"}
	s.AwaitLog(t, stages[random.IntN(len(stages))])
}

// Exits waits for a process that ends by itself, with that code, and has to have written all of the texts.
func (s *Server) Exits(t testing.TB, code int, texts ...string) {
	t.Helper()
	if got := s.ExitCode(t); got != code {
		t.Errorf("exit code %d instead of %d\n%s", got, code, s.Log())
	}
	s.Said(t, texts...)
}

// Said fails the test unless the server has written all of the texts.
func (s *Server) Said(t testing.TB, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(s.Log(), text) {
			t.Errorf("it does not say %q:\n%s", text, s.Log())
		}
	}
}

// ExitCode waits for a process that ends by itself; -1 is the end by a signal.
func (s *Server) ExitCode(t testing.TB) int {
	t.Helper()
	err := s.Wait(Patience)
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return s.cmd.ProcessState.ExitCode()
}

// Descriptors returns how many files and sockets the process has open.
func (s *Server) Descriptors(t testing.TB) int {
	t.Helper()
	open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", s.PID()))
	must.Succeed(t, err)
	return len(open)
}

// Memory is that of the process in bytes, as it is now (VmRSS of proc(5)) or at its most (VmHWM); 0 if it has ended.
func (s *Server) Memory(kind string) int64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.PID()))
	if err != nil {
		return 0
	}
	_, rest, _ := strings.Cut(string(status), kind+":")
	var kib int64
	if _, err := fmt.Sscan(rest, &kib); err != nil {
		return 0
	}
	return kib << 10
}
