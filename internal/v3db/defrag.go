package v3db

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/host/datadir"
	"pando/internal/host/diskspace"
	"pando/internal/v3db/dbfile"
	"pando/internal/wait"
)

// Defragmenter gives the free pages of a database back to the disk.
type Defragmenter struct {
	db   *Database
	life context.Context // ends a copy that has begun
	turn chan struct{}   // holds a token during a defragmentation
}

// NewDefragmenter returns the only one of a database. It works until life ends.
func NewDefragmenter(life context.Context, d *Database) *Defragmenter {
	return &Defragmenter{d, life, make(chan struct{}, 1)}
}

// Defragment waits for its turn as long as ctx lasts. Once it has begun it goes on, as etcd does:
// etcdctl gives up after five seconds.
func (f *Defragmenter) Defragment(ctx context.Context) error {
	d := f.db
	if !wait.Send(ctx, f.turn, struct{}{}) {
		return ctx.Err()
	}
	defer func() { <-f.turn }()
	if err := cmp.Or(d.Damage(), d.awaitNoImage(ctx)); err != nil {
		return err
	}
	if free, need := diskspace.Free(filepath.Dir(d.path)), d.Size()+diskspace.LeftByPuts; free < need {
		return status.Errorf(codes.ResourceExhausted,
			"etcdserver: a defragmentation needs %d MiB on the disk of %s, where %d are free", need>>20, d.path, free>>20)
	}
	file := d.current.Load()
	before, began := file.Size(), time.Now()
	switch err := file.Defragment(f.life, copyDisk{d}); {
	case errors.Is(err, dbfile.ErrRetired):
		return status.Error(codes.Aborted, "etcdserver: a snapshot from the leader has replaced the database: defragment again")
	case errors.Is(err, context.Canceled):
		return rpctypes.ErrGRPCStopped
	case err != nil:
		return err
	}
	f.db.options.Logger.Info("defragmented the v3 database", zap.Int64("bytes_before", before), zap.Int64("bytes", file.Size()),
		zap.Duration("took", time.Since(began)))
	return nil
}

// copyDisk ends a defragmentation before its copy has taken the room for the copy's own margin.
type copyDisk struct{ d *Database }

// CheckRoom implements dbfile.Disk.
func (c copyDisk) CheckRoom(bytes int64) error {
	if c.d.Displaced() {
		return datadir.ErrDisplaced
	}
	if diskspace.Free(filepath.Dir(c.d.path)) < pageFactor*bytes+fewSpare {
		return status.Errorf(codes.ResourceExhausted, "etcdserver: the disk has no more room for the copy of %s", c.d.path)
	}
	return nil
}

// Replaced implements dbfile.Disk.
func (c copyDisk) Replaced() {
	c.d.margin.Replaced()
	c.d.margin.Look(c.d.backend().Size(), 0)
}

const (
	// defragLook is how often the file's size is looked at, and defragRetry the pause after a failure.
	defragLook  = 5 * time.Second
	defragRetry = 10 * time.Minute
	// Pages count as free only after further commits. So the file is made to commit until it has not
	// changed for settlingLooks.
	settlingLooks = 3
	// leastWaste is how many free bytes are never worth a defragmentation.
	leastWaste = 32 << 20
)

// worthDefragmenting reports whether most of a file is free, no compaction is still freeing more,
// and the disk has room for the copy twice over. inUseBefore is from the last look.
func worthDefragmenting(size, inUse, inUseBefore, freeOnDisk int64) bool {
	return size-inUse > max(inUse, leastWaste) && inUse >= inUseBefore && freeOnDisk >= 2*(inUse+diskspace.Spare+diskspace.LeftByPuts)
}

// Run defragments whenever that is worth it. A copy costs less than the writes
// did that have left so many pages free.
func (f *Defragmenter) Run() {
	if !wait.For(f.life, f.db.Opened()) {
		return
	}
	var before, compacted int64 // at the last look
	for pause, quietLooks := defragLook, 0; wait.Sleep(f.life, pause); quietLooks++ {
		if first := f.db.kv.FirstRev(); first != compacted || f.db.Size() != before {
			compacted, quietLooks = first, 0
		}
		if quietLooks < settlingLooks && f.db.backend().Size() > leastWaste {
			f.db.withFile(f.db.unsaved.save)
		}
		size, inUse := f.db.backend().Size(), f.db.Size()
		if pause = defragLook; worthDefragmenting(size, inUse, before, diskspace.Free(f.db.path)) {
			if err := f.Defragment(f.life); err != nil && err != errImageOpen && f.life.Err() == nil {
				f.db.options.Logger.Warn("cannot defragment the v3 database, will retry", zap.Error(err))
				pause = defragRetry
			}
		}
		before = inUse
	}
}
