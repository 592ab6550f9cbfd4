package treecmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pando/client"
	backups "pando/internal/backup"
	"pando/internal/backup/offsite"
	"pando/internal/cli/backupcmd"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
	"pando/internal/cli/undo"
)

// undoing is one call of `undo`.
type undoing struct {
	s                   *session.Session
	before, to          *undo.Moment
	from                string
	source              backupcmd.BucketFlags
	yes, dryRun, atomic bool

	dir       string
	goal      string // the state in a bucket, or ""
	now, then *undo.Side
	result    undoReport
}

// Undo puts a directory back as it was, after it has shown the changes.
func Undo(f *flags.Set) session.Action {
	var u undoing
	undo.MomentVar(f.FlagSet, &u.before, "before",
		"Go back to just before the change with this `index` (with --v3: revision), which history prints.")
	undo.MomentVar(f.FlagSet, &u.to, "to", "Go back to a `time` such as 21:30, or by a while, such as 10m.")
	f.StringVar(&u.from, "from", "", "Go back to what a backup `file` has, or a backup URL: its latest state, or that of --to.")
	u.source.DefineKey(f)
	f.BoolVar(&u.yes, "yes", false, "Do not ask.")
	f.Alias("yes", "y")
	f.BoolVar(&u.atomic, "atomic", false, atomicHelp)
	f.BoolVar(&u.dryRun, "dry-run", false, "Print all that would change (+ ~ -) and write nothing.")
	return func(ctx context.Context, s *session.Session, words []string) error {
		u.s, s.Escaped = s, true
		if err := u.check(words); err != nil {
			return err
		}
		c, err := s.NewClient()
		if err != nil {
			return err
		}
		about := session.Target{Key: u.dir, Whole: true, First: true, Past: true}
		return s.WithSpaceOf(ctx, c, true, about, func(space keyspace.Space) error {
			return u.run(ctx, undo.Reader{Space: space, Client: c, Dir: u.dir, Warn: s.Warn})
		})
	}
}

// ErrNoMoment means that `undo` was not given exactly one state to go back to.
var ErrNoMoment = errors.New("say how far to go back, with one of --before INDEX, --to TIME and --from BACKUP")

func (u *undoing) check(words []string) error {
	switch {
	case len(words) != 1 || words[0] == "":
		return exit.Usage("Error:  one directory is required; / stands for all keys")
	case !flags.ExactlyOne(u.before != nil, u.to != nil && !offsite.IsURL(u.from), u.from != ""):
		return exit.With(exit.StatusUsage, ErrNoMoment)
	case u.to != nil && u.to.Index != nil:
		return exit.Usage(fmt.Sprintf("Error:  --to takes a time, a while such as 10m, or a Unix time such as @%d. "+
			"For an index, use --before", time.Now().Unix()))
	case u.before != nil && u.before.Index != nil && *u.before.Index == 0:
		return exit.Usage("Error:  --before: the first change has the index 1")
	case u.before != nil && u.before.Index != nil:
		*u.before.Index--
	}
	u.dir = u.s.CleanName(words[0])
	return nil
}

func (u *undoing) run(ctx context.Context, r undo.Reader) (err error) {
	if u.from != "" {
		u.then, err = u.readBackup(ctx)
	} else {
		u.then, err = r.Read(ctx, cmp.Or(u.before, u.to))
	}
	if err != nil {
		return err
	}
	if u.now, err = r.Read(ctx, nil); err != nil {
		return err
	}
	if u.before != nil && u.before.Index != nil && *u.before.Index >= u.now.Index {
		return fmt.Errorf("there is no change with the %s %d yet: the cluster is at %d",
			u.unit(), *u.before.Index+1, u.now.Index)
	}
	plan, err := undo.NewPlan(u.dir, u.now, u.then)
	if err != nil {
		return err
	}
	u.warnOfUnknownTTLs(plan)
	if len(plan.Changes) == 0 {
		defer u.noteOtherAPI(ctx, r.Client)
	}
	if u.s.JSON() {
		return u.withReport(plan, func() error { return u.carryOut(ctx, plan, r.Space) })
	}
	return u.carryOut(ctx, plan, r.Space)
}

