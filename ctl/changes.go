package ctl

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"pando/client"
	"pando/internal/cli/keyspace"
)

// change is a line of a difference: + for what is only in the second tree, ~ for another value, - for
// what is only in the first.
type change struct {
	sign         byte
	*client.Node // of the second tree; with -, of the first
	// implied: a directory that comes or goes with what is in it. It is not told.
	implied bool
}

// comparison finds what makes one sorted stream of nodes into another. TTLs make no difference.
type comparison struct {
	space       keyspace.Space
	have, want  keyspace.Nodes
	count       int               // of the nodes in want
	leasesCount bool              // another lease is a difference
	allowed     func(change) bool // nil: all changes are wanted
}

// changes come in the order of the keys. Where there are directories, removals come first, from the
// leaves up.
func (c comparison) changes() iter.Seq2[change, error] {
	pairs := keyspace.Merge(c.have, c.want)
	changes := keyspace.Map(pairs, c.changeOf)
	if !c.space.Flat() {
		changes = c.treeChanges(pairs)
	}
	return keyspace.Map(changes, func(ch change) (change, bool) { return ch, c.allowed == nil || c.allowed(ch) })
}

func (c comparison) changeOf(p keyspace.Pair) (ch change, differs bool) {
	switch {
	case p.A == nil:
		return change{sign: '+', Node: p.B}, true
	case p.B == nil:
		return change{sign: '-', Node: p.A}, true
	}
	differs = p.A.Dir != p.B.Dir || p.A.Value != p.B.Value || c.leasesCount && p.A.Lease != p.B.Lease
	return change{sign: '~', Node: p.B}, differs
}

func (c comparison) treeChanges(stream iter.Seq2[keyspace.Pair, error]) iter.Seq2[change, error] {
	pairs, err := keyspace.Collect(stream)
	if err != nil {
		return func(yield func(change, error) bool) { yield(change{}, err) }
	}
	wasFull, isFull := map[string]bool{}, map[string]bool{}
	for _, p := range pairs {
		if p.A != nil {
			keyspace.MarkAbove(wasFull, p.A.Key)
		}
		if p.B != nil {
			keyspace.MarkAbove(isFull, p.B.Key)
		}
	}
	var removals, others []change
	for _, p := range pairs {
		switch ch, differs := c.changeOf(p); {
		case !differs:
		case ch.sign != '-':
			ch.implied = ch.sign == '+' && ch.Dir && isFull[ch.Key]
			others = append(others, ch)
		case !ch.Dir || !isFull[ch.Key]: // a list of keys need not name their directories
			ch.implied = wasFull[ch.Key]
			removals = append(removals, ch)
		}
	}
	slices.Reverse(removals)
	return keyspace.Each(append(removals, others...))
}

// printChanges returns whether there were any.
func (s *session) printChanges(changes iter.Seq2[change, error]) (found bool, err error) {
	for ch, err := range changes {
		if err != nil {
			return found, err
		}
		if found = true; ch.implied {
			continue
		}
		fmt.Fprintf(s.out, "%c %s", ch.sign, s.shown(ch.Key))
		if ch.Dir {
			fmt.Fprint(s.out, "/")
		} else if ch.sign != '-' {
			fmt.Fprintf(s.out, "\t%s", s.shownValue(ch.Value))
		}
		if _, err := fmt.Fprintln(s.out); err != nil {
			return found, err
		}
	}
	return found, nil
}

// writeFunc is the Write of a Space or of a Replica.
type writeFunc func(context.Context, iter.Seq2[keyspace.Write, error], keyspace.WriteOptions) error

// tally counts changes by their sign.
type tally map[byte]int

func (t tally) String() string {
	return fmt.Sprintf("%d created, %d changed, %d removed", t['+'], t['~'], t['-'])
}

// apply writes the changes, and sums them up. With client.Absent it leaves a key alone that somebody
// else has created meanwhile. It stops at the first failure.
func (s *session) apply(ctx context.Context, verb string, c comparison, write writeFunc,
	exist client.Exist) (tally, error) {
	written := func() {}
	if c.space.Flat() { // the changes are found while they are written
		step := s.progress(verb, c.count)
		c.want = keyspace.Map(c.want, func(n *client.Node) (*client.Node, bool) { step(); return n, true })
	}
	count := tally{}
	writes := keyspace.Map(c.changes(), func(ch change) (keyspace.Write, bool) {
		if !ch.implied {
			count[ch.sign]++
		}
		if ch.sign == '-' {
			return keyspace.Write{Node: ch.Node, Remove: true}, true
		}
		// A directory without a TTL is made with what is in it.
		return keyspace.Write{Node: ch.Node, Exist: exist}, !ch.implied || ch.TTL > 0
	})
	if !c.space.Flat() {
		all, err := keyspace.Collect(writes)
		if err != nil {
			return nil, err
		}
		writes, written = keyspace.Each(all), s.progress(verb, len(all))
	}
	return count, write(ctx, writes, s.copying(written))
}

// replace is apply with the removals last, so that a refused write leaves the old keys in place.
func (s *session) replace(ctx context.Context, c comparison, exist client.Exist) (tally, error) {
	inTheWay, others, err := c.removals()
	if err != nil {
		return nil, err
	}
	total := tally{}
	for _, round := range []struct {
		verb   string
		needed bool
		has    func(change) bool
	}{
		{"pruning", len(inTheWay) > 0, func(ch change) bool { return ch.sign == '-' && inTheWay[ch.Key] }},
		{"importing", true, func(ch change) bool { return ch.sign != '-' }},
		{"pruning", others, func(ch change) bool { return ch.sign == '-' && !inTheWay[ch.Key] }},
	} {
		if !round.needed {
			continue
		}
		part := c
		part.allowed = func(ch change) bool { return round.has(ch) && c.allowed(ch) }
		count, err := s.apply(ctx, round.verb, part, c.space.Write, exist)
		if err != nil {
			return nil, err
		}
		for sign, n := range count {
			total[sign] += n
		}
	}
	return total, nil
}

// removals finds the keys that have to go before a key above or below them can be created, as in v2
// and so in a share. It also reports whether others are removed.
func (c comparison) removals() (inTheWay map[string]bool, others bool, err error) {
	inTheWay, all := map[string]bool{}, 0
	var prefixes []change // earlier keys that the current one begins with
	for ch, err := range keyspace.Map(keyspace.Merge(c.have, c.want), c.changeOf) {
		if err != nil {
			return nil, false, err
		}
		if !c.allowed(ch) {
			continue
		}
		if ch.sign == '-' {
			all++
		}
		prefixes = slices.DeleteFunc(prefixes, func(p change) bool { return !strings.HasPrefix(ch.Key, p.Key) })
		for _, p := range prefixes {
			switch {
			case p.Dir || !strings.HasPrefix(ch.Key[len(p.Key):], "/"):
			case p.sign == '-' && ch.sign == '+':
				inTheWay[p.Key] = true
			case p.sign == '+' && ch.sign == '-':
				inTheWay[ch.Key] = true
			}
		}
		prefixes = append(prefixes, ch)
	}
	return inTheWay, all > len(inTheWay), nil
}

// copying are the options for keys from a file or another cluster. step is called after each write.
func (s *session) copying(step func()) keyspace.WriteOptions {
	return keyspace.WriteOptions{Foreign: true, Done: func(w keyspace.Write, err error) error {
		step()
		if err == nil || w.Exist == client.Absent && client.IsCode(err, client.CodeNodeExists) {
			return nil
		}
		return fmt.Errorf("%s: %w", s.shown(w.Key), err)
	}}
}
