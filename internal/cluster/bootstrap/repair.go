package bootstrap

import (
	"errors"
	"fmt"
	"slices"

	"pando/fsys"
	"pando/internal/cluster/consistency/verdict"
	"pando/internal/cluster/repair"
	"pando/raft"
)

// Applicant returns who asks for the repair of a member that has ended with an error. If there is to
// be none, it returns that error, with the reason.
func (s *Start) Applicant(ended error) (*repair.Applicant, error) {
	cause := repair.CauseOf(ended)
	if errors.Is(ended, raft.ErrRemoved) && s.Journal.Condemned() == repair.Quarantine {
		cause = repair.Quarantine // the leader knows whether the removal was for that
	}
	if cause == "" {
		return nil, ended
	}
	f := s.Facts()
	if cause == repair.Empty && (f.SnapFiles || f.LogFiles && s.Journal.Notes().Member != 0) {
		cause = repair.Log // which has lost all its entries
	}
	a := s.applicant(cause)
	if cause == repair.Empty {
		if a.HasToken = f.Token; f.SelfManaged || f.Existing || f.SetAside {
			return a, nil
		}
		return a, fsys.Advise(s.disk, a.AllowFounding(), f.Path)
	}
	f.Repair, f.Damage = s.Config.Repair, &Damage{Again: s.Journal.DamagedAgain(ended), NoRoom: s.Journal.CheckRoom()}
	if v, err := verdict.Load(f.Path); err == nil {
		f.Damage.OnlyCopy = v.Own().Undecided()
	}
	if d := Decide(f); d.Action != Repair {
		return nil, fmt.Errorf("%w. %s", ended, d.Reason)
	}
	if s.Identity != nil {
		a.Destination, a.Secret = s.Identity.Destination()
	}
	return a, nil
}

func (s *Start) applicant(cause repair.Cause) *repair.Applicant {
	var listed [][]string
	for _, m := range s.initial {
		if m.Name != s.Config.Name {
			listed = append(listed, m.PeerURLs)
		}
	}
	if s.Identity != nil {
		urls, _ := s.Identity.TokenURLs()
		listed = slices.Collect(slices.Chunk(urls, 1))
	}
	return repair.NewApplicant(s.Config, s.Journal, cause, s.Mark.String(), listed, s.log)
}

// condemned returns the damage that an earlier process has found, and that this start could not find.
func (s *Start) condemned() error {
	switch {
	case s.Config.ForceNewCluster || !s.Config.Repair:
		return s.Journal.Condemn("")
	case s.Journal.Condemned() == repair.Rollback:
		return raft.ErrLogTooShort
	}
	return nil
}

func (s *Start) lookAtRepairs(f *Facts) {
	n := s.Journal.Notes()
	f.Repair, f.HasPeers = s.Config.Repair && s.noRepair == "" && !f.Force, len(s.applicant(repair.Empty).Others) > 0
	f.NoRepair = s.noRepair
	f.SetAside, f.Successor = s.Journal.HasSetAside(), n.Place != nil && (n.Member != n.Place.New || f.LogFiles)
	if s.Identity != nil {
		_, foreign := s.Identity.TokenURLs()
		f.Repair = f.Repair && !foreign && f.HasCA && (f.Begun || n.Member != 0)
	}
}
