package recovery

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
	"pando/snapshot"
	"pando/snapshot/boltfile"
)

// copyDatabases fills cfg.Scratch with the member's database, and with one that came with the newest
// snapshot and is not installed yet. The copies are not durable.
func copyDatabases(cfg Config, l layout) error {
	if err := errors.Join(cfg.FS.RemoveAll(cfg.Scratch), makeDirs(cfg.FS, cfg.Scratch)); err != nil {
		return err
	}
	snapshots, err := snapshot.Names(cfg.FS, l.snap)
	if err != nil {
		return err
	}
	files := []string{filepath.Join(l.snap, datadir.Database)}
	if len(snapshots) > 0 {
		newest, _ := snapshot.ParseName(snapshots[0])
		files = append(files, snapshot.DatabaseName(l.snap, newest.Index))
	}
	for _, file := range files {
		if err := copyLive(cfg.FS, file, filepath.Join(cfg.Scratch, filepath.Base(file))); err != nil {
			return err
		}
	}
	return nil
}

// liveAttempts is how many commits may spoil the copy of a database's bytes. After that it is copied
// record by record, which is slower but lets the server commit.
const liveAttempts = 3

// copyLive copies a bbolt file that a server may be writing to, if there is one.
func copyLive(f fsys.FS, from, to string) error {
	in, err := f.OpenFile(from, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer in.Close()
	for range liveAttempts {
		out, err := f.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
		if err != nil {
			return err
		}
		whole, err := copyBetweenCommits(out, in)
		if err = errors.Join(err, out.Close()); whole || err != nil {
			return err
		}
	}
	if err := boltfile.CopyLive(in, to); err != nil {
		return fmt.Errorf("%s, with the keys of the v3 API: %w. Stop the server, or ask it for a backup: pando backup FILE", from, err)
	}
	return nil
}

// copyBetweenCommits copies a bbolt file, and gives up as soon as a transaction commits. A transaction
// writes only to pages that the last committed one does not use, and commits by changing one of the
// first two pages. So a copy is whole if those have not changed while it was made.
func copyBetweenCommits(out io.Writer, in io.ReaderAt) (whole bool, err error) {
	metaPages := 2 * boltfile.PageSize(in)
	before, now := make([]byte, metaPages), make([]byte, metaPages)
	if _, err := in.ReadAt(before, 0); err != nil && err != io.EOF {
		return false, err
	}
	piece := make([]byte, copyBatch)
	for offset := int64(0); ; offset += copyBatch {
		n, err := in.ReadAt(piece, offset)
		if err != nil && err != io.EOF {
			return false, err
		}
		if _, err := in.ReadAt(now, 0); err != nil && err != io.EOF {
			return false, err
		}
		if !bytes.Equal(before, now) {
			return false, nil
		}
		if _, err := out.Write(piece[:n]); err != nil || n < len(piece) {
			return err == nil, err
		}
	}
}
