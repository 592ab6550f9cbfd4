package ctl

import (
	"context"
	"errors"
	"fmt"
	"path"
	"sync/atomic"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/output"
)

func copyTree(f *flags) action { return transfer(f, false) }
func moveTree(f *flags) action { return transfer(f, true) }

// transfer writes a key, or with -r a directory, to another place, which must not exist. To move it, each key
// is then removed unless it has changed meanwhile.
func transfer(f *flags, remove bool) action {
	recursive := f.Bool("recursive", false, "A directory with everything in it.")
	f.alias("recursive", "r")
	atOnce := f.Bool("atomic", false, atomicHelp)
	return func(ctx context.Context, s *session, words []string) error {
		if len(words) != 2 || s.cleanName(words[0]) == "" || s.cleanName(words[1]) == "" {
			return usage("Error:  two keys are required: from and to")
		}
		from, to := s.cleanName(words[0]), s.cleanName(words[1])
		if to == from || keyspace.Within(to, from) && (*recursive || !s.v3) {
			return usage(fmt.Sprintf("Error:  %s is %s or is inside it", s.shown(to), s.shown(from)))
		}
		err := s.on(ctx, target{key: from, whole: *recursive}, func(space keyspace.Space) error {
			all, err := s.transferred(ctx, space, from, to, *recursive)
			if err != nil {
				return err
			}
			if *atOnce {
				return s.transferAtomically(ctx, space, all, from, to, remove)
			}
			if err := s.writeCopies(ctx, space, all, from, to); err != nil || !remove {
				return err
			}
			return s.removeCopied(ctx, space, all, from, to)
		})
		if err != nil {
			return err
		}
		return s.show(withKey(to, output.Object{"action": f.Name()}), func() {})
	}
}

// transferred returns what is to be copied.
func (s *session) transferred(ctx context.Context, space keyspace.Space, from, to string,
	recursive bool) (keyspace.Nodes, error) {
	if !recursive {
		r, err := space.Get(ctx, from, client.GetOptions{Quorum: true})
		if err != nil {
			return nil, err
		}
		if r.Node.Dir {
			return nil, usage(s.shown(from) + ": is a directory; -r takes it with everything in it")
		}
		return keyspace.Each([]*client.Node{r.Node}), nil
	}
	l, err := space.Read(ctx, from, everything())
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

// writeCopies stops at the first failure, and then says what it leaves behind.
func (s *session) writeCopies(ctx context.Context, space keyspace.Space, all keyspace.Nodes, from, to string) error {
	copies := keyspace.Map(all, func(n *client.Node) (keyspace.Write, bool) {
		return keyspace.Write{Node: s.movedNode(n, from, to), Exist: client.Absent}, true
	})
	var begun atomic.Bool
	err := space.Write(ctx, copies, keyspace.WriteOptions{Done: func(_ keyspace.Write, err error) error {
		begun.CompareAndSwap(false, err == nil)
		return err
	}})
	if err != nil && begun.Load() {
		s.warn(s.shown(from) + " is unchanged, and " + s.shown(to) + " has a part of the copy")
	}
	return err
}

// removeCopied removes what was copied. A key that was written meanwhile stays, and so do the
// directories above it.
func (s *session) removeCopied(ctx context.Context, space keyspace.Space, all keyspace.Nodes, from, to string) error {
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
		case errors.Is(err, client.ErrUnknownOutcome) && !s.etcdctl:
			return fmt.Errorf("%s was copied, and may have been removed: %w", s.shown(w.Key), err)
		case client.IsCode(err, client.CodeKeyNotFound):
			return fmt.Errorf("%s was moved or removed meanwhile, and the copy at %s stays: %w", s.shown(w.Key), s.shown(to), err)
		case client.IsCode(err, client.CodeNotEmpty):
			return fmt.Errorf("%s stays, because it has hidden or new keys that were not copied: %w", s.shown(w.Key), err)
		case !client.IsCode(err, client.CodeTestFailed):
			return fmt.Errorf("%s was copied and stays: %w", s.shown(w.Key), err)
		}
		return fmt.Errorf("%s was copied and stays, because it has changed meanwhile: %w", s.shown(w.Key), err)
	}})
	if errors.Is(err, keyspace.ErrCompacted) {
		return errors.New("all keys were copied, but some originals stay: their revision was compacted meanwhile")
	}
	return err
}

func prune(*flags) action {
	return onKey(nil, func(ctx context.Context, s *session, space keyspace.Space, dir string) error {
		l, err := space.Read(ctx, dir, everything())
		if err != nil {
			return err
		}
		all, err := leavesFirst(space, l.Sorted)
		if err != nil {
			return err
		}
		full := map[string]bool{dir: true} // which stays itself
		for i := range all {
			if !i.Dir || full[i.Key] {
				full[path.Dir(i.Key)] = true
				continue
			}
			_, err := space.Delete(ctx, i.Key, client.DeleteOptions{Dir: true})
			if err == nil {
				err = s.showLine(change{sign: '-', Node: i}.report(), s.shown(i.Key)+"/")
			}
			switch {
			case client.IsCode(err, client.CodeNotEmpty): // somebody has written there
				full[path.Dir(i.Key)] = true
			case err != nil && !client.IsCode(err, client.CodeKeyNotFound):
				return err
			}
		}
		return nil
	})
}
