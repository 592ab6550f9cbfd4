package ctl

import (
	"cmp"
	"context"
	"fmt"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/output"
	"pando/internal/cli/v3file"
)

// exportV3 prints v3 keys as they arrive.
func (s *session) exportV3(l *keyspace.Listing, format string) error {
	switch format {
	case "json":
		return v3file.WriteJSON(s.out, l, l.Sorted)
	case "flat":
		return v3file.WriteFlat(s.out, l)
	}
	lost, err := v3file.WriteYAML(s.out, l)
	if lost > 0 {
		s.warn(fmt.Sprintf("yaml has no place for leases: %d keys would be permanent after an import. "+
			"--format flat keeps them.", lost))
	}
	return err
}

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
