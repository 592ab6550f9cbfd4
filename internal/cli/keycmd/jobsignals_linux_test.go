package keycmd_test

import (
	"fmt"
	"syscall"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// A supervisor asks again and again, and then kills pando alone.
func TestLockedJobGetsEverySignalAndEndsWithPando(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	const script = `trap 'n=$((n+1)); echo yes >signal$n' INT TERM
		echo $PANDO_LOCK_INDEX >token
		env -i ` + stubbornWorker + ` &
		while kill -0 $!; do sleep 0.05; done`
	for _, command := range []string{"lock a", "elect b me"} {
		t.Run(command, func(t *testing.T) {
			j := startJob(t, underCron, s.Endpoint, command+" --ttl 600", script)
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
