package keyspace

import (
	"context"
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

// expiry is when a key goes at the destination, and how early that is looked at. The zero value is: now.
type expiry struct {
	end  time.Time
	half time.Duration
}

func expiryOf(ttl int64) expiry {
	d := time.Duration(ttl) * time.Second
	return expiry{time.Now().Add(d), d / 2}
}

// Replica implements Space.
func (v *V2) Replica(m Mirror) Replica { return &v2Replica{v, m, map[string]expiry{}} }

func (r *v2Replica) Track(_ context.Context, n *client.Node) error {
	if n.TTL > 0 {
		r.ttls[n.Key] = expiry{} // looked at once all is there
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
	delete(r.ttls, w.Key)
	if w.Remove {
		_, err := r.Delete(ctx, w.Key, client.DeleteOptions{Recursive: w.Dir})
		return WriteOptions{}.finish(w, err)
	}
	if w.TTL > 0 {
		r.ttls[w.Key] = expiryOf(w.TTL)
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
		if time.Until(e.end) > e.half {
			continue
		}
		source, err := r.Source.Get(ctx, Move(key, r.To, r.From), client.GetOptions{})
		if client.IsCode(err, client.CodeKeyNotFound) || err == nil && TTLOfCopy(source.Node) == 0 {
			delete(r.ttls, key) // an event says so, too
			continue
		}
		if err != nil {
			return err
		}
		source.Node.Key, source.Node.TTL = key, TTLOfCopy(source.Node)
		if err := r.prolong(ctx, source.Node); err != nil {
			return err
		}
		r.ttls[key] = expiryOf(source.Node.TTL)
	}
	return nil
}

// prolong gives what is at the destination the TTL of the source. What is gone is written again.
func (r *v2Replica) prolong(ctx context.Context, n *client.Node) error {
	if n.TTL == 0 {
		return nil
	}
	o := client.SetOptions{TTL: time.Duration(n.TTL) * time.Second, Exist: client.Present, Dir: n.Dir, Refresh: !n.Dir}
	_, err := r.Set(ctx, n.Key, "", o)
	if client.IsCode(err, client.CodeKeyNotFound) {
		return r.write(ctx, Write{Node: n})
	}
	return err
}
