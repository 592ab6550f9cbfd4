package bootstrap

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"pando/internal/cluster/integrity/repair"
	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
	"pando/internal/logging"
	"pando/internal/member/verdict"
	"pando/raft"
)

// Applicant returns who asks for the repair of a member that has ended with an error. If there is to
// be none, it returns that error, with the reason.
func (s *Start) Applicant(ended error) (a *repair.Applicant, err error) {
	if refounded, ok := errors.AsType[*repair.Refounded](ended); ok {
		return s.giveWay(refounded)
	}
	cause := repair.CauseOf(ended)
	if errors.Is(ended, raft.ErrRemoved) && s.Journal.RecordedCause() == repair.Quarantine {
		cause = repair.Quarantine // the leader knows whether the removal was for that
	}
	if cause == "" {
		return nil, ended
	}
	cfg, d := s.Config, s.look()
	if cause == repair.Empty && (d.snapFiles || d.logFiles && s.Journal.Notes().Member != 0) {
		cause = repair.Log // which has lost all its entries
	}
	a = s.applicant(cause)
	if cause == repair.Empty {
		a.HasToken = cfg.Enrollment.Join != ""
		if cfg.SelfManaged() || cfg.JoinExisting || d.setAside {
			return a, nil
		}
		return a, fsys.Advise(s.disk, a.AllowFounding(), cfg.DataDir)
	}
	if !cfg.Repair {
		return nil, fmt.Errorf("%w. With --repair, a member of a healthy cluster replaces itself", ended)
	}
	err = s.checkRepair(a, ended)
	// A later start would vote on a rolled-back log, or take the removal for a quarantine as final.
	if cause == repair.Rollback || cause == repair.Quarantine && err == nil {
		err = cmp.Or(err, s.Journal.RecordCause(cause))
	}
	if err != nil {
		return nil, fmt.Errorf("%w. --repair does not apply: %v", cause.Finding(ended), err)
	}
	if s.Identity != nil {
		a.Destination, a.Secret = s.Identity.Destination()
	}
	return a, nil
}

// giveWay is Applicant for a single server that has learned of its earlier cluster. The finding is
// stored first. Otherwise each restart would serve the wrong keys until the next call.
func (s *Start) giveWay(ended *repair.Refounded) (*repair.Applicant, error) {
	if err := s.Journal.RecordRefounding(ended); err != nil {
		return nil, errors.Join(ended, err)
	}
	const abandon = "To abandon that cluster instead, stop its members, and run `pando recover` on this server"
	dir := s.Config.DataDir
	if s.Config.Repair && s.noRepair == "" {
		s.log.Warn(ended.Error()+". It asks that cluster for a repair, which keeps the writes that it has "+
			"accepted meanwhile in "+filepath.Join(dir, datadir.SetAside), logging.Advice(abandon))
		return s.applicant(repair.Empty), nil
	}
	return nil, fmt.Errorf("%w. %s has only the writes that it has accepted meanwhile. If its disk is not "+
		"mounted, mount it. Otherwise run `pando rejoin`. %s. %s",
		ended, dir, repairAdvice(s.noRepair, "With --repair, the member rejoins by itself"), abandon)
}

// checkRepair says why damaged data has to stay where it is.
func (s *Start) checkRepair(a *repair.Applicant, ended error) error {
	switch compared, err := verdict.Load(s.Config.DataDir); {
	case s.Config.ForceNewCluster:
		return errors.New("--force-new-cluster needs this member's own data")
	case len(a.Others) == 0:
		return errors.New("no other member is known")
	case err == nil && compared.Own().Undecided():
		return errors.New("this member may have the only copy of some keys")
	case s.Journal.DamagedAgain(ended):
		return fmt.Errorf("this member was repaired less than an hour ago, so replace the disk. "+
			"To try this one again, move %s away", filepath.Join(s.Config.DataDir, datadir.SetAside))
	}
	return s.Journal.CheckRoom()
}

func (s *Start) applicant(cause repair.Cause) *repair.Applicant {
	listed := s.initial
	if s.Identity != nil {
		listed = slices.Collect(slices.Chunk(s.Identity.TokenURLs(), 1))
	}
	return repair.NewApplicant(s.Config, s.Journal, cause, s.Mark.String(), listed, s.log)
}

// recordedDamage returns the damage that an earlier process has found, and that this start could not find.
func (s *Start) recordedDamage() error {
	switch refounded := s.Journal.RecordedRefounding(); {
	case refounded != nil && !s.Config.ForceNewCluster:
		return refounded
	case s.Journal.RecordedCause() == oldCopy && !s.Config.ForceNewCluster:
		return s.oldCopyError()
	case s.Config.ForceNewCluster || !s.Config.Repair:
		return s.Journal.RecordCause("")
	case s.Journal.RecordedCause() == repair.Rollback:
		return raft.ErrLogTooShort
	}
	return nil
}

// repairAdvice returns the advice to use --repair, unless that was tried and does not apply.
func repairAdvice(noRepair, advice string) string {
	if noRepair != "" {
		return "--repair does not apply: " + noRepair
	}
	return advice
}
