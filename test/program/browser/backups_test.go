//go:build long

package browser

import "testing"

func TestBackupsOnTheOverview(t *testing.T) {
	t.Parallel()
	s, _ := start(t, "--backup-dir", t.TempDir())
	walk(t, "backups.js", s.Endpoint, `\d.* ago on default`)
	s, _ = start(t, "--backup-dir", "/dev/null/backups")
	walk(t, "backups.js", s.Endpoint, "none yet on default", "The backups of default fail")
}
