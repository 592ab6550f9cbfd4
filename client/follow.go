package client

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"pando/internal/wait"
)

// FollowOptions say what is followed, and for how long.
type FollowOptions struct {
	Recursive bool
	After     uint64 // as in WatchOptions
	// Known, if any, is the answer with which the caller has read the key. It takes the place of After, and also
	// tells keys that have gone since, where the history does not reach back.
	Known *Response
	// GiveUp is how long the cluster may be out of reach before Follow fails. 0: as long as it takes.
	GiveUp time.Duration
	// Trouble, if any, is told of each failure after which Follow tries again.
	Trouble func(error)
	// Skipped, if any, is told the reason whenever Follow cannot get the next events, and compares the
	// keys instead. Values that a key had in between are not told then.
	Skipped func(why string)
}

const (
	firstPause = 100 * time.Millisecond
	maxPause   = 2 * time.Second
)

// Follow calls tell for each event of a key, until ctx ends, tell fails, or the server refuses for good: a
// permission is missing, say. It survives restarts, elections and a history that has moved on. In the last
// case it reads the keys again, and tells what has changed since the last event: as "set" what is new or
// has another value, as "delete" what is gone. What did not change is not told.
//
// For that it remembers the names of all keys that it follows, and a number for each value.
func (c *Client) Follow(ctx context.Context, key string, o FollowOptions, tell func(*Response) error) error {
	f := follower{client: c, key: key, o: o, tell: tell, known: map[string]state{}, seed: maphash.MakeSeed()}
	f.watcher = c.Watch(key, WatchOptions{Recursive: o.Recursive, After: o.After})
	if err := f.retry(ctx, f.begin); err != nil {
		return err
	}
	for {
		if err := f.retry(ctx, f.next); err != nil {
			return err
		}
	}
}

// state is what is remembered of a key.
type state struct {
	dir   bool
	value uint64 // a hash
}

type follower struct {
	client  *Client
	key     string
	o       FollowOptions
	tell    func(*Response) error
	watcher *Watcher
	known   map[string]state
	seed    maphash.Seed
	// lost is the time of the first failure since the cluster last answered, or zero. After a
	// failure, a different cluster may answer.
	lost time.Time
}

// toldError is an error of the caller's own: nothing is tried again after it.
type toldError struct{ error }

// retry calls step until it succeeds, or fails in a way that trying again does not mend.
func (f *follower) retry(ctx context.Context, step func(context.Context) error) error {
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		err := step(ctx)
		if err == nil {
			f.lost = time.Time{}
			return nil
		}
		if told, ok := errors.AsType[toldError](err); ok {
			return told.error
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if f.lost.IsZero() {
			f.lost = time.Now()
		}
		if IsRefusal(err) || (f.o.GiveUp > 0 && time.Since(f.lost) > f.o.GiveUp) {
			return err
		}
		if f.o.Trouble != nil {
			f.o.Trouble(err)
		}
		// Not all who have lost a server come back at the same moment.
		if !wait.Sleep(ctx, pause/2+rand.N(pause)) {
			return context.Cause(ctx)
		}
	}
}

// begin learns which keys there are.
func (f *follower) begin(ctx context.Context) error {
	if k := f.o.Known; k != nil {
		f.known = f.listed(k.Node).states(f.seed)
		f.watcher.next = k.Index + 1
		f.o.Known = nil // it may be large
		return nil
	}
	found, index, err := f.read(ctx, f.o.Recursive)
	if err != nil {
		return err
	}
	f.known = found.states(f.seed)
	if f.o.After == 0 {
		f.watcher.next = index + 1
		return nil
	}
	// What has changed since then is told, by events or, if the history does not reach back, by catchUp.
	for _, n := range found {
		if n.ModifiedIndex > f.o.After {
			delete(f.known, n.Key)
		}
	}
	return nil
}

