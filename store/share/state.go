package share

import (
	"path"
	"slices"

	"pando/store"
	"pando/store/compat"
	"pando/tree"
)

// State is the v2 side at one moment. It answers what a write would mean, and changes nothing.
type State struct {
	root    *tree.Node
	dirs    []string
	pending *store.PendingShare
	// lax makes an empty range count as a deletion of its first key, as it does in Pando 1.0.
	lax bool
}

// Applied is the state that the next entry meets. Only the apply goroutine calls it.
func (s *Sharing) Applied() State {
	root, _ := s.store.Applied()
	return State{root: root, dirs: s.store.Shares(), pending: s.store.Pending(), lax: !compat.Applied(s.store).FullShares()}
}

// Published is the state that readers see. Any goroutine may call it.
func (s *Sharing) Published() State {
	v := s.store.View()
	return State{root: v.Root(), dirs: v.Shares, pending: v.Pending}
}

// Has reports whether a key is in a shared directory.
func (st State) Has(key string) bool {
	_, ok := dirOf(st.dirs, key)
	return ok
}

// Touches reports whether a clean v2 path is a shared directory, or lies in one or above one.
func (st State) Touches(path string) bool {
	return slices.ContainsFunc(st.dirs, func(dir string) bool { return overlap(dir, path) })
}

// MayChange reports whether a v2 command names a path that Touches.
func (st State) MayChange(c *store.Command) bool {
	key, ok := keyOf(path.Clean(c.Path))
	return ok && st.Touches(key)
}

// Meets reports whether a v3 write is about a shared key.
func (st State) Meets(w Write) bool {
	return slices.ContainsFunc(st.dirs, func(dir string) bool { return w.meets(dir+"/", dir+"0") })
}
