package dbfile

import (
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

// guard is deferred around each call into bbolt, with the result of catchFaults. bbolt panics over a
// wrong page, and reading its map faults where the file was cut or the disk fails.
func (f *File) guard(caughtBefore bool) {
	debug.SetPanicOnFault(caughtBefore)
	if found := recover(); found != nil {
		if _, fault := found.(interface{ Addr() uintptr }); fault {
			found = "a page is beyond the end of the file, or cannot be read"
		}
		f.endDamaged(found)
	}
}

func catchFaults() (before bool) { return debug.SetPanicOnFault(true) }

func (f *File) endDamaged(found any) { EndDamaged(f.config.Logger, f.config.Path, found) }

// readRange is UnsafeRange under the guard. The values are parts of the map. It reads the end of each,
// so that one which was cut off faults here and not in the caller.
func (f *File) readRange(tx backend.UnsafeReader, b backend.Bucket, key, end []byte, limit int64) (keys, values [][]byte) {
	defer f.guard(catchFaults())
	keys, values = tx.UnsafeRange(b, key, end, limit)
	for _, v := range values {
		if len(v) > 0 {
			runtime.KeepAlive(v[len(v)-1])
		}
	}
	return keys, values
}

// guardedTx is a concurrent read transaction.
type guardedTx struct {
	backend.ReadTx
	f *File
}

// UnsafeRange implements backend.ReadTx, as UnsafeForEach does.
func (t *guardedTx) UnsafeRange(b backend.Bucket, key, end []byte, limit int64) (keys, values [][]byte) {
	return t.f.readRange(t.ReadTx, b, key, end, limit)
}

func (t *guardedTx) UnsafeForEach(b backend.Bucket, visit func(key, value []byte) error) error {
	defer t.f.guard(catchFaults())
	return t.ReadTx.UnsafeForEach(b, visit)
}

// checkBase keeps a commit from mixing its pages with those of a copy that was written over the file.
// With one damaged meta page the file is one commit behind, which the next commit heals.
func (g *generation) checkBase() {
	if last := (*g.ledger.tx).ID() - 1; g.redo.base != last && g.redo.base != last-1 {
		g.file.endDamaged(fmt.Sprintf("the file was overwritten: it has commit %d, not %d", g.redo.base, last))
	}
}
