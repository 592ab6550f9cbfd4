package v3

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
)

// Apply carries out one entry of the log, unless the database has its effect already. It returns the ID that the proposer gave
// the entry, and the result for the proposer: an *apply.Result, or nil. wanted says whether somebody may wait for that.
func (d *Database) Apply(index, term uint64, data []byte, wanted bool) (id uint64, result any, err error) {
	r, err := Decode(data)
	if err != nil {
		return 0, nil, err
	}
	id = r.GetHeader().GetID()
	switch shared := d.sharing.Any(); {
	case passedOver(r):
		return id, nil, nil
	case index <= d.index.ConsistentIndex():
		if shared {
			err = d.again(index, term)
		}
		return id, nil, err
	case shared:
		if err := d.admitShared(r); err != nil {
			return id, &apply.Result{Err: err}, nil
		}
	}
	if r.Compaction == nil {
		if err := d.awaitRoom(len(data)); err != nil {
			return id, nil, err
		}
	}
	d.index.SetConsistentApplyingIndex(index, term)
	d.auth.applying(index)
	d.revoking = r.LeaseRevoke != nil
	done := d.applier.Apply(&apply.InternalRaftRequestWrapper{
		InternalRaftRequest: r, SkipRangeExecution: !wanted && r.Txn != nil,
	}, membership.ApplyBoth)
	d.advance() // what was refused has written nothing
	return id, done, nil
}

// passedOver reports whether a request means nothing here. The v2 tree has the members and the cluster's version, and how much time
// leases have left is not kept (see forgetCheckpoints).
func passedOver(r *pb.InternalRaftRequest) bool {
	return r.ClusterVersionSet != nil || r.ClusterMemberAttrSet != nil || r.DowngradeInfoSet != nil || r.LeaseCheckpoint != nil
}

// nobody is the member as etcd's applier knows it. It only fills headers with it, which the services write themselves.
type nobody struct{}

// MemberID implements apply.RaftStatusGetter, as the other methods do.
func (nobody) MemberID() types.ID     { return 0 }
func (nobody) Leader() types.ID       { return 0 }
func (nobody) CommittedIndex() uint64 { return 0 }
func (nobody) AppliedIndex() uint64   { return 0 }
func (nobody) Term() uint64           { return 0 }
