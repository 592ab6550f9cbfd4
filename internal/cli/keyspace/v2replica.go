package keyspace

import (
	"context"
	"fmt"
	"time"

	"pando/client"
)

// v2Replica copies TTLs key by key.
type v2Replica struct {
	*V2
	Mirror
	// ttls are the keys that go by themselves. A refresh at the source is no event, so they are
	// looked at there before they go at the destination.
	ttls map[string]expiry
}

// expiry is when a node goes at the destination. Without an end, the node is looked at next time.
type expiry struct {
	end    time.Time
	notice time.Duration // how long before the end the source is looked at
	dir    bool
}

func expiryOf(n *client.Node) expiry {
	ttl := time.Duration(n.TTL) * time.Second
	return expiry{end: time.Now().Add(ttl), notice: ttl / 2, dir: n.Dir}
}

// lostContents reports whether the node is a directory that has expired, and taken its keys along.
func (e expiry) lostContents() bool { return e.dir && !e.end.IsZero() && time.Now().After(e.end) }

var errLostContents = fmt.Errorf("%w: a directory has expired at the destination, and lives on at the source", ErrGap)

// Replica implements Space.
func (v *V2) Replica(m Mirror) Replica { return &v2Replica{v, m, map[string]expiry{}} }

func (r *v2Replica) Track(_ context.Context, n *client.Node) error {
	if n.TTL > 0 {
		r.ttls[n.Key] = expiry{dir: n.Dir} // looked at once all is there
	}
	return nil
}

func (r *v2Replica) Repeat(ctx context.Context, writes []Write) (int, error) {
	for i, w := range writes {
		if err := r.repeat(ctx, w); err != nil {
			return i, err
		}
	}
	return len(writes), nil
}

func (r *v2Replica) repeat(ctx context.Context, w Write) error {
	tracked := r.ttls[w.Key]
	delete(r.ttls, w.Key)
	if w.Remove {
		_, err := r.Delete(ctx, w.Key, client.DeleteOptions{Recursive: w.Dir})
		return WriteOptions{}.finish(w, err)
	}
	if tracked.lostContents() && w.ModifiedIndex != w.CreatedIndex { // a new directory has no contents
		return errLostContents
	}
	if w.TTL > 0 {
		r.ttls[w.Key] = expiryOf(w.Node)
	}
	there, err := r.Get(ctx, w.Key, client.GetOptions{Quorum: true})
	if err == nil && w.Dir && !there.Node.Dir { // setdir has overwritten the key
		_, err := r.Set(ctx, w.Key, "", client.SetOptions{Dir: true, TTL: time.Duration(w.TTL) * time.Second})
		return err
	}
	if err == nil && there.Node.Dir == w.Dir && there.Node.Value == w.Value && (TTLOfCopy(there.Node) > 0) == (w.TTL > 0) {
		return r.prolong(ctx, w.Node)
	}
	return r.write(ctx, w)
}

// Refresh looks at a key as soon as half of its time is over.
func (r *v2Replica) Refresh(ctx context.Context) error {
	for key, e := range r.ttls {
		if time.Until(e.end) > e.notice {
			continue
		}
		// The source may be ahead of the events, which will then resolve a conflict of kinds.
		if err := r.refresh(ctx, key, e); err != nil && !IsWrongKind(err) {
			return err
		}
	}
	return nil
}

func (r *v2Replica) refresh(ctx context.Context, key string, e expiry) error {
	source, err := r.Source.Get(ctx, Move(key, r.To, r.From), client.GetOptions{})
	gone := IsMissing(err) || (err == nil && source.Node.Dir != e.dir)
	switch {
	case gone && e.dir && time.Now().Before(e.end):
		// A new key can bring the directory back without a TTL, and no event would say so.
		e.notice /= 2
		r.ttls[key] = e
		return nil
	case gone:
		delete(r.ttls, key)
		return nil
	case err != nil:
		return err
	case e.lostContents():
		delete(r.ttls, key)
		return errLostContents
	}
	n := source.Node
	n.Key, n.TTL = key, TTLOfCopy(n)
	next := expiryOf(n)
	if n.Dir && n.TTL == 0 {
		err = r.write(ctx, Write{Node: n})
	} else {
		err = r.prolong(ctx, n)
	}
	switch {
	case err != nil:
	case n.TTL == 0:
		delete(r.ttls, key)
	default:
		r.ttls[key] = next
	}
	return err
}

// prolong gives what is at the destination the TTL of the source. A key that is gone is written again.
func (r *v2Replica) prolong(ctx context.Context, n *client.Node) error {
	if n.TTL == 0 {
		return nil
	}
	o := client.SetOptions{TTL: time.Duration(n.TTL) * time.Second, Exist: client.Present, Dir: n.Dir, Refresh: !n.Dir}
	_, err := r.Set(ctx, n.Key, "", o)
	switch {
	case !client.IsCode(err, client.CodeKeyNotFound):
		return err
	case n.Dir:
		return errLostContents
	}
	return r.write(ctx, Write{Node: n})
}
