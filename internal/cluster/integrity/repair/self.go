package repair

import (
	"context"
	"fmt"
	"maps"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"

	"pando/internal/cluster/integrity/repair/rules"
	"pando/internal/logging"
	"pando/internal/monitoring/audit"
	"pando/internal/wait"
	"pando/raft"
	"pando/store"
)

// SelfRepair is what a running member does for its own repair.
type SelfRepair struct {
	*Service
	// Pause is the time between two looks at the member.
	Pause time.Duration
}

// Finish returns when a member that is being repaired has caught up, and at once for any other. It
// comes before the member publishes its record, so the new ID has no vote until then.
func (s SelfRepair) Finish(ctx context.Context) error {
	n := s.Journal.Notes()
	if n.Place == nil {
		return nil
	}
	old, successor := raft.FormatID(n.Place.Old), raft.FormatID(n.Place.New)
	for _, c := range []store.Command{
		{Method: store.MethodPut, Path: successors + "/" + old, Val: successor},
		{Method: store.MethodDelete, Path: vacancyOf(n.Place.Old)},
		{Method: store.MethodPut, Path: audit.RepairPath, Val: fmt.Sprintf("%s in place of %s, cause: %s", successor, old, n.Cause)},
	} {
		for _, err := s.Member.Do(ctx, c); err != nil; _, err = s.Member.Do(ctx, c) {
			if !wait.Sleep(ctx, s.Pause) {
				return nil
			}
		}
	}
	if err := s.Journal.dropEarlier(); err != nil {
		s.Log.Warn("cannot remove what an earlier repair has set aside", zap.Error(err))
	}
	counts := map[Cause]uint64{}
	maps.Copy(counts, n.Repairs)
	counts[n.Cause]++
	if err := s.Journal.update(func(n *Notes) { n.Place, n.Cause, n.Repairs = nil, "", counts }); err != nil {
		return err
	}
	s.Log.Warn("repaired this member", zap.String("cause", string(n.Cause)), zap.String("old-id", old), zap.String("new-id", successor))
	return nil
}

// NoteMembers keeps the member list in the journal, until ctx ends.
func (s SelfRepair) NoteMembers(ctx context.Context) {
	for last := false; !last; {
		last = !wait.Sleep(ctx, s.Pause)
		v := s.Member.View()
		own := s.status(v)
		if _, listed := v.Member(own.Member); !listed { // it is catching up, or is being replaced
			continue
		}
		if err := s.Journal.update(func(n *Notes) { n.Cluster, n.Member, n.Members = own.Cluster, own.Member, own.Members }); err != nil {
			s.Log.Warn("cannot note whom to ask for a repair, will retry", zap.Error(err))
			wait.Sleep(ctx, time.Minute)
		}
	}
}

// ExplainRemoval returns raft.ErrRemoved for a member that others have told of its removal. The error
// has the cause Rollback if the directory is from before an earlier repair.
func (s SelfRepair) ExplainRemoval(ctx context.Context) error {
	v := s.Member.View()
	if own := s.status(v); !v.Removed(own.Member) && rules.Superseded(own, surveyWidely(ctx, s.Client, urlsOf(own.Members))) {
		return fmt.Errorf("%w: %w", raft.ErrRemoved, errSuperseded)
	}
	return raft.ErrRemoved
}

// ReportStalemate logs each minute what a person can do while no sound member can lead, until ctx ends.
// It looks at intervals, and speaks when two looks have shown the same.
func (s SelfRepair) ReportStalemate(ctx context.Context, interval time.Duration) {
	seldom, last := rate.Sometimes{Interval: time.Minute}, ""
	for range wait.Ticks(ctx, interval) {
		v, st, found := s.Member.View(), s.Member.Status(), ""
		if own := s.status(v); own.Quarantined || st.Leader == 0 || v.RaftTerm < st.Term {
			found = rules.Stalemate(own, survey(ctx, s.Client, urlsOf(own.Members)))
		}
		if found != "" && found == last {
			seldom.Do(func() { s.Log.Error(logging.SplitAdvice(found + " (docs/reference/troubleshooting.md)")) })
		}
		last = found
	}
}

// AwaitQuarantine asks for a repair while the member is quarantined, which goes on voting meanwhile.
// It returns raft.ErrRemoved when the leader has agreed, and nil when ctx ends. apply is
// bootstrap.Start.Applicant.
func (s SelfRepair) AwaitQuarantine(ctx context.Context, apply func(error) (*Applicant, error)) (err error) {
	var a *Applicant // nil unless the member asks
	seldom := rate.Sometimes{Interval: time.Minute}
	for range wait.Ticks(ctx, lastPause) {
		switch quarantined := s.Checker.Refusal() != nil; {
		case quarantined && a == nil:
			if a, err = apply(ErrQuarantined); err != nil {
				seldom.Do(func() { s.Log.Warn(err.Error()) })
			}
		case quarantined:
			a.Voting = true
			s.asks.Store(a.Digest())
			got, _ := a.attempt(ctx, s.Client)
			if got.Action == rules.Replace {
				return raft.ErrRemoved
			}
			a.report("this member is quarantined, and cannot be repaired yet: " + got.Reason)
		case a != nil:
			a = nil
			s.asks.Store("")
			_ = s.Journal.RecordCause("") // if it stays, the leader refuses the repair
		}
	}
	return nil
}
