package keycmd

import (
	"context"
	"errors"
	"fmt"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/flags"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
)

// watchFlags are those of both commands that wait.
type watchFlags struct {
	recursive bool
	after     uint64
	once      bool   // only one change is wanted, and none is made up after a gap
	listed    func() // as in client.FollowOptions
}

func (w *watchFlags) define(f *flags.Set) {
	f.BoolVar(&w.recursive, "recursive", false, "Also what is below the key.")
	f.Alias("recursive", "r")
	f.Uint64Var(&w.after, "after-index", 0, "Begin with what came after this `index`.")
}

// Watch prints the next change of a key, or with --forever every change.
func Watch(f *flags.Set) session.Action {
	var w watchFlags
	w.define(f)
	forever := f.Bool("forever", false, "Go on until Ctrl-C, over restarts of the servers and whatever was missed meanwhile.")
	f.Alias("forever", "f")
	return session.OnKey(&w.recursive, func(ctx context.Context, s *session.Session, space keyspace.Space, key string) error {
		w.once = !*forever
		err := follow(ctx, s, space, key, w, func(r *client.Response) error {
			if r = changeOfKeys(s.Console, r); r == nil {
				return nil
			}
			onlyJSON := s.JSON() && !s.Etcdctl
			if w.recursive && !onlyJSON || r.Node.Dir && s.Format == "simple" {
				fmt.Fprintf(s.Out, "[%s] %s\n", r.Action, s.FormatKey(r.Node.Key))
			}
			if err := printResponse(s.Console, r); err != nil {
				return err
			}
			if w.once {
				return errWatched
			}
			return s.Flush()
		})
		if errors.Is(err, errWatched) {
			return nil
		}
		return err
	})
}

// errWatched ends a watch that has printed its one change.
var errWatched = errors.New("watched")

// follow tells of what goes wrong on the way, once for each kind.
func follow(ctx context.Context, s *session.Session, space keyspace.Space, key string, w watchFlags,
	tell func(*client.Response) error) error {
	last := ""
	o := client.FollowOptions{
		Recursive: w.recursive, After: w.after, Listed: w.listed,
		Trouble: func(err error) {
			if text := s.Describe(err); text != last {
				fmt.Fprintln(s.Err, "trying again:", text)
				last = text
			}
		},
	}
	options := keyspace.FollowOptions{FollowOptions: o, Strict: w.once, TTLs: s.Format != "simple"}
	return space.Follow(ctx, key, options, func(r *client.Response) error {
		last = ""
		return tell(r)
	})
}

// changeOfKeys returns the event to report for an event, or nil if the event changes no key. The keys
// in a removed directory have no events of their own, nor has a key that a directory replaces. etcd's
// client is silent about both.
func changeOfKeys(con *console.Console, r *client.Response) *client.Response {
	switch {
	case !r.Node.Dir:
		return r
	case con.Etcdctl:
		return nil
	case keyspace.IsRemoval(r):
		return r
	case r.PrevNode == nil || r.PrevNode.Dir:
		return nil
	}
	gone := &client.Node{Key: r.Node.Key, CreatedIndex: r.PrevNode.CreatedIndex, ModifiedIndex: r.Node.ModifiedIndex}
	return &client.Response{Action: "delete", Node: gone, PrevNode: r.PrevNode, Index: r.Index}
}
