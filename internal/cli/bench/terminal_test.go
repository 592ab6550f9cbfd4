package bench_test

import (
	"bytes"
	"io"
	"os/exec"
	"regexp"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/shell"
)

// TestProgressBar: on a terminal there is a bar while a run lasts, and nothing of it afterwards.
func TestProgressBar(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	master, slave := shell.Terminal(t)
	seen := make(chan []byte)
	go func() { // ends when no process has the terminal open any more
		text, _ := io.ReadAll(master)
		seen <- text
	}()
	var out bytes.Buffer
	cmd := exec.Command(server.Build(t), "bench", "put", "--endpoints", s.Endpoint, "--duration", "1s")
	cmd.Stdout, cmd.Stderr = &out, slave
	err := cmd.Run()
	slave.Close()
	text := <-seen
	if err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	if !regexp.MustCompile(`put, [0-9,]+/s +[0-9]+% \|█+ +\|`).Match(text) {
		t.Errorf("no bar in %q", text)
	}
	if !regexp.MustCompile(`\r +\r$`).Match(text) {
		t.Errorf("something is left of the bar: %q", text)
	}
	if !bytes.Contains(out.Bytes(), []byte("  requests ")) {
		t.Errorf("stdout: %s", &out)
	}
}
