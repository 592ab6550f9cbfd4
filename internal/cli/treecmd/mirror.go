package treecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"pando/client"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/replica"
	"pando/internal/cli/session"
	"pando/internal/wait"
)

const (
	// mirrorPatience is how long one of the two clusters may be out of reach before `mirror` ends.
	mirrorPatience = time.Minute
	// reportEvery is how often `mirror` says how far it is, if anything has changed.
	reportEvery = 10 * time.Second
	// lookEvery leaves time to refresh the copy of a key with the shortest TTL, one second.
	lookEvery = 250 * time.Millisecond
	// checkEvery is how often a mirror checks that neither cluster has lost its data.
	checkEvery = 2 * time.Second
	// waitingChanges is how many changes wait while others are written. They are then written together.
	// A change is a v2 event, or the events of a v3 revision.
	waitingChanges = 64
	// maxChangeEvents is where a larger revision, such as a deletion of a range, is split.
	maxChangeEvents = 1024
)

// Mirror copies a directory to another cluster, and then repeats its changes there.
func Mirror(f *flags.Set) session.Action {
	once := f.Bool("once", false, "Copy what is there now, and end.")
	prune := f.Bool("prune", false, "Remove at the destination what is not, or no longer, at the source.")
	force := f.Bool("force", false, forceHelp+" It counts only for the first copy.")
	return func(ctx context.Context, s *session.Session, words []string) error {
		if len(words) != 2 {
			return exit.Usage("Error:  a source and a destination are required, such as http://A:2379,http://B:2379/config http://C:2379/config")
		}
		m := mirroring{
			s: s, once: *once, prune: *prune, force: *force, from: side{name: "source"}, to: side{name: "destination"},
		}
		return withSide(ctx, s, words[0], true, &m.from, func() error {
			return withSide(ctx, s, words[1], false, &m.to, func() error { return m.run(ctx) })
		})
	}
}

// mirroring is a mirror that runs. Its one goroutine owns it.
type mirroring struct {
	s        *session.Session
	from, to side
	once     bool
	prune    bool
	force    bool
	copied   bool // the first copy is complete
	replica  replica.Replica
	written  uint64 // the destination's index after the last writes of this mirror
	refill   refill
	changes  int
	told     time.Time

	hasInOrderKeys bool
}

// run copies and follows, and begins again when changes were missed.
func (m *mirroring) run(ctx context.Context) error {
	nested := keyspace.Within(m.from.dir, m.to.dir) || keyspace.Within(m.to.dir, m.from.dir)
	if nested && !apart(ctx, m.from, m.to) {
		return exit.Usage("Error:  the source and the destination are the same cluster, and one directory contains the other: that would never end")
	}
	m.replica = replica.New(m.to.Space, replica.Mirror{
		Source: m.from.Space, From: m.from.dir, To: m.to.dir, Once: m.once,
	})
	for {
		var copied *client.Response
		err := m.insist(ctx, func() (err error) { copied, err = m.copy(ctx); return err })
		if err == nil && !m.once {
			err = m.follow(ctx, copied)
		}
		if !errors.Is(err, keyspace.ErrGap) && !errors.Is(err, errReshaped) {
			return err
		}
		fmt.Fprintf(m.s.Err, "warning: %v; comparing both sides again\n", err)
	}
}

// mayRemove reports whether a node at the destination goes when the source lacks it. The
// destination's own directory stays, unless it would expire and take later keys along.
func (m *mirroring) mayRemove(n *client.Node) bool {
	return m.prune && (n.Key != m.to.dir || !n.Dir || keyspace.Expires(n))
}

// follow repeats each change of the source at the destination.
func (m *mirroring) follow(ctx context.Context, copied *client.Response) error {
	changes := make(chan []*client.Response, waitingChanges)
	following, stop := context.WithCancelCause(ctx)
	var ended error // may be read once changes is closed
	var follower sync.WaitGroup
	follower.Go(func() {
		defer close(changes)
		ended = m.watchSource(following, copied, changes)
	})
	m.refill = refill{}
	err := m.repeat(ctx, changes)
	stop(err)
	follower.Wait()
	return cmp.Or(err, ended)
}

// watchSource sends each change that follows the copy, once all of its events have arrived.
func (m *mirroring) watchSource(ctx context.Context, copied *client.Response, changes chan<- []*client.Response) error {
	var events []*client.Response
	send := func() error {
		if len(events) > 0 && !wait.Send(ctx, changes, events) {
			return context.Cause(ctx)
		}
		events = nil
		return nil
	}
	o := keyspace.FollowOptions{Complete: send, FollowOptions: client.FollowOptions{
		Recursive: true, Known: copied, GiveUp: mirrorPatience,
		Trouble: func(err error) { fmt.Fprintln(m.s.Err, "source, trying again:", err) },
	}}
	return m.from.Follow(ctx, m.from.dir, o, func(event *client.Response) error {
		events = append(events, event)
		if m.from.Flat() && len(events) < maxChangeEvents {
			return nil
		}
		return send()
	})
}

// repeat writes events until there are no more, and refreshes keys with a TTL between them.
func (m *mirroring) repeat(ctx context.Context, changes <-chan []*client.Response) error {
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	check := time.NewTicker(checkEvery)
	defer check.Stop()
	for {
		var err error
		select {
		case batch, open := <-changes:
			if !open {
				return nil
			}
			for range len(changes) {
				batch = append(batch, <-changes...)
			}
			err = m.write(ctx, batch)
			m.refill.lastEvent = time.Now()
		case <-check.C:
			err = findGap(ctx, m.from.checkCluster, m.from.checkIndex, m.from.checkShare,
				m.to.checkCluster, m.to.checkIndex)
		case <-look.C:
			if m.refill.isOver(len(changes)) {
				return errReshaped
			}
			err = m.insist(ctx, func() error { return m.replica.Refresh(ctx) })
		}
		if err != nil {
			return err
		}
	}
}

