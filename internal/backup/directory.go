package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"

	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
	"pando/internal/member/verdict"
	"pando/raft/recovery"
	"pando/raft/wal"
	"pando/store"
)

// Directory is the data directory of a member, of Pando's or etcd's. A server may be running on it.
type Directory struct {
	DataDir  string
	WALDir   string    // "": within DataDir
	Warnings io.Writer // may be nil
	order    *Order    // if it is a survivor's, writeBackup completes it
}

// Copy does what `etcdctl backup --with-v3` does: the copy has both APIs, belongs to no cluster, and is
// started with --force-new-cluster.
func (d Directory) Copy(to Directory) error {
	if to.WALDir != "" {
		return errors.New("a copy contains its log: omit --backup-wal-dir, and move member/wal afterwards")
	}
	if err := cmp.Or(d.refuseQuarantined(), d.RefuseHalfRestored()); err != nil {
		return err
	}
	md := wal.Metadata{NodeID: rand.Uint64(), ClusterID: rand.Uint64()}
	r := replay{from: d, scratch: filepath.Join(recovery.Staging(to.DataDir), "scratch")}
	err := r.end(recovery.Copy(r.config(), to.DataDir, md))
	if r.machine != nil { // it had the file open, which some file systems do not let Copy remove
		err = errors.Join(err, os.RemoveAll(recovery.Staging(to.DataDir)))
	}
	return err
}

// Members returns the members that the directory names, as far as it can be read. The caller removes scratch.
func (d Directory) Members(scratch string) []store.Member {
	r := replay{from: d, scratch: scratch}
	_, _ = r.load() // lost or damaged data must not stop a recovery
	if r.store == nil {
		return nil
	}
	return r.store.View().Members()
}

// RefuseHalfRestored refuses a directory that etcd's tools have restored from a snapshot with v2 keys or
// passwords, because they keep only v3. Once etcd has served the directory, it may have the only copy of newer keys.
func (d Directory) RefuseHalfRestored() error {
	if !d.neverHadLeader() || !hasEssentialAppendix(datadir.InMember(d.DataDir, datadir.Snap, datadir.Database)) {
		return nil
	}
	return &Refusal{
		Problem: "etcd's tools have restored the data from a snapshot that has v2 keys or passwords too, and have left those out",
		Remedy:  "Restore the snapshot into an empty directory with `pando restore FILE --data-dir DIR`",
	}
}

// Refusal says why a directory cannot be used, and what to do about it.
type Refusal struct{ Problem, Remedy string }

func (r *Refusal) Error() string { return r.Problem + ". " + r.Remedy }

// neverHadLeader reports whether the log can be read, and has committed only what a restore writes, in term 1.
func (d Directory) neverHadLeader() bool {
	last, err := wal.LastCommitted(fsys.OS, cmp.Or(d.WALDir, datadir.InMember(d.DataDir, datadir.WAL)), math.MaxUint64)
	return err == nil && last.Term <= 1
}

func (d Directory) refuseQuarantined() error {
	found, err := verdict.Load(d.DataDir)
	if err == nil && found.Own().Quarantined() {
		err = fmt.Errorf("back up another member: the one in %s %s", d.DataDir, found.Own().Advice())
	}
	return err
}
