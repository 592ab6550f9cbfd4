package keycmd

import (
	"cmp"
	"context"
	"time"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
	"pando/internal/network/endpoint"
)

// Elect becomes the leader and runs a program, or with --listen prints who leads.
func Elect(f *flags.Set) session.Action {
	ttl, patience := leaseTTL, flags.Duration(0)
	f.Var(&ttl, "ttl", "`Seconds` after which a leader that has died is no longer one.")
	f.Var(&patience, "timeout", "`Seconds` to wait for the lead, then exit 124. 0: as long as it takes.")
	listen := f.Bool("listen", false, "Print who leads, now and after each change.")
	return func(ctx context.Context, s *session.Session, words []string) error {
		if len(words) == 0 || !*listen && len(words) < 2 || time.Duration(ttl) < time.Second {
			return exit.Usage("Error:  KEY and VALUE are required, or --listen KEY, and a ttl of at least 1")
		}
		if !*listen {
			s.Timeout = min(s.Timeout, time.Duration(ttl)/3)
		}
		c, err := s.Connect(ctx)
		if err != nil {
			return unreachable(err)
		}
		if *listen {
			return followLeader(ctx, s, c, endpoint.KeyName(words[0]))
		}
		l, err := awaitTurn(ctx, patience, "the leader's key", func(ctx context.Context) (*client.Lock, error) {
			return c.Elect(ctx, words[0], words[1], time.Duration(ttl))
		})
		if err != nil {
			return err
		}
		defer unlock(s, l)
		if len(words) == 2 {
			return hold(ctx, s.Console, l, console.Object{"leader": words[1]}, words[1])
		}
		return runHolding(ctx, s.Console, l, time.Duration(ttl), words[2:])
	}
}

// followLeader prints the value of the key whenever it is another one, and an empty line when nobody leads.
func followLeader(ctx context.Context, s *session.Session, c *client.Client, key string) error {
	last, err := "", error(nil)
	say := func(value string) error {
		if value == last {
			return nil
		}
		last = value
		return cmp.Or(s.ShowLine(console.Object{"leader": value}, s.OneLine(value)), s.Flush())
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
	return follow(ctx, s, s.V2Space(c), key, watchFlags{after: after}, func(r *client.Response) error { return say(r.Node.Value) })
}
