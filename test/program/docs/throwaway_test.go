package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestThrowAwayServers(t *testing.T) {
	for language, program := range map[string]string{"bash": "bash", "python": "python3"} {
		t.Run(language, func(t *testing.T) {
			need.Test(t, need.Program(program))
			bin, scratch := t.TempDir(), t.TempDir()
			must.Succeed(t, os.Symlink(server.Build(t), filepath.Join(bin, "pando")))
			cmd := exec.CommandContext(server.Context(t), program, "-c", manual.Block(t, "test-server-"+language))
			cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "TMPDIR="+scratch)
			if out := must.Output(t, cmd); !strings.Contains(out, "world") {
				t.Errorf("it prints %q", out)
			}
			if left, _ := os.ReadDir(scratch); len(left) > 0 {
				t.Errorf("it leaves %v", left)
			}
		})
	}
}

// The tests of package server run that example.
func TestThrowAwayServerInGo(t *testing.T) {
	example := strings.ReplaceAll(readPage(t, "server/example_test.go"), "\n\t", "\n")
	if !strings.Contains(example, manual.Block(t, "test-server-go")) {
		t.Error("the page differs from server/example_test.go")
	}
}
