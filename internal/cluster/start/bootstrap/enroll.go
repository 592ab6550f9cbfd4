package bootstrap

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"pando/internal/cluster/integrity/repair"
	"pando/internal/cluster/start/enroll"
	"pando/raft/recovery"
)

// enrollment is where a self-managed member gets its CA.
type enrollment int

const (
	resume enrollment = iota // from its directory
	found                    // it makes one
	join                     // from the cluster of its token
)

// enroll gives a self-managed member its CA, its place and its certificates.
func (s *Start) enroll(ctx context.Context, o enroll.Setup) (err error) {
	o.Config, o.Disk, o.CheckMounts = s.Config, s.disk, s.CheckMounts
	if s.Identity, err = enroll.Open(o); err != nil {
		return err
	}
	switch joined, err := s.restoreFromBucket(ctx, o); {
	case err != nil:
		return err
	case joined:
		return s.Identity.Certify()
	}
	d := s.look()
	how, err := d.enrollment()
	if how == found && !d.hasBackup {
		neverLate := func(context.Context) bool { return false }
		err = cmp.Or(s.checkBucket(ctx, neverLate), err, s.mayFound(recovery.Bootstrap{}, "")) // before a CA is made
	}
	if err := cmp.Or(s.CheckMounts(), err); err != nil {
		return err
	}
	switch how {
	case resume:
		err = s.Identity.Resume()
	case found:
		err = s.Identity.Found()
	case join:
		err = s.joinByToken(ctx)
	}
	if err != nil {
		return err
	}
	return s.Identity.Certify()
}

// enrollment returns what the directory and the flags call for, and why that is refused.
func (d directory) enrollment() (enrollment, error) {
	switch flags, empty := d.cfg.Enrollment, d.checkEmpty(); {
	case d.hasData: // it writes a damaged state file anew
		return resume, d.checkCA()
	case d.hasBackup:
		return found, cmp.Or(d.Damaged, checkBackup(d.cfg))
	case errors.Is(empty, repair.ErrEmpty), d.successor && empty == nil: // the certificates serve for a repair
		return resume, nil
	case flags.Join != "", d.Admitted && !d.Begun && !flags.Init:
		return join, cmp.Or(d.Damaged, empty)
	default:
		return found, cmp.Or(d.Damaged, empty, d.checkInit())
	}
}

// checkCA refuses data without a CA, unless --init may make one for a restored backup.
func (d directory) checkCA() error {
	const refusal = "%s has the data of a cluster that was not made with --init or --join%s. " +
		"If only %s is lost, copy ca.crt and ca.key there from another member"
	switch dir := d.cfg.DataDir; {
	case !d.HasCA && d.cfg.Enrollment.Join != "":
		return fmt.Errorf(refusal, dir, ". To join, run `pando rejoin`", enroll.DirOf(dir))
	case !d.HasCA && !(d.Restored && d.cfg.Enrollment.Init):
		return fmt.Errorf(refusal, dir, ", so these flags are refused. Start it as before, or give an "+
			"empty --data-dir. To move its keys, run `pando recover DIR --data-dir DIR` on it, and start "+
			"with --init", enroll.DirOf(dir))
	}
	return nil
}

// checkInit refuses a new cluster in a directory that has the certificates of an earlier one.
func (d directory) checkInit() error {
	dir, pki := d.cfg.DataDir, enroll.DirOf(d.cfg.DataDir)
	switch {
	case d.Begun:
		return fmt.Errorf("%s has a member's certificates, but its data is gone. To come back into its "+
			"cluster, start it with --join TOKEN in place of --init. To begin a new, empty cluster, "+
			"move %s away", dir, pki)
	case d.Admitted:
		return fmt.Errorf("this member has begun to join a cluster: start it with --join, "+
			"or move %s away to begin a new one", pki)
	}
	return nil
}

func (s *Start) joinByToken(ctx context.Context) error {
	if err := s.WhileUnchanged(ctx, s.Identity.Join); err != nil {
		return err
	}
	return s.admitted()
}

// admitted continues as a repair if the member replaces one that has lost its disk.
func (s *Start) admitted() error {
	s.noRepair, s.Journal = "the member has just joined", repair.OpenJournal(s.disk, s.Config)
	if place := s.Identity.Place(); place.Old != 0 {
		return s.Journal.Accept(place, repair.Empty)
	}
	return nil
}
