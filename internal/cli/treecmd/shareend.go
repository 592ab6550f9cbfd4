package treecmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
)

// endShare ends a share. A shared key has its TTL or its lease in only one API, so its copy in the
// other API would become permanent. endShare gives each such copy the time that was left.
func endShare(ctx context.Context, s *session.Session, c *client.Client, dir, keep string) error {
	v3, err := s.V3Space(c)
	if err != nil {
		return err
	}
	defer v3.Close()
	kept := map[string][]keyspace.Space{"": {s.V2Space(c), v3}, "v2": {s.V2Space(c)}, "v3": {v3}}[keep]
	expiring := make([][]*client.Node, len(kept))
	var unknown error
	for i, space := range kept {
		expiring[i], err = expiringKeys(ctx, space, dir)
		unknown = errors.Join(unknown, err)
	}
	if keep == "" {
		err = c.EndShare(ctx, dir)
	} else {
		err = c.EndShareKeeping(ctx, dir, keep)
	}
	if err != nil {
		return err
	}
	if unknown != nil { // a share has to end also while an API is off, or closed to this user
		s.Warn("keys that expired through the other API may now be permanent: " + s.Describe(unknown))
	}
	var failed error
	for i, space := range kept {
		for _, n := range expiring[i] {
			if err := keepExpiring(ctx, space, n); err != nil {
				failed = errors.Join(failed, fmt.Errorf("the share has ended, but %s may never expire: %w", keyspace.Printable(n.Key), err))
			}
		}
	}
	return failed
}

// expiringKeys returns the keys in a directory that expire through either API.
func expiringKeys(ctx context.Context, space keyspace.Space, dir string) (expiring []*client.Node, _ error) {
	o := everythingSpilled()
	o.Live, o.Shared = true, keyspace.AddSharedExpiry
	nodes, err := readOrNothing(ctx, space, dir+"/", o)
	if err != nil {
		return nil, err
	}
	for n, err := range nodes {
		if err != nil {
			return expiring, err
		}
		if !n.Dir && keyspace.TTLOfCopy(n) > 0 {
			expiring = append(expiring, n)
		}
	}
	return expiring, nil
}

// keepExpiring gives a key the TTL that it had in the share, unless it expires anyway or has another value by now.
func keepExpiring(ctx context.Context, space keyspace.Space, shared *client.Node) error {
	now, err := space.Get(ctx, shared.Key, client.GetOptions{Quorum: true})
	if err == nil && !now.Node.Dir && !keyspace.Expires(now.Node) && now.Node.Value == shared.Value {
		ttl := time.Duration(keyspace.TTLOfCopy(shared)) * time.Second
		_, err = space.Set(ctx, shared.Key, shared.Value, client.SetOptions{TTL: ttl, PrevIndex: now.Node.ModifiedIndex})
	}
	if keyspace.IsMissing(err) || client.IsCode(err, client.CodeTestFailed) {
		return nil
	}
	return err
}
