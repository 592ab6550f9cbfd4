package treecmd

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strings"

	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
	"pando/internal/cli/v3file"
)

const (
	statusDifferent = 1
	statusNoDiff    = 2 // what could not be compared
)

// Diff compares a directory with a file, another cluster or its past. It exits as diff(1) does.
func Diff(ctx context.Context, s *session.Session, words []string) error {
	if len(words) < 2 && s.At != nil {
		return diffSince(ctx, s, s.CleanName(s.DirArg(words)))
	}
	if len(words) != 2 {
		return &exit.Error{Status: statusNoDiff, Text: "Error:  two things to compare are required: DIR and FILE, or DIR and http://HOST:PORT/DIR"}
	}
	dir, different := cmp.Or(s.CleanName(words[0]), keyspace.Root), false
	err := s.WithSpace(ctx, session.Target{Key: dir, Whole: true}, func(space keyspace.Space) error {
		l, err := s.ReadDir(ctx, space, dir, everythingSpilled())
		if err != nil {
			return err
		}
		return withOther(ctx, s, words[1], dir, func(other keyspace.Nodes, saysTTLs bool) error {
			here, err := withHidden(ctx, space, dir, l.Sorted, other)
			if err != nil {
				return err
			}
			c := comparison{space: space, have: here, want: other, wantHasTTLs: saysTTLs, otherExpiry: expiryWarning(s.Console)}
			different, err = printChanges(s.Console, c.changes())
			return err
		})
	})
	return diffStatus(different, err)
}

// diffSince prints what has changed in a directory since --at. It need not exist at either end.
func diffSince(ctx context.Context, s *session.Session, dir string) error {
	s.Escaped = true
	c, err := s.NewClient()
	if err != nil {
		return diffStatus(false, err)
	}
	different := false
	err = s.WithSpaceOf(ctx, c, true, session.Target{Key: dir, Whole: true}, func(space keyspace.Space) error {
		past, err := s.At.Of(ctx, space, c)
		if err != nil {
			return err
		}
		then, err := readOrNothing(ctx, past, dir, everythingSpilled())
		if err != nil {
			return err
		}
		now, err := readOrNothing(ctx, space, dir, everythingSpilled())
		if err == nil {
			different, err = printChanges(s.Console, comparison{space: space, have: then, want: now}.changes())
		}
		return err
	})
	return diffStatus(different, err)
}

func diffStatus(different bool, err error) error {
	switch {
	case err != nil:
		return exit.With(statusNoDiff, err)
	case different:
		return &exit.Error{Status: statusDifferent}
	}
	return nil
}

// withOther calls do with a file, or with http://HOST:PORT/DIR, as if it were dir. Without a DIR it is
// the same one there. saysTTLs is true of a file that import would hold to its TTLs.
func withOther(ctx context.Context, s *session.Session, other, dir string,
	do func(nodes keyspace.Nodes, saysTTLs bool) error) error {
	if !strings.Contains(other, "://") {
		return withKeyFile(s, other, func(f *v3file.File) error {
			warnOfMissingKeys(s.Console, other, f)
			return do(movedNodes(s, f.Nodes, f.Dir, dir), !f.WithoutTTLs)
		})
	}
	c, from, err := s.Remote(other)
	if err == nil && !strings.Contains(other, "?dir=") {
		from, err = url.PathUnescape(from)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", console.WithoutPasswords(other), err)
	}
	from = cmp.Or(from, dir)
	return s.WithSpaceOf(ctx, c, false, session.Target{Key: from, Whole: true}, func(space keyspace.Space) error {
		l, err := space.Read(ctx, from, everythingSpilled())
		if err != nil {
			return fmt.Errorf("%s: %w", console.WithoutPasswords(other), err)
		}
		return do(movedNodes(s, l.Sorted, from, dir), false)
	})
}
