package v3

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/lease"
	"go.uber.org/zap"

	"pando/internal/v3db"
	"pando/internal/wait"
)

// primary counts the time of leases while this member leads. Renewals are not in the log: the other
// members ask it. A new leader lets every lease begin anew, because nobody could renew one
// meanwhile. A lease with a checkpoint goes on from that.
type primary struct {
	*core
	proposer    *proposer
	lapses      *lapses
	term        atomic.Uint64               // in which this member counts the time, or 0
	checkpoints atomic.Pointer[checkpoints] // of the last term in which this member led
}

// remainingHere is renewer.remaining on the leader. lease.ErrNotPrimary says that this is not the leader, or not yet.
func (p *primary) remainingHere(ctx context.Context, id int64) (int64, error) {
	if err := p.read(ctx, false); err != nil {
		return 0, err
	}
	switch {
	case !p.db.IsOpen():
		return 0, lease.ErrLeaseNotFound
	case p.term.Load() == 0:
		return 0, lease.ErrNotPrimary
	}
	found := p.db.Lessor().Find(id)
	if found == nil {
		return 0, lease.ErrLeaseNotFound
	}
	left := found.Remaining()
	if found.Demoted() { // another member leads since a moment ago, and here it lasts for ever
		return 0, lease.ErrNotPrimary
	}
	return max(0, int64(left.Seconds())), nil // a due lease is not gone yet: a new leader would save it
}

// endLeases ends leases whenever this member leads, until Close.
func (p *primary) endLeases() {
	if !wait.For(p.life, p.db.Opened()) || !wait.For(p.life, p.member.Opened()) {
		return
	}
	for p.life.Err() == nil {
		switch leader, changed := p.member.WatchLeader(); {
		case leader != p.member.Status().MemberID:
			wait.For(p.life, changed)
		case p.member.ReadBarrier(p.life) == nil: // all leases are here that were granted before
			p.countTime(p.member.Status().Term, changed)
		default:
			wait.Sleep(p.life, primaryPause)
		}
	}
}

// countTime counts the time of leases until this member does not lead any more, as it does in that term.
func (p *primary) countTime(term uint64, changed <-chan struct{}) {
	leading, cancel := context.WithCancel(p.life)
	defer cancel()
	p.wg.Go(func() { // it ends with this method
		wait.For(leading, changed)
		cancel()
	})
	lessor, noted := p.db.Lessor(), newCheckpoints(p.db.Lessor().Checkpointed())
	p.checkpoints.Store(noted)
	p.wg.Go(func() { p.keepCheckpoints(leading, term, noted) })
	lessor.Promote(p.options.Grace)
	p.term.Store(term)
	defer func() {
		p.term.Store(0)
		lessor.Demote() // ends renewals that wait for the end of a lease
	}()
	for p.member.Status().Term == term {
		select {
		case due := <-lessor.ExpiredLeasesC():
			p.endDue(leading, term, due)
		case <-leading.Done():
			return
		}
	}
}

const (
	// endsAtOnce is how many ends of leases a client's write may find ahead of it in the log.
	endsAtOnce = 256
	// etcdEnd is the time that a member of etcd gets for each. It syncs its database for every one, and
	// refuses writes when it falls behind.
	etcdEnd = time.Millisecond
)

// endDue ends leases, batch after batch. If it gives up, the lessor comes back to the rest.
//
// A leader that was frozen does not know that another one has taken its place, where they may have been
// renewed: a quorum has to confirm it first, and what it says counts only in its own term.
func (p *primary) endDue(leading context.Context, term uint64, due []*lease.Lease) {
	if p.member.ReadBarrier(leading) != nil {
		return
	}
	for batch := range slices.Chunk(due, endsAtOnce) {
		if leading.Err() != nil || p.db.Alarms().HasKind(pb.AlarmType_CORRUPT) {
			return
		}
		// One may have been due when this member led before, and was renewed at another one since.
		batch = slices.DeleteFunc(batch, func(l *lease.Lease) bool {
			now := p.db.Lessor().Lookup(l.ID)
			return now == nil || now.Remaining() > 0
		})
		began := time.Now()
		var ends sync.WaitGroup
		var anyEnded atomic.Bool
		for _, l := range batch {
			ends.Go(func() { anyEnded.CompareAndSwap(false, p.endLease(leading, term, l)) })
		}
		if ends.Wait(); len(batch) > 0 && !anyEnded.Load() {
			return
		}
		if p.etcd3() != "" {
			wait.Sleep(leading, time.Duration(len(batch))*etcdEnd-time.Since(began))
		}
	}
}

