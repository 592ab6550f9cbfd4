// Package treecmd has the commands for whole directories: browsing, comparing, copying, exporting,
// importing, mirroring, sharing and undoing them. Most of them compare two sorted streams of nodes, and
// print or write the differences. The package reaches clusters through a session, reads the files that
// the user names, and opens buckets through backupcmd.
package treecmd

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/spill"
)

// change is a line of a difference: + for what is only in the second tree, ~ for another value, - for
// what is only in the first.
type change struct {
	sign         byte
	*client.Node              // of the second tree; with -, of the first
	was          *client.Node // with ~, of the first
	// implied: a directory that comes or goes with what is in it. It is not told.
	implied bool
}

// comparison finds what makes one sorted stream of nodes into another.
type comparison struct {
	space      keyspace.Space
	have, want keyspace.Nodes
	count      int               // of the nodes in want
	allowed    func(change) bool // nil: all changes are wanted
	// expiryCounts makes a difference of another lease, and of a TTL that only have has.
	expiryCounts bool
	// wantHasTTLs says that a key without a TTL in want is permanent. Such a key then differs from a key
	// that expires.
	wantHasTTLs bool
	// otherExpiry, if any, gets the nodes that count as equal although only one side expires.
	otherExpiry func(key string)
}

// changes come in the order of the keys. Where there are directories, removals come first, from the
// leaves up.
func (c comparison) changes() iter.Seq2[change, error] {
	pairs := keyspace.Merge(c.have, c.want)
	changes := keyspace.Map(pairs, c.changeOf)
	if !c.space.Flat() {
		changes = c.treeChanges(pairs)
	}
	return keyspace.Map(changes, func(ch change) (change, bool) { return ch, c.allows(ch) })
}

func (c comparison) allows(ch change) bool { return c.allowed == nil || c.allowed(ch) }

func (c comparison) changeOf(p keyspace.Pair) (ch change, differs bool) {
	switch {
	case p.A == nil:
		return change{sign: '+', Node: p.B}, true
	case p.B == nil:
		return change{sign: '-', Node: p.A}, true
	}
	differs = p.A.Dir != p.B.Dir || p.A.Value != p.B.Value
	switch {
	case differs:
	case c.expiryCounts:
		differs = p.A.Lease != p.B.Lease || (keyspace.Expires(p.A) && !keyspace.Expires(p.B))
	case c.wantHasTTLs && stillExpires(p):
		differs = true
	case c.otherExpiry != nil && keyspace.Expires(p.A) != keyspace.Expires(p.B):
		c.otherExpiry(p.A.Key)
	}
	return change{sign: '~', Node: p.B, was: p.A}, differs
}

// stillExpires reports whether a key has the wanted value, but would expire although it should not.
func stillExpires(p keyspace.Pair) bool {
	if p.A == nil || p.B == nil {
		return false
	}
	sameKey := !p.A.Dir && !p.B.Dir && p.A.Value == p.B.Value
	return sameKey && keyspace.Expires(p.A) && !keyspace.Expires(p.B)
}

// expiryWarning returns a comparison's otherExpiry, which warns of the first key. Writing such a key
// could make a lock permanent.
func expiryWarning(con *console.Console) func(key string) {
	var first sync.Once
	return func(key string) {
		first.Do(func() {
			con.Warn(con.FormatKey(key) + " expires on only one side. It counts as unchanged, and keeps its TTL")
		})
	}
}

// openChange is a change of a node that may yet turn out to have others below it, in either tree.
type openChange struct {
	change
	place           int
	wasFull, isFull bool
}

// addTo leaves out the removal of a directory that still has keys: a list of them need not name it.
func (ch openChange) addTo(all *spill.List) {
	it := spill.Item{Node: ch.Node, Other: ch.was, Number: int(ch.sign)}
	switch {
	case ch.sign != '-':
		it.Flag = ch.sign == '+' && ch.Dir && ch.isFull
		all.Add(spill.Rank(ch.place), it)
	case !ch.Dir || !ch.isFull:
		it.Flag = ch.wasFull
		all.Add(spill.Rank(-ch.place), it)
	}
}

// treeChanges reads the pairs at once. Its stream can be read more than once.
func (c comparison) treeChanges(pairs iter.Seq2[keyspace.Pair, error]) iter.Seq2[change, error] {
	var all spill.List
	var open []openChange // of the keys that the current one begins with
	// Only the nearest directory is told of its contents. It tells the next one when it is closed.
	fill := func(key string, was, is bool) {
		for i, above := range slices.Backward(open) {
			if keyspace.Within(key, above.Key) {
				open[i].wasFull, open[i].isFull = above.wasFull || was, above.isFull || is
				return
			}
		}
	}
	closeBefore := func(key string) {
		for len(open) > 0 && !strings.HasPrefix(key, open[len(open)-1].Key) {
			last := open[len(open)-1]
			open = open[:len(open)-1]
			last.addTo(&all)
			fill(last.Key, last.wasFull, last.isFull)
		}
	}
	place := 0
	for p, err := range pairs {
		if err != nil {
			return keyspace.Failed[change](err)
		}
		ch, differs := c.changeOf(p)
		closeBefore(ch.Key)
		fill(ch.Key, p.A != nil, p.B != nil || !c.allows(ch)) // a spared key keeps its directories
		if place++; differs {
			open = append(open, openChange{change: ch, place: place})
		}
	}
	closeBefore("")
	return keyspace.Map(all.Sorted(), func(it spill.Item) (change, bool) {
		return change{sign: byte(it.Number), Node: it.Node, was: it.Other, implied: it.Flag}, true
	})
}

// tally counts changes by their sign.
type tally map[byte]int

func (t tally) String() string {
	return fmt.Sprintf("%d created, %d changed, %d removed", t['+'], t['~'], t['-'])
}

