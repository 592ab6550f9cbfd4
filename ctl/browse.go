package ctl

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/output"
	"pando/internal/cli/v3file"
)

func tree(f *flags) action {
	depth := f.Int("depth", 0, "Show this many `levels`. 0: all.")
	return func(ctx context.Context, s *session, words []string) error {
		if *depth < 0 {
			return usage("Error:  --depth is a number of levels, or 0 for all")
		}
		dir := s.oneDir(words)
		return s.on(ctx, target{key: dir, whole: true}, func(space keyspace.Space) error {
			o := keyspace.ReadOptions{GetOptions: client.GetOptions{Recursive: true, Sorted: true}, NoValues: true}
			l, err := s.read(ctx, space, dir, o)
			if err != nil {
				return err
			}
			if s.json() {
				return s.listEntries(l, cmp.Or(*depth, math.MaxInt))
			}
			return s.draw(dir, l, cmp.Or(*depth, math.MaxInt))
		})
	}
}

// listEntries is `tree` in JSON. It has a line for each entry, so that memory stays bounded.
func (s *session) listEntries(l *keyspace.Listing, depth int) error {
	for e, err := range l.Below {
		if err == nil && e.Depth <= depth {
			err = output.WriteJSON(s.out, withKey(e.Key, output.Object{"dir": e.Dir, "depth": e.Depth}))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// lastOfDirs says for each entry down to a depth whether it is the last of its directory. That has to
// be known before what is in it is drawn, so `tree` goes through the listing twice.
func lastOfDirs(l *keyspace.Listing, depth int) ([]bool, error) {
	var last []bool
	var latest []int // for each open directory, its entry that came last
	for e, err := range l.Below {
		if err != nil {
			return nil, err
		}
		if e.Depth > depth {
			continue
		}
		if len(latest) >= e.Depth {
			last[latest[e.Depth-1]] = false
		}
		latest = append(latest[:e.Depth-1], len(last))
		last = append(last, true)
	}
	return last, nil
}

// draw draws a directory. Directories that are not opened say how many keys they have.
func (s *session) draw(dir string, l *keyspace.Listing, depth int) error {
	last, err := lastOfDirs(l, depth)
	if err != nil {
		return err
	}
	if fmt.Fprint(s.out, s.shown(dir)); l.Self != nil && l.Node.Dir {
		fmt.Fprint(s.out, " (also a key)")
	}
	var indent []string
	var keys, dirs, unshown int
	endLine := func() {
		if unshown > 0 {
			fmt.Fprintf(s.out, " (%d keys)", unshown)
		}
		fmt.Fprintln(s.out)
	}
	for e, err := range l.Below {
		if err != nil {
			endLine()
			return err
		}
		name := cmp.Or(s.shown(e.Name), `""`)
		if e.Dir {
			dirs, name = dirs+1, name+"/"
		} else {
			keys, unshown = keys+1, unshown+1
		}
		if e.Depth > depth {
			continue
		}
		if !e.Dir {
			unshown--
		}
		endLine()
		branch, below := "├── ", "│   "
		if len(last) == 0 || last[0] {
			branch, below = "└── ", "    "
		}
		fmt.Fprint(s.out, strings.Join(indent[:e.Depth-1], ""), branch, name)
		indent, last, unshown = append(indent[:e.Depth-1], below), last[min(1, len(last)):], 0
	}
	endLine()
	fmt.Fprintf(s.out, "\n%d keys, %d directories\n", keys, dirs)
	return nil
}

// largest is how many lines `du` shows of each kind.
const largest = 20

func du(f *flags) action {
	top := f.Int("top", largest, "Show this many `lines` of each kind. 0: all.")
	return func(ctx context.Context, s *session, words []string) error {
		if *top < 0 {
			return usage("Error:  --top is a number of lines, or 0 for all")
		}
		dir := s.oneDir(words)
		return s.on(ctx, target{key: dir, whole: true}, func(space keyspace.Space) error {
			l, err := s.read(ctx, space, dir, everything())
			if err != nil {
				return err
			}
			dirs, values, err := sizes(l, *top)
			if err != nil {
				return err
			}
			dirs, values = largestOf(dirs, *top), largestOf(values, *top)
			return s.show(output.Object{"directories": dirs, "values": values}, func() {
				fmt.Fprintln(s.out, "directories, with everything in them:")
				s.printSizes(dirs, s.shown)
				fmt.Fprintln(s.out, "values:")
				s.printSizes(values, s.shown)
			})
		})
	}
}

// size is how many bytes of names and values there are at and below a key.
type size struct {
	key   string
	bytes uint64
	keys  int
}

// MarshalJSON implements json.Marshaler.
func (sum size) MarshalJSON() ([]byte, error) {
	return json.Marshal(withKey(sum.key, output.Object{"bytes": sum.bytes, "keys": sum.keys}))
}

// sizes sums a listing up. It keeps little more than the top sizes of each kind.
func sizes(l *keyspace.Listing, top int) (dirs, values []size, err error) {
	keep := func(all []size, one size) []size {
		if top > 0 && len(all)/2 > top {
			all = largestOf(all, top)
		}
		return append(all, one)
	}
	open := []size{{key: cmp.Or(l.Node.Key, keyspace.Root)}}
	addKey := func(n *client.Node, name string) {
		one := size{key: n.Key, bytes: uint64(len(name) + len(n.Value)), keys: 1}
		values = keep(values, one)
		open[len(open)-1].add(one)
	}
	closeBelow := func(depth int) {
		for ; len(open) > depth; open = open[:len(open)-1] {
			dirs = keep(dirs, open[len(open)-1])
			open[len(open)-2].add(open[len(open)-1])
		}
	}
	if l.Self != nil {
		addKey(l.Self, path.Base(l.Self.Key))
	}
	for e, err := range l.Below {
		if err != nil {
			return nil, nil, err
		}
		if closeBelow(e.Depth); e.Dir {
			open = append(open, size{key: e.Key})
		} else {
			addKey(e.Node, e.Name)
		}
	}
	if closeBelow(1); l.Node.Dir {
		dirs = append(dirs, open[0])
	}
	return dirs, values, nil
}

func (sum *size) add(part size) { sum.bytes, sum.keys = sum.bytes+part.bytes, sum.keys+part.keys }

func largestOf(all []size, top int) []size {
	slices.SortFunc(all, func(a, b size) int {
		return cmp.Or(cmp.Compare(b.bytes, a.bytes), cmp.Compare(a.key, b.key))
	})
	if top > 0 && len(all) > top {
		return all[:top]
	}
	return output.List(all)
}

func (s *session) printSizes(all []size, shown func(key string) string) {
	for _, one := range all {
		fmt.Fprintf(s.out, "%10s %8d keys  %s\n", humanize.IBytes(one.bytes), one.keys, s.inLine(shown(one.key)))
	}
}

const (
	statusDifferent = 1
	statusNoDiff    = 2 // what could not be compared
)

func diff(ctx context.Context, s *session, words []string) error {
	if len(words) < 2 && s.at != nil {
		return s.diffSince(ctx, s.cleanName(s.oneDir(words)))
	}
	if len(words) != 2 {
		return &failure{status: statusNoDiff, text: "Error:  two things to compare are required: DIR and FILE, or DIR and http://HOST:PORT/DIR"}
	}
	dir, different := cmp.Or(s.cleanName(words[0]), keyspace.Root), false
	err := s.on(ctx, target{key: dir, whole: true}, func(space keyspace.Space) error {
		l, err := s.read(ctx, space, dir, everythingSpilled())
		if err != nil {
			return err
		}
		return s.withOther(ctx, words[1], dir, func(other keyspace.Nodes) (err error) {
			c := comparison{space: space, have: l.Sorted, want: other, otherExpiry: s.expiryWarning()}
			different, err = s.printChanges(c.changes())
			return err
		})
	})
	return diffStatus(different, err)
}

func diffStatus(different bool, err error) error {
	switch {
	case err != nil:
		return failWith(statusNoDiff, err)
	case different:
		return &failure{status: statusDifferent}
	}
	return nil
}

// withOther calls do with a file, or with http://HOST:PORT/DIR, as if it were dir. Without a DIR it is
// the same one there.
func (s *session) withOther(ctx context.Context, other, dir string, do func(keyspace.Nodes) error) error {
	if !strings.Contains(other, "://") {
		return s.withKeyFile(other, func(f *v3file.File) error {
			s.warnOfMissingKeys(other, f)
			return do(s.moved(f.Nodes, f.Dir, dir))
		})
	}
	c, from, err := s.remote(other)
	if err == nil && !strings.Contains(other, "?dir=") {
		from, err = url.PathUnescape(from)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", withoutPasswords(other), err)
	}
	from = cmp.Or(from, dir)
	return s.through(ctx, c, false, target{key: from, whole: true}, func(space keyspace.Space) error {
		l, err := space.Read(ctx, from, everythingSpilled())
		if err != nil {
			return fmt.Errorf("%s: %w", withoutPasswords(other), err)
		}
		return do(s.moved(l.Sorted, from, dir))
	})
}
