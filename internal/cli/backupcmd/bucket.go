package backupcmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	backups "pando/internal/backup"
	"pando/internal/backup/offsite"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/undo"
)

// BucketFlags are the flags of a command that takes a backup URL in place of a file.
type BucketFlags struct {
	key string
	At  *undo.Moment // nil: the latest state
}

// DefineKey defines --backup-key alone, for a command that sets At from a flag of its own.
func (b *BucketFlags) DefineKey(f *flags.Set) {
	f.StringVar(&b.key, "backup-key", "", "`File` with the keys for a backup URL. Default: PANDO_BACKUP_KEY.")
}

func (b *BucketFlags) define(f *flags.Set) {
	b.DefineKey(f)
	f.Func("at", "With a backup URL: the state at this `time`. Default: the latest.", func(text string) error {
		if strings.EqualFold(text, "latest") {
			b.At = nil
			return nil
		}
		at, err := undo.ParseMoment(text, time.Now())
		b.At = &at
		return err
	})
}

// Open returns nil if the source is no URL. The time is zero for the latest state.
func (b *BucketFlags) Open(source string) (_ *offsite.Bucket, at time.Time, err error) {
	switch isURL := offsite.IsURL(source); {
	case !isURL && (b.At != nil || b.key != ""):
		return nil, at, exit.Usage("Error:  --backup-key and --at need a backup URL: s3://BUCKET/PREFIX or file:///DIR")
	case !isURL:
		return nil, at, nil
	case b.At != nil && b.At.Index != nil:
		return nil, at, exit.Usage("Error:  a backup URL takes a time, not an index")
	case b.At != nil:
		at = cmp.Or(b.At.Time, time.Now().Add(-b.At.Ago))
	}
	bucket, err := offsite.Open(source, cmp.Or(b.key, os.Getenv("PANDO_BACKUP_KEY")))
	if err != nil {
		return nil, at, exit.Failed(err)
	}
	return bucket, at, nil
}

func bucketFailure(bucket *offsite.Bucket, err error) error {
	return exit.Failed(fmt.Errorf("%s: %w", bucket, err))
}

// WithState replays a bucket's state in a temporary directory, which lasts until use returns.
func WithState(ctx context.Context, con *console.Console, bucket *offsite.Bucket, at time.Time,
	use func(*offsite.State) error) error {
	return backups.WithScratch(".", func(dir string) error {
		state, err := bucket.Fetch(ctx, at, dir)
		if err != nil {
			return bucketFailure(bucket, err)
		}
		warnOfState(con, state)
		return use(state)
	})
}

func warnOfState(con *console.Console, state *offsite.State) {
	if state.Warning != "" {
		con.Warn(state.Warning)
	}
}

func restoreBucket(ctx context.Context, con *console.Console, bucket *offsite.Bucket, at time.Time,
	r backups.Restore) error {
	state, err := bucket.Restore(ctx, at, r)
	if err != nil {
		return bucketFailure(bucket, err)
	}
	warnOfState(con, state)
	con.Warn("if the cluster still runs, as in a drill, start this copy without --backup-url")
	report := console.Object{"dataDir": r.DataDir, "chain": state.Chain, "time": state.Time}
	return con.ShowLine(report, fmt.Sprintf("restored to %s: %s", r.DataDir, state))
}

// inspectBucket lists the timelines, also if the replay then fails.
func inspectBucket(ctx context.Context, con *console.Console, bucket *offsite.Bucket, at time.Time, depth int) error {
	timelines, err := bucket.Timelines(ctx)
	if err != nil {
		return bucketFailure(bucket, err)
	}
	report, printState := console.Object{}, func() {}
	failed := WithState(ctx, con, bucket, at, func(state *offsite.State) error {
		i, err := inspectLocal(con, &backups.Directory{DataDir: state.File}, depth)
		if err != nil {
			return err
		}
		report = i.report()
		report["chain"], report["time"] = state.Chain, state.Time
		printState = func() {
			fmt.Fprintln(con.Out, "replayed", state)
			printInspection(con, i)
		}
		return nil
	})
	report["timelines"] = console.JSONList(timelines)
	return cmp.Or(failed, con.Show(report, func() {
		printTimelines(con, timelines)
		printState()
	}))
}

func printTimelines(con *console.Console, timelines []offsite.Timeline) {
	for _, t := range timelines {
		fmt.Fprintln(con.Out, "timeline", t.Mark)
		for _, c := range t.Chains {
			times := c.From.Format(time.RFC3339Nano) + " to " + c.Until.Format(time.RFC3339Nano)
			fmt.Fprintf(con.Out, "  %s  %s\n", c.Chain, cmp.Or(c.Problem, times))
		}
	}
}
