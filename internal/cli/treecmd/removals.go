package treecmd

import (
	"pando/internal/cli/console"
	"pando/internal/cli/keyspace"
)

// forceHelp describes the flag that lifts the limit of checkRemovals.
const forceHelp = "Allow the removal of all keys of the directory, or of more than half of them."

// fewRemovals is how many keys may go even if they are most of their directory.
const fewRemovals = 10

// removals is what a comparison does to the keys of a directory. Directories do not count as keys.
type removals struct {
	removable int // the keys that would go if the source lacked them
	removed   int
	inSource  int
}

// checkRemovals refuses a comparison that removes so much of dir that its source is probably empty,
// cut off or meant for another directory. It reads both streams of c, and writes nothing.
func checkRemovals(con *console.Console, c comparison, dir string) error {
	r, err := countRemovals(c)
	if err != nil || !r.tooMany() {
		return err
	}
	return refusal("this would remove %d of %d keys in %s. Check the source and the directory, or add --force",
		r.removed, r.removable, con.FormatKey(dir))
}

func countRemovals(c comparison) (removals, error) {
	var r removals
	for p, err := range keyspace.Merge(c.have, c.want) {
		if err != nil {
			return r, err
		}
		inSource := p.B != nil && !p.B.Dir
		if inSource {
			r.inSource++
		}
		if p.A == nil || p.A.Dir {
			continue
		}
		if !c.allows(change{sign: '-', Node: p.A}) {
			continue
		}
		r.removable++
		if !inSource {
			r.removed++
		}
	}
	return r, nil
}

func (r removals) tooMany() bool {
	switch {
	case r.removed == 0:
		return false
	case r.removable == 1: // a lone key may be renamed
		return r.inSource == 0
	case r.removed == r.removable:
		return true
	}
	return r.removed > fewRemovals && 2*r.removed > r.removable
}
