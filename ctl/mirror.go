package ctl

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"sync"
	"time"

	"pando/client"
	"pando/config"
)

const (
	// mirrorPatience is how long one of the two clusters may be out of reach before `mirror` ends.
	mirrorPatience = time.Minute
	// reportEvery is how often `mirror` says how far it is, if anything has changed.
	reportEvery = 10 * time.Second
)

func mirror(f *flags) action {
	once := f.Bool("once", false, "Copy what is there now, and end.")
	prune := f.Bool("prune", false, "Remove at the destination what is not, or no longer, at the source.")
	return func(ctx context.Context, s *session, words []string) error {
		if len(words) != 2 {
			return usage("Error:  a source and a destination are required, such as http://A:2379,http://B:2379/config http://C:2379/config")
		}
		m := mirroring{s: s, once: *once, prune: *prune, ttls: map[string]expiry{}}
		var err error
		if m.from, err = s.side(ctx, words[0]); err != nil {
			return fmt.Errorf("%s: %w", words[0], err)
		}
		if m.to, err = s.side(ctx, words[1]); err != nil {
			return fmt.Errorf("%s: %w", words[1], err)
		}
		if m.from.cluster == m.to.cluster && (within(m.from.dir, m.to.dir) || within(m.to.dir, m.from.dir)) {
			return usage("Error:  the source and the destination are the same cluster, and one directory lies in the other: that would never end")
		}
		var copied *client.Response
		err = m.insist(ctx, func() (err error) { copied, err = m.copy(ctx); return err })
		if err != nil || *once {
			return err
		}
		return m.follow(ctx, copied)
	}
}

// side is one end of a mirror.
type side struct {
	*client.Client
	cluster, dir string
}

// side reads http://A:2379,http://B:2379/DIR.
func (s *session) side(ctx context.Context, text string) (side, error) {
	endpoints := config.SplitList(text)
	if len(endpoints) == 0 {
		return side{}, errors.New("there is no URL in it")
	}
	last := &endpoints[len(endpoints)-1]
	scheme, rest, found := strings.Cut(*last, "://")
	if !found {
		scheme, rest = "http", *last
	}
	host, dir, _ := strings.Cut(rest, "/")
	*last = scheme + "://" + host
	c, err := s.clientOf(endpoints)
	if err != nil {
		return side{}, err
	}
	id, err := c.ClusterID(ctx)
	return side{c, id, path.Clean("/" + dir)}, err
}

func within(dir, other string) bool {
	return strings.HasPrefix(strings.TrimSuffix(dir, "/")+"/", strings.TrimSuffix(other, "/")+"/")
}

// mirroring is a mirror that runs. Its one goroutine owns it.
type mirroring struct {
	s        *session
	from, to side
	once     bool
	prune    bool
	// ttls are the keys at the source that go by themselves, with their TTL. A refresh there is no event, so
	// they are looked at before they go at the destination.
	ttls    map[string]expiry
	changes int
	told    time.Time
}

// place is where a key of the source is at the destination.
func (m *mirroring) place(key string) string {
	return path.Join(m.to.dir, strings.TrimPrefix(key, strings.TrimSuffix(m.from.dir, "/")))
}

// copy makes the destination what the source is, and returns what the source had.
func (m *mirroring) copy(ctx context.Context) (*client.Response, error) {
	r, err := m.from.Get(ctx, m.from.dir, client.GetOptions{Recursive: true, Sorted: true, Quorum: true})
	var missing *client.Error
	var items []item
	switch {
	case err == nil:
		items = itemsOf(r.Node)
	case errors.As(err, &missing) && missing.Code == client.CodeKeyNotFound:
		if m.once || m.prune { // a mistyped name must not pass for an empty directory
			return nil, fmt.Errorf("the source is missing: %w", err)
		}
		fmt.Fprintf(m.s.err, "warning: the source %s is missing; waiting for it\n", m.from.dir)
		r = &client.Response{Node: &client.Node{Key: m.from.dir, Dir: true}, Index: missing.Index}
	default:
		return nil, err
	}
	for _, i := range items {
		if i.TTL > 0 {
			m.ttls[i.Key] = expiry{} // looked at once all is there
		}
	}
	there, err := m.to.Get(ctx, m.to.dir, client.GetOptions{Recursive: true, Sorted: true, Quorum: true})
	if err != nil && !client.IsCode(err, client.CodeKeyNotFound) {
		return nil, err
	}
	var old []item
	if err == nil {
		old = itemsOf(there.Node)
	}
	var changes []change
	for _, ch := range compare(old, move(items, m.from.dir, m.to.dir)) {
		if ch.sign != '-' || m.prune && ch.item.Key != m.to.dir {
			changes = append(changes, ch)
		}
	}
	if err := apply(ctx, m.s.progress("copying", len(changes)), m.to.Client, changes, false); err != nil {
		return nil, err
	}
	if err := m.refresh(ctx); err != nil {
		return nil, err
	}
	fmt.Fprintf(m.s.out, "%s at index %d: %s\n", m.from.dir, r.Index, summary(changes))
	return r, m.s.flush()
}

