package treecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
	"pando/internal/cli/v3conn"
	"pando/internal/network/endpoint/identity"
)

// side is one end of a mirror.
type side struct {
	keyspace.Space
	cfg          client.Config
	cluster, dir string
	name         string // for messages
	isKey        bool   // dir is a single key
	shared       bool   // keys in dir may expire through the other API; only for the source
	index        uint64 // the highest index that the cluster has shown; 0 before the first copy
}

// wasReplaced reports whether the side, which now has this ID and index, has lost its earlier state.
func (s *side) wasReplaced(cluster string, index uint64) bool {
	return cluster != s.cluster || index < s.index
}

// shows reports whether a key is in the side's directory, and not hidden there. A v2 watch gets the
// events of hidden keys only by chance, when it has to search the history.
func (s *side) shows(key string) bool {
	if !keyspace.Within(key, s.dir) {
		return false
	}
	return s.Flat() || !keyspace.HiddenIn(key, s.dir)
}

// checkIndex notes the cluster's index. It returns keyspace.ErrGap if the index has gone back.
func (s *side) checkIndex(ctx context.Context) error {
	key := s.dir
	if !s.isKey { // a missing key is cheaper to read than the directory, and needs no other rights
		key = keyspace.Move("/_pando-mirror", keyspace.Root, s.dir)
	}
	index, err := indexAt(ctx, s.Space, key)
	if client.IsRefusal(err) { // a refusal that matters also stops the watch or the next write
		return nil
	}
	if err != nil {
		return err
	}
	if index < s.index {
		return s.errReplaced()
	}
	s.index = index
	return nil
}

// checkCluster returns keyspace.ErrGap if the cluster has a new ID, as it has after a restore. Its
// index may then be higher than before.
func (s *side) checkCluster(ctx context.Context) error {
	cluster, err := s.ClusterID(ctx)
	if err != nil || cluster == "" { // a gateway's own response has no ID
		return err
	}
	if cluster != s.cluster {
		return s.errReplaced()
	}
	return nil
}

// checkShare returns keyspace.ErrGap if a share has begun or ended. Keys then get or lose an expiry
// without any event.
func (s *side) checkShare(ctx context.Context) error {
	shared, err := keyspace.IsShared(ctx, s.Space, s.dir)
	if err != nil || shared == s.shared {
		return err
	}
	return fmt.Errorf("%w: a share has begun or ended at the %s", keyspace.ErrGap, s.name)
}

// addSharedExpiry gives the keys of events the TTLs that they have in the other API.
func (s *side) addSharedExpiry(ctx context.Context, events []*client.Response) error {
	if !s.shared {
		return nil
	}
	for _, event := range events {
		n := event.Node
		if keyspace.IsRemoval(event) || n.Dir || keyspace.Expires(n) {
			continue
		}
		if err := s.AskOtherAPI(ctx, n, keyspace.AddSharedExpiry); err != nil {
			return err
		}
	}
	return nil
}

func (s *side) errReplaced() error {
	return fmt.Errorf("%w: the %s was restored or replaced", keyspace.ErrGap, s.name)
}

// findGap runs checks for a mirror that has nothing to write, and so can ignore an outage.
func findGap(ctx context.Context, checks ...func(context.Context) error) error {
	for _, check := range checks {
		if err := check(ctx); errors.Is(err, keyspace.ErrGap) {
			return err
		}
	}
	return nil
}

// withSide fills in a side from http://A:2379,http://B:2379/DIR, and calls do while it is connected.
func withSide(ctx context.Context, s *session.Session, text string, source bool, end *side, do func() error) error {
	c, dir, err := s.Remote(text)
	if err != nil {
		return fmt.Errorf("%s: %w", console.WithoutPasswords(text), err)
	}
	end.cfg, end.dir = c.Config(), cmp.Or(dir, keyspace.Root)
	var at session.Target
	if source {
		at = session.Target{Key: end.dir, Whole: true}
	}
	return s.WithSpaceOf(ctx, c, false, at, func(space keyspace.Space) (err error) {
		end.Space = space
		if end.cluster, err = space.ClusterID(ctx); err != nil {
			return fmt.Errorf("%s: %w", console.WithoutPasswords(text), err)
		}
		return do()
	})
}

// apart reports whether two sides are shown to be two clusters. Those with the same peer URLs have the
// same IDs, so it looks for something that one cluster could not answer. It writes nothing.
func apart(ctx context.Context, from, to side) bool {
	return from.cluster != "" && to.cluster != "" && from.cluster != to.cluster ||
		memberRunsTwice(ctx, from, to) || keyDiffers(ctx, from, to)
}

// memberRunsTwice reports whether the sides have two processes with one member ID.
func memberRunsTwice(ctx context.Context, from, to side) bool {
	before, others := from.servers(ctx), to.servers(ctx)
	for id, server := range from.servers(ctx) { // asked again, because a restart changes the time too
		if server == before[id] && server.Check(others[id]) != nil {
			return true
		}
	}
	return false
}

// servers returns who answers at the endpoints, by member ID.
func (s *side) servers(ctx context.Context) map[string]identity.Server {
	all, ask := map[string]identity.Server{}, v3conn.Identify(s.cfg)
	for _, endpoint := range s.cfg.Endpoints {
		if server, err := ask(ctx, endpoint); err == nil && server.Member != "" {
			all[server.Member] = server
		}
	}
	return all
}

// keysCompared is how many keys keyDiffers looks at.
const keysCompared = 100

// keyDiffers reports whether a key of the source, which stays as it is meanwhile, is not the same at
// the other side. The members of one etcd may differ in their indexes of v2, but not in revisions.
func keyDiffers(ctx context.Context, from, to side) bool {
	o, current := everything(), client.GetOptions{Quorum: true}
	o.Hidden = false
	nodes, err := readOrNothing(ctx, from, from.dir, o)
	if err != nil {
		return false
	}
	compared := 0
	for n, err := range keyspace.Flatten(nodes) {
		if compared++; err != nil || compared > keysCompared {
			return false
		}
		here, err := from.Get(ctx, n.Key, current)
		if err != nil || here.Node.Dir {
			continue
		}
		there, err := to.Get(ctx, n.Key, current)
		switch {
		case client.IsCode(err, client.CodeKeyNotFound):
		case err != nil:
			return false
		case there.Node.Value == here.Node.Value && (!to.Flat() || there.Node.ModifiedIndex == here.Node.ModifiedIndex):
			continue
		}
		if again, err := from.Get(ctx, n.Key, current); err == nil && again.Node.ModifiedIndex == here.Node.ModifiedIndex {
			return true
		}
	}
	return false
}
