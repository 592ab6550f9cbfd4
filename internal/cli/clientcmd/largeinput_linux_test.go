package clientcmd_test

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// runCapped runs a shell's line, in which $0 is the binary, with 256 MiB of memory for each process.
func runCapped(t *testing.T, endpoint, line string) (string, error) {
	cmd := exec.CommandContext(server.Context(t), "sh", "-c", "ulimit -d 262144 && "+line, server.Build(t))
	cmd.Env = append(cmd.Environ(), "PANDO_ENDPOINTS="+endpoint)
	said, err := cmd.CombinedOutput()
	return string(said), err
}

func TestEndlessInputIsRefused(t *testing.T) {
	t.Parallel()
	for command, limit := range map[string]string{"set": "12 MiB", "mk --in-order": "12 MiB", "update --v3": "32 MiB"} {
		said, err := runCapped(t, server.FreeAddr(t), `"$0" `+command+" /k </dev/zero")
		if want := "too large for a value: the limit is " + limit; err == nil || !strings.Contains(said, want) {
			t.Errorf("%s ends with %v and %.200q, want %q", command, err, said, want)
		}
	}
}

func TestLargestValueCanBeSet(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--max-body-bytes=32M", "--max-request-bytes=10M"}})
	const size = 10<<20 - 1000
	for _, api := range []string{"--v3=false", "--v3"} {
		line := fmt.Sprintf(`head -c %d /dev/zero | tr '\0' a | "$0" set %s /k >/dev/null`, size, api)
		if said, err := runCapped(t, s.Endpoint, line); err != nil {
			t.Fatalf("%s: %v: %.300s", line, err, said)
		}
		if got := len(strings.TrimSpace(clitest.Run(t, s, "get /k "+api))); got != size {
			t.Errorf("get %s prints %d bytes, want %d", api, got, size)
		}
	}
}
