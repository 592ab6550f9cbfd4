package backup

import (
	"fmt"
	"path/filepath"

	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
	"pando/snapshot"
)

// checkEarlierRestores refuses the default jump for a backup at that index if data that was moved
// aside is half a jump further, as it is after an earlier restore. Clients would get indexes again
// that they have seen. The advice is a round number, so that all members give the same advice.
func (r *Restore) checkEarlierRestores(index uint64) error {
	dataDir, err := filepath.Abs(r.DataDir)
	if err != nil {
		return err
	}
	var reached uint64
	var where string
	for _, dir := range datadir.MovedAside(dataDir) {
		if found := newestIndex(dir); found > reached {
			reached, where = found, dir
		}
	}
	if reached < index+DefaultBump/2 {
		return nil
	}
	jumps := (reached - index + DefaultBump/2) / DefaultBump
	return fmt.Errorf("the data in %s has reached index %d, probably by an earlier restore, and this restore would continue at %d. "+
		"Indexes and fencing tokens could repeat: run `pando restore` with --bump-index %d, on every member",
		where, reached, index+DefaultBump, (jumps+1)*DefaultBump)
}

// newestIndex returns the v2 index in a data directory's newest snapshot that can be read, or 0.
// A restore writes a snapshot, so the log does not have to be replayed.
func newestIndex(dataDir string) uint64 {
	dir := datadir.InMember(dataDir, datadir.Snap)
	names, _ := snapshot.Names(fsys.OS, dir) // damaged old data must not stop a restore
	for _, name := range names {
		if found, err := VerifyFile(filepath.Join(dir, name)); err == nil {
			return found.Index
		}
	}
	return 0
}
