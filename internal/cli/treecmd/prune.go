package treecmd

import (
	"cmp"
	"context"
	"path"

	"pando/client"
	"pando/internal/cli/flags"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
)

// Prune removes the empty directories below a directory.
func Prune(*flags.Set) session.Action {
	return session.OnKey(nil, func(ctx context.Context, s *session.Session, space keyspace.Space, dir string) error {
		l, err := space.Read(ctx, dir, everything())
		if err != nil {
			return err
		}
		removals, err := emptyDirectories(space, l.Sorted, s.CleanName(dir))
		if err != nil {
			return err
		}
		removed := map[string]bool{}
		note := func(w keyspace.Write, err error) error {
			removed[w.Key] = err == nil
			if client.IsCode(err, client.CodeNotEmpty) || client.IsCode(err, client.CodeKeyNotFound) {
				return nil // somebody else was faster
			}
			return err
		}
		err = space.Write(ctx, keyspace.Each(removals), keyspace.WriteOptions{Done: note})
		for _, w := range removals {
			if removed[w.Key] {
				shown := s.ShowLine(change{sign: '-', Node: w.Node}.report(), s.FormatKey(w.Key)+"/")
				err = cmp.Or(err, shown)
			}
		}
		return err
	})
}

// emptyDirectories returns the removals of the directories below dir that hold no key, at any depth.
func emptyDirectories(space keyspace.Space, sorted keyspace.Nodes, dir string) ([]keyspace.Write, error) {
	all, err := leavesFirst(space, sorted)
	if err != nil {
		return nil, err
	}
	full := map[string]bool{dir: true}
	return keyspace.Collect(keyspace.Map(all, func(n *client.Node) (keyspace.Write, bool) {
		stays := !n.Dir || full[n.Key]
		if stays {
			full[path.Dir(n.Key)] = true
		}
		return keyspace.Write{Node: n, Remove: true, Claim: true}, !stays
	}))
}