// next tells one event, or what was missed.
func (f *follower) next(ctx context.Context) error {
	if !f.lost.IsZero() {
		if err := f.checkIndex(ctx); err != nil {
			return err
		}
		f.lost = time.Time{}
	}
	event, err := f.watcher.Next(ctx)
	if IsCode(err, CodeCleared) {
		return f.catchUp(ctx, "the watch has fallen behind the server's history, whose size --event-history sets")
	}
	if err != nil {
		return err
	}
	f.remember(event)
	return f.say(event)
}

func (f *follower) say(event *Response) error {
	if err := f.tell(event); err != nil {
		return toldError{err}
	}
	return nil
}

// checkIndex finds out whether the cluster that is back has an older state than the one that was lost, as
// after a restore. A watch would wait there until its index has come again.
func (f *follower) checkIndex(ctx context.Context) error {
	_, index, err := f.read(ctx, false)
	if err != nil {
		return err
	}
	if index+1 < f.watcher.next {
		return f.catchUp(ctx, "the cluster was restored or replaced")
	}
	return nil
}

// listing is what a read has found, parents before their children.
type listing []*Node

func (l listing) states(seed maphash.Seed) map[string]state {
	all := make(map[string]state, len(l))
	for _, n := range l {
		all[n.Key] = stateOf(seed, n)
	}
	return all
}

func stateOf(seed maphash.Seed, n *Node) state {
	return state{dir: n.Dir, value: maphash.String(seed, n.Value)}
}

// read returns everything that is followed, and the index at which it was so. A key that does not exist is
// an empty listing. A caller that needs only the index leaves recursive off.
func (f *follower) read(ctx context.Context, recursive bool) (listing, uint64, error) {
	r, err := f.client.Get(ctx, f.key, GetOptions{Recursive: recursive, Quorum: true})
	if refused, ok := errors.AsType[*Error](err); ok && isMissing(err) {
		return nil, refused.Index, nil
	}
	if err != nil {
		return nil, 0, err
	}
	return f.listed(r.Node), r.Index, nil
}

// listed is what is followed of a tree.
func (f *follower) listed(root *Node) (found listing) {
	root.Walk(func(n *Node) {
		if f.o.Recursive || n == root {
			found = append(found, n)
		}
	})
	return found
}

// catchUp tells the difference between what is remembered and what is there, and goes on from there.
func (f *follower) catchUp(ctx context.Context, why string) error {
	found, index, err := f.read(ctx, f.o.Recursive)
	if err != nil {
		return err
	}
	if f.o.Skipped != nil {
		f.o.Skipped(fmt.Sprintf("events after index %d were skipped: %s", f.watcher.next-1, why))
	}
	now := found.states(f.seed)
	var gone []string
	for key, was := range f.known {
		if is, there := now[key]; !there || is.dir != was.dir {
			gone = append(gone, key)
		}
	}
	slices.SortFunc(gone, func(a, b string) int { return strings.Compare(b, a) }) // what is in a directory goes first
	for _, key := range gone {
		was := f.known[key]
		delete(f.known, key)
		event := &Response{
			Action: "delete", Index: index,
			Node:     &Node{Key: key, Dir: was.dir, ModifiedIndex: index},
			PrevNode: &Node{Key: key, Dir: was.dir},
		}
		if err := f.say(event); err != nil {
			return err
		}
	}
	for _, n := range found {
		if was, there := f.known[n.Key]; there && was == now[n.Key] {
			continue
		}
		f.known[n.Key] = now[n.Key]
		told := *n
		told.Nodes = nil
		if err := f.say(&Response{Action: "set", Node: &told, Index: index}); err != nil {
			return err
		}
	}
	f.watcher.next = index + 1
	return nil
}

// remember keeps known in step with what is told.
func (f *follower) remember(event *Response) {
	n := event.Node
	switch event.Action {
	case "delete", "expire", "compareAndDelete":
		delete(f.known, n.Key)
		if n.Dir {
			below := strings.TrimSuffix(n.Key, "/") + "/"
			maps.DeleteFunc(f.known, func(key string, _ state) bool { return strings.HasPrefix(key, below) })
		}
	default:
		f.known[n.Key] = stateOf(f.seed, n)
	}
}
