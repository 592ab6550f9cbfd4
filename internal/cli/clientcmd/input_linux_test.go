package clientcmd_test

import (
	"os"
	"os/exec"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/shell"
	"pando/test/harness/timing"
)

func TestTypingDoesNotCountAgainstTheTimeout(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	keyboard, terminal := shell.Terminal(t)
	defer terminal.Close()
	for limit := time.Second / 2; ; limit *= 2 { // a busy machine needs more for the request itself
		cmd := exec.Command(server.Build(t), clitest.At(s.Endpoint, "-u root ls --total-timeout "+limit.String())...)
		cmd.Stdin = terminal
		ls := server.LaunchCommand(t, "ls", cmd)
		ls.AwaitLog(t, "Password: ")
		timing.Hold(limit)
		must.Return(t)(keyboard.WriteString("pw\n"))
		if ls.ExitCode(t) == 0 {
			return
		}
		if limit > server.Patience/4 {
			t.Fatal("no limit is long enough")
		}
	}
}

func TestCtrlCEndsAPrompt(t *testing.T) {
	t.Parallel()
	_, terminal := shell.Terminal(t)
	defer terminal.Close()
	echoes := func() bool {
		state, err := unix.IoctlGetTermios(int(terminal.Fd()), unix.TCGETS)
		must.Succeed(t, err)
		return state.Lflag&unix.ECHO != 0
	}
	cmd := exec.Command(server.Build(t), clitest.At(server.FreeAddr(t), "-u root ls")...)
	cmd.Stdin = terminal
	ls := server.LaunchCommand(t, "ls", cmd)
	server.Until(t, "the password is hidden", func() bool { return !echoes() })
	ls.Signal(os.Interrupt)
	if err := ls.Wait(server.Patience); err == nil || !echoes() {
		t.Errorf("the command ended with %v, and the terminal echoes: %t", err, echoes())
	}
}
