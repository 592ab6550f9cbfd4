package backupcmd

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	"pando/client"
	backups "pando/internal/backup"
	"pando/internal/backup/offsite"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
)

// standardOutput is the destination of a backup that goes into a pipe.
const standardOutput = "-"

// destination is where `backup` writes: a file, a directory or standard output.
type destination struct {
	path  string
	isDir bool
}

// parseDestination refuses a destination that would not do what the command line asks for.
func parseDestination(word string, keep int) (destination, error) {
	if offsite.IsURL(word) {
		return destination{}, exit.Usage("Error:  the destination is a URL, but backup writes only to " +
			"a file, a directory or standard output. For a bucket, give the servers --backup-url")
	}
	d := destination{path: word, isDir: strings.HasSuffix(word, "/")}
	if info, err := os.Stat(word); err == nil && word != standardOutput {
		d.isDir = info.IsDir()
	}
	if keep > 0 && !d.isDir {
		return d, exit.Usage("Error:  --keep needs a directory, and " + word + " is not one. " +
			"A destination that ends with / is created as a directory")
	}
	return d, nil
}

// save writes a backup durably, and returns the name of its file.
func (d destination) save(con *console.Console, snap *client.Snapshot) (string, *backups.Contents, error) {
	if !d.isDir {
		removeAbandoned(filepath.Dir(d.path), func(name string) bool { return name == filepath.Base(d.path) })
		found, err := backupToFile(con, snap, d.path, checkReplaceable)
		return d.path, found, err
	}
	if err := backups.MakeDirDurably(d.path); err != nil {
		return "", nil, err
	}
	removeAbandoned(d.path, func(name string) bool {
		_, ours := parseBackupName(name)
		return ours
	})
	// Only a run in the same second can have taken this name, so the file may be replaced.
	file := filepath.Join(d.path, backupName{time.Now(), snap.Index}.String())
	found, err := backupToFile(con, snap, file, func(string, *backups.Contents) error { return nil })
	return file, found, err
}
