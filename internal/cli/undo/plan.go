package undo

import (
	"cmp"
	"slices"

	"pando/client"
	"pando/internal/cli/keyspace"
)

// Change is one difference. A key that becomes a directory, or the reverse, is two of them.
type Change struct {
	Now, Then *client.Node // one may be nil
	// Implied marks a directory that comes or goes with what is in it.
	Implied bool
}

// Node is what the change writes, or else what it removes.
func (c Change) Node() *client.Node { return cmp.Or(c.Then, c.Now) }

// Sign is + for what is created, ~ for another value and - for what is removed.
func (c Change) Sign() byte {
	switch {
	case c.Now == nil:
		return '+'
	case c.Then == nil:
		return '-'
	}
	return '~'
}

// Plan is what makes a directory what it was.
type Plan struct {
	Changes []Change // in the order of the keys
	// LeftAlone counts the keys that have a TTL or a lease, or whose place is taken by one.
	LeftAlone int
	// SharedSince counts the keys that stay because their directory has been shared since. They may
	// have been in the other API all along, and a removal would take them from there, too.
	SharedSince int
}

// NewPlan compares two sides of a directory.
func NewPlan(dir string, now, then *Side) (*Plan, error) {
	p := &Plan{}
	staying, filled, emptied := map[string]bool{}, map[string]bool{}, map[string]bool{} // directories
	for pair, err := range keyspace.Merge(now.Nodes, then.Nodes) {
		if err != nil {
			return nil, err
		}
		a, b := pair.A, pair.B
		key := Change{Now: a, Then: b}.Node().Key
		switch {
		case keyspace.HiddenIn(key, dir) && (now.noHidden || then.noHidden): // one side cannot tell
		case leased(a) || leased(b) || now.expires(key) || then.expires(key):
			if a != nil {
				keyspace.MarkAbove(staying, key)
			}
			if a != nil && !a.Dir || b != nil && !b.Dir {
				p.LeftAlone++
			}
		case a != nil && b != nil && a.Dir == b.Dir:
			if a.Value != b.Value {
				p.Changes = append(p.Changes, Change{Now: a, Then: b})
			}
		case a != nil && !a.Dir && now.IsShared(key) && !then.IsShared(key):
			keyspace.MarkAbove(staying, key)
			p.SharedSince++
		default:
			if a != nil {
				keyspace.MarkAbove(emptied, key)
				p.Changes = append(p.Changes, Change{Now: a})
			}
			if b != nil {
				keyspace.MarkAbove(filled, key)
				p.Changes = append(p.Changes, Change{Then: b})
			}
		}
	}
	p.settleDirectories(staying, filled, emptied)
	return p, nil
}

func leased(n *client.Node) bool { return n != nil && n.Lease != 0 }

// settleDirectories keeps the directories in which something stays, and finds the implied ones.
func (p *Plan) settleDirectories(staying, filled, emptied map[string]bool) {
	kept := "" // the last directory that stays, although it was not there
	p.Changes = slices.DeleteFunc(p.Changes, func(c Change) bool {
		switch n := c.Node(); {
		case c.Sign() == '-' && n.Dir && staying[n.Key]:
			kept = n.Key
		case c.Sign() == '+' && n.Key == kept: // the file that was in its place
			p.LeftAlone++
		default:
			return false
		}
		return true
	})
	for i, c := range p.Changes {
		n := c.Node()
		p.Changes[i].Implied = n.Dir && (c.Sign() == '+' && filled[n.Key] || c.Sign() == '-' && emptied[n.Key])
	}
}
