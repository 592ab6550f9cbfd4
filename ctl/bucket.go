package ctl

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	backups "pando/backup"
	"pando/internal/cli/output"
	"pando/internal/cli/undo"
	"pando/internal/history/offsite"
	"pando/internal/host/scratch"
)

// bucketFlags are the flags of a command that takes a backup URL in place of a file.
type bucketFlags struct {
	key string
	at  *undo.Moment
}

func (b *bucketFlags) defineKey(f *flags) {
	f.StringVar(&b.key, "backup-key", "", "`File` with the keys for a backup URL. Default: PANDO_BACKUP_KEY.")
}

func (b *bucketFlags) define(f *flags) {
	b.defineKey(f)
	f.Func("at", "With a backup URL: the state at this `time`. Default: the latest.", func(text string) error {
		if strings.EqualFold(text, "latest") {
			b.at = nil
			return nil
		}
		at, err := undo.ParseMoment(text, time.Now())
		b.at = &at
		return err
	})
}

// open returns nil if the source is no URL. The time is zero for the latest state.
func (b *bucketFlags) open(source string) (_ *offsite.Bucket, at time.Time, err error) {
	switch isURL := offsite.IsURL(source); {
	case !isURL && (b.at != nil || b.key != ""):
		return nil, at, usage("Error:  --backup-key and --at need a backup URL: s3://BUCKET/PREFIX or file:///DIR")
	case !isURL:
		return nil, at, nil
	case b.at != nil && b.at.Index != nil:
		return nil, at, usage("Error:  a backup URL takes a time, not an index")
	case b.at != nil:
		at = cmp.Or(b.at.Time, time.Now().Add(-b.at.Ago))
	}
	bucket, err := offsite.Open(source, cmp.Or(b.key, os.Getenv("PANDO_BACKUP_KEY")))
	if err != nil {
		return nil, at, failPlainly(err)
	}
	return bucket, at, nil
}

func bucketFailure(bucket *offsite.Bucket, err error) error {
	return failPlainly(fmt.Errorf("%s: %w", bucket, err))
}

// withState replays a bucket's state in a temporary directory, which lasts until use returns.
func (s *session) withState(ctx context.Context, bucket *offsite.Bucket, at time.Time, use func(*offsite.State) error) error {
	return scratch.With(".", func(dir string) error {
		state, err := bucket.Fetch(ctx, at, dir)
		if err != nil {
			return bucketFailure(bucket, err)
		}
		s.warnOfState(state)
		return use(state)
	})
}

func (s *session) warnOfState(state *offsite.State) {
	if state.Warning != "" {
		s.warn(state.Warning)
	}
}

func (s *session) restoreBucket(ctx context.Context, bucket *offsite.Bucket, at time.Time, r backups.Restore) error {
	state, err := bucket.Restore(ctx, at, r)
	if err != nil {
		return bucketFailure(bucket, err)
	}
	s.warnOfState(state)
	s.warn("if the cluster still runs, as in a drill, start this copy without --backup-url")
	report := output.Object{"dataDir": r.DataDir, "chain": state.Chain, "time": state.Time}
	return s.showLine(report, fmt.Sprintf("restored to %s: %s", r.DataDir, state))
}

// inspectBucket lists the timelines, also if the replay then fails.
func (s *session) inspectBucket(ctx context.Context, bucket *offsite.Bucket, at time.Time, depth int) error {
	timelines, err := bucket.Timelines(ctx)
	if err != nil {
		return bucketFailure(bucket, err)
	}
	report, printState := output.Object{}, func() {}
	failed := s.withState(ctx, bucket, at, func(state *offsite.State) error {
		i, err := s.inspectLocal(&backups.Directory{DataDir: state.File}, depth)
		if err != nil {
			return err
		}
		report = i.report()
		report["chain"], report["time"] = state.Chain, state.Time
		printState = func() {
			fmt.Fprintln(s.out, "replayed", state)
			s.printInspection(i)
		}
		return nil
	})
	report["timelines"] = output.List(timelines)
	return cmp.Or(failed, s.show(report, func() {
		s.printTimelines(timelines)
		printState()
	}))
}

func (s *session) printTimelines(timelines []offsite.Timeline) {
	for _, t := range timelines {
		fmt.Fprintln(s.out, "timeline", t.Mark)
		for _, c := range t.Chains {
			times := c.From.Format(time.RFC3339Nano) + " to " + c.Until.Format(time.RFC3339Nano)
			fmt.Fprintf(s.out, "  %s  %s\n", c.Chain, cmp.Or(c.Problem, times))
		}
	}
}
