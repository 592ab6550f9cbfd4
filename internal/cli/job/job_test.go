package job

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"pando/test/harness/must"
)

// The supervisor in this test spares the job, so each signal that the job gets has been passed on.
// The processes are real, but time is virtual, so a busy machine cannot hide a missing delay.
func TestOnlyTheCallersOwnSignalIsPassedOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cat := exec.Command("cat")
		input, inputErr := cat.StdinPipe()
		output, outputErr := cat.StdoutPipe()
		must.Succeed(t, inputErr, outputErr, cat.Start())
		j := &Job{
			cmd: cat, tree: &tree{}, watchdog: &watchdog{}, witnesses: startWitnesses(),
			signals: make(chan os.Signal, 4), sent: map[os.Signal]bool{},
		}
		witness := j.witnesses.inGroup.pid
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			j.stopRest(time.Minute)
			j.witnesses.end()
		}()
		survives := func() bool {
			time.Sleep(300 * time.Millisecond)
			_, _ = input.Write([]byte("x"))
			_, err := output.Read(make([]byte, 1))
			return err == nil
		}

		j.signals <- syscall.SIGTERM
		time.Sleep(100 * time.Millisecond)
		_ = syscall.Kill(witness, syscall.SIGTERM)
		j.signals <- syscall.SIGTERM
		if !survives() {
			t.Error("a signal that reached the group a moment later was passed on")
		}
		j.signals <- syscall.SIGTERM
		if survives() {
			t.Error("a later signal for the caller alone was not passed on")
		}
		input.Close()
		<-ended
	})
}
