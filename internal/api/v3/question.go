package v3

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/server/v3/lease"

	"pando/internal/wait"
)

// leaseQuestion is what a member asks the leader: about one lease, or to renew a batch. Pando 1.0.0
// knows no batches. It takes one for a question about lease 0, which it never finds.
type leaseQuestion struct {
	ID    int64   `json:"id"`
	Renew bool    `json:"renew"`
	Batch []int64 `json:"batch,omitempty"`
}

// leaseAnswer is the answer about one lease. The answer to a batch is a renewed.
type leaseAnswer struct {
	Seconds int64 `json:"seconds"`
}

// remaining returns how many seconds a lease has left, wherever it is counted. It tries again while
// there is no leader.
func (rn *renewer) remaining(ctx context.Context, id int64) (seconds int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, rn.leaderPatience())
	defer cancel()
	for {
		at := rn.member.Status()
		if at.Leader == at.MemberID {
			seconds, err = rn.primary.remainingHere(ctx, id)
		} else {
			seconds, err = rn.askAboutOne(ctx, at.Leader, leaseQuestion{ID: id})
		}
		if !errors.Is(err, lease.ErrNotPrimary) {
			return seconds, err
		}
		if !wait.Sleep(rn.life, primaryPause) {
			return 0, errStopped
		}
		if ctx.Err() != nil {
			return 0, ctx.Err()
		}
	}
}

// leaderPatience is how long a request about a lease waits for a leader's answer. It outlasts an election.
func (rn *renewer) leaderPatience() time.Duration { return max(primaryTimeout, rn.options.Leaderless) }

const (
	// primaryPause is how long to wait before the leader is looked for again, and primaryTimeout how long that goes on at least.
	primaryPause   = 20 * time.Millisecond
	primaryTimeout = 5 * time.Second
)

// maxQuestions bounds the questions about single leases that a member has under way. So a batch of
// renewals, which takes the same route, never waits behind more.
const maxQuestions = 8

// askPrimary asks the leader, 0 if there is none. A question without an answer counts as one to a
// member that does not lead: to ask again does no harm.
func (rn *renewer) askPrimary(ctx context.Context, leader uint64, q leaseQuestion, answer any) error {
	if leader == 0 {
		return lease.ErrNotPrimary
	}
	body, err := json.Marshal(q)
	if err != nil {
		return err
	}
	status, text, err := rn.member.AskV3(ctx, leader, body)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err == nil && status == http.StatusNotFound && len(text) == 0: // with a text it is the transport's
		return lease.ErrLeaseNotFound
	case err == nil && status == http.StatusNotFound && rn.etcd3() != "":
		return rn.askEtcd3(ctx, leader, q, answer)
	case err != nil, status != http.StatusOK, json.Unmarshal(text, answer) != nil:
		return lease.ErrNotPrimary
	}
	return nil
}

// askAboutOne returns the seconds that one lease has left.
func (rn *renewer) askAboutOne(ctx context.Context, leader uint64, q leaseQuestion) (int64, error) {
	if !wait.Send(ctx, rn.questions, struct{}{}) {
		return 0, ctx.Err()
	}
	defer func() { <-rn.questions }()
	var answer leaseAnswer
	err := rn.askPrimary(ctx, leader, q, &answer)
	return answer.Seconds, err
}

// askToRenew has the leader renew a batch.
func (rn *renewer) askToRenew(ctx context.Context, leader uint64, ids []int64) (renewed, error) {
	var answer renewed
	err := rn.askPrimary(ctx, leader, leaseQuestion{Batch: ids}, &answer)
	switch {
	case errors.Is(err, lease.ErrLeaseNotFound):
		return rn.askToRenewEach(ctx, leader, ids), nil
	case err == nil && len(answer.TTLs) != len(ids):
		err = lease.ErrNotPrimary
	}
	return answer, err
}

// askToRenewEach is askToRenew for a leader that knows no batches. Such a leader may need longer for
// a burst than one renewal may take, so none times out while it keeps answering.
func (rn *renewer) askToRenewEach(ctx context.Context, leader uint64, ids []int64) renewed {
	ttls := slices.Repeat([]int64{leaseUndecided}, len(ids))
	var taken atomic.Int64
	var askers sync.WaitGroup
	for range min(len(ids), maxQuestions) {
		askers.Go(func() {
			for i := taken.Add(1) - 1; i < int64(len(ids)); i = taken.Add(1) - 1 {
				switch ttl, err := rn.askAboutOne(ctx, leader, leaseQuestion{ID: ids[i], Renew: true}); {
				case err == nil:
					ttls[i] = ttl
				case errors.Is(err, lease.ErrLeaseNotFound):
					ttls[i] = leaseGone
				default:
					return // another member may lead by now
				}
			}
		})
	}
	askers.Wait()
	if slices.Max(ttls) > leaseUndecided {
		rn.reprieve = time.Now().Add(rn.leaderPatience())
	}
	return renewed{ttls}
}

// Answer answers what another member asked by Member.AskV3.
func (s *Server) Answer(ctx context.Context, question []byte) (status int, answer []byte) {
	var q leaseQuestion
	if err := json.Unmarshal(question, &q); err != nil {
		return http.StatusBadRequest, nil
	}
	result, err := s.primary.answerHere(ctx, q)
	switch {
	case errors.Is(err, lease.ErrLeaseNotFound):
		return http.StatusNotFound, nil
	case err != nil:
		return http.StatusMisdirectedRequest, nil
	}
	text, err := json.Marshal(result)
	if err != nil {
		return http.StatusInternalServerError, nil
	}
	return http.StatusOK, text
}

func (p *primary) answerHere(ctx context.Context, q leaseQuestion) (any, error) {
	if err := p.member.AwaitV3(ctx); err != nil {
		return nil, err
	}
	if err := quarantined(p.serving()); err != nil { // its leases may be wrong; a sound leader follows
		return nil, err
	}
	if len(q.Batch) > 0 {
		return p.renewHere(ctx, q.Batch)
	}
	if !q.Renew {
		seconds, err := p.remainingHere(ctx, q.ID)
		return leaseAnswer{seconds}, err
	}
	one, err := p.renewHere(ctx, []int64{q.ID})
	switch {
	case err != nil:
		return nil, err
	case one.TTLs[0] == leaseGone:
		return nil, lease.ErrLeaseNotFound
	case one.TTLs[0] == leaseUndecided:
		return nil, lease.ErrNotPrimary // the member asks again
	}
	return leaseAnswer{one.TTLs[0]}, nil
}
