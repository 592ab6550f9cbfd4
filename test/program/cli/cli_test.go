// Package cli holds sessions in which a user starts the binary, and what it answers to wrong flags.
//
// It also tests the completion of hostile key names in an interactive bash.
package cli

import (
	"bufio"
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/server"
	"pando/test/harness/shell"
)

func TestSessions(t *testing.T) { shell.Run(t, []string{"pando", "etcd"}, nil) }

func TestShortFlagOfTheVersion(t *testing.T) {
	screen, terminal := shell.Terminal(t)
	defer terminal.Close()
	for _, onTerminal := range []bool{true, false} {
		cmd := exec.Command(server.Build(t), "-v")
		cmd.Env = []string{"ETCD_HEARTBEAT_INTERVAL=abc"} // which keeps a server from starting
		if onTerminal {
			cmd.Stdout = terminal
		}
		if err := cmd.Run(); (err == nil) != onTerminal {
			t.Fatalf("on a terminal: %t: %v", onTerminal, err)
		}
	}
	if line, err := bufio.NewReader(screen).ReadString('\n'); !strings.HasPrefix(line, "Pando ") {
		t.Errorf("%q, %v", line, err)
	}
}
