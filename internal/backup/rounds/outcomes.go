package rounds

import (
	"sync"
	"time"

	"go.uber.org/zap"

	"pando/internal/logging"
)

const (
	// firstRetry is the pause after a failure. It doubles with each further one.
	firstRetry = time.Second
	// tellEvery is the shortest time between two lines about failures.
	tellEvery = time.Minute
)

// Status is how the backups are going.
type Status struct {
	// Success is when a verified backup was last known to hold the current data; zero if never.
	Success  time.Time
	Failures uint64 // rounds that have failed since the start
	Failing  bool   // the last round has
}

// Outcomes follows the rounds of one kind of backup. One goroutine at a time calls Report, Pause and
// Dismiss, and any may call Status.
type Outcomes struct {
	kind   string
	log    *zap.Logger
	told   time.Time // when a failure was last logged
	streak int       // failures in a row

	mu     sync.Mutex
	status Status
}

// NewOutcomes takes the kind's name for the log.
func NewOutcomes(kind string, log *zap.Logger) *Outcomes { return &Outcomes{kind: kind, log: log} }

// Status never waits for a disk.
func (o *Outcomes) Status() Status {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.status
}

// Report publishes the outcome of a round.
func (o *Outcomes) Report(began time.Time, err error) {
	switch {
	case err != nil && (o.streak == 0 || time.Since(o.told) >= tellEvery):
		o.told = time.Now()
		o.log.Error("the "+o.kind+" failed, will retry", zap.Error(err))
	case err == nil && o.streak > 0:
		o.log.Info(o.kind+"s work again", logging.MarkKeep)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.status.Failing = err != nil
	if err == nil {
		o.status.Success, o.streak = began, 0
	} else {
		o.status.Failures++
		o.streak++
	}
}

// Pause returns the time until the next round, which is shorter than usual after a failure.
func (o *Outcomes) Pause(usual time.Duration) time.Duration {
	if o.streak == 0 {
		return usual
	}
	return min(firstRetry<<min(o.streak-1, 30), usual)
}

// Dismiss ends a run of failures, because another member has taken over.
func (o *Outcomes) Dismiss() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.status.Failing, o.streak = false, 0
}
