package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/host/wait"
)

const (
	// mirrorPatience is how long one of the two clusters may be out of reach before `mirror` ends.
	mirrorPatience = time.Minute
	// reportEvery is how often `mirror` says how far it is, if anything has changed.
	reportEvery = 10 * time.Second
	// lookEvery leaves time to refresh the copy of a key with the shortest TTL, one second.
	lookEvery = 250 * time.Millisecond
	// waitingEvents is how many events wait while others are written. They are then written together.
	waitingEvents = 64
)

func mirror(f *flags) action {
	once := f.Bool("once", false, "Copy what is there now, and end.")
	prune := f.Bool("prune", false, "Remove at the destination what is not, or no longer, at the source.")
	return func(ctx context.Context, s *session, words []string) error {
		if len(words) != 2 {
			return usage("Error:  a source and a destination are required, such as http://A:2379,http://B:2379/config http://C:2379/config")
		}
		m := mirroring{s: s, once: *once, prune: *prune}
		return s.withSide(ctx, words[0], true, &m.from, func() error {
			return s.withSide(ctx, words[1], false, &m.to, func() error { return m.run(ctx) })
		})
	}
}

// mirroring is a mirror that runs. Its one goroutine owns it.
type mirroring struct {
	s        *session
	from, to side
	once     bool
	prune    bool
	replica  keyspace.Replica
	index    uint64 // of the last copy or event; 0 before the first
	changes  int
	told     time.Time
}

// run copies and follows, and begins again when changes were missed.
func (m *mirroring) run(ctx context.Context) error {
	nested := keyspace.Within(m.from.dir, m.to.dir) || keyspace.Within(m.to.dir, m.from.dir)
	if nested && !apart(ctx, m.from, m.to) {
		return usage("Error:  the source and the destination are the same cluster, and one directory contains the other: that would never end")
	}
	m.replica = m.to.Replica(keyspace.Mirror{
		Source: m.from.Space, From: m.from.dir, To: m.to.dir, Once: m.once,
	})
	for {
		var copied *client.Response
		err := m.insist(ctx, func() (err error) { copied, err = m.copy(ctx); return err })
		if err == nil && !m.once {
			err = m.follow(ctx, copied)
		}
		if !errors.Is(err, keyspace.ErrGap) {
			return err
		}
		fmt.Fprintf(m.s.err, "warning: %v; comparing both sides again\n", err)
	}
}

// readSource lists the source. One that is missing is empty, unless that could be a mistake: a
// mistyped name, or a cluster that has lost its data.
func (m *mirroring) readSource(ctx context.Context, o keyspace.ReadOptions) (*keyspace.Listing, error) {
	emptied := func(index uint64) bool { return m.index > 0 && index >= m.index }
	l, err := m.s.read(ctx, m.from, m.from.dir, o)
	missing, ok := errors.AsType[*client.Error](err)
	switch {
	case err == nil && l.Count == 0 && m.prune && !emptied(l.Index): // v3's root is never missing
		return nil, &failure{status: statusRefused, text: "Error:  the source has no keys, so --prune would remove all"}
	case !ok || missing.Code != client.CodeKeyNotFound:
		return l, err
	case emptied(missing.Index):
	case m.once || m.prune:
		return nil, fmt.Errorf("the source is missing: %w", err)
	default:
		fmt.Fprintf(m.s.err, "warning: the source %s is missing; waiting for it\n", m.s.shown(m.from.dir))
	}
	empty := &client.Response{Node: &client.Node{Key: m.from.dir, Dir: true}, Index: missing.Index}
	return &keyspace.Listing{Response: empty, Sorted: keyspace.Each[*client.Node](nil)}, nil
}

// copy makes the destination what the source is, and returns what the source had.
func (m *mirroring) copy(ctx context.Context) (*client.Response, error) {
	o := everything()
	o.Hidden, o.TTLs = false, m.once
	l, err := m.readSource(ctx, o)
	if err != nil {
		return nil, err
	}
	o.TTLs, o.Live = false, true
	there, err := readOrNothing(ctx, m.to, m.to.dir, o)
	if err != nil {
		return nil, err
	}
	tracked := func(yield func(*client.Node, error) bool) {
		for n, err := range m.s.moved(l.Sorted, m.from.dir, m.to.dir) {
			if err == nil {
				err = m.replica.Track(ctx, n)
			}
			if !yield(n, err) || err != nil {
				return
			}
		}
	}
	c := comparison{space: m.to, have: there, want: tracked, count: l.Count, leasesCount: true,
		allowed: func(ch change) bool { return ch.sign != '-' || m.mayRemove(ch.Key) }}
	summary, err := m.s.apply(ctx, "copying", c, m.replica.Write, client.Whatever)
	if err == nil {
		err = m.replica.Refresh(ctx)
	}
	if err != nil {
		return nil, err
	}
	m.index = l.Index
	report := summary.report(m.from.dir)
	report["index"] = l.Index
	err = m.s.showLine(report, fmt.Sprintf("%s at index %d: %s", m.s.shown(m.from.dir), l.Index, summary))
	return l.Response, cmp.Or(err, m.s.flush())
}

