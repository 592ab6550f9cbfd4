//go:build long

package browser

import (
	"testing"

	"pando/test/harness/need"
)

func TestBackupsOnTheOverview(t *testing.T) {
	need.Full(t)
	t.Parallel()
	s, _ := start(t, "--backup-dir", t.TempDir())
	walk(t, "backups.js", s.Endpoint, `\d.* ago on default`)
	s, _ = start(t, "--backup-dir", "/dev/null/backups")
	walk(t, "backups.js", s.Endpoint, "none yet on default", "The backups of default fail")
}
