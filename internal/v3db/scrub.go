package v3db

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync/atomic"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"golang.org/x/sys/unix"

	"pando/internal/host/datadir"
	"pando/internal/v3db/dbfile"
	"pando/internal/wait"
)

// knownDamage is what a start, a scrub or an image has found in the file that is in use.
type knownDamage struct {
	unchecked bool // see Options
	last      atomic.Pointer[finding]
	changed   chan struct{} // capacity 1
}

// finding is about one file. A snapshot from the leader brings another.
type finding struct {
	file *dbfile.File
	err  error // nil while it is sound
}

// Damage returns why the keys in the database must not be served or copied, or nil. Entries are
// still applied to it. Any goroutine may call it, and it never waits.
func (k *knownDamage) Damage() error {
	if f := k.last.Load(); f != nil {
		return f.err
	}
	return nil
}

// DamageChanged gets a signal after Damage has changed. It is for one receiver, and never closed.
func (k *knownDamage) DamageChanged() <-chan struct{} { return k.changed }

// noteOpened begins with another file.
func (k *knownDamage) noteOpened(file *dbfile.File, damage error) {
	if k.unchecked {
		damage = nil
	}
	before := k.Damage()
	if k.last.Store(&finding{file, damage}); before != nil || damage != nil {
		wait.Signal(k.changed)
	}
}

// noteVerified keeps and returns the result of verifying a file.
func (k *knownDamage) noteVerified(file *dbfile.File, err error) error {
	f := k.last.Load()
	if errors.Is(err, datadir.ErrDatabase) && f.file == file && f.err == nil && k.last.CompareAndSwap(f, &finding{file, err}) {
		wait.Signal(k.changed)
	}
	return err
}

var errOutgrown = errors.New("the v3 database grows too fast while it is read")

// Scrub verifies the database as this process sees it, and then compares the disk with that. Reads
// and writes go on. If the first fails, Damage says so from then on. If the second finds
// datadir.ErrDamaged, Rewrite heals it. Any goroutine may call it before Close.
func (d *Database) Scrub(ctx context.Context) error {
	if err := d.Damage(); err != nil || !d.IsOpen() {
		return err
	}
	var file *dbfile.File
	d.withFile(func(backend.Backend) { file = d.current.Load() })
	rest, outgrown := wait.Pace(ctx), d.Outgrown()
	pace := func(bytes int) error {
		if outgrown() {
			return errOutgrown
		}
		return rest(bytes)
	}
	err := file.View(func(tx *bolt.Tx, named *os.File, unopened error) error {
		used, err := verifyPages(d.path, tx, pace)
		if err != nil {
			return err
		}
		if unopened != nil {
			return datadir.Unreadable(unopened)
		}
		return withDamage(d.path, func() error { return compareWithDisk(named, dbfile.Mapped(tx), used, pace) })
	})
	if err == nil {
		d.Commit() // the meta pages change too often to be compared; this writes the one that a start reads
	}
	return d.noteVerified(file, err)
}

// diskChunk is how many bytes are read from the disk at a time. Each page size divides it, or is
// a multiple of it.
const diskChunk = 256 << 10

// compareWithDisk reads the used pages of a file. The kernel keeps mapped pages in memory, however
// bad the disk below them has become.
func compareWithDisk(file *os.File, mapped []byte, used []bool, pace func(int) error) error {
	pageSize := len(mapped) / len(used)
	aligned, err := unix.Mmap(-1, 0, max(diskChunk, pageSize), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return err
	}
	defer unix.Munmap(aligned)
	at := 0
	for pages := range slices.Chunk(used, len(aligned)/pageSize) {
		n, err := file.ReadAt(aligned, int64(at))
		if n < len(pages)*pageSize && err != io.EOF {
			return datadir.Unreadable(err)
		}
		for i, inUse := range pages {
			if end := (i + 1) * pageSize; end > n || inUse && !bytes.Equal(aligned[i*pageSize:end], mapped[at:at+pageSize]) {
				return datadir.Damaged(fmt.Errorf("page %d of %s is not on the disk as it was written", at/pageSize, file.Name()))
			}
			at += pageSize
		}
		if err := pace(n); err != nil {
			return err
		}
	}
	return nil
}

// CheckName returns an error if a sound database is open, and no file has its name.
func (f *liveFile) CheckName() (err error) {
	if f.IsOpen() && f.Damage() == nil {
		_, err = os.Stat(f.path)
	}
	return err
}

// SetDisplaced says whether the file's name may be another server's. No defragmentation takes it then.
func (f *liveFile) SetDisplaced(is bool) { f.displaced.Store(is) }

// Displaced returns what SetDisplaced was last given.
func (f *liveFile) Displaced() bool { return f.displaced.Load() }

// Rewrite durably replaces the file with a copy of what this process sees. The checksums go along.
func (d *Database) Rewrite(ctx context.Context) error { return NewDefragmenter(ctx, d).Defragment(ctx) }
