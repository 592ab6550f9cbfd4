package autobackup

import (
	"context"
	"time"

	"go.uber.org/zap"

	"pando/internal/backup/rounds"
	"pando/internal/host/fsys"
)

// Options configure a Schedule.
type Options struct {
	Dir   string
	Every time.Duration
	Keep  int // 0: all

	Name            string // of the member
	DataDir, WALDir string
	Logger          *zap.Logger
}

// Schedule makes the backups of one member.
type Schedule struct {
	*rounds.Source
	checker  rounds.Checker
	options  Options
	outcomes *rounds.Outcomes
	log      *zap.Logger
	freeIn   func(dir string) (int64, error) // fsys.Free

	// Owned by repeat.
	record  record
	size    int64  // of the last image, or of the newest file
	damaged string // the file that last failed a check
}

// New returns a Schedule that touches no file before Run.
func New(o Options, m rounds.Member, c rounds.Checker) *Schedule {
	outcomes := rounds.NewOutcomes("scheduled backup", o.Logger.With(zap.String("backup-dir", o.Dir)))
	return &Schedule{Source: rounds.NewSource(m, c), checker: c, options: o, outcomes: outcomes, log: o.Logger, freeIn: fsys.Free}
}

// Status may be called by any goroutine. It never waits for a disk.
func (s *Schedule) Status() rounds.Status { return s.outcomes.Status() }

// Run makes backups until ctx ends. See Source.Run.
func (s *Schedule) Run(ctx context.Context) {
	if !s.Source.Run(ctx, s.repeat) {
		s.log.Warn("the backups' disk does not answer, stopping without it", zap.String("backup-dir", s.options.Dir))
	}
}

// repeat runs the rounds. It returns when ctx ends, unless a disk holds it up.
func (s *Schedule) repeat(ctx context.Context) {
	next := time.NewTimer(s.resume())
	defer next.Stop()
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	for {
		select {
		case <-next.C:
			began := time.Now()
			err := s.round(ctx)
			if ctx.Err() != nil {
				return
			}
			s.outcomes.Report(began, err)
			// Backups that take longer than the interval still leave the disk alone half of the time.
			took := time.Since(began)
			if err == nil {
				next.Reset(max(s.options.Every-took, took))
			} else {
				next.Reset(max(s.outcomes.Pause(s.options.Every), took))
			}
		case <-look.C:
			s.giveWay(0)
		case <-ctx.Done():
			return
		}
	}
}

// resume reads what earlier processes have left, and returns the time until the first round. So
// frequent restarts neither put backups off, nor replace the old ones within minutes.
func (s *Schedule) resume() time.Duration {
	s.record = loadRecord(s.options.DataDir)
	files, err := s.series(false).files()
	if err != nil || len(files) == 0 {
		return 0
	}
	newest := files[len(files)-1]
	s.size = newest.size
	age := time.Since(newest.written)
	if age < 0 { // the clock was set back
		return 0
	}
	s.outcomes.Report(newest.written, nil)
	return max(s.options.Every-age, 0)
}
