package v3

import (
	"cmp"
	"context"
	"crypto/sha256"
	"hash"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/internal/guard/rpcmeter"
)

const (
	// quorumPatience is how long a snapshot waits to learn whether this member is up to date.
	quorumPatience = 2 * time.Second
	// blobPatience is how long a client may take for each piece of a snapshot.
	blobPatience = 30 * time.Second
)

// Snapshot sends the database, and then its SHA-256. Without a quorum it sends what this member
// has: that is when a snapshot is needed most.
func (m *maintenanceServer) Snapshot(_ *pb.SnapshotRequest, stream pb.Maintenance_SnapshotServer) error {
	ctx := stream.Context()
	if err := m.member.AwaitV3(ctx); err != nil {
		return asStatus(err)
	}
	if !m.catchUp(ctx) && ctx.Err() == nil {
		m.log.Warn("sending a snapshot that no quorum has confirmed: it may lack the latest writes")
	}
	if m.options.Store.View().KeySpace().Nodes > 0 {
		m.log.Warn("the keys of the v2 API are not in a snapshot of the v3 API: pando backup FILE saves both")
	}
	image, err := m.reader.Image()
	if err != nil {
		return asStatus(err)
	}
	to := &blobs{stream: stream, sum: sha256.New()}
	to.left.Store(image.Size())
	stalled, outgrown := to.stalled(), m.db.Outgrown()
	stop := rpcmeter.CallOf(ctx).Account().CutWhen("it reads a snapshot too slowly",
		func() bool { return stalled() || outgrown() })
	_, err = image.WriteTo(to)
	stop()
	if err = cmp.Or(err, image.Close()); err != nil {
		return asStatus(err)
	}
	return stream.Send(&pb.SnapshotResponse{Blob: to.sum.Sum(nil), Version: Version})
}

// catchUp reports whether all acknowledged writes have been applied here, after a short wait.
func (m *maintenanceServer) catchUp(ctx context.Context) bool {
	if leader, _ := m.member.LeaderV3(); leader == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, quorumPatience)
	defer cancel()
	return m.member.BarrierV3(ctx) == nil
}

// blobs sends what is written to it.
type blobs struct {
	stream pb.Maintenance_SnapshotServer
	left   atomic.Int64
	sum    hash.Hash
}

// Write implements io.Writer. Send has encoded p when it returns.
func (b *blobs) Write(p []byte) (int, error) {
	left := b.left.Add(-int64(len(p)))
	b.sum.Write(p)
	err := b.stream.Send(&pb.SnapshotResponse{RemainingBytes: uint64(max(left, 0)), Blob: p, Version: Version})
	return len(p), err
}

// stalled returns a function to poll, which reports whether the client has stopped reading.
func (b *blobs) stalled() func() bool {
	left, since := b.left.Load(), time.Now()
	return func() bool {
		if now := b.left.Load(); now != left {
			left, since = now, time.Now()
		}
		return time.Since(since) > blobPatience
	}
}
