package share

import (
	"slices"

	"pando/store"
)

// Ends returns the command that ends a share and leaves both copies.
func Ends(dir string) store.Command {
	return store.Command{Method: store.MethodPando, Path: dir, Val: valueUnshare}
}

// EndsKeeping returns the command that ends a share and removes the copy of the side that is not
// kept. It needs store.LevelChecked.
func EndsKeeping(dir, keep string) store.Command {
	return store.Command{Method: store.MethodShareStep, Path: dir, Val: valueUnshare, PrevValue: keep}
}

// EndsSharing reports whether a command is one of Ends or EndsKeeping.
func EndsSharing(c *store.Command) bool {
	return (c.Method == store.MethodPando || c.Method == store.MethodShareStep) && c.Val == valueUnshare
}

// Orphans lists the copies that a command which ends a share would make permanent. revision is that
// of the v3 side, and leaseTTL returns 0 for a key without a lease. Copies in v2 come first, because an
// alarm may refuse the writes for the others.
func (s *Sharing) Orphans(c store.Command, revision uint64, leaseTTL func(key string) int64) []store.Orphan {
	var inV2, inV3 []store.Orphan
	st, keep := s.Applied(), c.PrevValue
	for key, value := range st.filesFrom(c.Path, c.Path+"/") {
		if _, copied := followed(st.pending, Write{Key: key}); !copied || !st.Has(key) {
			break
		}
		n := s.node(key)
		expiration, ttl := earlier(n.Expiration(), st.dirExpiration(key)), leaseTTL(key)
		switch {
		case expiration != 0 && ttl == 0 && keep != KeepV2:
			inV3 = append(inV3, store.Orphan{Key: key, InV3: true, Index: revision, Expiration: expiration})
		case expiration == 0 && ttl != 0 && keep != KeepV3:
			inV2 = append(inV2, store.Orphan{Key: key, Value: value, Index: n.Modified(), LeaseTTL: ttl})
		}
	}
	return append(inV2, inV3...)
}

// End carries out a command of Ends. A pending share ends where it is.
func (s *Sharing) End(c store.Command) store.Result {
	if recorded := s.store.ForgetShare(c.Path); !recorded && !s.isShared(c.Path) {
		return store.Result{Err: s.notShared(c.Path)}
	}
	s.store.SetShares(without(s.store.Shares(), c.Path))
	return store.Result{}
}

// EndKeeping carries out a command of EndsKeeping. writes are what the v3 side has to do. The share
// may be one that etcd has ended: that it was one is the proposer's to check.
func (s *Sharing) EndKeeping(index, term uint64, c store.Command) (result store.Result, writes []Write) {
	dir := c.Path
	if p := s.store.Pending(); p != nil && p.Dir == dir {
		return store.Result{Err: s.refuse(store.CodeKeyExists, dir+" is being shared right now: wait until it is listed")}, nil
	}
	others := without(s.store.Shares(), dir)
	if i := slices.IndexFunc(others, func(other string) bool { return overlap(dir, other) }); i >= 0 {
		return store.Result{Err: s.refuse(store.CodeKeyExists, others[i]+" is shared: end that first")}, nil
	}
	s.End(c)
	if c.PrevValue == KeepV2 {
		return store.Result{}, []Write{keysBelow(dir)}
	}
	if root, _ := s.store.Applied(); store.Keys(root, dir) != nil {
		s.store.Apply(index, term, store.Command{Method: store.MethodDelete, Path: inKeys(dir), Dir: true, Recursive: true})
	}
	return store.Result{}, nil
}
