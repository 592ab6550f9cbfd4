package v3db

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"pando/store"
	"pando/store/quota"
	"pando/store/share"
)

// ReserveShare keeps room in the v2 quota for what a command that begins a share copies into the tree.
func ReserveShare(d *Database, begin *store.Command) (quota.Reservation, *store.Error) {
	q := d.options.TreeQuota
	if q == nil || !d.IsOpen() {
		return quota.Reservation{}, nil
	}
	plan := q.Plan()
	d.sharing.Published().Survey(begin, d.keys, func(from string, w share.Write) {
		if from == share.KeepV3 && w.Delete {
			plan.Delete(w.Key)
		} else if from == share.KeepV3 {
			plan.Put(w.Key, len(w.Value))
		}
	})
	return q.Reserve(plan)
}

// reserveInTree keeps room in the v2 quota for what a request puts into shared directories. Only
// before a refusal does it catch up, and look at what the request deletes.
func (p Preflight) reserveInTree(ctx context.Context, r *pb.InternalRaftRequest) (quota.Reservation, error) {
	q := p.db.options.TreeQuota
	if q == nil || !p.db.sharing.Any() {
		return quota.Reservation{}, nil
	}
	room, refusal := q.Reserve(p.planTxn(asTxn(r), false))
	if refusal == nil {
		return room, nil
	}
	if err := p.member.ReadBarrier(ctx); err != nil {
		return room, err
	}
	if room, refusal = q.Reserve(p.planTxn(asTxn(r), p.db.permits(r))); refusal != nil {
		_ = q.Refused(refusal) // clients compare etcd's text
		return room, rpctypes.ErrGRPCNoSpace
	}
	return room, nil
}

// planTxn plans the dearer branch: the comparisons may come out otherwise when it is applied.
func (p Preflight) planTxn(t *pb.TxnRequest, withDeletions bool) (dearer *quota.Plan) {
	shares, q := p.db.sharing.Published(), p.db.options.TreeQuota
	for _, ops := range [][]*pb.RequestOp{t.GetSuccess(), t.GetFailure()} {
		plan, deleted := q.Plan(), map[string]bool{}
		for _, op := range ops {
			if put := op.GetRequestPut(); !put.GetIgnoreValue() && shares.Has(string(put.GetKey())) {
				planPut(plan, put)
			} else if nested := op.GetRequestTxn(); nested != nil {
				plan.Include(p.planTxn(nested, false))
			} else if r := op.GetRequestDeleteRange(); r != nil && withDeletions {
				for _, kv := range latest(p.db.kv, r.Key, r.RangeEnd, mvcc.RangeOptions{FastKeysOnly: true}) {
					if key := string(kv.Key); shares.Has(key) && !deleted[key] {
						deleted[key] = true
						plan.Delete(key)
					}
				}
			}
		}
		if dearer == nil || plan.Growth() > dearer.Growth() {
			dearer = plan
		}
	}
	return dearer
}

func planPut(plan *quota.Plan, put *pb.PutRequest) {
	if put.Lease != 0 {
		plan.PutLeased(string(put.Key), len(put.Value))
	} else {
		plan.Put(string(put.Key), len(put.Value))
	}
}
