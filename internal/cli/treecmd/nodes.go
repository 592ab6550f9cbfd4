package treecmd

import (
	"context"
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