// warnOfUnknownTTLs names the shared keys that a file without the v2 API would write for good.
func (u *undoing) warnOfUnknownTTLs(plan *undo.Plan) {
	if u.from == "" || u.goal != "" || !u.s.V3 || len(u.then.Shares) > 0 {
		return
	}
	var keys []string
	for _, c := range plan.Changes {
		if c.Then != nil && u.now.IsShared(c.Then.Key) {
			keys = append(keys, c.Then.Key)
		}
	}
	if len(keys) == 0 {
		return
	}
	if _, _, noV2 := backups.ReadKeys(u.from, false, func(string) bool { return false }); noV2 != nil {
		u.s.Warn(fmt.Sprintf("a snapshot of the v3 API cannot tell which shared keys had a TTL in the v2 API. "+
			"An old lock would never expire. Shared keys to write: %d, such as %s. A file of pando backup has the TTLs",
			len(keys), u.s.FormatKey(keys[0])))
	}
}

// noteOtherAPI says if the other API has changes in the directory: people forget --v3.
func (u *undoing) noteOtherAPI(ctx context.Context, c *client.Client) {
	if u.now.IsShared(u.dir + "/") {
		return
	}
	o := client.HistoryOptions{Key: u.dir, V3: !u.s.V3, Recursive: true}
	if m := cmp.Or(u.to, u.before); m != nil && m.Index == nil {
		o.Since = undo.SinceOf(*m)
	}
	ctx, cancel := context.WithTimeout(ctx, c.Config().Timeout)
	defer cancel()
	api, advice := "v3", "add"
	if u.s.V3 {
		api, advice = "v2", "omit"
	}
	if root := u.s.RootClient(ctx, c); root == nil {
		fmt.Fprintf(u.s.Err, "note: for keys of the %s API, %s --v3\n", api, advice)
	} else if found, _ := undo.HasChanges(ctx, root, o); found { // without a response there is no hint
		fmt.Fprintf(u.s.Err, "note: the %s API has changes at %s: %s --v3\n", api, u.s.FormatKey(u.dir), advice)
	}
}

// carryOut shows a plan, asks, and applies it.
func (u *undoing) carryOut(ctx context.Context, plan *undo.Plan, space keyspace.Space) error {
	steps := u.preview(plan)
	if steps == 0 || u.dryRun {
		return nil
	}
	if err := u.confirm(ctx); err != nil {
		return err
	}
	return u.apply(ctx, plan, space, steps)
}

func (u *undoing) readBackup(ctx context.Context) (side *undo.Side, err error) {
	u.source.At = u.to
	bucket, at, err := u.source.Open(u.from)
	if err != nil {
		return nil, err
	}
	if bucket == nil {
		return u.readFile(u.from)
	}
	err = backupcmd.WithState(ctx, u.s.Console, bucket, at, func(state *offsite.State) error {
		u.goal = state.String()
		side, err = u.readFile(state.File)
		return err
	})
	return side, err
}

func (u *undoing) readFile(name string) (*undo.Side, error) {
	keys, shares, err := backups.ReadKeys(name, u.s.V3, func(key string) bool { return keyspace.Within(key, u.dir) })
	if err != nil {
		return nil, fmt.Errorf("%s: %w", u.from, err)
	}
	side := &undo.Side{Timed: map[string]bool{}, Shares: shares}
	nodes := make([]*client.Node, len(keys))
	for i, k := range keys {
		if nodes[i] = (&client.Node{Key: k.Name, Value: k.Value, Dir: k.Dir}); k.Timed {
			side.Timed[k.Name] = true
		}
	}
	side.Nodes = keyspace.Each(keyspace.Sort(nodes))
	return side, nil
}

func (u *undoing) unit() string {
	if u.s.V3 {
		return "revision"
	}
	return "index"
}

// previewLines is how many changes are shown, except by --dry-run.
const previewLines = 100

// preview prints a plan, and returns how many changes it has.
func (u *undoing) preview(plan *undo.Plan) (steps int) {
	count := map[byte]int{}
	for _, c := range plan.Changes {
		if c.Implied {
			continue
		}
		count[c.Sign()]++
		if steps++; steps <= previewLines || u.dryRun {
			printChange(u.s.Console, change{sign: c.Sign(), Node: c.Node(), was: c.Now})
		}
	}
	if steps > previewLines && !u.dryRun {
		fmt.Fprintf(u.s.Out, "... and %d more, which --dry-run shows\n", steps-previewLines)
	}
	goal := fmt.Sprintf("%s %d", u.unit(), u.then.Index)
	if u.from != "" {
		goal = cmp.Or(u.goal, keyspace.Printable(u.from))
	} else if !u.then.Time.IsZero() {
		goal += " of " + u.then.Time.UTC().Format(time.RFC3339)
	}
	summary := fmt.Sprintf("%d to create, %d to change, %d to remove", count['+'], count['~'], count['-'])
	if steps == 0 {
		summary = "nothing to do"
	}
	fmt.Fprintf(u.s.Out, "%s back to %s: %s\n", u.s.FormatKey(u.dir), goal, summary)
	if plan.LeftAlone == 1 {
		fmt.Fprintln(u.s.Out, "1 key with a TTL or a lease is left alone")
	} else if plan.LeftAlone > 1 {
		fmt.Fprintf(u.s.Out, "%d keys with a TTL or a lease are left alone\n", plan.LeftAlone)
	}
	if plan.SharedSince > 0 {
		fmt.Fprintf(u.s.Out, "%d not removed, which a later share may have copied from the other API\n", plan.SharedSince)
	}
	return steps
}

