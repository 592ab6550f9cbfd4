package session

import (
	"context"
	"slices"

	"pando/client"
	"pando/internal/cli/keyspace"
)

// OpenKeys reports whether v3 is known to have keys of its own, and no passwords. If so, inV2 reports
// whether v2 may have keys too. The time for this does not count towards --total-timeout, because a
// silent v3 API must not fail a command for v2.
func (s *Session) OpenKeys(ctx context.Context, c *client.Client) (inV3, inV2 bool) {
	resume := s.limit.pause()
	defer resume()
	cfg := withoutLogin(c.Config())
	cfg.Trace = nil
	ctx, cancel := context.WithTimeout(ctx, max(s.Timeout, defaultTimeout))
	defer cancel()
	found, _ := hasOwnV3Keys(ctx, cfg, keyspace.Root)
	if !found || !isV3Open(ctx, cfg) { // a certificate may have counted as a login
		return false, false
	}
	return true, mayHaveV2Keys(ctx, c, keyspace.Root)
}

// mayHaveV2Keys is false if a directory is known to have nothing but empty directories below it.
func mayHaveV2Keys(ctx context.Context, c *client.Client, dir string) bool {
	listing, err := c.Get(ctx, dir, client.GetOptions{Hidden: true, NamesOnly: true})
	if err != nil {
		return true
	}
	return slices.ContainsFunc(listing.Node.Nodes, func(n *client.Node) bool {
		return !n.Dir || mayHaveV2Keys(ctx, c, n.Key)
	})
}
