package ctl

import (
	"cmp"
	"context"
	"time"

	"pando/client"
	"pando/internal/cli/output"
)

func elect(f *flags) action {
	ttl := leaseTTL
	f.Var(&ttl, "ttl", "`Seconds` after which a leader that has died is no longer one.")
	listen := f.Bool("listen", false, "Print who leads, now and after each change.")
	return func(ctx context.Context, s *session, words []string) error {
		if len(words) == 0 || !*listen && len(words) < 2 || time.Duration(ttl) < time.Second {
			return usage("Error:  KEY and VALUE are required, or --listen KEY, and a ttl of at least 1")
		}
		if !*listen {
			s.timeout = min(s.timeout, time.Duration(ttl)/3)
		}
		c, err := s.connect(ctx)
		if err != nil {
			return unreachable(err)
		}
		if *listen {
			return s.listen(ctx, c, slashed(words[0]))
		}
		s.warnOfMissingWord(f, words, "KEY", "VALUE")
		l, err := c.Elect(ctx, slashed(words[0]), words[1], time.Duration(ttl))
		if err != nil {
			return unreachable(err)
		}
		defer s.unlock(l)
		if len(words) == 2 {
			return s.hold(ctx, l, output.Object{"leader": words[1]}, words[1])
		}
		return s.runHolding(ctx, l, time.Duration(ttl), words[2:])
	}
}

// listen prints the value of the key whenever it is another one, and an empty line when nobody leads.
func (s *session) listen(ctx context.Context, c *client.Client, key string) error {
	last, err := "", error(nil)
	say := func(value string) error {
		if value == last {
			return nil
		}
		last = value
		return cmp.Or(s.showLine(output.Object{"leader": value}, s.inLine(value)), s.flush())
	}
	after := uint64(0)
	r, err := c.Get(ctx, key, client.GetOptions{Quorum: true})
	if err == nil {
		after = r.Index
		err = say(r.Node.Value)
	}
	if err != nil && !client.IsCode(err, client.CodeKeyNotFound) {
		return err
	}
	return s.follow(ctx, s.v2Space(c), key, watchFlags{after: after}, func(r *client.Response) error { return say(r.Node.Value) })
}
