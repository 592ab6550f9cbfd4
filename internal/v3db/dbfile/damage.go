package dbfile

import (
	"bytes"
	"fmt"
	"runtime"
	"runtime/debug"

	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.uber.org/zap"
)

// EndDamaged ends the process over a database that can no longer be read. bbolt and etcd's packages
// still hold their locks when they find that out, so nothing could be closed or go on.
func EndDamaged(log *zap.Logger, path string, found any) {
	log.Fatal("the database of the v3 API is damaged, and this member cannot go on. "+
		"Start it again: it then checks the file, and is repaired or says what to do",
		zap.String("file", path), zap.String("found", fmt.Sprint(found)))
}

// catchDamage is deferred around each call into bbolt, with the result of catchFaults. bbolt panics over a
// wrong page, and reading its map faults where the file was cut or the disk fails.
func (f *File) catchDamage(caughtBefore bool) {
	debug.SetPanicOnFault(caughtBefore)
	if found := recover(); found != nil {
		f.endDamaged(found)
	}
}

func catchFaults() (before bool) { return debug.SetPanicOnFault(true) }

func isFault(found any) bool {
	_, is := found.(interface{ Addr() uintptr })
	return is
}

func (f *File) endDamaged(found any) {
	if isFault(found) {
		found = "a page is beyond the end of the file, or cannot be read"
	}
	EndDamaged(f.config.Logger, f.config.Path, found)
}

// Guarded calls use, which may read the parts of the map that it gets. Only a fault counts as damage.
func (f *File) Guarded(use func(backend.Backend)) {
	defer debug.SetPanicOnFault(catchFaults())
	defer func() {
		if found := recover(); isFault(found) {
			f.endDamaged(found)
		} else if found != nil {
			panic(found)
		}
	}()
	use(f)
}

// readRange is UnsafeRange under catchDamage. mvcc decodes the values outside of it, so a single one is
// copied. Those of a scan may not fit into memory. They stay parts of the map, and a page of theirs
// that cannot be read faults here first.
func (f *File) readRange(tx backend.UnsafeReader, b backend.Bucket, key, end []byte, limit int64) (keys, values [][]byte) {
	defer f.catchDamage(catchFaults())
	keys, values = tx.UnsafeRange(b, key, end, limit)
	for i, v := range values {
		if end == nil {
			values[i] = bytes.Clone(v)
		} else {
			touch(v)
		}
	}
	return keys, values
}

// touch reads a byte of each page.
func touch(mapped []byte) {
	const smallestPage = 4096
	for at := 0; at < len(mapped); at += smallestPage {
		runtime.KeepAlive(mapped[at] | mapped[len(mapped)-1])
	}
}

// catchingTx is a concurrent read transaction.
type catchingTx struct {
	backend.ReadTx
	f *File
}

// UnsafeRange implements backend.ReadTx, as UnsafeForEach does.
func (t *catchingTx) UnsafeRange(b backend.Bucket, key, end []byte, limit int64) (keys, values [][]byte) {
	return t.f.readRange(t.ReadTx, b, key, end, limit)
}

func (t *catchingTx) UnsafeForEach(b backend.Bucket, visit func(key, value []byte) error) error {
	defer t.f.catchDamage(catchFaults())
	return t.ReadTx.UnsafeForEach(b, visit)
}

// checkBase keeps a commit from mixing its pages with those of a copy that was written over the file.
// With one damaged meta page the file is one commit behind, which the next commit heals.
func (g *generation) checkBase() {
	if last := (*g.ledger.tx).ID() - 1; g.redo.base != last && g.redo.base != last-1 {
		g.file.endDamaged(fmt.Sprintf("the file was overwritten: it has commit %d, not %d", g.redo.base, last))
	}
}
