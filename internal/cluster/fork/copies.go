package fork

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"pando/fsys"
	"pando/internal/host/datadir"
	"pando/internal/host/durable"
	"pando/internal/host/room"
	"pando/internal/host/wait"
	"pando/internal/v3db"
	"pando/raft/wal"
	"pando/snapshot"
)

const (
	// copyName has the member's last applied index, and the term of the leader that replaced its data.
	copyName = datadir.ReplacedPrefix + "%016x-%016x"
	// keptTerms is for how many terms the first copy stays.
	keptTerms = 3
	// A copy that is younger than protectedFor is not removed to make room for another.
	protectedFor = 7 * 24 * time.Hour
)

// copies are data directories with the states that snapshots have replaced. They share no file with
// the member: it goes on writing to its log and its database if the snapshot does not arrive.
type copies struct {
	disk            fsys.FS
	dataDir, walDir string
	database        *v3db.Database
	free            func(dirs ...string) int64
}

type kept struct {
	dir         string
	index, term uint64
}

func (c copies) member(names ...string) string { return datadir.InMember(c.dataDir, names...) }

func (c copies) staging() string {
	return c.member(datadir.ReplacedPrefix + "next" + datadir.StagingSuffix)
}

// list returns the copies, oldest first. One that was renamed is not among them.
func (c copies) list() (all []kept) {
	entries, _ := c.disk.ReadDir(c.member()) // then no copy can be written either
	for _, e := range entries {
		k := kept{dir: c.member(e.Name())}
		if _, err := fmt.Sscanf(e.Name(), copyName, &k.index, &k.term); err == nil && e.Name() == fmt.Sprintf(copyName, k.index, k.term) {
			all = append(all, k)
		}
	}
	return all
}

// add copies the member's state, unless an earlier attempt has. The copy is durable when add returns nil.
func (c copies) add(ctx context.Context, index, term uint64) (dir string, err error) {
	for _, k := range c.list() {
		if k.index == index {
			return k.dir, c.disk.SyncDir(c.member())
		}
	}
	defer c.disk.RemoveAll(c.staging())
	if err := c.write(ctx); err != nil {
		return "", err
	}
	dir = c.member(fmt.Sprintf(copyName, index, term))
	if err := durable.Rename(c.disk, c.staging(), dir); err != nil {
		return "", err
	}
	c.prune(dir)
	return dir, nil
}

// write takes the snapshot, the database and the log in this order, so each reaches as far as the one before.
func (c copies) write(ctx context.Context) error {
	snapshots, err := snapshot.Names(c.disk, c.member(datadir.Snap))
	if err != nil {
		return err
	}
	var newest snapshot.Meta
	if len(snapshots) > 0 {
		newest, _ = snapshot.ParseName(snapshots[0])
		snapshots = []string{c.member(datadir.Snap, snapshots[0])}
	}
	segments, err := c.segmentsFrom(newest.Index)
	if err != nil {
		return err
	}
	if err := c.makeRoom(sizeOf(snapshots...) + sizeOf(segments...) + sizeOf(c.member(datadir.Snap, datadir.Database))); err != nil {
		return err
	}
	snapDir := datadir.InMember(c.staging(), datadir.Snap)
	if err := c.copyFiles(ctx, snapshots, snapDir); err != nil {
		return err
	}
	if err := c.copyDatabase(ctx, snapDir); err != nil {
		return err
	}
	if segments, err = c.segmentsFrom(newest.Index); err != nil { // another one may have begun
		return err
	}
	return c.copyFiles(ctx, segments, datadir.InMember(c.staging(), datadir.WAL))
}

// segmentsFrom returns the log files that a replay from a snapshot reads.
func (c copies) segmentsFrom(index uint64) (files []string, err error) {
	entries, err := c.disk.ReadDir(c.walDir)
	for _, e := range entries {
		if _, first, ok := wal.ParseName(e.Name()); ok {
			if first <= index {
				files = nil
			}
			files = append(files, filepath.Join(c.walDir, e.Name()))
		}
	}
	return files, err
}

func (c copies) copyFiles(ctx context.Context, files []string, dir string) error {
	if err := durable.MakeDir(c.disk, dir); err != nil {
		return err
	}
	for _, name := range files {
		in, err := c.disk.OpenFile(name, os.O_RDONLY, 0)
		if err != nil {
			return err
		}
		err = c.create(ctx, filepath.Join(dir, filepath.Base(name)), bufio.NewReaderSize(in, 1<<20))
		if err = errors.Join(err, in.Close()); err != nil {
			return err
		}
	}
	return nil
}

func (c copies) copyDatabase(ctx context.Context, dir string) error {
	if !c.database.IsOpen() {
		return nil
	}
	image, err := v3db.NewReader(c.database).Image()
	if err != nil {
		return err
	}
	defer image.Close()
	return c.create(ctx, filepath.Join(dir, datadir.Database), image)
}

// create writes a file, which is durable when it returns nil.
func (c copies) create(ctx context.Context, name string, content io.WriterTo) error {
	return durable.Replace(c.disk, name, name+datadir.StagingSuffix, 0o600, func(f fsys.File) error {
		_, err := wait.Stoppable{Content: content, Stop: ctx.Done(), Err: context.Canceled}.WriteTo(f)
		return err
	})
}

// sizeOf is the size of some files, or of all below some directories.
func sizeOf(names ...string) (bytes int64) {
	for _, name := range names {
		_ = filepath.Walk(name, func(_ string, info fs.FileInfo, err error) error {
			if err == nil && !info.IsDir() {
				bytes += info.Size()
			}
			return nil
		})
	}
	return bytes
}

// makeRoom fails, and removes nothing, unless a new copy and a snapshot of the same size can fit.
// It removes old copies while all copies take more than they leave free.
func (c copies) makeRoom(size int64) error {
	all := c.list()
	lacking, taken := 2*size+room.LeftByCopies-c.free(c.member()), size
	for _, k := range all {
		taken += sizeOf(k.dir)
	}
	var old []string
	for _, k := range all {
		if info, err := c.disk.Stat(k.dir); lacking+taken > 0 && err == nil && time.Since(info.ModTime()) > protectedFor {
			freed := sizeOf(k.dir)
			old, lacking, taken = append(old, k.dir), lacking-freed, taken-freed
		}
	}
	if lacking > 0 {
		return fmt.Errorf("the disk lacks %d MiB for a copy", lacking>>20+1)
	}
	for _, dir := range old {
		if err := c.remove(dir); err != nil {
			return err
		}
	}
	return nil
}

// prune keeps the newest copy, and the first one of each of the last terms. Later ones of a term have
// only what that term's leader has sent, unless the term was used twice.
func (c copies) prune(newest string) {
	all, terms := c.list(), 0
	for i, k := range slices.Backward(all) {
		if first := i == 0 || all[i-1].term != k.term; first && terms < keptTerms {
			terms++
		} else if k.dir != newest {
			_ = c.remove(k.dir) // the next copy tries again
		}
	}
}

// remove takes the name away first, so that a crash leaves no part of a copy under it.
func (c copies) remove(dir string) error {
	return errors.Join(durable.Rename(c.disk, dir, c.staging()), c.disk.RemoveAll(c.staging()))
}
