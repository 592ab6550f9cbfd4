package v3

import (
	"context"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"google.golang.org/protobuf/proto"

	"pando/internal/api/grpcserver"
	"pando/internal/security/budget"
	"pando/internal/v3db"
)

// proposer takes requests through the log. Each member then carries them out in Database.Apply.
type proposer struct {
	*core
	callers   *callers
	preflight v3db.Preflight
}

// answer is a message with a header.
type answer interface {
	proto.Message
	GetHeader() *pb.ResponseHeader
}

// propose is write for a client: it returns the answer or the status that the client gets.
func propose[A answer](ctx context.Context, p *proposer, r *pb.InternalRaftRequest) (none A, err error) {
	done, err := p.write(ctx, r)
	if err != nil {
		return none, asStatus(err)
	}
	p.fill(done.Resp.(A).GetHeader())
	return done.Resp.(A), nil
}

// write takes a request through the log.
func (p *proposer) write(ctx context.Context, r *pb.InternalRaftRequest) (*apply.Result, error) {
	if !p.preflight.RoomToOpen() {
		return nil, rpctypes.ErrGRPCNoSpace
	}
	if err := p.member.OpenV3(ctx); err != nil {
		return nil, err
	}
	data, err := p.entry(ctx, r)
	if err != nil {
		return nil, err
	}
	var memory v3db.Memory
	if v3db.HasRanges(r.Txn) {
		hold := p.newHold(ctx) // until the call takes the answer over
		defer hold.Close()
		memory = hold
	}
	proposal, err := p.preflight.Begin(ctx, r, memory)
	if err != nil {
		return nil, err
	}
	done, took, err := p.member.Propose(ctx, r.Header.ID, data)
	proposal.End()
	if t, ok := ctx.Value(timedKey{}).(*timedContext); ok {
		t.timing = took
	}
	result, err := resultOf(done, err)
	if errors.Is(err, v3db.ErrShareBusy) && p.db.AwaitShare(ctx) {
		return p.write(ctx, r)
	}
	return result, err
}

// entry is a request as it stands in the log.
func (p *proposer) entry(ctx context.Context, r *pb.InternalRaftRequest) ([]byte, error) {
	if err := quarantined(p.serving()); err != nil && r.Authenticate == nil {
		return nil, err // a quarantined member neither ends leases nor compacts
	}
	r.Header = &pb.RequestHeader{ID: p.member.NextID()}
	if err := p.callers.identify(ctx, r); err != nil {
		return nil, err
	}
	if p.options.Audit != nil {
		p.options.Audit.Expect(r.Header.ID, p.callers.callAs(ctx, r.Header.Username))
	}
	if err := p.alikeInEtcd3(ctx, r); err != nil {
		return nil, err
	}
	data, err := v3db.Marshal(r)
	if len(data) > p.options.RequestBytes {
		return nil, rpctypes.ErrGRPCRequestTooLarge
	}
	return data, err
}

// newHold returns a hold for what another goroutine reads for the call of ctx.
func (p *proposer) newHold(ctx context.Context) *budget.Hold {
	if call := grpcserver.CallOf(ctx); call != nil {
		return &budget.Hold{Account: call.Account()}
	}
	return &budget.Hold{Account: p.options.Budget.Account(ctx)}
}

func resultOf(done any, err error) (*apply.Result, error) {
	if err != nil {
		return nil, err
	}
	result, ok := done.(*apply.Result)
	if !ok {
		return nil, errors.New("the entry was not carried out here")
	}
	return result, result.Err
}

// writeInTerm is write for what only the leader of that term may say.
func (p *proposer) writeInTerm(ctx context.Context, term uint64, r *pb.InternalRaftRequest) error {
	proposal, err := p.preflight.Begin(ctx, r, nil)
	if err != nil {
		return err
	}
	defer proposal.End()
	data, err := p.entry(ctx, r)
	if err != nil {
		return err
	}
	_, err = resultOf(p.member.ProposeAsLeader(ctx, term, r.Header.ID, data))
	return err
}
