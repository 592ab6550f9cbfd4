package undo

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"pando/client"
	"pando/internal/cli/keyspace"
)

// Side is a directory at one moment.
type Side struct {
	Index uint64    // the revision for v3; 0 for a backup
	Time  time.Time // when that state was reached, if it is known
	Nodes keyspace.Nodes
	// Timed has keys that expire although their nodes do not say so.
	Timed map[string]bool
	// Shares has the directories that both APIs shared, as far as they overlap this one.
	Shares []string

	timedDirs map[string]bool // everything at and below them expires
	noHidden  bool            // the client may not list hidden names
}

// Reader reads a directory of a cluster.
type Reader struct {
	Space keyspace.Space
	// Client asks the same cluster over HTTP, also if Space is of the v3 API.
	Client *client.Client
	Dir    string
	Warn   func(text string)
}

// Read reads the directory at a moment, or as it is now if that is nil. It need not exist.
func (r Reader) Read(ctx context.Context, at *Moment) (*Side, error) {
	if r.Space.Flat() {
		return r.readV3(ctx, at)
	}
	var when client.At
	if at != nil {
		when = at.at()
	}
	side, _, err := r.readV2(ctx, r.Dir, when)
	if err == nil && side.noHidden {
		r.Warn("without names that begin with _, which only the role root can list")
	}
	return side, err
}

func (r Reader) readV2(ctx context.Context, dir string, at client.At) (*Side, *client.Past, error) {
	present := at == client.At{}
	side := &Side{Nodes: keyspace.Each[*client.Node](nil), Timed: map[string]bool{}, timedDirs: map[string]bool{}}
	o := client.GetOptions{Recursive: true, Sorted: true, Quorum: present, Hidden: true}
	o.NamesOnly = r.Space.Flat() // an undo through v3 asks only for the TTLs
	var found *client.Response
	var past *client.Past
	noHidden, err := keyspace.ReadPermitted(dir, o, func(dir string, o client.GetOptions) (err error) {
		found, past, err = r.get(ctx, dir, at, o)
		return err
	})
	side.noHidden = noHidden
	missing := client.IsCode(err, client.CodeKeyNotFound) ||
		client.IsCode(err, client.CodeNotDir) && (!present || r.Space.Flat())
	if err != nil && (!missing || past == nil) {
		return nil, nil, err
	}
	side.Index, side.Time, side.Shares = past.Index, past.Time, past.Shares
	if past.ExpiresAbove {
		side.timedDirs[dir] = true
	}
	for _, key := range past.Timed {
		side.timedDirs[key] = true
	}
	if !missing {
		side.Nodes = keyspace.ListingOf(found).Sorted
		found.Node.Walk(func(n *client.Node) {
			if n.Expiration != nil {
				side.timedDirs[n.Key] = true
			}
		})
	}
	return side, past, nil
}

// get reads the present also of a server that has no past, for an undo from a backup.
func (r Reader) get(ctx context.Context, dir string, at client.At,
	o client.GetOptions) (*client.Response, *client.Past, error) {
	found, past, err := r.Client.GetAt(ctx, dir, at, o)
	if !errors.Is(err, client.ErrNoPast) || at != (client.At{}) {
		return found, past, err
	}
	past = &client.Past{}
	for above := path.Dir(path.Clean(dir)); above != keyspace.Root; above = path.Dir(above) {
		if parent, err := r.Client.Get(ctx, above, client.GetOptions{}); err == nil && parent.Node.Expiration != nil {
			past.ExpiresAbove = true
		}
	}
	if found, err = r.Client.Get(ctx, dir, o); err == nil {
		past.Index = found.Index
	} else if refused, ok := errors.AsType[*client.Error](err); ok {
		past.Index = refused.Index
	}
	return found, past, err
}

func (r Reader) readV3(ctx context.Context, at *Moment) (*Side, error) {
	space := r.Space
	if at != nil {
		var err error
		if space, err = at.Of(ctx, space, r.Client); err != nil {
			return nil, err
		}
	}
	side := &Side{Nodes: keyspace.Each[*client.Node](nil), timedDirs: map[string]bool{}}
	l, err := space.Read(ctx, r.Dir, keyspace.ReadOptions{GetOptions: client.GetOptions{Recursive: true, Quorum: true}})
	if missing, _ := errors.AsType[*client.Error](err); missing != nil && missing.Code == client.CodeKeyNotFound {
		side.Index = missing.Index
	} else if err != nil {
		return nil, err
	} else {
		side.Index, side.Nodes = l.Index, l.Sorted
	}
	var when client.At
	if at != nil {
		when = client.AtRevision(side.Index)
	}
	return side, r.addSharedTTLs(ctx, side, when)
}

// addSharedTTLs asks the v2 API which shared keys have a TTL there, which v3 does not show.
func (r Reader) addSharedTTLs(ctx context.Context, side *Side, at client.At) error {
	if !strings.HasPrefix(r.Dir, "/") {
		return nil
	}
	dir := path.Clean(r.Dir)
	now, err := r.Client.Moment(ctx, client.At{}, dir)
	if errors.Is(err, client.ErrNoPast) { // etcd, which has no shares
		return context.Cause(ctx)
	}
	if err != nil && ctx.Err() == nil { // the port may speak gRPC alone
		r.Warn("cannot ask over HTTP whether these keys are shared, and so may have a TTL in the v2 API: " + err.Error())
	}
	if mayHaveEnded := now.EverShared && at != (client.At{}); err != nil || !now.Shared && !mayHaveEnded {
		return context.Cause(ctx)
	}
	v2, past, err := r.readV2(ctx, dir, at)
	if refused, _ := errors.AsType[*client.Error](err); refused != nil && refused.Status == http.StatusNotFound {
		r.Warn("the v2 API is off, so TTLs that it has given to shared keys are not known")
		if at == (client.At{}) { // earlier shares are unknown, so keys in today's are not removed
			side.Shares = r.sharesWithoutV2(ctx, dir)
		}
		return nil
	}
	if err != nil && !now.Shared && ctx.Err() == nil {
		r.Warn("cannot tell whether these keys were shared then, and had a TTL in the v2 API: " + err.Error())
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot tell which shared keys have a TTL in the v2 API: %w", err)
	}
	side.Shares = past.Shares
	for _, share := range past.Shares {
		for key := range v2.timedDirs {
			if keyspace.Within(key, share) {
				side.timedDirs[key] = true
			} else if keyspace.Within(share, key) {
				side.timedDirs[share] = true
			}
		}
	}
	return nil
}

// sharesWithoutV2 returns today's shares. Only root may list them; for others all of dir counts.
func (r Reader) sharesWithoutV2(ctx context.Context, dir string) []string {
	shares, err := r.Client.Shares(ctx)
	if err != nil {
		return []string{strings.TrimSuffix(path.Dir(dir), "/")}
	}
	return shares
}

// IsShared reports whether a key belongs to both APIs.
func (s *Side) IsShared(key string) bool {
	return slices.ContainsFunc(s.Shares, func(dir string) bool { return strings.HasPrefix(key, dir+"/") })
}

// expires reports whether a key has a TTL or a lease that its node need not show.
func (s *Side) expires(key string) bool {
	for end := len(key); end > 0 && len(s.timedDirs) > 0; end = strings.LastIndexByte(key[:end], '/') {
		if s.timedDirs[key[:end]] {
			return true
		}
	}
	return s.Timed[key]
}
