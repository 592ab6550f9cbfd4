package member

import (
	"context"
	"errors"
	"time"

	"pando/internal/member/outcome"
	"pando/internal/security/access"
	"pando/raft"
	"pando/store/share"
	"pando/store/txn"
)

// Transactions proposes the v2 transactions of a member. Any goroutine may use it.
type Transactions struct {
	m *Member
	// netted is held by the one transaction in flight that fits the quota only by what it removes.
	netted chan struct{}
}

// NewTransactions returns those of a member.
func NewTransactions(m *Member) *Transactions {
	return &Transactions{m: m, netted: make(chan struct{}, 1)}
}

// MaxTxnOps is how many operations a client's transaction may have.
func (t *Transactions) MaxTxnOps() int { return t.m.Config.TxnOps }

// Transact is Member.Write for a transaction with writes.
func (t *Transactions) Transact(ctx context.Context, ops txn.Ops, by *access.Admission) (txn.Result, raft.Timing, error) {
	for {
		if err := t.checkMembers(ctx); err != nil {
			return txn.Result{}, raft.Timing{}, err
		}
		result, took, err := t.withinQuota(ctx, ops, by)
		if result.Err != share.ErrBusy {
			return result, took, err
		}
		if !t.m.Database().AwaitShare(t.m.life) {
			return txn.Result{}, raft.Timing{}, outcome.New(outcome.Unavailable, share.ErrBusy.Cause)
		}
	}
}

func noTransactions(why string) error {
	return outcome.New(outcome.NotCapable, "etcdserver: not capable of transactions: "+why)
}

// checkMembers catches up before it refuses: the last member may just have been upgraded.
func (t *Transactions) checkMembers(ctx context.Context) error {
	m := t.m
	why := m.Compat.WhyNoTxn(m.MemberID())
	if why != "" && m.CatchUp(ctx) {
		why = m.Compat.WhyNoTxn(m.MemberID())
	}
	if why != "" {
		return noTransactions(why)
	}
	return nil
}

// withinQuota proposes a transaction if there is room for it.
func (t *Transactions) withinQuota(ctx context.Context, ops txn.Ops, by *access.Admission) (txn.Result, raft.Timing, error) {
	m := t.m
	room, op, refusal := m.Quota.ReserveGross(ops)
	if refusal != nil {
		select {
		case t.netted <- struct{}{}:
			defer func() { <-t.netted }()
		case <-time.After(m.RequestTimeout()):
			return txn.Result{}, raft.Timing{}, outcome.New(outcome.Busy, tooMany)
		}
		current := m.CatchUp(ctx)
		if plan, trial := m.Quota.PlanNet(ops); plan != nil {
			room, refusal = m.Quota.Reserve(plan)
		} else if current && by.At >= m.LastFence() { // as in Member.reserve
			return trial, raft.Timing{}, nil
		}
	}
	if refusal != nil {
		return txn.Result{Err: m.Quota.Refused(refusal), Failed: op}, raft.Timing{}, nil
	}
	defer m.Quota.Release(room)
	return t.propose(ctx, ops, by)
}

func (t *Transactions) propose(ctx context.Context, ops txn.Ops, by *access.Admission) (txn.Result, raft.Timing, error) {
	m := t.m
	release, err := m.Database().ReserveAll(ops.Writes)
	if err != nil {
		return txn.Result{}, raft.Timing{}, outcome.New(outcome.Unavailable, err.Error())
	}
	defer release()
	id, began := m.NextID(), time.Now()
	m.Audit.Expect(id, clientOf(ctx, by))
	result, took, err := m.propose(ctx, id, ops.Marshal(id), by)
	if errors.Is(err, errors.ErrUnsupported) && m.Leader() == m.MemberID() {
		return txn.Result{}, raft.Timing{}, noTransactions("the quorum needs a member that runs etcd or a pando before 1.2")
	}
	if errors.Is(err, errors.ErrUnsupported) {
		leader, _ := m.View().Member(m.Leader())
		return txn.Result{}, raft.Timing{}, noTransactions("member " + leader.Name + " leads, and runs etcd or a pando before 1.2")
	}
	if err != nil {
		return txn.Result{}, raft.Timing{}, m.explain(err, began)
	}
	return result.(txn.Result), took, nil
}
