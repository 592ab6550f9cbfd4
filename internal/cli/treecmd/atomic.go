package treecmd

import (
	"context"
	"errors"
	"slices"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
)

const atomicHelp = "Write one transaction: all changes at once, or none."

// noteUnchanged says so if the error of a transaction means that it has not happened.
func noteUnchanged(con *console.Console, err error) error {
	if client.IsRefusal(err) || errors.Is(err, client.ErrNoTxn) {
		con.Warn("nothing was changed")
	}
	return err
}

// importAtomically makes all changes in one transaction, and sums them up. Where it has room, it also
// depends on the keys that need no change, so that two imports at a time leave no mixture.
func importAtomically(ctx context.Context, c comparison) (tally, error) {
	count := tally{}
	writes, err := keyspace.Gather(c.space, conditional(keyspace.Map(c.changes(), func(ch change) (change, bool) {
		if !ch.implied {
			count[ch.sign]++
		}
		return ch, true
	})))
	if err != nil || len(writes) == 0 {
		return count, err
	}
	checks, err := keyspace.Gather(c.space, keyspace.Map(keyspace.Merge(c.have, c.want), c.checkOf))
	if err != nil && !errors.Is(err, keyspace.ErrTooLarge) {
		return nil, err
	}
	foreign := keyspace.WriteOptions{Foreign: true}
	err = c.space.Atomically(ctx, slices.Concat(writes, checks), foreign)
	if len(checks) > 0 && errors.Is(err, keyspace.ErrTooLarge) {
		err = c.space.Atomically(ctx, writes, foreign)
	}
	return count, err
}

// checkOf returns the condition that a key which is as it should be stays so.
func (c comparison) checkOf(p keyspace.Pair) (_ keyspace.Write, ok bool) {
	if _, differs := c.changeOf(p); differs || p.A.Dir {
		return keyspace.Write{}, false
	}
	return keyspace.Write{Node: &client.Node{Key: p.A.Key}, Check: true, PrevIndex: p.A.ModifiedIndex}, true
}

// transferAtomically copies or moves nodes in one transaction.
func transferAtomically(ctx context.Context, s *session.Session, space keyspace.Space, all keyspace.Nodes,
	from, to string, remove bool) error {
	var writes []keyspace.Write
	for n, err := range all {
		if err != nil {
			return err
		}
		if !isImplied(n, from) {
			writes = append(writes, keyspace.Replacing(nil, movedNode(s, n, from, to)))
		}
		if remove {
			writes = append(writes, keyspace.Replacing(n, nil))
		}
	}
	return noteUnchanged(s.Console, space.Atomically(ctx, writes, keyspace.WriteOptions{}))
}
