package v3

import (
	"context"
	"errors"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/host/room"
	"pando/internal/v3db/dbfile"
)

// Defragment makes the file as small as what is in it, beside reads and writes. It is refused while
// a snapshot is being sent.
func (m *maintenanceServer) Defragment(ctx context.Context, _ *pb.DefragmentRequest) (*pb.DefragmentResponse, error) {
	if m.s.db.IsOpen() {
		if err := m.s.defragment(ctx); err != nil {
			return nil, asStatus(err)
		}
	}
	return &pb.DefragmentResponse{}, nil // without a header, as from etcd
}

// defragment waits for its turn as long as ctx lasts. Once it has begun it goes on, as etcd does:
// etcdctl gives up after five seconds.
func (s *Server) defragment(ctx context.Context) error {
	d := s.db
	select {
	case d.defragTurn <- struct{}{}:
		defer func() { <-d.defragTurn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := d.images.awaitClosed(ctx); err != nil {
		return err
	}
	if err := s.roomForCopy(); err != nil {
		return err
	}
	file := d.file.Load()
	before, began := file.Size(), time.Now()
	switch err := file.Defragment(s.life, copyDisk{d}); {
	case errors.Is(err, dbfile.ErrRetired):
		return status.Error(codes.Aborted, "etcdserver: a snapshot from the leader has replaced the database: defragment again")
	case errors.Is(err, context.Canceled):
		return errStopped
	case err != nil:
		return err
	}
	s.log.Info("defragmented the v3 database", zap.Int64("bytes_before", before), zap.Int64("bytes", file.Size()),
		zap.Duration("took", time.Since(began)))
	return nil
}

// copyDisk ends a defragmentation before its copy has taken the room for the copy's own margin.
type copyDisk struct{ d *Database }

// Admit implements dbfile.Disk.
func (c copyDisk) Admit(bytes int64) error {
	if room.Free(c.d.path) < pageFactor*bytes+fewSpare {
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
	return size-inUse > max(inUse, leastWaste) && inUse >= inUseBefore && freeOnDisk >= 2*(inUse+room.Spare+room.LeftByPuts)
}

// defragmentAlone gives free pages back to the disk, until Close. A copy costs less than the writes
// did that have left so many pages free.
func (s *Server) defragmentAlone() {
	select {
	case <-s.db.Opened():
	case <-s.life.Done():
		return
	}
	var before, compacted int64 // at the last look
	for pause, quietLooks := defragLook, 0; ; quietLooks++ {
		select {
		case <-time.After(pause):
		case <-s.life.Done():
			return
		}
		if first := s.kv().FirstRev(); first != compacted || s.db.Size() != before {
			compacted, quietLooks = first, 0
		}
		if quietLooks < settlingLooks && s.db.backend().Size() > leastWaste {
			s.db.withFile(s.db.unsaved.save)
		}
		size, inUse := s.db.backend().Size(), s.db.Size()
		if pause = defragLook; worthDefragmenting(size, inUse, before, room.Free(s.db.path)) {
			if err := s.defragment(s.life); err != nil && err != errImageOpen && s.life.Err() == nil {
				s.log.Warn("cannot defragment the v3 database, will retry", zap.Error(err))
				pause = defragRetry
			}
		}
		before = inUse
	}
}
