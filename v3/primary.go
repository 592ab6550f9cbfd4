package v3

import (
	"context"
	"errors"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/lease"
	"go.uber.org/zap"
)

// The leader alone counts the time of leases. Renewals are not in the log: the other members ask it. A new leader lets every
// lease begin anew, because nobody could renew one meanwhile. A lease with a checkpoint goes on from that.

// remaining returns how many seconds a lease has left, wherever it is counted. It tries again while
// there is no leader.
func (s *Server) remaining(ctx context.Context, id int64) (seconds int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.leaderPatience())
	defer cancel()
	for {
		at := s.member.StatusV3()
		if at.Leader == at.MemberID {
			seconds, err = s.remainingHere(ctx, id)
		} else {
			seconds, err = s.askAboutOne(ctx, at.Leader, leaseQuestion{ID: id})
		}
		if !errors.Is(err, lease.ErrNotPrimary) {
			return seconds, err
		}
		if err := s.pause(ctx); err != nil {
			return 0, err
		}
	}
}

// pause waits before the next attempt.
func (s *Server) pause(ctx context.Context) error {
	select {
	case <-time.After(primaryPause):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-s.life.Done():
		return errStopped
	}
}

// leaderPatience is how long a request about a lease waits for a leader's answer. It outlasts an election.
func (s *Server) leaderPatience() time.Duration { return max(primaryTimeout, s.options.Leaderless) }

const (
	// primaryPause is how long to wait before the leader is looked for again, and primaryTimeout how long that goes on at least.
	primaryPause   = 20 * time.Millisecond
	primaryTimeout = 5 * time.Second
)

// remainingHere is remaining on the leader. lease.ErrNotPrimary says that this is not the leader, or not yet.
func (s *Server) remainingHere(ctx context.Context, id int64) (int64, error) {
	if err := s.read(ctx, false); err != nil {
		return 0, err
	}
	switch {
	case !s.db.IsOpen():
		return 0, lease.ErrLeaseNotFound
	case s.primary.Load() == 0:
		return 0, lease.ErrNotPrimary
	}
	found := s.db.Lessor().Lookup(lease.LeaseID(id))
	if found == nil {
		return 0, lease.ErrLeaseNotFound
	}
	left := found.Remaining()
	switch {
	case found.Demoted(): // another member leads since a moment ago, and here it lasts for ever
		return 0, lease.ErrNotPrimary
	case left <= 0:
		return 0, lease.ErrLeaseNotFound
	}
	return int64(left.Seconds()), nil
}

// endLeases ends leases whenever this member leads, until Close.
func (s *Server) endLeases() {
	select {
	case <-s.db.Opened():
	case <-s.life.Done():
		return
	}
	select {
	case <-s.member.ReadyV3():
	case <-s.life.Done():
		return
	}
	for s.life.Err() == nil {
		leader, changed := s.member.LeaderV3()
		if leader != s.member.StatusV3().MemberID {
			select {
			case <-changed:
			case <-s.life.Done():
			}
			continue
		}
		if s.member.BarrierV3(s.life) == nil { // all leases are here that were granted before
			s.countTime(s.member.StatusV3().Term, changed)
			continue
		}
		_ = s.pause(s.life) // the loop ends with the server
	}
}

// countTime counts the time of leases until this member does not lead any more, as it does in that term.
func (s *Server) countTime(term uint64, changed <-chan struct{}) {
	leading, cancel := context.WithCancel(s.life)
	defer cancel()
	s.wg.Go(func() { // it ends with this method
		select {
		case <-changed:
			cancel()
		case <-leading.Done():
		}
	})
	lessor, noted := s.db.Lessor(), newCheckpoints(s.db.Lessor().Checkpointed())
	s.checkpoints.Store(noted)
	s.wg.Go(func() { s.keepCheckpoints(leading, term, noted) })
	lessor.Promote(s.options.Grace)
	s.primary.Store(term)
	defer func() {
		s.primary.Store(0)
		lessor.Demote() // ends renewals that wait for the end of a lease
	}()
	for s.member.StatusV3().Term == term {
		select {
		case due := <-lessor.ExpiredLeasesC():
			s.endDue(leading, term, due)
		case <-leading.Done():
			return
		}
	}
}

// endDue proposes the end of leases, all at the same time. A leader that was frozen does not know that another one has taken its
// place, where they may have been renewed: a quorum has to confirm it first, and what it says counts only in its own term.
func (s *Server) endDue(leading context.Context, term uint64, due []*lease.Lease) {
	if s.CorruptAlarm() || s.member.BarrierV3(leading) != nil {
		return // the lessor comes back to them
	}
	var ends sync.WaitGroup
	for _, l := range due {
		// It may have been due when this member led before, and was renewed at another one since.
		if now := s.db.Lessor().Lookup(l.ID); now != nil && now.Remaining() <= 0 {
			ends.Go(func() { s.endLease(leading, term, l.ID) })
		}
	}
	ends.Wait()
}

// endLease proposes the end of one. If that fails, the lessor comes back to it.
func (s *Server) endLease(leading context.Context, term uint64, id lease.LeaseID) {
	err := s.writeInTerm(leading, term, &pb.InternalRaftRequest{LeaseRevoke: &pb.LeaseRevokeRequest{ID: int64(id)}})
	if err == nil {
		s.details().LeaseExpired()
	}
	if err != nil && !errors.Is(err, lease.ErrLeaseNotFound) && leading.Err() == nil {
		s.log.Warn("cannot end a lease, will retry", zap.Int64("lease", int64(id)), zap.Error(err))
	}
}