// confirm asks, unless --yes was given. Either way the preview is shown before anything is written.
func (u *undoing) confirm(ctx context.Context) error {
	if err := u.s.Flush(); err != nil || u.yes {
		return err
	}
	fmt.Fprint(u.s.Err, "Go ahead? [y/N] ")
	line, _ := session.AwaitInput(u.s, u.s.ReadLine) // no answer means no
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if !bytes.HasSuffix(line, []byte("\n")) {
		fmt.Fprintln(u.s.Err)
	}
	if word := strings.ToLower(strings.TrimSpace(string(line))); word == "y" || word == "yes" {
		return nil
	}
	return exit.Usage("Nothing was changed. With --yes there is no question.")
}

func (u *undoing) apply(ctx context.Context, plan *undo.Plan, space keyspace.Space, steps int) error {
	count, step := tally{}, u.undoProgress(steps)
	var left []string
	apply := plan.Apply
	if u.atomic {
		apply = plan.ApplyAtomically
	}
	err := apply(ctx, space, func(c undo.Change, why error) {
		if !c.Implied {
			step()
		}
		if why != nil {
			left = append(left, fmt.Sprintf("! %s\t%s", u.s.FormatKey(c.Node().Key), keyspace.Printable(why.Error())))
			u.result.Failed = append(u.result.Failed, reportedChange(c, why))
		} else if !c.Implied {
			count[c.Sign()]++
		}
	})
	if err != nil && u.atomic {
		return noteUnchanged(u.s.Console, err)
	}
	slices.Sort(left)
	for _, line := range left[:min(len(left), previewLines)] {
		fmt.Fprintln(u.s.Out, line)
	}
	fmt.Fprintf(u.s.Out, "%s: %s\n", u.s.FormatKey(u.dir), count)
	u.result.Created, u.result.Changed, u.result.Removed = count['+'], count['~'], count['-']
	if len(count) > 0 {
		u.result.TakeBack = u.command(u.now.Index + 1)
		fmt.Fprintln(u.s.Out, "To take this back:", u.result.TakeBack)
	}
	switch {
	case err != nil && u.goal != "": // the bucket's latest state has half of the undo by then
		fmt.Fprintln(u.s.Out, "The undo is not complete. To continue, run it again with --to and the time above.")
	case err != nil && u.from != "":
		fmt.Fprintln(u.s.Out, "The undo is not complete. Run it again to go on.")
	case err != nil: // a while ago would be another moment by then
		u.result.Resume = u.command(u.then.Index + 1)
		fmt.Fprintln(u.s.Out, "The undo is not complete. To go on:", u.result.Resume)
	case len(left) > 0:
		return fmt.Errorf("%d of the changes were not made: the lines with ! say why", len(left))
	}
	return err
}

// command is the command line that undoes the directory's changes from an index on.
func (u *undoing) command(before uint64) string {
	words, dir := []string{u.s.Program(), "undo"}, []string{u.dir}
	if u.s.V3 {
		words = append(words, "--v3")
	}
	options := append([]string{"--before", strconv.FormatUint(before, 10)}, u.s.ConnectionFlags()...)
	if strings.HasPrefix(u.dir, "-") {
		return console.CommandLine(slices.Concat(words, options, []string{"--"}, dir))
	}
	return console.CommandLine(slices.Concat(words, dir, options))
}

// undoProgress is Console.Progress, but writes a line for each tenth of a long undo where there is no
// terminal: somebody waits for it.
func (u *undoing) undoProgress(steps int) func() {
	if u.s.ErrIsTerminal() || steps < 1000 {
		return u.s.Progress("undoing", steps)
	}
	done := 0
	return func() {
		if done++; done*10/steps > (done-1)*10/steps {
			fmt.Fprintf(u.s.Err, "undoing: %d%% (%d/%d)\n", done*100/steps, done, steps)
		}
	}
}
