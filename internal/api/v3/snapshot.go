package v3

import (
	"cmp"
	"context"
	"crypto/sha256"
	"hash"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/api/grpcserver"
	"pando/internal/network/httpconn"
	"pando/internal/security/access"
	"pando/internal/security/budget"
	"pando/store"
	"pando/tree"
)

// quorumPatience is how long a snapshot waits to learn whether this member is up to date.
const quorumPatience = 2 * time.Second

// tooSlow is the reason that the log gives for disconnecting a slow reader.
const tooSlow = "it reads a snapshot too slowly"

// errOnlyV2Keys refuses a snapshot that its owner would take for a backup.
var errOnlyV2Keys = status.Error(codes.FailedPrecondition, "all keys of this cluster are in the v2 API, "+
	"so a snapshot of the v3 API would have none of them: run `pando backup FILE`, which saves both")

// Snapshot sends the database, and then its SHA-256. Without a quorum it sends what this member
// has: that is when a snapshot is needed most.
func (m *maintenanceServer) Snapshot(_ *pb.SnapshotRequest, stream pb.Maintenance_SnapshotServer) error {
	ctx := stream.Context()
	if err := m.member.AwaitV3(ctx); err != nil {
		return asStatus(err)
	}
	if !m.catchUp(ctx) && ctx.Err() == nil {
		m.warnSeldom("sending a snapshot that no quorum has confirmed: it may lack the latest writes")
	}
	if hasKeys(m.db.Options().Store.View().Root().Child(store.KeysPrefix[1:])) {
		if !m.db.HasKeys() {
			return errOnlyV2Keys
		}
		m.warnSeldom("the keys of the v2 API are not in a snapshot of the v3 API: pando backup FILE saves both")
	}
	image, err := m.reader.Image()
	if err != nil {
		return asStatus(err)
	}
	account := grpcserver.CallOf(ctx).Account()
	to := &blobs{stream: stream, guard: m.options.Guard, account: account, left: image.Size(), sum: sha256.New()}
	stop := account.CutWhen(tooSlow, m.db.Outgrown())
	_, err = image.WriteTo(to)
	stop()
	if err = cmp.Or(err, image.Close()); err != nil {
		return asStatus(err)
	}
	return to.send(to.sum.Sum(nil))
}

// hasKeys reports whether a v2 directory has a key at any depth. Empty directories do not count,
// because `pando lock` leaves one.
func hasKeys(dir *tree.Node) bool {
	for child := range dir.Children() {
		if !child.Dir() || hasKeys(child) {
			return true
		}
	}
	return false
}

// catchUp reports whether all acknowledged writes have been applied here, after a short wait.
func (m *maintenanceServer) catchUp(ctx context.Context) bool {
	if leader, _ := m.member.WatchLeader(); leader == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, quorumPatience)
	defer cancel()
	return m.member.ReadBarrier(ctx) == nil
}

// blobs sends what is written to it, and disconnects a client that does not keep the pace.
type blobs struct {
	stream   pb.Maintenance_SnapshotServer
	guard    *access.Guard
	account  *budget.Account
	schedule httpconn.Pace
	left     int64
	sum      hash.Hash
}

// Write implements io.Writer.
func (b *blobs) Write(p []byte) (int, error) {
	b.left -= int64(len(p))
	b.sum.Write(p)
	return len(p), b.send(p)
}

// send sends one blob, which the caller may reuse afterwards. It disconnects a client that misses the
// blob's deadline, or that stalls while it holds up another request.
func (b *blobs) send(blob []byte) error {
	deadline := b.schedule.Next(len(blob), httpconn.PaceTimeout)
	late := time.AfterFunc(time.Until(deadline), func() { b.account.Cut(tooSlow) })
	defer late.Stop()
	done := b.guard.Writing(access.Snapshot, func() { b.account.Cut(budget.WhyAborted) })
	defer done()
	return b.stream.Send(&pb.SnapshotResponse{RemainingBytes: uint64(max(b.left, 0)), Blob: blob, Version: Version})
}
