package share

import (
	"path"
	"slices"

	"pando/store"
)

// ErrBusy refuses a write to the side of a pending share that is being replaced. Nothing was done,
// and the write may be proposed again when the share is no longer pending.
var ErrBusy = store.NewError(store.CodeRaftInternal, "etcdserver: the directory is being shared: try again", 0)

// Pending reports whether a share has begun in steps and is not complete.
func (st State) Pending() bool { return st.pending != nil }

// replacesV2 reports whether a pending share is going to replace the v2 side.
func replacesV2(p *store.PendingShare) bool {
	return p != nil && (p.Phase == store.PhaseCheck || p.Phase == store.PhaseFromV3)
}

// blocksV2 reports whether a v2 command has to be refused with ErrBusy.
func blocksV2(p *store.PendingShare, c *store.Command) bool {
	if !replacesV2(p) || c.Method == store.MethodSync || c.Method == store.MethodQGet {
		return false
	}
	key, ok := keyOf(path.Clean(c.Path))
	return ok && overlap(key, p.Dir)
}

// blocksV3 is the same for the writes of a v3 transaction.
func blocksV3(p *store.PendingShare, writes []Write) bool {
	if p == nil || p.Phase != store.PhaseFromV2 {
		return false
	}
	all := keysBelow(p.Dir)
	return slices.ContainsFunc(writes, func(w Write) bool { return w.meets(all.Key, all.End) })
}

// followed returns the part of a write in a shared directory that the other side has to follow. In
// a pending share those are the keys that have been copied; a later step finds the others.
func followed(p *store.PendingShare, w Write) (part Write, ok bool) {
	if p == nil || !below(w.Key, p.Dir) {
		return w, true
	}
	w.End = min(w.End, p.Next)
	return w, w.Key < p.Next && (p.Phase == store.PhaseFromV2 || p.Phase == store.PhaseFromV3)
}

// compared reports whether a pending share has found a key equal on both sides, and relies on that.
// After a change of that key it has to compare again from there.
func compared(p *store.PendingShare, key string) bool {
	return p != nil && p.Phase == store.PhaseCompare && below(key, p.Dir) && key < p.Next
}
