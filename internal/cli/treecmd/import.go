package treecmd

import (
	"context"
	"fmt"
	"os"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
	"pando/internal/cli/v3file"
)

// importFlags are those of `import`.
type importFlags struct {
	to                              string
	dryRun, prune, ifAbsent, atomic bool
	force                           bool
	legacySnapshot                  string
}

// atomicRetries is how often --atomic begins again because a key has changed since it was read.
const atomicRetries = 10

// Import writes the keys of a file, where they differ from the cluster's.
func Import(f *flags.Set) session.Action {
	var i importFlags
	f.StringVar(&i.to, "to", "", "`Directory` to write to, in place of the one that was exported.")
	f.BoolVar(&i.dryRun, "dry-run", false, "Print what would change (+ ~ -) and write nothing.")
	f.BoolVar(&i.prune, "prune", false, "Remove what is in the directory and not in the file.")
	f.BoolVar(&i.force, "force", false, forceHelp+" Also allow in-order keys that are ahead of the cluster's index.")
	f.BoolVar(&i.ifAbsent, "if-absent", false, "Write only keys that do not exist.")
	f.BoolVar(&i.atomic, "atomic", false, atomicHelp)
	f.StringVar(&i.legacySnapshot, "snap", "", "`File`: a snapshot of etcd 0.4. No longer supported.")
	return func(ctx context.Context, s *session.Session, words []string) error {
		if err := i.checkLegacy(s.Console, words); err != nil {
			return err
		}
		name := "-"
		if len(words) > 0 {
			name = words[0]
		}
		return withKeyFile(s, name, func(file *v3file.File) error {
			if file.Partial != "" && i.prune {
				return exit.Usage("Error:  " + name + " " + file.Partial + ", so --prune would remove the others")
			}
			warnOfMissingKeys(s.Console, name, file)
			root := i.claimOf(file)
			if i.to != "" {
				for n, dir := range file.Unopened {
					file.Unopened[n] = s.CleanName(keyspace.Move(dir, file.Dir, s.KeyName(i.to)))
				}
				file.Nodes, file.Dir = movedNodes(s, file.Nodes, file.Dir, s.KeyName(i.to)), s.KeyName(i.to)
			}
			named, err := i.namesIn(file, root, s.V3)
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			return s.WithSpace(ctx, session.Target{Key: file.Dir, Whole: true}, func(space keyspace.Space) error {
				err := i.write(ctx, s.Console, space, file, named)
				if !i.atomic {
					return err
				}
				for again := atomicRetries; again > 0 && keyspace.Overtaken(err); again-- {
					err = i.write(ctx, s.Console, space, file, named)
				}
				return noteUnchanged(s.Console, err)
			})
		})
	}
}

// checkLegacy answers what scripts for etcd 2.3 ask for: the contents of an etcd 0.4.
func (i *importFlags) checkLegacy(con *console.Console, words []string) error {
	say := func(text string) error {
		if !con.Etcdctl {
			return exit.Usage(text)
		}
		fmt.Fprintln(con.Out, text)
		return &exit.Error{Status: exit.StatusUsage}
	}
	switch {
	case i.legacySnapshot != "":
		if _, err := os.Stat(i.legacySnapshot); err != nil {
			return say("cannot read snapshot file " + i.legacySnapshot)
		}
		return say("snapshots of etcd 0.4 are no longer read: start etcd 2.3 on that directory, which converts it")
	case con.Etcdctl && len(words) == 0:
		return say("no snapshot file provided (use --snap)")
	}
	return nil
}

// compare reads the directory, and returns what makes it into the file.
func (i *importFlags) compare(ctx context.Context, con *console.Console, space keyspace.Space,
	file *v3file.File, named names) (comparison, error) {
	o := everythingSpilled()
	o.Live = !i.atomic
	if !i.prune {
		o.First, o.Last = named.first, named.last
	}
	there, err := readOrNothing(ctx, space, file.Dir, o)
	if err == nil && named.hidden {
		there, err = withHidden(ctx, space, file.Dir, there, file.Nodes)
	}
	if err != nil {
		return comparison{}, err
	}
	c := comparison{space: space, have: there, want: file.Nodes, count: file.Count, allowed: func(ch change) bool {
		return ch.sign == '+' || ch.sign == '~' && !i.ifAbsent ||
			ch.sign == '-' && i.prune && named.cover(ch.Key)
	}}
	if !i.ifAbsent {
		c.wantHasTTLs, c.otherExpiry = !file.WithoutTTLs, expiryWarning(con)
	}
	return c, nil
}

// write makes the directory what the file says.
func (i *importFlags) write(ctx context.Context, con *console.Console, space keyspace.Space,
	file *v3file.File, named names) error {
	c, err := i.compare(ctx, con, space, file, named)
	if err != nil {
		return err
	}
	if err := i.checkFile(con, c, file, named); err != nil {
		return err
	}
	if i.dryRun {
		if _, err := printChanges(con, c.changes()); err != nil {
			return err
		}
	}
	if err := i.checkOutcome(ctx, con, c, named); err != nil {
		return err
	}
	if i.dryRun {
		return nil
	}
	exist := client.Whatever
	if i.ifAbsent {
		exist = client.Absent
	}
	var summary tally
	switch {
	case i.atomic:
		summary, err = importAtomically(ctx, c)
	case i.prune:
		summary, err = applyAndPrune(ctx, con, "importing", c, exist)
	default:
		summary, err = applyChanges(ctx, con, "importing", c, exist)
	}
	if err != nil {
		return err
	}
	if err := warnOfInOrderKeys(ctx, con, space, file.Nodes); err != nil {
		return err
	}
	return con.ShowLine(summary.report(file.Dir), fmt.Sprintf("%s: %s", con.FormatKey(file.Dir), summary))
}
