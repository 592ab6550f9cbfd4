package v3

import (
	"context"
	"slices"
	"time"

	"go.etcd.io/etcd/server/v3/lease"

	"pando/internal/v3db"
)

const (
	// maxRenewals bounds the renewals that a member works on, and those that queue for it.
	maxRenewals = 8192
	// renewalBatch bounds the leases in one question, which may have 64 KiB.
	renewalBatch = 2048
	// minGather and maxGather bound how long renewals wait for others to share their question.
	minGather = 100 * time.Microsecond
	maxGather = 2 * time.Millisecond
	// applyPatience is how long renewals wait for the leader to apply what is committed.
	applyPatience = 100 * time.Millisecond
)

// renewal is one request of a client. Whoever sets ttl or err closes done.
type renewal struct {
	id       int64
	revision int64 // from before the renewal, so that the end of the lease comes after it
	deadline time.Time
	ttl      int64
	err      error
	done     chan struct{}
}

// renewed is what the leader says about a batch of renewals.
type renewed struct {
	TTLs []int64 `json:"ttls"` // for each lease: seconds, leaseGone or leaseUndecided
}

const (
	leaseGone      = 0
	leaseUndecided = -1 // its grant or its end may be on the way: ask again
)

// renewLeases serves Server.renewals until Close. All renewals that arrive during one question to
// the leader share the next one.
func (s *Server) renewLeases() {
	var waiting []*renewal // the oldest first
	var last round
	for {
		if len(waiting) == 0 {
			select {
			case r := <-s.renewals:
				waiting = append(waiting, r)
			case <-s.life.Done():
				return
			}
		} else if s.pause(s.life) != nil {
			return
		}
		waiting = s.gather(waiting, last)
		began := time.Now()
		var again []*renewal
		for batch := range slices.Chunk(waiting, renewalBatch) {
			again = append(again, s.renewBatch(batch)...)
		}
		last = round{len(waiting) + len(s.renewals), time.Now(), time.Since(began)}
		waiting = again
	}
}

// round is what one pass of renewLeases has seen.
type round struct {
	renewals int // that it worked on, or that came meanwhile
	ended    time.Time
	took     time.Duration
}

// gather adds the renewals that have arrived. A question to the leader costs as much as dozens of
// renewals. So right after a round it waits for as many as that one has seen, up to twice as long
// as that one took.
func (s *Server) gather(waiting []*renewal, last round) []*renewal {
	wait := min(2*last.took, maxGather) - time.Since(last.ended)
	if wait > minGather && len(waiting)+len(s.renewals) < last.renewals {
		late := time.NewTimer(wait)
		defer late.Stop()
		for enough := false; !enough; {
			select {
			case r := <-s.renewals:
				waiting = append(waiting, r)
				enough = len(waiting) >= min(last.renewals, maxRenewals)
			case <-late.C:
				enough = true
			}
		}
	}
	for len(s.renewals) > 0 && len(waiting) < maxRenewals {
		waiting = append(waiting, <-s.renewals)
	}
	return waiting
}

// renewBatch makes one attempt, and returns the renewals that need another.
func (s *Server) renewBatch(batch []*renewal) (again []*renewal) {
	ctx, cancel := context.WithDeadline(s.life, s.deadlineOf(batch[0]))
	defer cancel()
	ids := make([]int64, len(batch))
	for i, r := range batch {
		ids[i] = r.id
	}
	answer, err := s.renewAtLeader(ctx, ids)
	for i, r := range batch {
		switch {
		case err == nil && answer.TTLs[i] >= leaseGone:
			r.ttl = answer.TTLs[i]
		case time.Now().After(s.deadlineOf(r)):
			r.err = context.DeadlineExceeded
		default:
			again = append(again, r)
			continue
		}
		close(r.done)
	}
	return again
}

// deadlineOf says when a renewal times out.
func (s *Server) deadlineOf(r *renewal) time.Time {
	if s.reprieve.After(r.deadline) {
		return s.reprieve
	}
	return r.deadline
}

func (s *Server) renewAtLeader(ctx context.Context, ids []int64) (renewed, error) {
	at := s.member.StatusV3()
	if at.Leader == at.MemberID {
		return s.renewHere(ctx, ids)
	}
	return s.askToRenew(ctx, at.Leader, ids)
}

// renewHere renews leases at the leader. It does so at once, but answers only when a quorum has
// confirmed that it still leads: a successor would know nothing of these renewals.
func (s *Server) renewHere(ctx context.Context, ids []int64) (renewed, error) {
	term := s.primary.Load()
	if term == 0 {
		return renewed{}, lease.ErrNotPrimary
	}
	ttls := make([]int64, len(ids))
	for i, id := range ids {
		ttls[i] = s.extend(id)
	}
	current, err := s.confirmLead(ctx, term)
	if err != nil {
		return renewed{}, err
	}
	var ending map[int64]bool
	if !current && s.options.Unapplied != nil {
		// A faster member may have acknowledged a revocation already. This comes before the look
		// below, so that an end is seen in one of them.
		ending = v3db.RevokedBy(s.options.Unapplied())
	}
	for i, id := range ids {
		switch missing := s.db.Lessor().Find(id) == nil; {
		case ending[id]:
			ttls[i] = leaseUndecided
		case missing && current:
			ttls[i] = leaseGone
		case missing || ttls[i] == leaseUndecided:
			ttls[i] = s.extend(id)
		}
	}
	return renewed{ttls}, nil
}

// extend gives a lease its full time again. It leaves out one that is due, because the lessor would
// wait for its end and hold up the batch.
func (s *Server) extend(id int64) (ttl int64) {
	if found := s.db.Lessor().Find(id); found != nil && found.Remaining() > time.Millisecond {
		if ttl, err := s.checkpoints.Load().renew(s.db.Lessor(), found.ID); err == nil {
			return ttl
		}
	}
	return leaseUndecided
}

// confirmLead has a quorum confirm that this member still leads in a term. current says that all
// committed entries have been applied, too. A slow entry is not waited for: leases would run out.
func (s *Server) confirmLead(ctx context.Context, term uint64) (current bool, err error) {
	brief, cancel := context.WithTimeout(ctx, applyPatience)
	defer cancel()
	if current = s.member.BarrierV3(brief) == nil; !current {
		confirm := s.options.ConfirmLeader
		if confirm == nil {
			confirm = s.member.BarrierV3
		}
		if err := confirm(ctx); err != nil {
			return false, err
		}
	}
	if at := s.member.StatusV3(); at.Leader != at.MemberID || at.Term != term {
		return false, lease.ErrNotPrimary
	}
	return current, nil
}
