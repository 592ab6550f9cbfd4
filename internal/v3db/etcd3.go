package v3db

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"math"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/store/compat"
)

// Beside etcd 3.2 to 3.5, nothing is proposed that those would carry out differently. Where they
// propose such an entry themselves, it is carried out as most of their members do.

// NotBesideEtcd is the refusal of such a request.
func NotBesideEtcd(what string) error {
	return status.Error(codes.FailedPrecondition, "etcdserver: not capable while etcd is a member: "+what)
}

// AlikeInEtcd3 refuses a request that an etcd beside this member would carry out differently.
func (p Preflight) AlikeInEtcd3(ctx context.Context, r *pb.InternalRaftRequest) error {
	switch grant := r.GetAuthRoleGrantPermission().GetPerm(); {
	case grant != nil && (len(grant.Key) == 0 || IsEmptyRange(grant.Key, grant.RangeEnd)):
		return auth.ErrInvalidAuthMgmt // etcd 3.4.23 would grant it
	case r.GetLeaseGrant().GetID() < 0, r.GetLeaseGrant().GetID() == math.MaxInt64:
		return NotBesideEtcd("etcd may forget a lease with a negative ID, or with the highest, when it starts")
	case r.Txn != nil && recreates(r.Txn):
		return NotBesideEtcd("a transaction that deletes all keys from one on and puts one of them ends etcd 3.5 at a later compaction")
	case slices.ContainsFunc(outerOps(r.Txn), readsAtRevision), hidesPuts(r.Txn):
		if err := p.member.ReadBarrier(ctx); err != nil {
			return err
		}
		if hidesPuts(r.Txn) && p.db.Alarms().HasKind(pb.AlarmType_NOSPACE) {
			return rpctypes.ErrGRPCNoSpace
		}
		return p.db.failingRange(r)
	case r.LeaseRevoke != nil && r.Header.Username != "": // under an alarm, etcd checks no rights
		return p.mayRevoke(r)
	}
	return nil
}

// mayRevoke checks that the caller may write all keys of a lease.
func (p Preflight) mayRevoke(r *pb.InternalRaftRequest) error {
	who := callerOf(r)
	if p.db.auth.IsAdminPermitted(who) == nil {
		return nil
	}
	for _, key := range p.db.lessor.Keys(r.LeaseRevoke.ID) {
		if err := p.db.auth.IsPutPermitted(who, []byte(key)); err != nil {
			return err
		}
	}
	return nil
}

// IsEmptyRange reports whether a range ends at or before its first key.
func IsEmptyRange(key, end []byte) bool {
	return len(end) > 0 && string(end) != "\x00" && bytes.Compare(key, end) >= 0
}

// recreates reports whether a transaction has a deletion without an end, and a put within it. All
// other ways to delete and put one key are refused anyway.
func recreates(t *pb.TxnRequest) bool {
	var from []byte
	anyOp(t, func(op *pb.RequestOp) bool {
		if d := op.GetRequestDeleteRange(); string(d.GetRangeEnd()) == "\x00" && (from == nil || bytes.Compare(d.Key, from) < 0) {
			from = d.Key
		}
		return false
	})
	return from != nil && anyOp(t, func(op *pb.RequestOp) bool {
		put := op.GetRequestPut()
		return put != nil && bytes.Compare(put.Key, from) >= 0
	})
}

// outerOps are the operations of both branches, without those inside nested transactions.
func outerOps(t *pb.TxnRequest) []*pb.RequestOp { return slices.Concat(t.GetSuccess(), t.GetFailure()) }

func readsAtRevision(op *pb.RequestOp) bool { return op.GetRequestRange().GetRevision() != 0 }

// unreadable returns mvcc's error for a range whose revision is compacted or in the future.
func (d *Database) unreadable(r *pb.RangeRequest) error {
	switch revision := r.GetRevision(); {
	case revision == 0:
		return nil
	case revision > d.kv.Rev():
		return mvcc.ErrFutureRev
	case revision < d.kv.FirstRev():
		return mvcc.ErrCompacted
	}
	return nil
}

