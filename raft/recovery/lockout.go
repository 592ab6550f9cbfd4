package recovery

import (
	"errors"
	"io"
	"os"
	"path/filepath"

	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
)

// lockoutName is a directory beside the snapshots. Every etcd 3 tests whether it can write there by
// creating a file of this name, and ends before it has read anything if it cannot. etcd 2.3 does
// the same one level up. etcdctl and all releases of Pando pass over it.
const lockoutName = datadir.Lockout

// lockoutText is for the operator who follows etcd's message to that directory.
const lockoutText = `This directory keeps etcd from starting. Do not remove it.

The log has entries that etcd would replay wrongly, such as transactions,
writes to a shared directory, or the promotion of a member. It would lose v2
writes, or crash.

Start pando on all members, let them catch up, end such writes, and stop pando
with SIGTERM. It then covers those entries with a snapshot and removes this
directory. After transactions that takes pando 1.2 or later.
`

// LockOutEtcd makes etcd 3 refuse the member whose snapshots are in snapDir. Given the directory
// above, it makes etcd 2.3 do so. That is durable when it returns nil.
func LockOutEtcd(f fsys.FS, snapDir string) error {
	dir := filepath.Join(snapDir, lockoutName)
	if err := errors.Join(f.MkdirAll(dir, 0o700), f.SyncDir(snapDir)); err != nil {
		return err
	}
	// The explanation need not be durable, and the lockout holds without it.
	if file, err := f.OpenFile(filepath.Join(dir, "README"), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600); err == nil {
		_, _ = io.WriteString(file, lockoutText)
		_ = file.Close()
	}
	return nil
}

// AdmitEtcd durably undoes LockOutEtcd, if there is anything to undo.
func AdmitEtcd(f fsys.FS, snapDir string) error {
	if !etcdLockedOut(f, snapDir) {
		return nil
	}
	return errors.Join(f.RemoveAll(filepath.Join(snapDir, lockoutName)), f.SyncDir(snapDir))
}

func etcdLockedOut(f fsys.FS, snapDir string) bool {
	info, err := f.Stat(filepath.Join(snapDir, lockoutName))
	return err == nil && info.IsDir()
}
