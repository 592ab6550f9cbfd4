package fork

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"pando/internal/host/datadir"
	"pando/internal/host/diskspace"
	"pando/internal/host/durable"
	"pando/internal/host/fsys"
	"pando/internal/v3db"
	"pando/raft/wal"
	"pando/snapshot"
)

const (
	// copyName has the member's last applied index, and the term of the leader that replaced its data.
	copyName = datadir.ReplacedPrefix + "%016x-%016x"
	// keptTerms is for how many terms the first copy stays.
	keptTerms = 3
)

// copies are data directories with the states that snapshots have replaced.
//
// A copy has hard links to the member's snapshot, which never changes, and to its database, which the
// leader's is about to replace by a rename. Only the log is copied: the member goes on writing and
// locking those files, and they may be on another disk.
type copies struct {
	disk            fsys.FS
	dataDir, walDir string
	database        *v3db.Database
	free            func(dirs ...string) int64
	link            func(from, to string) error
	removing        sync.Mutex
}

type kept struct {
	dir         string
	index, term uint64
}

func (c *copies) member(names ...string) string { return datadir.InMember(c.dataDir, names...) }

// staging is the name of a copy that is being written, and trash of one that is being removed.
func (c *copies) staging() string {
	return c.member(datadir.ReplacedPrefix + "next" + datadir.StagingSuffix)
}
func (c *copies) trash() string {
	return c.member(datadir.ReplacedPrefix + "old" + datadir.StagingSuffix)
}

// list returns the copies, oldest first. One that was renamed is not among them.
func (c *copies) list() (all []kept) {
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
func (c *copies) add(index, term uint64) (dir string, err error) {
	for _, k := range c.list() {
		if k.index == index {
			return k.dir, c.disk.SyncDir(c.member())
		}
	}
	defer c.disk.RemoveAll(c.staging())
	if err := c.write(); err != nil {
		return "", err
	}
	dir = c.member(fmt.Sprintf(copyName, index, term))
	if err := durable.Rename(c.disk, c.staging(), dir); err != nil {
		return "", err
	}
	c.prune(dir)
	return dir, nil
}

// write fills the staging directory, durably. Nothing is logged or applied meanwhile.
func (c *copies) write() error {
	snapDir, walDir := datadir.InMember(c.staging(), datadir.Snap), datadir.InMember(c.staging(), datadir.WAL)
	if err := errors.Join(durable.MakeDir(c.disk, snapDir), durable.MakeDir(c.disk, walDir)); err != nil {
		return err
	}
	index, err := c.keepSnapshot(snapDir)
	if err != nil {
		return err
	}
	if err := c.keepDatabase(snapDir); err != nil {
		return err
	}
	segments, err := c.segmentsFrom(index)
	if err != nil {
		return err
	}
	for _, name := range segments {
		if err := durable.Copy(c.disk, name, filepath.Join(walDir, filepath.Base(name))); err != nil {
			return err
		}
	}
	return errors.Join(c.disk.SyncDir(snapDir), c.disk.SyncDir(walDir))
}

// keepSnapshot puts the newest snapshot into dir, and returns its index, or 0 if there is none.
func (c *copies) keepSnapshot(dir string) (uint64, error) {
	names, err := snapshot.Names(c.disk, c.member(datadir.Snap))
	if len(names) == 0 {
		return 0, err
	}
	newest, _ := snapshot.ParseName(names[0])
	from, to := c.member(datadir.Snap, names[0]), filepath.Join(dir, names[0])
	if err := c.link(from, to); err != nil { // not every file system has links
		return newest.Index, durable.Copy(c.disk, from, to)
	}
	return newest.Index, nil
}

func (c *copies) keepDatabase(dir string) error {
	if !c.database.IsOpen() {
		return nil
	}
	to := filepath.Join(dir, datadir.Database)
	if err := c.link(databaseIn(c.dataDir), to); err == nil {
		return nil
	}
	image, err := v3db.NewReader(c.database).Image() // a compaction may still write to the file
	if err != nil {
		return err
	}
	defer image.Close()
	return durable.Create(c.disk, to, 0o600, func(f fsys.File) error {
		_, err := image.WriteTo(f)
		return err
	})
}

func databaseIn(dataDir string) string {
	return datadir.InMember(dataDir, datadir.Snap, datadir.Database)
}

// segmentsFrom returns the log files that a replay from a snapshot reads.
func (c *copies) segmentsFrom(index uint64) (files []string, err error) {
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

// crowded reports whether the disk lacks room for writes and for one more snapshot of both halves of
// the state. A snapshot that is under way already has a part of that room.
func (c *copies) crowded() bool {
	var tree, database, underWay int64
	entries, _ := c.disk.ReadDir(c.member(datadir.Snap))
	for _, e := range entries {
		info, err := e.Info()
		_, isSnapshot := snapshot.ParseName(e.Name())
		switch {
		case err != nil: // it was removed meanwhile
		case isSnapshot: // the newest comes last
			tree = info.Size()
		case e.Name() == datadir.Database:
			database = info.Size()
		case filepath.Ext(e.Name()) != ".broken":
			underWay += info.Size()
		}
	}
	return c.free(c.member()) < diskspace.LeftByCopies+max(0, tree+database-underWay)
}

// prune keeps the newest copy, and the first one of each of the last terms. Later ones of a term have
// only what that term's leader has sent, unless the term was used twice.
func (c *copies) prune(newest string) {
	all, terms := c.list(), 0
	for i, k := range slices.Backward(all) {
		if first := i == 0 || all[i-1].term != k.term; first && terms < keptTerms {
			terms++
		} else if k.dir != newest {
			_ = c.remove(k.dir) // the next copy tries again
		}
	}
}

// removeUnfinished removes what a crash has left. That includes a copy whose database is still the
// member's: nothing was replaced, and the member's writes would spoil it.
func (c *copies) removeUnfinished() {
	_ = c.disk.RemoveAll(c.staging())
	_ = c.disk.RemoveAll(c.trash())
	live, _ := c.disk.Stat(databaseIn(c.dataDir))
	for _, k := range c.list() {
		linked, _ := c.disk.Stat(databaseIn(k.dir))
		if os.SameFile(live, linked) {
			_ = c.remove(k.dir)
		}
	}
}

// remove takes the name away first, so that a crash leaves no part of a copy under it. It goes on if
// the disk is too full even for that.
func (c *copies) remove(dir string) error {
	c.removing.Lock()
	defer c.removing.Unlock()
	_ = durable.Rename(c.disk, dir, c.trash())
	return errors.Join(c.disk.RemoveAll(dir), c.disk.RemoveAll(c.trash()))
}
