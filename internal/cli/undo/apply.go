package undo

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/wait"
)

// ErrChanged says that a key has changed since the plan was made.
var ErrChanged = errors.New("it has changed since the preview")

// Report is told of each change, by one goroutine at a time. Unless the change was made, why is
// ErrChanged, errKept, errSwap or the server's refusal.
type Report func(c Change, why error)

// maxRefusals is after how many an undo gives up. One value that is too large must not keep the
// others away, but without rights or room there is no point in going on.
const maxRefusals = 20

// tally returns what follows each write. Its error ends the undo.
func tally(report Report) func(Change, error) error {
	refusals := 0
	return func(c Change, err error) error {
		switch {
		case keyspace.Overtaken(err):
			err = ErrChanged
		case err == nil, err == ErrChanged, err == errSwap:
		case client.IsRefusal(err) && refusals < maxRefusals:
			refusals++
		default:
			return fmt.Errorf("%s: %w", keyspace.Printable(c.Node().Key), err)
		}
		report(c, err)
		return nil
	}
}

// errKept is why a removal is not made.
var errKept = errors.New("it stays, because a key that it may have replaced could not be created")

// errSwap is why the other changes of a keyspace.Swap are not made.
var errSwap = errors.New("it stays as it is, because a key and a directory could not change places")

// Apply makes the changes. It stops when the cluster fails. Keys are created before others are
// removed, so that a renamed key keeps one of its names.
func (p *Plan) Apply(ctx context.Context, space keyspace.Space, report Report) error {
	missing := false
	done := tally(func(c Change, why error) {
		missing = missing || c.Now == nil && client.IsRefusal(why)
		report(c, why)
	})
	rest, err := p.applySwaps(ctx, space, done)
	if err != nil {
		return err
	}
	creations := Plan{Changes: rest.only(func(c Change) bool { return c.Now == nil })}
	rest.Changes = rest.only(func(c Change) bool { return c.Now != nil })
	if err := creations.apply(ctx, space, done); err != nil {
		return err
	}
	if missing {
		for _, c := range rest.only(func(c Change) bool { return c.Then == nil && !c.Implied }) {
			report(c, errKept)
		}
		rest.Changes = rest.only(writesKey)
	}
	return rest.apply(ctx, space, done)
}

// ApplyAtomically makes all changes in one transaction, or none.
func (p *Plan) ApplyAtomically(ctx context.Context, space keyspace.Space, report Report) error {
	if err := space.Atomically(ctx, p.writes(), keyspace.WriteOptions{Foreign: true}); err != nil {
		return err
	}
	for _, c := range p.Changes {
		report(c, nil)
	}
	return nil
}

// writes leaves out the directories that come with what is in them.
func (p *Plan) writes() (all []keyspace.Write) {
	for _, c := range p.Changes {
		if c.Then == nil || !c.Implied {
			all = append(all, keyspace.Replacing(c.Now, c.Then))
		}
	}
	return all
}

// applySwaps makes the changes in which a key and a directory change places, and returns the others.
func (p *Plan) applySwaps(ctx context.Context, space keyspace.Space, done func(Change, error) error) (Plan, error) {
	swaps, _ := keyspace.Swaps(keyspace.Each(p.writes())) // a list has no errors
	if len(swaps) == 0 {
		return *p, nil
	}
	open := map[*client.Node]Change{}
	for _, c := range p.Changes {
		open[c.Node()] = c
	}
	for _, swap := range swaps {
		err := swap.Apply(ctx, space)
		for i, w := range slices.Concat(swap.Creations, swap.Removals) {
			if i > 0 && client.IsRefusal(err) && !keyspace.Overtaken(err) { // it counts as one refusal
				err = errSwap
			}
			if err := done(open[w.Node], err); err != nil {
				return Plan{}, err
			}
			delete(open, w.Node)
		}
	}
	return Plan{Changes: p.only(func(c Change) bool { return open[c.Node()] == c })}, nil
}

// apply makes all changes, the removals first.
func (p *Plan) apply(ctx context.Context, space keyspace.Space, done func(Change, error) error) error {
	if v2, ok := space.(*keyspace.V2); ok {
		return p.applyV2(ctx, v2, done)
	}
	var writes []keyspace.Write
	changes := map[string]Change{}
	for _, c := range slices.Concat(p.only(removes), p.only(writesKey)) {
		w := keyspace.Replacing(c.Now, c.Then)
		writes, changes[w.Key] = append(writes, w), c
	}
	return space.Write(ctx, keyspace.Each(writes), keyspace.WriteOptions{
		Foreign: true, // and so without a lease
		Done:    func(w keyspace.Write, err error) error { return done(changes[w.Key], err) },
	})
}

