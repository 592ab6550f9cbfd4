package process

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/zap"

	"pando/config"
	"pando/test/harness/must"
)

func TestLogLineHasNoLineBreakAndNoPassword(t *testing.T) {
	for _, format := range []string{"console", "json"} {
		file := filepath.Join(t.TempDir(), "log")
		log, _ := NewLogger(&config.Config{LogFormat: format, LogOutputs: []string{file}})
		log.With(zap.Strings("urls", []string{"http://h:1", "a@b", "http://me:s3cret@h"})).Warn("/a\nFORGED\x1b")
		must.Succeed(t, log.Sync())
		got, err := os.ReadFile(file)
		must.Succeed(t, err)
		for _, want := range []string{`/a\nFORGED\`, `"http://h:1"`, `"a@b"`, `"http://me:xxxxx@h"`} {
			if !strings.Contains(string(got), want) {
				t.Errorf("%s: the log has %q, want %s in it", format, got, want)
			}
		}
	}
}
