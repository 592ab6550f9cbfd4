package replica

import (
	"context"
	"fmt"
	"iter"
	"path"
	"slices"
	"sync"
	"time"

	"pando/client"
	"pando/internal/cli/keyspace"
)

// v2Replica copies TTLs key by key.
type v2Replica struct {
	*keyspace.V2
	Mirror
	refreshed time.Time
	renewals  *keyspace.Window
	inDoubt   int // the length of the last batch, if its outcome is unknown
	// noTxn says that the destination has no transactions. Each further attempt would ask all of its
	// members, and wait for a dead one. The next comparison clears noTxn.
	noTxn bool

	mu sync.Mutex // guards ttls, because several keys are renewed at a time
	// ttls are the keys that go by themselves. A refresh at the source is no event, so they are
	// looked at there before they go at the destination.
	ttls map[string]expiry
}

// expiry is when a node goes at the destination. Without an end, the node is looked at next time.
type expiry struct {
	key    string
	end    time.Time
	notice time.Duration // how long before the end the source is looked at
	dir    bool
	// leftover marks a directory that the source may lack. A new key can bring the directory back
	// without a TTL, and no event says so.
	leftover bool
}

func expiryOf(n *client.Node) expiry {
	ttl := time.Duration(keyspace.TTLOfCopy(n)) * time.Second
	return expiry{key: n.Key, end: time.Now().Add(ttl), notice: ttl / 2, dir: n.Dir}
}

// lostContents reports whether the node is a directory that has expired, and taken its keys along.
func (e expiry) lostContents() bool { return e.dir && !e.end.IsZero() && time.Now().After(e.end) }

var errLostContents = fmt.Errorf("%w: a directory has expired at the destination, and lives on at the source", keyspace.ErrGap)

func (r *v2Replica) track(e expiry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ttls[e.key] = e
}

// untrack returns what was tracked of a key.
func (r *v2Replica) untrack(key string) expiry {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.ttls[key]
	delete(r.ttls, key)
	return e
}

func (r *v2Replica) Track(_ context.Context, n *client.Node) error {
	if n.TTL > 0 {
		r.track(expiry{key: n.Key, dir: n.Dir})
	}
	return nil
}

