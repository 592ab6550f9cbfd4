package server

import (
	"context"
	"errors"
	"time"

	"pando/internal/history/autobackup"
	"pando/metrics"
	"pando/store"
	v3 "pando/v3"
)

// scheduleBackups begins this member's own backups, if it has any, and their metrics.
func (s *server) scheduleBackups() {
	s.metrics.ShowBackups(s.backupMetrics)
	b := s.cfg.Backups
	if b.Dir == "" {
		return
	}
	s.backups = autobackup.New(autobackup.Options{
		Dir: b.Dir, Every: b.Every, Keep: b.Keep,
		Name: s.cfg.Name, DataDir: s.cfg.DataDir, WALDir: s.cfg.WALDir, Logger: s.log,
	}, backedUp{s})
	s.shareWork.Go(func() {
		select {
		case <-s.open:
			s.backups.Run(s.life)
		case <-s.life.Done():
		}
	})
}

// backedUp is a server as package autobackup sees it (autobackup.Member).
type backedUp struct{ *server }

// Confirm implements autobackup.Member.
func (b backedUp) Confirm(ctx context.Context) error {
	if own := b.equal.Verdict().Own(); own.Quarantined() {
		return errors.New("it " + own.Advice())
	}
	return b.ReadBarrier(ctx)
}

// Differs implements autobackup.Member.
func (b backedUp) Differs() bool { return b.equal.Verdict().Own() != "" }

// Freeze implements autobackup.Member.
func (b backedUp) Freeze() (view *store.View, database *v3.Frozen) {
	b.node.WhileStill(func() {
		view = b.View()
		database = b.machine.Database().Freeze(view.RaftIndex)
	})
	return view, database
}

// Image implements autobackup.Member.
func (b backedUp) Image() (autobackup.Image, error) {
	image, err := b.backup()
	if err != nil {
		return nil, err
	}
	return image.(*outgoing), nil
}

func (s *server) backupMetrics() metrics.BackupState {
	if s.backups == nil {
		return metrics.BackupState{}
	}
	now := s.backups.Status()
	return metrics.BackupState{Every: s.cfg.Backups.Every, Success: now.Success, Failures: now.Failures}
}

// backupStatus is what the page shows of a member's backups. It names no directory.
type backupStatus struct {
	Every   float64  `json:"everySeconds"`
	Age     *float64 `json:"ageSeconds"` // since the last success; null before the first
	Failing bool     `json:"failing"`
}

// backupStatus is nil if this member has no scheduled backups.
func (s *server) backupStatus() *backupStatus {
	if s.backups == nil {
		return nil
	}
	now := s.backups.Status()
	status := &backupStatus{Every: s.cfg.Backups.Every.Seconds(), Failing: now.Failing}
	if !now.Success.IsZero() {
		status.Age = new(time.Since(now.Success).Seconds())
	}
	return status
}