// mayRemove reports whether a node at the destination goes when the source lacks it.
func (m *mirroring) mayRemove(key string) bool { return m.prune && (key != m.to.dir || m.to.Flat()) }

// follow repeats each change of the source at the destination.
func (m *mirroring) follow(ctx context.Context, copied *client.Response) error {
	events := make(chan *client.Response, waitingEvents)
	following, stop := context.WithCancelCause(ctx)
	var ended error // may be read once events is closed
	var follower sync.WaitGroup
	follower.Go(func() {
		defer close(events)
		ended = m.from.Follow(following, m.from.dir, keyspace.FollowOptions{FollowOptions: client.FollowOptions{
			Recursive: true, Known: copied, GiveUp: mirrorPatience,
			Trouble: func(err error) { fmt.Fprintln(m.s.err, "source, trying again:", err) },
		}}, func(r *client.Response) error {
			select {
			case events <- r:
				return nil
			case <-following.Done():
				return context.Cause(following)
			}
		})
	})
	err := m.repeat(ctx, events)
	stop(err)
	follower.Wait()
	return cmp.Or(err, ended)
}

// repeat writes events until there are no more, and refreshes keys with a TTL between them.
func (m *mirroring) repeat(ctx context.Context, events <-chan *client.Response) error {
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	for {
		var err error
		select {
		case event, open := <-events:
			if !open {
				return nil
			}
			batch := []*client.Response{event}
			for range len(events) {
				batch = append(batch, <-events)
			}
			err = m.write(ctx, batch)
		case <-look.C:
			err = m.insist(ctx, func() error { return m.replica.Refresh(ctx) })
		}
		if err != nil {
			return err
		}
	}
}

func (m *mirroring) write(ctx context.Context, events []*client.Response) error {
	var writes []keyspace.Write
	for _, event := range events {
		w := keyspace.Write{Node: m.s.movedNode(event.Node, m.from.dir, m.to.dir), Remove: keyspace.IsRemoval(event)}
		if !w.Remove || m.mayRemove(w.Key) && keyspace.Within(event.Node.Key, m.from.dir) {
			writes = append(writes, w)
		}
	}
	err := m.insist(ctx, func() error {
		written, err := m.replica.Repeat(ctx, writes)
		writes = writes[written:]
		return err
	})
	m.changes, m.index = m.changes+len(events), events[len(events)-1].Node.ModifiedIndex
	m.tell()
	return err
}

// insist tries again while the destination, or the source, cannot be reached.
func (m *mirroring) insist(ctx context.Context, do func() error) error {
	var firstFailure time.Time // a large copy may have run for long before it
	for {
		err := do()
		_, final := errors.AsType[*failure](err)
		if err == nil || final || errors.Is(err, keyspace.ErrGap) || errors.Is(err, keyspace.ErrSameName) {
			return err
		}
		if !firstFailure.IsZero() && time.Since(firstFailure) > mirrorPatience {
			return err
		}
		if again := pauseAfter(ctx, err); again != nil {
			return again
		}
		if firstFailure.IsZero() {
			fmt.Fprintln(m.s.err, "trying again:", err)
			firstFailure = time.Now()
		}
	}
}

// tell says now and then how far the mirror is.
func (m *mirroring) tell() {
	if time.Since(m.told) < reportEvery {
		return
	}
	m.told = time.Now()
	fmt.Fprintf(m.s.err, "%d changes repeated, at index %d of the source\n", m.changes, m.index)
}

// pauseAfter waits a moment after a failure that may pass. An error means that trying again is of no use.
func pauseAfter(ctx context.Context, err error) error {
	if refused, ok := errors.AsType[*client.Error](err); ok && refused.Status < 500 && refused.Code != client.CodeCleared {
		return err
	}
	wait.Sleep(ctx, 200*time.Millisecond)
	return context.Cause(ctx)
}
