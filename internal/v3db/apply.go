package v3db

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"

	"pando/internal/wait"
	"pando/store/compat"
	"pando/store/share"
)

// Apply carries out one entry of the log, unless the database has its effect already. It returns
// the ID that the proposer gave the entry, and the result for the proposer: an *apply.Result, or
// nil. wanted says whether somebody may wait for that. The ranges of a transaction are read only if
// a Proposal waits for them. After an error, nothing more may be applied.
func (d *Database) Apply(index, term uint64, data []byte, wanted bool) (id uint64, result any, err error) {
	r, err := Decode(data)
	if err != nil {
		return 0, nil, err
	}
	id = r.GetHeader().GetID()
	var shares share.State
	sharing := d.sharing.Active()
	switch done := index <= d.index.ConsistentIndex(); {
	case d.passedOver(r), done && !sharing:
		return id, nil, nil
	case done:
		return id, nil, d.records.replay(index, term)
	}
	if d.options.Witness != nil {
		d.options.Witness.Executing(index, r)
	}
	if sharing {
		shares = d.sharing.Applied()
		if err := d.checkShared(r, shares, lockingKV{d.kv}); err != nil {
			return id, &apply.Result{Err: err}, nil
		}
	}
	if r.Authenticate != nil && index <= d.last {
		r.Authenticate.SimpleToken = "" // nobody knows whether it has expired since
	}
	if secret := r.Authenticate.GetSimpleToken(); secret != "" {
		d.lifetimes.begin(secret, r.Header, d.options.Serving != nil && !wait.Closed(d.options.Serving))
	}
	need := d.costOf(r, meter{shares: shares})
	if need.total() == 0 && r.Compaction == nil { // such as a user; a compaction never waits
		need.other = int64(len(data))
	}
	err = d.carryOut(index, term, need, func() bool {
		result = d.execute(r, wanted)
		if !sharing || d.entry.tx == nil {
			return false
		}
		record := d.sharing.FromV3(index, term, finalWrites(d.entry.tx.Changes()), r.LeaseRevoke != nil)
		d.records.keep(index, record)
		return record != nil
	})
	return id, result, err
}

// execute has etcd's applier carry out a request.
func (d *Database) execute(r *pb.InternalRaftRequest, wanted bool) *apply.Result {
	request := &apply.InternalRaftRequestWrapper{InternalRaftRequest: r}
	if r.Txn != nil {
		hold, asked := d.asked.Load(r.GetHeader().GetID())
		d.entry.answer.hold, _ = hold.(Memory)
		d.entry.answer.comparisons = comparisons(nil).with(r.Txn)
		request.SkipRangeExecution = !wanted || !asked
	}
	d.lengthenLease(r.LeaseGrant)
	d.revokeAsRoot(r)
	unread := d.writeDespiteRanges(r)
	done := d.applierFor(r).Apply(request, membership.ApplyBoth)
	if unread != nil && done.Err == nil {
		return &apply.Result{Err: unread}
	}
	if r.Alarm != nil {
		d.raisedAlarms.update(d.options.Logger)
	}
	if answer, ok := done.Resp.(*pb.TxnResponse); ok && d.entry.answer.exceeded {
		return &apply.Result{Err: d.entry.answer.lost(answer)}
	}
	return done
}

// passedOver reports whether a request means nothing here. The v2 tree has the members and the
// cluster's version, and internal/api/v3/checkpoint.go says why there are no checkpoints beside Pando 1.0.
func (d *Database) passedOver(r *pb.InternalRaftRequest) bool {
	return r.ClusterVersionSet != nil || r.ClusterMemberAttrSet != nil || r.DowngradeInfoSet != nil ||
		r.LeaseCheckpoint != nil && compat.Applied(d.options.Store).HasFirstRelease()
}

// nobody is the member as etcd's applier knows it. It only fills headers with it, which the services write themselves.
type nobody struct{}

// MemberID implements apply.RaftStatusGetter, as the other methods do.
func (nobody) MemberID() types.ID     { return 0 }
func (nobody) Leader() types.ID       { return 0 }
func (nobody) CommittedIndex() uint64 { return 0 }
func (nobody) AppliedIndex() uint64   { return 0 }
func (nobody) Term() uint64           { return 0 }