func removes(c Change) bool    { return c.Then == nil && !c.Now.Dir }
func removesDir(c Change) bool { return c.Then == nil && c.Now.Dir }
func writesKey(c Change) bool  { return c.Then != nil && !c.Implied }

func (p *Plan) only(keep func(Change) bool) []Change {
	return slices.DeleteFunc(slices.Clone(p.Changes), func(c Change) bool { return !keep(c) })
}

// applyV2 goes in rounds, within which the order does not matter: the keys that are removed, the
// directories from the deepest level up, and what is written.
func (p *Plan) applyV2(ctx context.Context, v2 *keyspace.V2, done func(Change, error) error) error {
	levels := map[int][]Change{}
	for _, ch := range p.only(removesDir) {
		depth := strings.Count(ch.Now.Key, "/")
		levels[-depth] = append(levels[-depth], ch)
	}
	rounds := [][]Change{p.only(removes)}
	for _, level := range slices.Sorted(maps.Keys(levels)) {
		rounds = append(rounds, levels[level])
	}
	for _, round := range append(rounds, p.only(writesKey)) {
		if err := applyRound(ctx, v2, round, done); err != nil {
			return err
		}
	}
	return nil
}

// writers is how many writes are under way. They share a sync of the log, and are few enough for
// the writes of other clients to get into the next one.
const writers = 64

func applyRound(ctx context.Context, v2 *keyspace.V2, round []Change, done func(Change, error) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var mu sync.Mutex // guards done
	var running sync.WaitGroup
	slots := make(chan struct{}, writers)
	for _, ch := range round {
		if slots <- struct{}{}; ctx.Err() != nil {
			break
		}
		running.Go(func() {
			defer func() { <-slots }()
			err := applyPatiently(ctx, v2, ch)
			mu.Lock()
			defer mu.Unlock()
			if err := done(ch, err); err != nil {
				cancel(err)
			}
		})
	}
	running.Wait()
	return context.Cause(ctx)
}

// A write outlasts an election with so many attempts, a pause apart.
const (
	attempts = 5
	pause    = time.Second
)

// applyPatiently repeats a write whose outcome is unknown, which its condition makes safe.
func applyPatiently(ctx context.Context, v2 *keyspace.V2, ch Change) error {
	for attempt := 1; ; attempt++ {
		err := applyOne(ctx, v2, ch)
		if keyspace.Overtaken(err) {
			err = checkDone(ctx, v2.Client, ch)
		}
		if err == nil || err == ErrChanged || client.IsRefusal(err) || attempt == attempts {
			return err
		}
		if !wait.Sleep(ctx, pause) {
			return context.Cause(ctx)
		}
	}
}

func applyOne(ctx context.Context, v2 *keyspace.V2, ch Change) error {
	if removesDir(ch) {
		return removeDirectory(ctx, v2.Client, ch.Now)
	}
	return v2.WriteOne(ctx, keyspace.Replacing(ch.Now, ch.Then))
}

// removeDirectory removes one that is empty. The API has no condition for that, and would remove a
// file of the same name. So it looks first, and puts back a file that has come in between.
func removeDirectory(ctx context.Context, c *client.Client, dir *client.Node) error {
	name := dir.Key + "/" // the pattern /app/* covers only this spelling
	there, err := c.Get(ctx, name, client.GetOptions{Quorum: true})
	if err != nil {
		return err
	}
	if n := there.Node; !n.Dir || n.CreatedIndex != dir.CreatedIndex || n.Expiration != nil {
		return ErrChanged
	}
	removed, err := c.Delete(ctx, name, client.DeleteOptions{Dir: true})
	if err != nil || removed.PrevNode == nil || removed.PrevNode.Dir {
		return err
	}
	file := removed.PrevNode
	again := client.SetOptions{Exist: client.Absent, TTL: time.Duration(file.TTL) * time.Second}
	if _, err = c.Set(ctx, dir.Key, file.Value, again); err != nil {
		return err
	}
	return ErrChanged
}

// checkDone returns ErrChanged unless a key is as a change would leave it, after an earlier attempt
// or somebody else's undo.
func checkDone(ctx context.Context, c *client.Client, ch Change) error {
	there, err := c.Get(ctx, ch.Node().Key, client.GetOptions{Quorum: true})
	switch {
	case keyspace.Overtaken(err) && ch.Then == nil:
		return nil
	case err != nil && !keyspace.Overtaken(err):
		return err
	case err != nil, ch.Then == nil:
		return ErrChanged
	}
	if n := there.Node; n.Dir != ch.Then.Dir || n.Value != ch.Then.Value || n.Expiration != nil {
		return ErrChanged
	}
	return nil
}
