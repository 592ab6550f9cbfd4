package store

import "pando/eventhistory"

// QuietSince reports whether none of the targets has had an event at waitIndex or later. A watch from
// waitIndex can then begin at v.Index+1, however short the history is. False means only that the
// tree cannot rule out such an event.
//
// The proof for a target is the last node on the way to it. Each event sets tree.Node.Changed at
// its key and in all directories above, and a node that is made again begins with a new index. So if
// Changed precedes waitIndex, the node has been there all the time, and nothing has happened at or
// below it. A snapshot by another program lacks Changed, so there is no proof from before it.
//
// The result may thus depend on keys that are not watched: the siblings of a missing key, or the
// contents of a directory that is watched without them. wider has those parts of the tree.
func (v *View) QuietSince(targets []eventhistory.Target, waitIndex uint64) (quiet bool, wider []eventhistory.Target) {
	if waitIndex < v.changesFrom {
		return false, nil
	}
	for _, t := range targets {
		last, reached := v.root.Lookup(t.Path)
		if last.Changed() >= waitIndex {
			return false, nil
		}
		if reached < len(t.Path) || (last.Dir() && !t.Recursive) {
			wider = append(wider, eventhistory.Target{Path: t.Path[:reached], Recursive: last.Dir()})
		}
	}
	return true, wider
}
