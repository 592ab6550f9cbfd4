package keycmd_test

import (
	"bufio"
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/shell"
)

func TestDirectoryCannotForgeALineOfExecWatch(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	master, slave := shell.Terminal(t)
	defer slave.Close()
	cmd := exec.CommandContext(server.Context(t), server.Build(t), clitest.At(s.Endpoint, "exec-watch -r /u -- true")...)
	cmd.Stdout, cmd.Stderr = slave, slave
	must.Succeed(t, cmd.Start())
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
	server.AwaitWatchers(t, s.Endpoint, 1)
	server.Do(t, s.Endpoint, "PUT", "/v2/keys/u/a%0AFORGED?dir=true")
	line, err := bufio.NewReader(master).ReadString('\n')
	if want := `Ignored dir /u/a\nFORGED change`; !strings.Contains(line, want) {
		t.Errorf("the terminal's first line is %q (%v), want %q", line, err, want)
	}
}
