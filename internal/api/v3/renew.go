package v3

import (
	"context"
	"slices"
	"time"

	"pando/internal/wait"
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

// renewer takes renewals, and questions about leases, to the primary of the member that leads.
type renewer struct {
	*core
	primary   *primary      // of this member
	renewals  chan *renewal // for renewLeases; never closed
	questions chan struct{} // holds one for each askAboutOne under way
	reprieve  time.Time     // no renewal times out before it; owned by renewLeases
}

func newRenewer(c *core, p *primary) *renewer {
	return &renewer{
		core: c, primary: p,
		renewals: make(chan *renewal, maxRenewals), questions: make(chan struct{}, maxQuestions),
	}
}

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

// renewLeases serves the renewals until Close. All renewals that arrive during one question to
// the leader share the next one.
func (rn *renewer) renewLeases() {
	var waiting []*renewal // the oldest first
	var last round
	for {
		if len(waiting) == 0 {
			select {
			case r := <-rn.renewals:
				waiting = append(waiting, r)
			case <-rn.life.Done():
				return
			}
		} else if !wait.Sleep(rn.life, primaryPause) {
			return
		}
		waiting = rn.gather(waiting, last)
		began := time.Now()
		var again []*renewal
		for batch := range slices.Chunk(waiting, renewalBatch) {
			again = append(again, rn.renewBatch(batch)...)
		}
		last = round{len(waiting) + len(rn.renewals), time.Now(), time.Since(began)}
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
func (rn *renewer) gather(waiting []*renewal, last round) []*renewal {
	patience := min(2*last.took, maxGather) - time.Since(last.ended)
	if patience > minGather && len(waiting)+len(rn.renewals) < last.renewals {
		late := time.NewTimer(patience)
		defer late.Stop()
		for enough := false; !enough; {
			select {
			case r := <-rn.renewals:
				waiting = append(waiting, r)
				enough = len(waiting) >= min(last.renewals, maxRenewals)
			case <-late.C:
				enough = true
			}
		}
	}
	for len(rn.renewals) > 0 && len(waiting) < maxRenewals {
		waiting = append(waiting, <-rn.renewals)
	}
	return waiting
}

// renewBatch makes one attempt, and returns the renewals that need another.
func (rn *renewer) renewBatch(batch []*renewal) (again []*renewal) {
	ctx, cancel := context.WithDeadline(rn.life, rn.deadlineOf(batch[0]))
	defer cancel()
	ids := make([]int64, len(batch))
	for i, r := range batch {
		ids[i] = r.id
	}
	answer, err := rn.renewAtLeader(ctx, ids)
	for i, r := range batch {
		switch {
		case err == nil && answer.TTLs[i] >= leaseGone:
			r.ttl = answer.TTLs[i]
		case time.Now().After(rn.deadlineOf(r)):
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
func (rn *renewer) deadlineOf(r *renewal) time.Time {
	if rn.reprieve.After(r.deadline) {
		return rn.reprieve
	}
	return r.deadline
}

func (rn *renewer) renewAtLeader(ctx context.Context, ids []int64) (renewed, error) {
	at := rn.member.Status()
	if at.Leader == at.MemberID {
		return rn.primary.renewHere(ctx, ids)
	}
	return rn.askToRenew(ctx, at.Leader, ids)
}
