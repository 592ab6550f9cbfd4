package offsite

import (
	"context"
	"errors"
	"maps"
	"math"
	"sync"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/backup/rounds"
	"pando/internal/security/ca"
	"pando/internal/v3db"
	"pando/internal/wait"
	"pando/raft/wal"
	"pando/store"
)

// Member is what a Writer needs of the member that it runs in.
type Member interface {
	rounds.Member
	View() *store.View
	Database() *v3db.Database
	MemberID() uint64
	// LeadsIn returns the term in which the member leads, or 0.
	LeadsIn() uint64
	// WatchLeader returns the leader, and a channel that is closed when that changes.
	WatchLeader() (uint64, <-chan struct{})
}

// Options configure a Writer.
type Options struct {
	config.Offsite
	Bucket  *Bucket
	Member  Member
	Checker rounds.Checker
	// Mark returns the mark of the cluster's founding, or "".
	Mark func() string
	// ReadLog visits the committed entries after one position, up to another, or returns wal.ErrGap.
	ReadLog func(from, to wal.Position, visit func(wal.Entry) error) error
	CA      ca.Dir // "" unless the member is self-managed
	Scratch string // a directory on the member's disk
	Logger  *zap.Logger
}

// The steps by which failures are counted.
const (
	stepCheck    = "check" // of the quorum, the data, the mark and the key
	stepList     = "list"
	stepBase     = "base"
	stepLog      = "log"
	stepConflict = "conflict"
)

// NoFailures has a count of 0 for each step.
func NoFailures() map[string]uint64 {
	return map[string]uint64{stepCheck: 0, stepList: 0, stepBase: 0, stepLog: 0, stepConflict: 0}
}

// Status is how the uploads of one member are going.
type Status struct {
	Every time.Duration
	// Success is when this member last knew that the bucket held all committed writes; zero if never.
	Success  time.Time
	Failing  bool
	Failures map[string]uint64 // by step
}

// Writer uploads a cluster's backups while its member leads.
type Writer struct {
	o           Options
	source      *rounds.Source
	points      points
	retention   retention
	bases, logs *rounds.Outcomes

	mu       sync.Mutex
	failures map[string]uint64
}

// NewWriter comes before the log is opened. It touches neither the disk nor the store.
func NewWriter(o Options) *Writer {
	o.Logger = o.Logger.With(zap.Stringer("backup-url", o.Bucket))
	keep := retentionOf(o.Bucket.location, o.Offsite)
	o.Logger.Info("the bucket keeps backups " + keep.String() + "; keep= in the URL changes that")
	return &Writer{
		o: o, source: rounds.NewSource(o.Member, o.Checker), points: points{origin: time.Now()},
		bases:    rounds.NewOutcomes("full offsite backup", o.Logger),
		logs:     rounds.NewOutcomes("offsite backup", o.Logger),
		failures: NoFailures(), retention: keep,
	}
}

// Published is called after each batch by whoever applies, before the writers get their answers.
func (w *Writer) Published() {
	v, revision := w.o.Member.View(), w.o.Member.Database().Revision()
	w.points.add(point{Entry: v.RaftIndex, Term: v.RaftTerm, Index: v.Index, Revision: uint64(revision)})
}

// Status may be called by any goroutine. It never waits for the store.
func (w *Writer) Status() Status {
	bases, logs := w.bases.Status(), w.logs.Status()
	s := Status{Every: w.o.Bucket.every, Success: logs.Success, Failing: bases.Failing || logs.Failing}
	if bases.Success.After(s.Success) {
		s.Success = bases.Success
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	s.Failures = maps.Clone(w.failures)
	return s
}

func (w *Writer) countFailure(step string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failures[step]++
}

// Run writes until ctx ends, and then has two seconds to upload the last entries. If the disk of a
// file: URL hangs, it leaves goroutines behind.
func (w *Writer) Run(ctx context.Context) {
	if !w.source.Run(ctx, w.follow) {
		w.o.Logger.Warn("the store does not answer, stopping without the last offsite backup")
	}
}

// settleTime is how long a cluster may lack a leader or a mark before that counts as a failure.
const settleTime = 3 * time.Second

var errNoQuorum = errors.New("the cluster has no quorum, or its leader cannot vouch for its data")

// follow leads in each term in which the member does.
func (w *Writer) follow(ctx context.Context) {
	m, due := w.o.Member, time.Now().Add(settleTime)
	for ctx.Err() == nil {
		id, changed := m.WatchLeader()
		switch term := m.LeadsIn(); {
		case term != 0:
			w.lead(ctx, term)
			due = time.Now().Add(settleTime)
		case id != 0 && id != m.MemberID():
			w.bases.Dismiss()
			w.logs.Dismiss()
			due = time.Now().Add(settleTime)
		case time.Now().After(due):
			w.countFailure(stepCheck)
			w.logs.Report(time.Now(), errNoQuorum)
			due = time.Now().Add(w.o.Bucket.every)
		}
		w.points.forget(math.MaxUint64)
		wait.SleepUnless(ctx, wait.UntilBeat(time.Second), changed)
	}
}