// endLease proposes the end of one. If that fails, the lessor comes back to it.
func (p *primary) endLease(leading context.Context, term uint64, l *lease.Lease) (gone bool) {
	id, keys := l.ID, l.Keys() // the revocation detaches the keys
	err := p.proposer.writeInTerm(leading, term, &pb.InternalRaftRequest{LeaseRevoke: &pb.LeaseRevokeRequest{ID: int64(id)}})
	if err == nil {
		p.options.Observer.LeaseExpired()
		p.lapses.expired(p.log, l, keys)
	}
	if gone = err == nil || errors.Is(err, lease.ErrLeaseNotFound); !gone && leading.Err() == nil {
		p.warnSeldom("cannot end a lease, will retry", zap.Int64("lease", int64(id)), zap.Error(err))
	}
	return gone
}

// renewHere renews leases at the leader. It does so at once, but answers only when a quorum has
// confirmed that it still leads: a successor would know nothing of these renewals.
func (p *primary) renewHere(ctx context.Context, ids []int64) (renewed, error) {
	term := p.term.Load()
	if term == 0 {
		return renewed{}, lease.ErrNotPrimary
	}
	ttls := make([]int64, len(ids))
	for i, id := range ids {
		ttls[i] = p.extend(id)
	}
	current, err := p.confirmLead(ctx, term)
	if err != nil {
		return renewed{}, err
	}
	var ending map[int64]bool
	if !current {
		// A faster member may have acknowledged a revocation already. This comes before the look
		// below, so that an end is seen in one of them.
		ending = v3db.RevokedBy(p.member.Unapplied())
	}
	for i, id := range ids {
		switch missing := p.db.Lessor().Find(id) == nil; {
		case ending[id]:
			ttls[i] = leaseUndecided
		case missing && current:
			ttls[i] = leaseGone
		case missing || ttls[i] == leaseUndecided:
			ttls[i] = p.extend(id)
		}
	}
	return renewed{ttls}, nil
}

// renewAlone is renewHere for a live lease at a cluster's only member. It reports whether it has
// set the renewal's TTL.
func (p *primary) renewAlone(r *renewal) bool {
	term := p.term.Load()
	if term == 0 || !p.member.Current() {
		return false
	}
	r.ttl = p.extend(r.id)
	return r.ttl != leaseUndecided && p.member.Current() && p.member.Status().Term == term
}

// extend gives a lease its full time again. It leaves out one that is due, because the lessor would
// wait for its end and hold up the batch.
func (p *primary) extend(id int64) (ttl int64) {
	if found := p.db.Lessor().Find(id); found != nil && found.Remaining() > time.Millisecond {
		if ttl, err := p.checkpoints.Load().renew(p.db.Lessor(), found.ID); err == nil {
			p.lapses.noteRenewal(p.db.Lessor(), found.ID)
			return ttl
		}
	}
	return leaseUndecided
}

// confirmLead has a quorum confirm that this member still leads in a term. current says that all
// committed entries have been applied, too. A slow entry is not waited for: leases would run out.
func (p *primary) confirmLead(ctx context.Context, term uint64) (current bool, err error) {
	brief, cancel := context.WithTimeout(ctx, applyPatience)
	defer cancel()
	if current = p.member.ReadBarrier(brief) == nil; !current {
		if err := p.member.ConfirmLeader(ctx); err != nil {
			return false, err
		}
	}
	if at := p.member.Status(); at.Leader != at.MemberID || at.Term != term {
		return false, lease.ErrNotPrimary
	}
	return current, nil
}
