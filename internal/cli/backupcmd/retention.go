package backupcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	backups "pando/internal/backup"
	"pando/internal/cli/console"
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

// surplusBackups returns the backups in dir that one more backup makes surplus: all but the keep-1
// newest, or none if keep is 0. A run calls it before it asks for its own backup, so two runs never
// remove each other's files.
func surplusBackups(dir string, keep int) ([]backupName, error) {
	if keep == 0 {
		return nil, nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var all []backupName
	for _, e := range entries {
		if n, ok := parseBackupName(e.Name()); ok && !e.IsDir() {
			all = append(all, n)
		}
	}
	slices.SortFunc(all, func(a, b backupName) int {
		return cmp.Or(b.taken.Compare(a.taken), cmp.Compare(b.index, a.index))
	})
	return all[min(keep-1, len(all)):], nil
}

// removeOldBackups removes the surplus backups beside the file latest, except those that are ahead
// of it. Removals are not synced, because the next run removes a file that has come back.
func removeOldBackups(con *console.Console, surplus []backupName, latest string, found *backups.Contents) error {
	var better []string
	for _, n := range surplus {
		file := filepath.Join(filepath.Dir(latest), n.String())
		if file == latest {
			continue
		}
		if n.index > found.Index || isAhead(file, found) {
			better = append(better, file)
			continue
		}
		if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if len(better) > 0 {
		con.Warn(fmt.Sprintf("the new backup lacks writes that older backups have, so --keep has spared "+
			"%d of them, up to %s. %s", len(better), better[0], lostDataHint))
	}
	return nil
}

const lostDataHint = "Has the server lost its data, or is it another cluster?"

// checkReplaceable refuses to replace a backup that is ahead of the new one.
func checkReplaceable(file string, found *backups.Contents) error {
	if isAhead(file, found) {
		return fmt.Errorf("%s is not replaced, because it has writes that the new backup lacks. %s "+
			"Give the new backup another name, or move that file away", file, lostDataHint)
	}
	return nil
}

// isAhead reports whether file is a sound backup of a later state than found.
//
// Only v2 writes raise the index, so the position in the log has to count too. A restore takes the log
// back, but makes up for that with a jump of the index. So the sums of both numbers are compared.
func isAhead(file string, found *backups.Contents) bool {
	old, err := backups.VerifyFile(file)
	if err != nil {
		return false
	}
	return old.Index > found.Index || old.Index+old.Meta.Index > found.Index+found.Meta.Index
}

// abandonedAfter is how long an unfinished file must have been unchanged before it counts as left
// behind by a run that was killed.
const abandonedAfter = time.Hour

// removeAbandoned removes the unfinished files in dir that were to get a name which ours accepts.
// It ignores errors, because the backup matters more, and the next run tries again.
func removeAbandoned(dir string, ours func(name string) bool) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		name, unfinished := backups.FinalName(e.Name())
		if !unfinished || !ours(name) {
			continue
		}
		if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > abandonedAfter {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
}
