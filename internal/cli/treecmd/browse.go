package treecmd

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"path"
	"strings"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
)

// Tree draws a directory with everything below it.
func Tree(f *flags.Set) session.Action {
	depth := f.Int("depth", 0, "Show this many `levels`. 0: all.")
	return func(ctx context.Context, s *session.Session, words []string) error {
		if *depth < 0 {
			return exit.Usage("Error:  --depth is a number of levels, or 0 for all")
		}
		dir := s.DirArg(words)
		return s.WithSpace(ctx, session.Target{Key: dir, Whole: true}, func(space keyspace.Space) error {
			o := keyspace.ReadOptions{GetOptions: client.GetOptions{Recursive: true, Sorted: true}, NoValues: true}
			l, err := s.ReadDir(ctx, space, dir, o)
			if err != nil {
				return err
			}
			if s.JSON() {
				return listEntries(s.Console, l, cmp.Or(*depth, math.MaxInt))
			}
			return drawTree(s.Console, dir, l, cmp.Or(*depth, math.MaxInt))
		})
	}
}

// listEntries is `tree` in JSON. It has a line for each entry, so that memory stays bounded.
func listEntries(con *console.Console, l *keyspace.Listing, depth int) error {
	for e, err := range l.Below {
		if err == nil && e.Depth <= depth {
			err = console.WriteJSON(con.Out, console.WithKey(e.Key, console.Object{"dir": e.Dir, "depth": e.Depth}))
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

// drawTree draws a directory. Directories that are not opened say how many keys they have.
func drawTree(con *console.Console, dir string, l *keyspace.Listing, depth int) error {
	last, err := lastOfDirs(l, depth)
	if err != nil {
		return err
	}
	if fmt.Fprint(con.Out, con.FormatKey(dir)); l.Self != nil && l.Node.Dir {
		fmt.Fprint(con.Out, " (also a key)")
	}
	var indent []string
	var keys, dirs, unshown int
	endLine := func() {
		if unshown > 0 {
			fmt.Fprintf(con.Out, " (%d keys)", unshown)
		}
		fmt.Fprintln(con.Out)
	}
	for e, err := range l.Below {
		if err != nil {
			endLine()
			return err
		}
		name := cmp.Or(con.FormatKey(e.Name), `""`)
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
		fmt.Fprint(con.Out, strings.Join(indent[:e.Depth-1], ""), branch, name)
		indent, last, unshown = append(indent[:e.Depth-1], below), last[min(1, len(last)):], 0
	}
	endLine()
	fmt.Fprintf(con.Out, "\n%d keys, %d directories\n", keys, dirs)
	return nil
}

// largest is how many lines `du` shows of each kind.
const largest = 20

// Du prints the largest directories and values.
func Du(f *flags.Set) session.Action {
	top := f.Int("top", largest, "Show this many `lines` of each kind. 0: all.")
	return func(ctx context.Context, s *session.Session, words []string) error {
		if *top < 0 {
			return exit.Usage("Error:  --top is a number of lines, or 0 for all")
		}
		dir := s.DirArg(words)
		return s.WithSpace(ctx, session.Target{Key: dir, Whole: true}, func(space keyspace.Space) error {
			l, err := s.ReadDir(ctx, space, dir, everything())
			if err != nil {
				return err
			}
			dirs, values, err := sizes(l, *top)
			if err != nil {
				return err
			}
			dirs, values = console.Largest(dirs, *top), console.Largest(values, *top)
			return s.Show(console.Object{"directories": dirs, "values": values}, func() {
				fmt.Fprintln(s.Out, "directories, with everything in them:")
				s.PrintSizes(dirs, s.FormatKey)
				fmt.Fprintln(s.Out, "values:")
				s.PrintSizes(values, s.FormatKey)
			})
		})
	}
}

// sizes sums a listing up. It keeps little more than the top sizes of each kind.
func sizes(l *keyspace.Listing, top int) (dirs, values []console.Size, err error) {
	keep := func(all []console.Size, one console.Size) []console.Size {
		if top > 0 && len(all)/2 > top {
			all = console.Largest(all, top)
		}
		return append(all, one)
	}
	open := []console.Size{{Key: cmp.Or(l.Node.Key, keyspace.Root)}}
	addKey := func(n *client.Node, name string) {
		one := console.Size{Key: n.Key, Bytes: uint64(len(name) + len(n.Value)), Keys: 1}
		values = keep(values, one)
		open[len(open)-1].Add(one)
	}
	closeBelow := func(depth int) {
		for ; len(open) > depth; open = open[:len(open)-1] {
			dirs = keep(dirs, open[len(open)-1])
			open[len(open)-2].Add(open[len(open)-1])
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
			open = append(open, console.Size{Key: e.Key})
		} else {
			addKey(e.Node, e.Name)
		}
	}
	if closeBelow(1); l.Node.Dir {
		dirs = append(dirs, open[0])
	}
	return dirs, values, nil
}