func (r *v2Replica) Found(n *client.Node) {
	if !n.Dir || !keyspace.Expires(n) || r.Once {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, tracked := r.ttls[n.Key]; !tracked {
		e := expiryOf(n)
		e.leftover = true
		r.ttls[n.Key] = e
	}
}

func (r *v2Replica) Spared(dir string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for key, e := range r.ttls {
		if e.dir && keyspace.Within(key, dir) {
			e.leftover = true
			r.ttls[key] = e
		}
	}
}

// leftoversAbove returns the leftover directories that contain a key.
func (r *v2Replica) leftoversAbove(key string) (above []expiry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for dir := path.Dir(key); len(dir) > 1; dir = path.Dir(dir) {
		if e := r.ttls[dir]; e.leftover {
			above = append(above, e)
		}
	}
	return above
}

// Write also refreshes, because a large copy takes longer than many TTLs last.
func (r *v2Replica) Write(ctx context.Context, writes iter.Seq2[keyspace.Write, error], o keyspace.WriteOptions) error {
	if r.Once {
		return r.V2.Write(ctx, writes, o)
	}
	r.inDoubt, r.noTxn = 0, false
	tracking := o
	tracking.Done = func(w keyspace.Write, err error) error {
		if !w.Remove && w.TTL > 0 {
			r.track(expiryOf(w.Node))
		}
		return o.Finish(w, err)
	}
	r.refreshed = time.Now()
	refresh := func(keyspace.Write) error { return r.refreshBetweenWrites(ctx) }
	return r.V2.Write(ctx, keyspace.Checked(writes, refresh), tracking)
}

func (r *v2Replica) Repeat(ctx context.Context, writes []keyspace.Write) (written int, err error) {
	for written < len(writes) && err == nil {
		var more int
		more, err = r.repeatBatch(ctx, r.nextBatch(writes[written:]))
		written += more
	}
	return written, err
}

func (r *v2Replica) repeatSingly(ctx context.Context, writes []keyspace.Write) (written int, err error) {
	for i, w := range writes {
		if err := r.refreshBetweenWrites(ctx); err != nil {
			return i, err
		}
		if err := r.repeat(ctx, w); err != nil {
			return i, err
		}
	}
	return len(writes), nil
}

func (r *v2Replica) repeat(ctx context.Context, w keyspace.Write) error {
	tracked := r.untrack(w.Key)
	if w.Remove {
		_, err := r.Delete(ctx, w.Key, client.DeleteOptions{Recursive: w.Dir})
		return keyspace.WriteOptions{}.Finish(w, err)
	}
	if tracked.lostContents() && w.ModifiedIndex != w.CreatedIndex { // a new directory has no contents
		return errLostContents
	}
	// A leftover directory could expire right after the write, and take the key along.
	if err := r.refreshAll(ctx, r.leftoversAbove(w.Key)); err != nil {
		return err
	}
	if w.TTL > 0 {
		r.track(expiryOf(w.Node))
	}
	there, err := r.Get(ctx, w.Key, client.GetOptions{Quorum: true})
	if err == nil && w.Dir && !there.Node.Dir { // setdir has overwritten the key
		_, err := r.Set(ctx, w.Key, "", client.SetOptions{Dir: true, TTL: time.Duration(w.TTL) * time.Second})
		return err
	}
	if err == nil && isCopyOf(there.Node, w.Node) {
		return r.prolong(ctx, w.Node)
	}
	return r.WriteOne(ctx, w)
}

// isCopyOf reports whether a node, which may be nil, differs from an original at most in the length of its TTL.
func isCopyOf(n, original *client.Node) bool {
	if n == nil || n.Dir != original.Dir {
		return false
	}
	return n.Value == original.Value && keyspace.Expires(n) == keyspace.Expires(original)
}

func (r *v2Replica) Refresh(ctx context.Context) error { return r.refreshRound(ctx, r.due()) }

// refreshBetweenWrites leaves out the directories that a copy may still have to create.
func (r *v2Replica) refreshBetweenWrites(ctx context.Context) error {
	if time.Since(r.refreshed) < renewEvery {
		return nil
	}
	return r.refreshRound(ctx, slices.DeleteFunc(r.due(), func(e expiry) bool { return e.dir && e.end.IsZero() }))
}

// due returns the nodes whose time is half over.
func (r *v2Replica) due() (due []expiry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.ttls {
		if time.Until(e.end) <= e.notice {
			due = append(due, e)
		}
	}
	return due
}

// refreshRound refreshes all that is due, and notes when the round has ended.
func (r *v2Replica) refreshRound(ctx context.Context, due []expiry) error {
	err := r.refreshAll(ctx, due)
	r.refreshed = time.Now()
	return err
}

func (r *v2Replica) refreshAll(ctx context.Context, due []expiry) error {
	return renewAll(ctx, r.renewals, due, func(e expiry) time.Time { return e.end }, func(e expiry) error {
		if err := r.refresh(ctx, e); !keyspace.IsWrongKind(err) {
			return err
		}
		return nil // the source is ahead of the events, which will resolve the conflict of kinds
	})
}

func (r *v2Replica) refresh(ctx context.Context, e expiry) error {
	key := e.key
	original := keyspace.Move(key, r.To, r.From)
	if original == r.From {
		original = keyspace.WithSlash(original) // as in ReadPermitted
	}
	// A member that lags behind would take a new key for gone.
	source, err := r.Source.Get(ctx, original, client.GetOptions{Quorum: true, NamesOnly: e.dir})
	gone := keyspace.IsMissing(err) || (err == nil && source.Node.Dir != e.dir)
	switch {
	case gone && e.dir:
		return r.trackAsLeftover(ctx, key)
	case gone:
		r.untrack(key)
		return nil
	case err != nil:
		return err
	case e.lostContents():
		r.untrack(key)
		return errLostContents
	}
	n := source.Node
	if !n.Dir && keyspace.TTLOfCopy(n) == 0 { // a shared key may have a lease
		if err := r.Source.AskOtherAPI(ctx, n, keyspace.AddSharedExpiry); err != nil {
			return err
		}
	}
	n.Key, n.TTL = key, keyspace.TTLOfCopy(n)
	next := expiryOf(n)
	if n.Dir && n.TTL == 0 {
		err = r.WriteOne(ctx, keyspace.Write{Node: n})
	} else {
		err = r.prolong(ctx, n)
	}
	switch {
	case n.Dir && client.IsCode(err, client.CodeKeyNotFound):
		return errLostContents
	case err != nil:
	case n.TTL == 0:
		r.untrack(key)
	default:
		r.track(next)
	}
	return err
}

// trackAsLeftover tracks a directory for as long as the destination has it with a TTL. The mirror's
// clock cannot tell that, because a destination may remove an expired directory late.
func (r *v2Replica) trackAsLeftover(ctx context.Context, dir string) error {
	there, err := r.Get(ctx, dir, client.GetOptions{Quorum: true, NamesOnly: true})
	if err != nil && !keyspace.IsMissing(err) {
		return err
	}
	r.untrack(dir)
	if err == nil {
		r.Found(there.Node)
	}
	return nil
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
	return r.WriteOne(ctx, keyspace.Write{Node: n})
}
