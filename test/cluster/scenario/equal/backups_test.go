//go:build long

package consistency

import (
	"path/filepath"
	"slices"
	"strings"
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
	m.AwaitLog("serves no keys")
	notBackedUp(t, m)
	// A comparison that only one other member has answered ends in a dispute. If that came before
	// the quarantine, the member may have begun the series for differing data.
	quarantined, others := of(m), of(other)
	sound := slices.DeleteFunc(slices.Clone(quarantined), func(file string) bool {
		return strings.Contains(filepath.Base(file), "-differs-")
	})
	other.MustPut("/k", "later")
	backedUp(t, other)
	notBackedUp(t, m)
	if !slices.Equal(before, sound) || !slices.Equal(quarantined, of(m)) {
		t.Errorf("%q became %q, and in quarantine %q", before, quarantined, of(m))
	}
	if slices.Equal(others, of(other)) {
		t.Errorf("the sound member still has %q", others)
	}
}

// notBackedUp waits until a round of backups has failed that began after the call.
func notBackedUp(t *testing.T, m *cluster.Member) {
	t.Helper()
	server.AwaitRound(t, m.Endpoint, "pando_backup_failures_total")
}

// backedUp waits until each member has completed a round of backups that began after the call.
func backedUp(t *testing.T, members ...*cluster.Member) {
	t.Helper()
	for _, m := range members {
		server.AwaitRound(t, m.Endpoint, "pando_backup_last_success_timestamp_seconds")
	}
}
