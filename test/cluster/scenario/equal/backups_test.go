//go:build long

package equal

import (
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
)

// Three members share a directory. Comparisons make no backups, and a quarantined member keeps its
// last one while the others go on.
func TestBackupsOfAQuarantinedMember(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, members := withKeys(t, cluster.Options{Size: 3, Args: []string{
		often, "--backup-dir=" + dir, "--backup-every=50ms", "--backup-keep=1",
	}})
	of := func(m *cluster.Member) []string {
		files, _ := filepath.Glob(filepath.Join(dir, "pando-*Z-"+m.Name+"-*")) // the pattern is valid
		return files
	}
	m, other := members[0], members[1]
	backedUp(t, members...)
	before := of(m)
	agree(t, members...)
	backedUp(t, m)
	if len(before) != 1 || !slices.Equal(before, of(m)) {
		t.Fatalf("while idle, %q became %q", before, of(m))
	}
	alter(t, m, good, bad)
	m.AwaitLog("CORRUPT")
	failures := map[string]bool{}
	server.Until(t, "a backup of the quarantined member has failed", func() bool {
		if r, err := m.Request(cluster.Patience, "GET", "/metrics", ""); err == nil {
			failures[string(backupFailures.Find(r.Body))] = true
		}
		return len(failures) > 2
	})
	others := of(other)
	other.MustPut("/k", "later")
	backedUp(t, other)
	if !slices.Equal(before, of(m)) || slices.Equal(others, of(other)) {
		t.Errorf("%q became %q, and %q became %q", before, of(m), others, of(other))
	}
}

// backedUp waits until each member has completed a round of backups that began after the call.
func backedUp(t *testing.T, members ...*cluster.Member) {
	t.Helper()
	for _, m := range members {
		times := map[string]bool{}
		server.Until(t, m.Name+" is backed up", func() bool {
			if r, err := m.Request(cluster.Patience, "GET", "/metrics", ""); err == nil {
				times[string(backedUpAt.Find(r.Body))] = true
			}
			return len(times) > 2
		})
	}
}

var (
	backedUpAt     = regexp.MustCompile(`\npando_backup_last_success_timestamp_seconds .*`)
	backupFailures = regexp.MustCompile(`\npando_backup_failures_total .*`)
)
