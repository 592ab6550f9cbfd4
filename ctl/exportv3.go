package ctl

import (
	"cmp"
	"context"
	"fmt"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/output"
)

// exportToV3 writes v2 keys to the v3 API at http://HOST:PORT/DIR. Without a DIR they keep their names.
func (s *session) exportToV3(ctx context.Context, l *keyspace.Listing, address string) error {
	c, to, err := s.remote(address)
	if err != nil {
		return fmt.Errorf("--to-etcd3: %w", err)
	}
	space, err := s.v3Space(c)
	if err != nil {
		return err
	}
	defer space.Close()
	if err := space.PreferGateway(ctx); err != nil {
		return err
	}
	from := cmp.Or(l.Node.Key, keyspace.Root)
	to = cmp.Or(to, from)
	writes := keyspace.Map(keyspace.Flatten(l.Sorted), func(n *client.Node) (keyspace.Write, bool) {
		return keyspace.Write{Node: s.movedNode(n, from, to)}, true
	})
	total, err := keyspace.Count(writes)
	if err == nil {
		err = space.Write(ctx, writes, s.copying(s.progress("exporting", total)))
	}
	if err == nil {
		err = s.showLine(withKey(to, output.Object{"written": total}),
			fmt.Sprintf("%s: %d keys written to the v3 API", to, total))
	}
	return err
}
