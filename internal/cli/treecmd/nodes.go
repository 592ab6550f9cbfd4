package treecmd

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
)

// everything reads a directory as commands do that must miss nothing.
func everything() keyspace.ReadOptions {
	return keyspace.ReadOptions{
		GetOptions: client.GetOptions{Recursive: true, Sorted: true, Quorum: true, Hidden: true},
	}
}

// everythingSpilled is everything for a command that needs only the streams of the listing.
func everythingSpilled() keyspace.ReadOptions {
	o := everything()
	o.Spill = true
	return o
}

// readOrNothing is the sorted nodes of a directory, which need not exist.
func readOrNothing(ctx context.Context, space keyspace.Space, dir string,
	o keyspace.ReadOptions) (keyspace.Nodes, error) {
	l, err := space.Read(ctx, dir, o)
	if client.IsCode(err, client.CodeKeyNotFound) {
		return keyspace.Each[*client.Node](nil), nil
	}
	if err != nil {
		return nil, err
	}
	return l.Sorted, nil
}

// withHidden adds to the listing of dir those hidden nodes that want names. Only root can list hidden
// names, and nobody can at etcd, but everybody can read them one by one.
func withHidden(ctx context.Context, space keyspace.Space, dir string, listed, want keyspace.Nodes) (keyspace.Nodes, error) {
	if space.Flat() {
		return listed, nil
	}
	var hidden []*client.Node
	missing := "" // the last name that was not there, so nothing is below it
	for p, err := range keyspace.Merge(listed, want) {
		if err != nil {
			return nil, err
		}
		if p.A != nil {
			continue
		}
		if !keyspace.HiddenIn(p.B.Key, dir) || (missing != "" && keyspace.Within(p.B.Key, missing)) {
			continue
		}
		there, err := space.Get(ctx, p.B.Key, client.GetOptions{Quorum: true})
		switch {
		case keyspace.IsMissing(err):
			missing = p.B.Key
		case err != nil:
			return nil, err
		default:
			there.Node.Nodes = nil
			hidden = append(hidden, there.Node)
		}
	}
	if hidden == nil {
		return listed, nil
	}
	both := keyspace.Merge(keyspace.Each(hidden), listed)
	return keyspace.Map(both, func(p keyspace.Pair) (*client.Node, bool) { return cmp.Or(p.A, p.B), true }), nil
}

// movedNodes is sorted nodes in another directory.
func movedNodes(s *session.Session, nodes keyspace.Nodes, from, to string) keyspace.Nodes {
	if s.V3 {
		return keyspace.Moved(nodes, from, to)
	}
	return keyspace.Map(nodes, func(n *client.Node) (*client.Node, bool) { return movedNode(s, n, from, to), true })
}

func movedNode(s *session.Session, n *client.Node, from, to string) *client.Node {
	moved := *n
	moved.Key, moved.Nodes = s.CleanName(keyspace.Move(n.Key, from, to)), nil
	moved.TTL = keyspace.TTLOfCopy(n)
	return &moved
}

// leavesFirst is sorted nodes in an order in which they can be removed.
func leavesFirst(space keyspace.Space, nodes keyspace.Nodes) (keyspace.Nodes, error) {
	if space.Flat() {
		return nodes, nil
	}
	all, err := keyspace.Collect(nodes)
	slices.Reverse(all)
	return keyspace.Each(all), err
}

// indexAt returns a cluster's current index, by reading a key that need not exist.
func indexAt(ctx context.Context, space keyspace.Space, key string) (uint64, error) {
	r, err := space.Get(ctx, key, client.GetOptions{Quorum: true, NamesOnly: true})
	if client.IsRefusal(err) && keyspace.IsMissing(err) {
		missing, _ := errors.AsType[*client.Error](err)
		return missing.Index, nil
	}
	if err != nil {
		return 0, err
	}
	return r.Index, nil
}
