package ctl

import (
	"context"
	"time"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/undo"
)

// moment defines a flag that sets a moment.
func (f *flags) moment(to **undo.Moment, name, usage string) {
	f.Func(name, usage, func(text string) error {
		m, err := undo.ParseMoment(text, time.Now())
		*to = &m
		return err
	})
}

// withAt adds --at to a command that only reads.
func withAt(define definition) definition {
	return func(f *flags) action {
		var at *undo.Moment
		f.moment(&at, "at",
			"Read the past: at an `index` (with --v3 a revision), at a time such as 21:30, or a while ago, such as 10m.")
		do := define(f)
		return func(ctx context.Context, s *session, words []string) error {
			// A pipe gets the bytes that it got at that moment.
			s.at = at
			return do(ctx, s, words)
		}
	}
}

// atMoment has do read at the moment that --at names, if there is one.
func (s *session) atMoment(ctx context.Context, c *client.Client, do func(keyspace.Space) error) func(keyspace.Space) error {
	if s.at == nil {
		return do
	}
	return func(space keyspace.Space) error {
		then, err := s.at.Of(ctx, space, c)
		if err != nil {
			return err
		}
		return do(then)
	}
}

// diffSince prints what has changed in a directory since --at. It need not exist at either end.
func (s *session) diffSince(ctx context.Context, dir string) error {
	s.escaped = true
	c, err := s.newClient()
	if err != nil {
		return diffStatus(false, err)
	}
	different := false
	err = s.through(ctx, c, true, target{key: dir, whole: true}, func(space keyspace.Space) error {
		past, err := s.at.Of(ctx, space, c)
		if err != nil {
			return err
		}
		then, err := readOrNothing(ctx, past, dir, everythingSpilled())
		if err != nil {
			return err
		}
		now, err := readOrNothing(ctx, space, dir, everythingSpilled())
		if err == nil {
			different, err = s.printChanges(comparison{space: space, have: then, want: now}.changes())
		}
		return err
	})
	return diffStatus(different, err)
}
