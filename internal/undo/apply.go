package undo

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"pando/client"
	"pando/internal/keyspace"
)

// Report is told of each change that is not Implied, by one goroutine at a time. made is false if
// its key has changed since the plan was made, and is left as it is.
type Report func(c Change, made bool)

// Apply makes the changes, the removals first. It stops at the first failure.
func (p *Plan) Apply(ctx context.Context, space keyspace.Space, report Report) error {
	if v2, ok := space.(*keyspace.V2); ok {
		return p.applyV2(ctx, v2.Client, report)
	}
	var writes []keyspace.Write
	changes := map[string]Change{}
	for _, c := range slices.Concat(p.only(removes), p.only(writesKey)) {
		w := keyspace.Write{Node: &client.Node{Key: c.Node().Key, Value: c.Node().Value}, Remove: c.Then == nil, Exist: client.Absent}
		if c.Now != nil {
			w.Exist, w.PrevIndex = client.Whatever, c.Now.ModifiedIndex
		}
		writes, changes[w.Key] = append(writes, w), c
	}
	return space.Write(ctx, keyspace.Each(writes), keyspace.WriteOptions{
		Foreign: true, // and so without a lease
		Outcome: func(w keyspace.Write, err error) {
			if gone := w.Remove && client.IsCode(err, client.CodeKeyNotFound); err == nil || gone || overtaken(err) {
				report(changes[w.Key], err == nil || gone)
			}
		},
		Failed: func(w keyspace.Write, err error) error {
			if overtaken(err) {
				return nil
			}
			return fmt.Errorf("%s: %w", keyspace.Printable(w.Key), err)
		},
	})
}

func removes(c Change) bool   { return c.Then == nil && !c.Now.Dir }
func writesKey(c Change) bool { return c.Then != nil && !c.Implied }

func (p *Plan) only(keep func(Change) bool) []Change {
	return slices.DeleteFunc(slices.Clone(p.Changes), func(c Change) bool { return !keep(c) })
}

// overtaken reports whether a write has failed because its key is not what the plan has seen.
func overtaken(err error) bool {
	refused, ok := errors.AsType[*client.Error](err)
	return ok && slices.Contains([]int{
		client.CodeKeyNotFound, client.CodeTestFailed, client.CodeNotFile, client.CodeNotDir, client.CodeNodeExists, client.CodeNotEmpty,
	}, refused.Code)
}

// applyV2 goes in rounds, within which the order does not matter: the keys that are removed, the
// directories from the deepest level up, and what is written.
func (p *Plan) applyV2(ctx context.Context, c *client.Client, report Report) error {
	levels := map[int][]Change{}
	for _, ch := range p.only(func(ch Change) bool { return ch.Then == nil && ch.Now.Dir }) {
		depth := strings.Count(ch.Now.Key, "/")
		levels[-depth] = append(levels[-depth], ch)
	}
	rounds := [][]Change{p.only(removes)}
	for _, level := range slices.Sorted(maps.Keys(levels)) {
		rounds = append(rounds, levels[level])
	}
	for _, round := range append(rounds, p.only(writesKey)) {
		if err := applyRound(ctx, c, round, report); err != nil {
			return err
		}
	}
	return nil
}

// writers is how many writes are under way. They share a sync of the log, and are few enough for
// the writes of other clients to get into the next one.
const writers = 64

func applyRound(ctx context.Context, c *client.Client, round []Change, report Report) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var mu sync.Mutex // guards round and report
	next := func() (ch Change, ok bool) {
		mu.Lock()
		defer mu.Unlock()
		if ok = len(round) > 0 && ctx.Err() == nil; ok {
			ch, round = round[0], round[1:]
		}
		return ch, ok
	}
	var running sync.WaitGroup
	for range min(writers, len(round)) {
		running.Go(func() {
			for ch, ok := next(); ok; ch, ok = next() {
				made, err := applyPatiently(ctx, c, ch)
				if err != nil {
					cancel(fmt.Errorf("%s: %w", keyspace.Printable(ch.Node().Key), err))
				} else if !ch.Implied {
					mu.Lock()
					report(ch, made)
					mu.Unlock()
				}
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
func applyPatiently(ctx context.Context, c *client.Client, ch Change) (made bool, err error) {
	for attempt := 1; ; attempt++ {
		err = applyOne(ctx, c, ch)
		if overtaken(err) {
			made, err = isDone(ctx, c, ch)
		} else {
			made = err == nil
		}
		refused, _ := errors.AsType[*client.Error](err)
		if err == nil || attempt == attempts || refused != nil && refused.Status < http.StatusInternalServerError {
			return made, err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return false, context.Cause(ctx)
		}
	}
}

func applyOne(ctx context.Context, c *client.Client, ch Change) (err error) {
	switch n := ch.Node(); {
	case ch.Now == nil:
		_, err = c.Set(ctx, n.Key, n.Value, client.SetOptions{Dir: n.Dir, Exist: client.Absent})
	case ch.Then != nil:
		_, err = c.Set(ctx, n.Key, n.Value, client.SetOptions{PrevIndex: ch.Now.ModifiedIndex})
	case !n.Dir:
		_, err = c.Delete(ctx, n.Key, client.DeleteOptions{PrevIndex: n.ModifiedIndex})
	default:
		err = removeDirectory(ctx, c, n)
	}
	return err
}

// removeDirectory removes one that is empty. The API has no condition for that, and would remove a
// file of the same name. So it looks first, and puts back a file that has come in between.
func removeDirectory(ctx context.Context, c *client.Client, dir *client.Node) error {
	changed := &client.Error{Code: client.CodeTestFailed}
	there, err := c.Get(ctx, dir.Key, client.GetOptions{Quorum: true})
	if err != nil {
		return err
	}
	if n := there.Node; !n.Dir || n.CreatedIndex != dir.CreatedIndex || n.Expiration != nil {
		return changed
	}
	removed, err := c.Delete(ctx, dir.Key, client.DeleteOptions{Dir: true})
	if err != nil || removed.PrevNode == nil || removed.PrevNode.Dir {
		return err
	}
	file := removed.PrevNode
	_, err = c.Set(ctx, dir.Key, file.Value, client.SetOptions{Exist: client.Absent, TTL: time.Duration(file.TTL) * time.Second})
	if err != nil {
		return err
	}
	return changed
}

// isDone reports whether a key is as a change would leave it, after an earlier attempt or somebody
// else's undo.
func isDone(ctx context.Context, c *client.Client, ch Change) (bool, error) {
	there, err := c.Get(ctx, ch.Node().Key, client.GetOptions{Quorum: true})
	switch {
	case overtaken(err):
		return ch.Then == nil, nil
	case err != nil:
		return false, err
	}
	n := there.Node
	return ch.Then != nil && n.Dir == ch.Then.Dir && n.Value == ch.Then.Value && n.Expiration == nil, nil
}
