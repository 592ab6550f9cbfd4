package v3

import (
	"errors"
	"path/filepath"
	"slices"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/lease"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"pando/internal/v3db"
	"pando/store"
	"pando/store/share"
)

// opened is a database that the entry at index 5 has opened.
func opened(t *testing.T, path string, last uint64) *v3db.Database {
	t.Helper()
	d := v3db.New(path, share.New(store.New(store.Options{})), v3db.Options{Logger: zap.NewNop()})
	t.Cleanup(func() { d.Close() })
	if err := errors.Join(d.Begin(0, last, false), d.Open(5, 1)); err != nil {
		t.Fatal(err)
	}
	return d
}

func applyAt(t *testing.T, d *v3db.Database, index uint64, r *pb.InternalRaftRequest) {
	t.Helper()
	data, err := proto.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := d.Apply(index, 1, data, false); err != nil {
		t.Fatal(err)
	}
}

func checkpointsOf(all ...*pb.LeaseCheckpoint) *pb.InternalRaftRequest {
	return &pb.InternalRaftRequest{LeaseCheckpoint: &pb.LeaseCheckpointRequest{Checkpoints: all}}
}

// withCheckpoint has two leases of 1000 s, as a leader finds them after a restart. Lease 1 has 500 s left.
func withCheckpoint(t *testing.T) *v3db.Database {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db")
	d := opened(t, path, 4)
	applyAt(t, d, 6, &pb.InternalRaftRequest{LeaseGrant: &pb.LeaseGrantRequest{ID: 1, TTL: 1000}})
	applyAt(t, d, 7, &pb.InternalRaftRequest{LeaseGrant: &pb.LeaseGrantRequest{ID: 2, TTL: 1000}})
	applyAt(t, d, 8, checkpointsOf(&pb.LeaseCheckpoint{ID: 1, Remaining_TTL: 500}))
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	d = opened(t, path, 9)
	d.Lessor().Promote(0)
	return d
}

func TestRenewalWaitsForItsCheckpointToBeCleared(t *testing.T) {
	d := withCheckpoint(t)
	if left := d.Lessor().Lookup(1).Remaining(); left > 500*time.Second {
		t.Errorf("after the restart it has %v", left)
	}
	c := newCheckpoints(d.Lessor().Checkpointed())
	if _, err := c.renew(d.Lessor(), 2); err != nil {
		t.Errorf("without a checkpoint: %v", err)
	}
	if _, err := c.renew(d.Lessor(), 1); !errors.Is(err, lease.ErrNotPrimary) {
		t.Errorf("with a checkpoint: %v", err)
	}
	clearing := c.awaited()
	applyAt(t, d, 9, checkpointsOf(clearing...))
	c.cleared(clearing)
	_, err := c.renew(d.Lessor(), 1)
	if left := d.Lessor().Lookup(1).Remaining(); err != nil || left <= 500*time.Second || len(d.Lessor().Checkpointed()) > 0 {
		t.Errorf("it has %v, %v; checkpoints of %v", left, err, d.Lessor().Checkpointed())
	}
}

// A checkpoint that is still on its way to the log would undo a renewal.
func TestRenewalWaitsForACheckpointUnderWay(t *testing.T) {
	d := withCheckpoint(t)
	c := newCheckpoints(nil)
	if due := c.due(d.Lessor().Leases(), 400*time.Second); len(due) != 1 || due[0].ID != 1 || due[0].Remaining_TTL > 500 {
		t.Fatalf("due are %v", due)
	}
	if _, err := c.renew(d.Lessor(), 1); !errors.Is(err, lease.ErrNotPrimary) {
		t.Errorf("the renewal: %v", err)
	}
}

func TestForgetCheckpoints(t *testing.T) {
	d := withCheckpoint(t)
	if d.ForgetCheckpoints(7); !slices.Equal(d.Lessor().Checkpointed(), []lease.LeaseID{1}) {
		t.Error("a replayed entry has cleared a later checkpoint")
	}
	if d.ForgetCheckpoints(9); len(d.Lessor().Checkpointed()) > 0 {
		t.Error("the checkpoint is still there")
	}
}