func (t tally) report(dir string) console.Object {
	return console.WithKey(dir, console.Object{"created": t['+'], "changed": t['~'], "removed": t['-']})
}

// applyChanges writes the changes, and sums them up. With client.Absent it leaves a key alone that somebody
// else has created meanwhile. It stops at the first failure.
func applyChanges(ctx context.Context, con *console.Console, verb string, c comparison, exist client.Exist) (tally, error) {
	written := func() {}
	if c.space.Flat() { // the changes are found while they are written
		step := con.Progress(verb, c.count)
		c.want = keyspace.Map(c.want, func(n *client.Node) (*client.Node, bool) { step(); return n, true })
	}
	count, emptyDirs := tally{}, map[string]bool{}
	writes := keyspace.Map(c.changes(), func(ch change) (keyspace.Write, bool) {
		if !ch.implied {
			count[ch.sign]++
		}
		if ch.sign == '-' && ch.Dir && !ch.implied {
			emptyDirs[ch.Key] = true
		}
		if ch.sign == '-' {
			return keyspace.Write{Node: ch.Node, Remove: true}, true
		}
		// A directory without a TTL is made with what is in it.
		return keyspace.Write{Node: ch.Node, Exist: exist}, !ch.implied || ch.TTL > 0
	})
	if !c.space.Flat() {
		total, err := keyspace.Count(writes)
		if err != nil {
			return nil, err
		}
		clear(count)
		written = con.Progress(verb, total)
	}
	o := copyOptions(con, written)
	done := o.Done
	o.Done = func(w keyspace.Write, err error) error {
		if !w.Remove || !client.IsCode(err, client.CodeNotEmpty) {
			return done(w, err)
		}
		if emptyDirs[w.Key] { // it has hidden keys, which the listing lacks, and so stays
			count['-']--
		}
		return done(w, nil)
	}
	return count, c.space.Write(ctx, writes, o)
}

// applyAndPrune is applyChanges with the removals last, so a refused write leaves the old keys in place.
func applyAndPrune(ctx context.Context, con *console.Console, writing string, c comparison,
	exist client.Exist) (tally, error) {
	removes := false
	inKeyOrder := keyspace.Map(keyspace.Merge(c.have, c.want), func(p keyspace.Pair) (change, bool) {
		ch, differs := c.changeOf(p)
		differs = differs && c.allowed(ch)
		removes = removes || differs && ch.sign == '-'
		return ch, differs
	})
	swaps, err := keyspace.Swaps(conditional(inKeyOrder))
	if err != nil {
		return nil, err
	}
	total, swapped, err := applySwaps(ctx, con, c, swaps)
	if err != nil {
		return nil, err
	}
	for _, verb := range []string{writing, "pruning"} {
		part, pruning := c, verb == "pruning"
		if pruning && !removes {
			break
		}
		part.allowed = func(ch change) bool { return (ch.sign == '-') == pruning && !swapped[ch.Key] && c.allowed(ch) }
		count, err := applyChanges(ctx, con, verb, part, exist)
		if err != nil {
			return nil, err
		}
		for sign, n := range count {
			total[sign] += n
		}
	}
	return total, nil
}

// applySwaps sums up the changes that it has made, and returns their keys.
func applySwaps(ctx context.Context, con *console.Console, c comparison,
	swaps []*keyspace.Swap) (tally, map[string]bool, error) {
	count, done := tally{}, map[string]bool{}
	for _, swap := range swaps {
		first := swap.Creations[0].Key
		if err := swap.Apply(ctx, c.space); err != nil {
			return nil, nil, fmt.Errorf("replacing %s: %w", con.FormatKey(min(first, swap.Removals[0].Key)), err)
		}
		for _, w := range swap.Removals {
			done[w.Key] = w.Key != first // a directory may still have to get its TTL
		}
		for _, w := range swap.Creations {
			done[w.Key] = true
		}
		if c.space.Flat() { // c would read the keys again
			count['-'] += len(swap.Removals)
			count['+'] += len(swap.Creations)
		}
	}
	if len(swaps) > 0 && !c.space.Flat() {
		for ch, err := range c.changes() {
			if err != nil {
				return nil, nil, err
			}
			if done[ch.Key] && !ch.implied {
				count[ch.sign]++
			}
		}
	}
	return count, done, nil
}

// conditional returns the writes for changes, each of which fails if its key has changed meanwhile.
func conditional(changes iter.Seq2[change, error]) iter.Seq2[keyspace.Write, error] {
	return func(yield func(keyspace.Write, error) bool) {
		for ch, err := range changes {
			more := false
			switch {
			case err != nil:
				yield(keyspace.Write{}, err)
			case ch.sign == '-':
				more = yield(keyspace.Replacing(ch.Node, nil), nil)
			case ch.swaps():
				more = yield(keyspace.Replacing(ch.was, nil), nil) && yield(keyspace.Replacing(nil, ch.Node), nil)
			default:
				more = ch.implied && ch.TTL == 0 || yield(keyspace.Replacing(ch.was, ch.Node), nil)
			}
			if !more {
				return
			}
		}
	}
}

// swaps reports whether a key becomes a directory, or the reverse.
func (ch change) swaps() bool { return ch.was != nil && ch.was.Dir != ch.Dir }

// copyOptions are for keys from a file or another cluster. step is called after each write.
func copyOptions(con *console.Console, step func()) keyspace.WriteOptions {
	return keyspace.WriteOptions{Foreign: true, Done: func(w keyspace.Write, err error) error {
		step()
		if err == nil || w.Exist == client.Absent && client.IsCode(err, client.CodeNodeExists) {
			return nil
		}
		return fmt.Errorf("%s: %w", con.FormatKey(w.Key), err)
	}}
}