// writesFor translates the source's events into writes at the destination.
func (m *mirroring) writesFor(events []*client.Response) []keyspace.Write {
	var writes []keyspace.Write
	for _, event := range events {
		w := keyspace.Write{Node: movedNode(m.s, event.Node, m.from.dir, m.to.dir), Remove: keyspace.IsRemoval(event)}
		if w.Remove && event.PrevNode != nil {
			w.Dir = event.PrevNode.Dir // the node of an expiry may not say so
		}
		removesAll := w.Remove && w.Dir && keyspace.Within(m.from.dir, event.Node.Key)
		switch {
		case removesAll && m.prune:
			m.refill.begin() // v2 sends no events for the directory's contents
		case removesAll:
			m.replica.Spared(m.to.dir)
		case w.Remove && !m.prune:
			if w.Dir {
				m.replica.Spared(w.Key)
			}
		case m.from.shows(event.Node.Key):
			writes = append(writes, w)
		}
	}
	return writes
}

// withoutEchoes leaves out the removal of a directory that has been removed at the destination too.
// The removal may have come from there, through a mirror in the opposite direction. If the directory
// has been created there again, its keys get time to arrive. Further removals of directories then
// wait as well, because m.written has moved on and no longer tells an echo apart.
func (m *mirroring) withoutEchoes(ctx context.Context, writes []keyspace.Write) (kept []keyspace.Write) {
	for _, w := range writes {
		inside := func(earlier keyspace.Write) bool { return keyspace.Within(earlier.Key, w.Key) }
		if w.Remove && w.Dir && m.refill.awaited() {
			continue
		}
		if w.Remove && w.Dir && !slices.ContainsFunc(kept, inside) {
			there, err := m.to.Get(ctx, w.Key, client.GetOptions{Quorum: true, NamesOnly: true})
			if keyspace.IsMissing(err) {
				continue
			}
			if err == nil && there.Node.CreatedIndex > m.written {
				m.refill.begin()
				continue
			}
		}
		kept = append(kept, w)
	}
	return kept
}

func (m *mirroring) write(ctx context.Context, events []*client.Response) error {
	if err := m.insist(ctx, func() error { return m.from.addSharedExpiry(ctx, events) }); err != nil {
		return err
	}
	writes := m.withoutEchoes(ctx, m.writesFor(events))
	written := keyspace.Map(keyspace.Each(writes), func(w keyspace.Write) (*client.Node, bool) {
		return w.Node, !w.Remove
	})
	err := m.insist(ctx, func() error {
		if err := m.to.checkIndex(ctx); err != nil { // the writes would raise the index again
			return err
		}
		for {
			done, err := m.replica.Repeat(ctx, writes)
			writes = writes[done:]
			if !m.prune || !keyspace.IsWrongKind(err) {
				return err
			}
			m.refill.begin() // only the comparison can remove the node that is in this write's way
			writes = writes[min(1, len(writes)):]
		}
	})
	if err != nil {
		return err
	}
	if err := m.noteInOrderKeys(ctx, written); err != nil {
		return err
	}
	index := events[len(events)-1].Node.ModifiedIndex
	m.changes, m.from.index = m.changes+len(events), max(m.from.index, index)
	m.tell(index)
	err = findGap(ctx, m.to.checkIndex)
	m.written = m.to.index
	return err
}

// noteInOrderKeys calls warnOfInOrderKeys once, for the first copied nodes that have such a key.
func (m *mirroring) noteInOrderKeys(ctx context.Context, copied keyspace.Nodes) error {
	if m.hasInOrderKeys {
		return nil
	}
	return warnOfInOrderKeys(ctx, m.s.Console, m.to, keyspace.Map(copied, func(n *client.Node) (*client.Node, bool) {
		m.hasInOrderKeys = m.hasInOrderKeys || indexInName(n.Key) > 0
		return n, true
	}))
}

// insist tries again while the destination, or the source, cannot be reached.
func (m *mirroring) insist(ctx context.Context, do func() error) error {
	var firstFailure time.Time // a large copy may have run for long before it
	for {
		err := do()
		_, final := errors.AsType[*exit.Error](err)
		if err == nil || final || errors.Is(err, keyspace.ErrGap) || errors.Is(err, keyspace.ErrSameName) {
			return err
		}
		if !firstFailure.IsZero() && time.Since(firstFailure) > mirrorPatience {
			return err
		}
		if client.IsRefusal(err) && !client.IsCode(err, client.CodeCleared) { // a retry is of no use
			return err
		}
		if !wait.Sleep(ctx, 200*time.Millisecond) {
			return context.Cause(ctx)
		}
		if firstFailure.IsZero() {
			fmt.Fprintln(m.s.Err, "trying again:", err)
			firstFailure = time.Now()
		}
	}
}

// tell says now and then how far the mirror is.
func (m *mirroring) tell(index uint64) {
	if time.Since(m.told) < reportEvery {
		return
	}
	m.told = time.Now()
	fmt.Fprintf(m.s.Err, "%d changes repeated, at index %d of the source\n", m.changes, index)
}
