package ctl_test

import (
	"fmt"
	"os/exec"
	"slices"
	"syscall"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// A supervisor asks again and again, and then kills pando alone.
func TestLockedJobGetsEverySignalAndEndsWithPando(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	asEtcdctl := func(cmd *exec.Cmd) {
		v3 := server.Etcdctl(t, cmd.Args[slices.Index(cmd.Args, "--endpoints"):]...)
		cmd.Path, cmd.Args, cmd.Env = v3.Path, v3.Args, v3.Env
	}
	const script = `trap 'n=$((n+1)); echo yes >signal$n' INT TERM
		echo $PANDO_LOCK_INDEX$ETCD_LOCK_REV >token
		env -i ` + stubbornWorker + ` &
		while kill -0 $!; do sleep 0.05; done`
	for command, changes := range map[string][]func(*exec.Cmd){"lock a": nil, "elect b me": nil, "lock v3": {asEtcdctl}} {
		t.Run(command, func(t *testing.T) {
			j := startJob(t, underCron, s.Endpoint, command+" --ttl 600", script, changes...)
			j.mustAwait("worker")
			if j.read("token") == "" {
				t.Error("the job has no fencing token")
			}
			for i, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGINT, syscall.SIGTERM} {
				must.Succeed(t, j.cmd.Process.Signal(sig))
				j.mustAwait(fmt.Sprint("signal", i+1))
			}
			must.Succeed(t, j.cmd.Process.Kill())
			server.Until(t, "the worker ends", func() bool { return !runs(j.worker()) })
		})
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
