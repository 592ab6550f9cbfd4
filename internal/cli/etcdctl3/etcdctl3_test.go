package etcdctl3_test

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
	"pando/test/harness/shell"
	"pando/test/harness/timing"
)

func TestSessions(t *testing.T) {
	shell.Run(t, []string{"pando", "etcdctl"}, func(set func(name, value string)) {
		s := server.Start(t, server.Options{Client: server.FreeAddr(t)})
		set("PANDO_ENDPOINTS", s.Endpoint)
		set("ETCDCTL_ENDPOINTS", s.Endpoint)
		set("NOBODY", server.FreeAddr(t)) // refuses connections
	})
}

func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", cmd.Args, err)
	}
	return string(out)
}

// TestSignals: nothing of the server or the v2 client stands between a signal and etcd's client.
func TestSignals(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	c := content.Connect(t, s.Endpoint)
	if _, err := c.Put(t.Context(), "k", "v"); err != nil {
		t.Fatal(err)
	}
	interrupt := func(signal syscall.Signal, args ...string) string {
		cmd := server.Etcdctl(t, append(args, "--endpoints", s.Endpoint)...)
		out, err := cmd.StdoutPipe()
		if err != nil || cmd.Start() != nil || !bufio.NewScanner(out).Scan() {
			t.Fatalf("%s has printed nothing: %v", args, err)
		}
		_ = cmd.Process.Signal(signal)
		_ = cmd.Wait()
		return cmd.ProcessState.String()
	}
	if end := interrupt(syscall.SIGTERM, "watch", "k", "--rev", "1"); end != "signal: terminated" {
		t.Errorf("watch: %s", end)
	}
	if end := interrupt(syscall.SIGTERM, "lock", "l", "--ttl", "600"); end != "exit status 0" {
		t.Errorf("lock: %s", end)
	}
	if held, err := c.Get(t.Context(), "l/", clientv3.WithPrefix()); err != nil || held.Count > 0 {
		t.Errorf("the lock was not released: %v, %v", held, err)
	}
}

// As with etcd, SIGTERM leaves a script alone, and the lock lasts until the script has finished.
func TestLockLastsAsLongAsItsScript(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	c := content.Connect(t, s.Endpoint)
	holders := func() int64 {
		held, err := c.Get(t.Context(), "l/", clientv3.WithPrefix())
		must.Succeed(t, err)
		return held.Count
	}
	finish := filepath.Join(t.TempDir(), "finish")
	const script = `(trap "" TERM; echo started; while [ -d "${0%/*}" -a ! -e "$0" ]; do sleep 0.05; done); true`
	cmd := server.Etcdctl(t, "--endpoints", s.Endpoint, "lock", "l", "--ttl", "600", "--", "sh", "-c", script, finish)
	out, err := cmd.StdoutPipe()
	must.Succeed(t, err, cmd.Start())
	must.Return(t)(bufio.NewReader(out).ReadString('\n'))
	must.Succeed(t, cmd.Process.Signal(syscall.SIGTERM))
	timing.Hold(time.Second)
	if holders() != 1 {
		t.Error("the lock is free while the script's program runs")
	}
	must.Succeed(t, os.WriteFile(finish, nil, 0o600), cmd.Wait())
	if holders() != 0 {
		t.Error("the lock was not released")
	}
}

// TestStatusIsEtcds: `snapshot status` prints what etcdctl 3.4 does, in each format.
func TestStatusIsEtcds(t *testing.T) {
	need.Test(t, need.Program("etcdctl"))
	t.Parallel()
	at, file := "--endpoints="+server.Start(t, server.Options{}).Endpoint, filepath.Join(t.TempDir(), "f")
	output(t, server.Etcdctl(t, at, "put", "k", "v"))
	output(t, server.Etcdctl(t, at, "snapshot", "save", file))
	for _, format := range []string{"simple", "json", "table", "fields"} {
		args := []string{"snapshot", "status", file, "-w", format}
		theirs := exec.Command("etcdctl", args...)
		theirs.Env = []string{"ETCDCTL_API=3"}
		if got, want := output(t, server.Etcdctl(t, args...)), output(t, theirs); got != want {
			t.Errorf("got\n%swant\n%s", got, want)
		}
	}
}