// failingRange returns why a range of a transaction would fail: the caller lacks rights, or its
// revision cannot be read. It leaves out the revisions in nested transactions.
func (d *Database) failingRange(r *pb.InternalRaftRequest) error {
	err := apply.CheckTxnAuth(d.auth, callerOf(r), d.lessor, r.Txn)
	for _, op := range outerOps(r.Txn) {
		err = cmp.Or(err, d.unreadable(op.GetRequestRange()))
	}
	return err
}

// writeDespiteRanges prepares a transaction from the log for etcd's rule: the members that were not
// asked drop its ranges before they check anything, so they write even if a range would fail. Ranges
// in nested transactions stay. It returns the error for the proposer, if a dropped range would fail.
func (d *Database) writeDespiteRanges(r *pb.InternalRaftRequest) error {
	if r.Txn == nil || !d.options.EtcdRules() || !slices.ContainsFunc(outerOps(r.Txn), isRange) {
		return nil
	}
	err := d.failingRange(r)
	if err == nil {
		return nil
	}
	r.Txn.Success, r.Txn.Failure = slices.DeleteFunc(r.Txn.Success, isRange), slices.DeleteFunc(r.Txn.Failure, isRange)
	if errors.Is(err, mvcc.ErrCompacted) {
		return status.Error(codes.Unknown, "etcdserver: the transaction was carried out, but a compaction has overtaken one of its ranges")
	}
	return err
}

// lengthenLease gives a new lease this member's shortest TTL, as each etcd does. An etcd logs the TTL
// that was asked for and answers with the longer one, by which its client then renews.
func (d *Database) lengthenLease(r *pb.LeaseGrantRequest) {
	if r != nil && d.options.EtcdRules() {
		r.TTL = max(r.TTL, int64(math.Ceil(d.options.MinTTL.Seconds())))
	}
}

// revokeAsRoot lets a revocation from the log of etcd 3.1 or 3.2 succeed, as it has on the members that
// stopped later. Those versions check no rights, and may log an expiry without a user.
func (d *Database) revokeAsRoot(r *pb.InternalRaftRequest) {
	if r.LeaseRevoke == nil || !d.options.Store.WrittenByEtcd() {
		return
	}
	if compat.Applied(d.options.Store).RevokesUnchecked() {
		r.Header = &pb.RequestHeader{ID: r.Header.GetID(), Username: "root", AuthRevision: d.auth.Revision()}
	}
}

// checkRevocation checks the rights of Pando's own client, whose entry revokeAsRoot may take for etcd's.
func (p Preflight) checkRevocation(r *pb.InternalRaftRequest) error {
	if r.LeaseRevoke == nil {
		return nil
	}
	cluster := compat.Published(p.db.options.Store.View())
	if cluster.AllPando() || !cluster.RevokesUnchecked() {
		return nil
	}
	return p.mayRevoke(r)
}

// hidesPuts reports whether a transaction has puts, and only in nested transactions. etcd 3.4, and
// 3.5 before 3.5.33, do not see those, and carry it out in spite of NOSPACE.
func hidesPuts(t *pb.TxnRequest) bool {
	puts := func(op *pb.RequestOp) bool { return op.GetRequestPut() != nil }
	return !slices.ContainsFunc(outerOps(t), puts) && anyOp(t, puts)
}

// applierFor returns the applier that ignores alarms for an entry in which etcd 3.4 ignores NOSPACE.
func (d *Database) applierFor(r *pb.InternalRaftRequest) apply.UberApplier {
	if d.Alarms().HasKind(pb.AlarmType_NOSPACE) && !d.Alarms().HasKind(pb.AlarmType_CORRUPT) && hidesPuts(r.Txn) &&
		d.options.EtcdRules() && compat.Applied(d.options.Store).Before35() {
		return d.unalarmed
	}
	return d.applier
}
