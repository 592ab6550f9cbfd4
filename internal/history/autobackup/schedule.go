package autobackup

import (
	"context"
	"sync"
	"time"

	"go.uber.org/zap"

	"pando/fsys"
	"pando/internal/cluster/integrity/consistency/verdict"
	"pando/internal/host/wait"
	"pando/internal/member"
	"pando/internal/v3db"
	"pando/store"
)

// Member is what a Schedule needs of the member that it runs in.
type Member interface {
	// Opened is closed when the member serves keys.
	Opened() <-chan struct{}
	// ReadBarrier returns nil when it has applied all that is committed.
	ReadBarrier(ctx context.Context) error
	// Freeze returns both halves of the state. The caller closes the second, unless it is nil.
	Freeze() (*store.View, *v3db.Frozen)
	// Image returns what `pando backup` would get now. The caller closes it.
	Image() (member.Image, error)
}

// Checker compares the member's data with that of the others.
type Checker interface {
	Verdict() *verdict.Verdict
}

// Options configure a Schedule.
type Options struct {
	Dir   string
	Every time.Duration
	Keep  int // 0: all

	Name            string // of the member
	DataDir, WALDir string
	Logger          *zap.Logger
}

// Status is how the backups are going.
type Status struct {
	// Success is when a verified backup was last known to hold the current data; zero if never.
	Success  time.Time
	Failures uint64 // rounds that have failed since the start
	Failing  bool   // the last round has
}

// Schedule makes the backups of one member.
type Schedule struct {
	options Options
	member  Member
	checker Checker
	log     *zap.Logger
	freeIn  func(dir string) (int64, error) // fsys.Free

	using sync.Mutex // see holdMember

	// Owned by rounds.
	record  record
	size    int64     // of the last image, or of the newest file
	damaged string    // the file that last failed a check
	told    time.Time // when a failure was last logged

	mu     sync.Mutex
	status Status
}

// New returns a Schedule that touches no file before Run.
func New(o Options, m Member, c Checker) *Schedule {
	return &Schedule{options: o, member: m, checker: c, log: o.Logger, freeIn: fsys.Free}
}

// Status may be called by any goroutine. It never waits for a disk.
func (s *Schedule) Status() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status
}

const (
	// firstRetry is the pause after a failure. It doubles with each further one, up to Options.Every.
	firstRetry = time.Second
	// tellEvery is the shortest time between two lines about failures.
	tellEvery = time.Minute
	// stopPatience is how long a stop waits for the backups' disk.
	stopPatience = 2 * time.Second
)

// Run makes backups until ctx ends. It waits until the member serves keys. Nothing can
// interrupt a call to a disk that hangs, so Run may leave a goroutine behind. That holds no image,
// and takes no other.
func (s *Schedule) Run(ctx context.Context) {
	if !wait.For(ctx, s.member.Opened()) {
		return
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s.rounds(ctx)
	}()
	<-ctx.Done()
	select {
	case <-ended:
	case <-time.After(stopPatience):
		s.log.Warn("the backups' disk does not answer, stopping without it", zap.String("backup-dir", s.options.Dir))
	}
	_ = s.holdMember(ctx) // it waits for whoever holds the member, and fails
}

// rounds returns when ctx ends, unless a disk holds it up.
func (s *Schedule) rounds(ctx context.Context) {
	next := time.NewTimer(s.resume())
	defer next.Stop()
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	retry := firstRetry
	for {
		select {
		case <-next.C:
			began := time.Now()
			err := s.round(ctx)
			if ctx.Err() != nil {
				return
			}
			s.report(began, err)
			// Backups that take longer than the interval still leave the disk alone half of the time.
			took := time.Since(began)
			if err == nil {
				retry = firstRetry
				next.Reset(max(s.options.Every-took, took))
			} else {
				retry = min(retry, s.options.Every)
				next.Reset(max(retry, took))
				retry *= 2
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
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status.Success = newest.written
	return max(s.options.Every-age, 0)
}

// report publishes the outcome of a round.
func (s *Schedule) report(began time.Time, err error) {
	s.mu.Lock()
	failed := s.status.Failing
	if s.status.Failing = err != nil; err == nil {
		s.status.Success = began
	} else {
		s.status.Failures++
	}
	s.mu.Unlock()
	switch {
	case err != nil && (!failed || time.Since(s.told) >= tellEvery):
		s.told = time.Now()
		s.log.Error("the scheduled backup failed, will retry",
			zap.String("backup-dir", s.options.Dir), zap.Error(err))
	case err == nil && failed:
		s.log.Info("scheduled backups work again")
	}
}
