package treecmd

import (
	"context"
	"errors"
	"fmt"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
)

// Cp copies a key or a directory.
func Cp(f *flags.Set) session.Action { return transfer(f, false) }

// Mv moves a key or a directory.
func Mv(f *flags.Set) session.Action { return transfer(f, true) }

// transfer writes a key, or with -r a directory, to another place, which must not exist. To move it, each key
// is then removed unless it has changed meanwhile.
func transfer(f *flags.Set, remove bool) session.Action {
	recursive := f.Bool("recursive", false, "A directory with everything in it.")
	f.Alias("recursive", "r")
	atOnce := f.Bool("atomic", false, atomicHelp)
	return func(ctx context.Context, s *session.Session, words []string) error {
		if len(words) != 2 || s.CleanName(words[0]) == "" || s.CleanName(words[1]) == "" {
			return exit.Usage("Error:  two keys are required: from and to")
		}
		from, to := s.CleanName(words[0]), s.CleanName(words[1])
		if to == from || keyspace.Within(to, from) && (*recursive || !s.V3) {
			return exit.Usage(fmt.Sprintf("Error:  %s is %s or is inside it", s.FormatKey(to), s.FormatKey(from)))
		}
		err := s.WithSpace(ctx, session.Target{Key: from, Whole: *recursive}, func(space keyspace.Space) error {
			all, err := transferred(ctx, s.Console, space, from, to, *recursive)
			if err != nil {
				return err
			}
			if *atOnce {
				err = transferAtomically(ctx, s, space, all, from, to, remove)
			} else {
				err = writeCopies(ctx, s, space, all, from, to)
				if err == nil && remove {
					err = removeCopied(ctx, s.Console, space, all, from, to)
				}
			}
			if err != nil {
				return err
			}
			return warnOfInOrderKeys(ctx, s.Console, space, movedNodes(s, all, from, to))
		})
		if err != nil {
			return err
		}
		return s.Show(console.WithKey(to, console.Object{"action": f.Name()}), func() {})
	}
}

// transferred returns what is to be copied.
func transferred(ctx context.Context, con *console.Console, space keyspace.Space, from, to string,
	recursive bool) (keyspace.Nodes, error) {
	if !recursive {
		r, err := space.Get(ctx, from, client.GetOptions{Quorum: true})
		if err != nil {
			return nil, err
		}
		if r.Node.Dir {
			return nil, exit.Usage(con.FormatKey(from) + ": is a directory; -r takes it with everything in it")
		}
		return keyspace.Each([]*client.Node{r.Node}), space.AskOtherAPI(ctx, r.Node, keyspace.RefuseSharedExpiry)
	}
	o := everything()
	o.Shared = keyspace.RefuseSharedExpiry
	l, err := space.Read(ctx, from, o)
	if err != nil {
		return nil, err
	}
	if !space.Flat() {
		return l.Sorted, nil // the first write makes the directory, or finds it taken
	}
	there, err := space.Read(ctx, to, everything())
	switch {
	case err == nil:
		return nil, keyspace.Exists(to, there.Index)
	case client.IsCode(err, client.CodeKeyNotFound):
		return l.Sorted, nil
	}
	return nil, err
}

// isImplied reports whether the copy of a directory below from comes with the copies of its contents.
func isImplied(n *client.Node, from string) bool {
	return n.Key != from && len(n.Nodes) > 0 && n.Expiration == nil
}

// writeCopies stops at the first failure, and then says what it leaves behind.
func writeCopies(ctx context.Context, s *session.Session, space keyspace.Space, all keyspace.Nodes,
	from, to string) error {
	copies := keyspace.Map(all, func(n *client.Node) (keyspace.Write, bool) {
		return keyspace.Write{Node: movedNode(s, n, from, to), Exist: client.Absent}, !isImplied(n, from)
	})
	begun := false
	err := space.Write(ctx, copies, keyspace.WriteOptions{Done: func(_ keyspace.Write, err error) error {
		begun = begun || err == nil
		return err
	}})
	if err != nil && begun {
		s.Warn(s.FormatKey(from) + " is unchanged, and " + s.FormatKey(to) + " has a part of the copy")
	}
	return err
}

// removeCopied removes what was copied. A key that was written meanwhile stays, and so do the
// directories above it.
func removeCopied(ctx context.Context, con *console.Console, space keyspace.Space, all keyspace.Nodes,
	from, to string) error {
	all, err := leavesFirst(space, all)
	if err != nil {
		return err
	}
	removals := keyspace.Map(all, func(n *client.Node) (keyspace.Write, bool) {
		// A key may expire while its directory is moved. Its copy then expires too.
		w := keyspace.Write{Node: n, Remove: true, Claim: n.Key == from || !keyspace.Expires(n)}
		if !n.Dir {
			w.PrevIndex = n.ModifiedIndex
		}
		return w, true
	})
	err = space.Write(ctx, removals, keyspace.WriteOptions{Done: func(w keyspace.Write, err error) error {
		switch {
		case err == nil:
			return nil
		case errors.Is(err, client.ErrUnknownOutcome) && !con.Etcdctl:
			return fmt.Errorf("%s was copied, and may have been removed: %w", con.FormatKey(w.Key), err)
		case client.IsCode(err, client.CodeKeyNotFound):
			return fmt.Errorf("%s was moved or removed meanwhile, and the copy at %s stays: %w",
				con.FormatKey(w.Key), con.FormatKey(to), err)
		case client.IsCode(err, client.CodeNotEmpty):
			return fmt.Errorf("%s stays, because it has hidden or new keys that were not copied: %w", con.FormatKey(w.Key), err)
		case !client.IsCode(err, client.CodeTestFailed):
			return fmt.Errorf("%s was copied and stays: %w", con.FormatKey(w.Key), err)
		}
		return fmt.Errorf("%s was copied and stays, because it has changed meanwhile: %w", con.FormatKey(w.Key), err)
	}})
	if errors.Is(err, keyspace.ErrCompacted) {
		return errors.New("all keys were copied, but some originals stay: their revision was compacted meanwhile")
	}
	return err
}