// follow repeats each change of the source at the destination.
func (m *mirroring) follow(ctx context.Context, copied *client.Response) error {
	events := make(chan *client.Response)
	following, stop := context.WithCancelCause(ctx)
	ended := make(chan error, 1)
	var follower sync.WaitGroup
	follower.Go(func() {
		ended <- m.from.Follow(following, m.from.dir, client.FollowOptions{
			Recursive: true, Known: copied, GiveUp: mirrorPatience,
			Trouble: func(err error) { fmt.Fprintln(m.s.err, "source, trying again:", err) },
		}, func(r *client.Response) error {
			select {
			case events <- r:
				return nil
			case <-following.Done():
				return context.Cause(following)
			}
		})
	})
	err := m.repeat(ctx, events, ended)
	stop(err)
	follower.Wait()
	return err
}

// repeat writes events as they come, and refreshes keys with a TTL between them.
func (m *mirroring) repeat(ctx context.Context, events <-chan *client.Response, ended <-chan error) error {
	look := time.NewTicker(time.Second)
	defer look.Stop()
	for {
		var err error
		select {
		case err := <-ended:
			return err
		case event := <-events:
			err = m.insist(ctx, func() error { return m.write(ctx, event) })
			m.changes++
			m.tell(event.Node.ModifiedIndex)
		case <-look.C:
			err = m.insist(ctx, func() error { return m.refresh(ctx) })
		}
		if err != nil {
			return err
		}
	}
}

// insist tries again while the destination, or the source, cannot be reached.
func (m *mirroring) insist(ctx context.Context, do func() error) error {
	for began, told := time.Now(), false; ; {
		err := do()
		if err == nil || time.Since(began) > mirrorPatience {
			return err
		}
		if again := pauseAfter(ctx, err); again != nil {
			return again
		}
		if !told {
			fmt.Fprintln(m.s.err, "trying again:", err)
			told = true
		}
	}
}

// tell says now and then how far the mirror is.
func (m *mirroring) tell(index uint64) {
	if time.Since(m.told) < reportEvery {
		return
	}
	m.told = time.Now()
	fmt.Fprintf(m.s.err, "%d changes repeated, at index %d of the source\n", m.changes, index)
}

// write repeats an event. What is there already is not written again: two mirrors in opposite directions come
// to rest.
func (m *mirroring) write(ctx context.Context, event *client.Response) error {
	n := event.Node
	delete(m.ttls, n.Key)
	switch event.Action {
	case "delete", "expire", "compareAndDelete":
		if !m.prune || n.Key == m.from.dir {
			return nil
		}
		_, err := m.to.Delete(ctx, m.place(n.Key), client.DeleteOptions{Recursive: n.Dir})
		if client.IsCode(err, client.CodeKeyNotFound) {
			return nil
		}
		return err
	}
	if n.TTL > 0 {
		m.ttls[n.Key] = expiryOf(n.TTL)
	}
	there, err := m.to.Get(ctx, m.place(n.Key), client.GetOptions{})
	if err == nil && there.Node.Dir == n.Dir && there.Node.Value == n.Value && (there.Node.TTL > 0) == (n.TTL > 0) {
		return m.prolong(ctx, n)
	}
	return put(ctx, m.to.Client, item{Key: m.place(n.Key), Value: n.Value, Dir: n.Dir, TTL: n.TTL}, client.Whatever)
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

// refresh prolongs what was prolonged at the source, as soon as half of its time is over.
func (m *mirroring) refresh(ctx context.Context) error {
	for key, e := range m.ttls {
		if time.Until(e.end) > e.half {
			continue
		}
		r, err := m.from.Get(ctx, key, client.GetOptions{})
		if client.IsCode(err, client.CodeKeyNotFound) || err == nil && r.Node.TTL == 0 {
			delete(m.ttls, key) // an event says so, too
			continue
		}
		if err == nil {
			err = m.prolong(ctx, r.Node)
		}
		if err != nil {
			return err
		}
		m.ttls[key] = expiryOf(r.Node.TTL)
	}
	return nil
}

// prolong gives what is at the destination the TTL of the source. What is gone there is written again.
func (m *mirroring) prolong(ctx context.Context, n *client.Node) error {
	if n.TTL == 0 {
		return nil
	}
	o := client.SetOptions{TTL: time.Duration(n.TTL) * time.Second, Exist: client.Present, Dir: n.Dir, Refresh: !n.Dir}
	_, err := m.to.Set(ctx, m.place(n.Key), "", o)
	if client.IsCode(err, client.CodeKeyNotFound) {
		return put(ctx, m.to.Client, item{Key: m.place(n.Key), Value: n.Value, Dir: n.Dir, TTL: n.TTL}, client.Whatever)
	}
	return err
}
