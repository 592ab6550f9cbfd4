package process

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"pando/config"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// TestLogRotation: a full file is put aside, and the number of old ones is limited.
func TestLogRotation(t *testing.T) {
	dir := t.TempDir()
	cfg, err := config.Parse([]string{"--log-outputs", filepath.Join(dir, "logs", "pando.log"), "--enable-log-rotation",
		"--log-rotation-config-json", `{"maxsize": 1, "maxbackups": 1}`})
	if err != nil {
		t.Fatal(err)
	}
	log, _ := NewLogger(cfg)
	line := strings.Repeat("x", 100_000)
	for range 35 {
		log.Info(line)
	}
	log.Info("last")
	var text []byte
	server.Until(t, "the last line in the file", func() bool { // the logger does not wait for a slow output
		text, _ = os.ReadFile(filepath.Join(dir, "logs", "pando.log"))
		return strings.Contains(string(text), "INFO last")
	})
	if len(text) > 1<<20 {
		t.Errorf("the file has %d bytes", len(text))
	}
	if all, err := os.ReadDir(filepath.Join(dir, "logs")); err != nil || len(all) < 2 {
		t.Errorf("%d files, %v", len(all), err)
	}
}

// TestBlockedOutput: a pipe that nobody reads holds up neither the logger nor the next output. Once
// the pipe is read, every line is either there or counted, in the format of the log.
func TestBlockedOutput(t *testing.T) {
	pipe, file := filepath.Join(t.TempDir(), "pipe"), filepath.Join(t.TempDir(), "file")
	must.Succeed(t, syscall.Mkfifo(pipe, 0o600))
	reader, err := os.OpenFile(pipe, os.O_RDWR, 0)
	must.Succeed(t, err)
	defer reader.Close()
	cfg, err := config.Parse([]string{"--log-outputs", pipe + "," + file, "--log-format=json", "--log-level=error"})
	must.Succeed(t, err)
	log, _ := NewLogger(cfg)
	const lines = 3000
	for range lines - 1 {
		log.Error(strings.Repeat("x", 1000))
	}
	log.Error("last")
	must.Succeed(t, log.Sync())
	server.Until(t, "the last line in the file", func() bool {
		text, _ := os.ReadFile(file)
		return strings.Contains(string(text), `"last"`)
	})

	written, counted := 0, 0
	for decoder, last := json.NewDecoder(reader), false; !last; {
		var line struct {
			Level, Msg string
			Lines      int
		}
		must.Succeed(t, decoder.Decode(&line))
		if line.Level == "error" {
			written++
		}
		counted += line.Lines
		last = line.Msg == "last"
	}
	if counted == 0 || written+counted != lines {
		t.Errorf("of %d lines, %d are written and %d are counted", lines, written, counted)
	}
}

func BenchmarkLogToAFile(b *testing.B) {
	cfg, err := config.Parse([]string{"--log-outputs", filepath.Join(b.TempDir(), "log")})
	if err != nil {
		b.Fatal(err)
	}
	log, _ := NewLogger(cfg)
	for b.Loop() {
		log.Info("a line of an ordinary length, which says what has happened to a member of the cluster")
	}
}
