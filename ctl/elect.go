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
		o := office{client: c, key: slashed(words[0]), value: words[1], ttl: time.Duration(ttl)}
		l, err := o.campaign(ctx)
		if err != nil {
			return unreachable(err)
		}
		if len(words) == 2 {
			err := s.showLine(output.Object{"leader": o.value}, o.value)
			if err := cmp.Or(err, s.flush()); err != nil {
				return err
			}
		}
		return exitOf(l.hold(ctx, words[2:], nil))
	}
}

// office is a key whose value names the leader.
type office struct {
	client     *client.Client
	key, value string
	ttl        time.Duration
	created    uint64 // which stays while the key is refreshed
	index      uint64 // of the last write: whoever changes the key takes the leadership away
}

// campaign makes the key as soon as nobody has it.
func (o *office) campaign(ctx context.Context) (*lease, error) {
	writing, cancel := lingering(ctx)
	defer cancel()
	for {
		began := time.Now()
		r, err := o.client.Set(writing, o.key, o.value, client.SetOptions{TTL: o.ttl, Exist: client.Absent})
		if err == nil {
			o.created, o.index = r.Node.CreatedIndex, r.Node.ModifiedIndex
			l := &lease{ttl: o.ttl, leasedKey: o}
			if ctx.Err() != nil {
				_ = l.end()
				return nil, context.Cause(ctx)
			}
			l.refreshed(began)
			return l, nil
		}
		if !client.IsCode(err, client.CodeNodeExists) {
			err = pauseAfter(ctx, err)
		} else {
			err = o.vacancy(ctx)
		}
		if err != nil {
			return nil, err
		}
	}
}

// vacancy waits until the key is gone. It may return early.
func (o *office) vacancy(ctx context.Context) error {
	r, err := o.client.Get(ctx, o.key, client.GetOptions{Quorum: true})
	if client.IsCode(err, client.CodeKeyNotFound) {
		return nil
	}
	if err != nil {
		return pauseAfter(ctx, err)
	}
	return awaitRemoval(ctx, o.client, o.key, false, r.Index)
}

func (o *office) refresh(ctx context.Context) error {
	return o.ifOurs(ctx, func(index uint64) (*client.Response, error) {
		return o.client.Set(ctx, o.key, o.value, client.SetOptions{TTL: o.ttl, PrevIndex: index})
	})
}

func (o *office) release(ctx context.Context) error {
	return o.ifOurs(ctx, func(index uint64) (*client.Response, error) {
		return o.client.Delete(ctx, o.key, client.DeleteOptions{PrevIndex: index})
	})
}

// ifOurs calls write with the index of this process's last write, which the key must still have.
func (o *office) ifOurs(ctx context.Context, write func(index uint64) (*client.Response, error)) error {
	r, err := write(o.index)
	if client.IsCode(err, client.CodeTestFailed) {
		// The answer to an earlier refresh may have been lost: then the key is still ours.
		now, readErr := o.client.Get(ctx, o.key, client.GetOptions{Quorum: true})
		if readErr != nil || now.Node.CreatedIndex != o.created || now.Node.Value != o.value {
			return err
		}
		r, err = write(now.Node.ModifiedIndex)
	}
	if err == nil {
		o.index = r.Node.ModifiedIndex
	}
	return err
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
