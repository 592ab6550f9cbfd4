package backupcmd

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// backupStamp is the layout of the time in a backup's name.
const backupStamp = "pando-20060102T150405Z"

// backupName is the name of a backup in a directory.
type backupName struct {
	taken time.Time
	index uint64 // the etcd index
}

func (n backupName) String() string {
	return fmt.Sprintf("%s-%d.snap", n.taken.UTC().Format(backupStamp), n.index)
}

// parseBackupName accepts only what String writes, so a backup that somebody renamed is left alone.
func parseBackupName(name string) (n backupName, ok bool) {
	stamp, index, _ := strings.Cut(strings.TrimSuffix(name, ".snap"), "Z-")
	n.taken, _ = time.Parse(backupStamp, stamp+"Z")
	n.index, _ = strconv.ParseUint(index, 10, 64)
	return n, n.String() == name
}

// removeOldBackups keeps the file latest, whatever the clock said, and the keep-1 newest beside it.
func removeOldBackups(latest string, keep int) error {
	dir := filepath.Dir(latest)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var others []backupName
	for _, e := range entries {
		if n, ok := parseBackupName(e.Name()); ok && !e.IsDir() && e.Name() != filepath.Base(latest) {
			others = append(others, n)
		}
	}
	slices.SortFunc(others, func(a, b backupName) int {
		return cmp.Or(b.taken.Compare(a.taken), cmp.Compare(b.index, a.index))
	})
	for _, n := range others[min(keep-1, len(others)):] {
		if err := os.Remove(filepath.Join(dir, n.String())); err != nil {
			return err
		}
	}
	return nil
}
