package store

import (
	"maps"
	"slices"

	"pando/tree"
)

// View is the state at one moment. It never changes; any goroutine may read it, and hold it as long as it likes.
type View struct {
	// Index is the etcd index, X-Etcd-Index.
	Index uint64
	// RaftIndex and RaftTerm are those of the last log entry that is contained.
	RaftIndex, RaftTerm uint64
	// V3 says that the log holds requests of etcd's v3 API, so that a database belongs to this state.
	V3 bool
	// Shares are the directories of clients that belong to the v3 API as well, such as "/service": see package share. They are sorted,
	// and not to be changed.
	Shares []string
	// Pending is the one of them whose two sides are not known to be equal yet, or nil.
	Pending *PendingShare

	root           *tree.Node
	stats          *counters
	cluster        *cluster
	auth           *tree.Node // the directory /2
	authEnabled    bool
	authKnown      bool // there is a record of whether it is
	nextExpiration int64
	expires        bool
	replaced       int64
	changesFrom    uint64
}

// newView makes the View of everything applied. What depends on parts of the tree that did not change is taken over.
func (s *Store) newView(raftIndex, raftTerm uint64) *View {
	v := &View{Index: s.index, RaftIndex: raftIndex, RaftTerm: raftTerm, V3: s.v3, Shares: s.shares, root: s.tree.Root(), stats: &s.stats}
	v.Pending, v.replaced, v.changesFrom = s.pendingShare, s.replaced, s.changesFrom
	_, v.nextExpiration, v.expires = s.due.index.Next()
	records := v.root.Child(clusterPrefix[1:])
	if old := s.View(); old != nil && old.cluster.records == records {
		v.cluster = old.cluster
	} else {
		v.cluster = readCluster(records)
	}
	v.auth = v.root.Child(authPrefix[1:])
	if v.auth != nil {
		enabled := v.auth.Child(enabledName)
		v.authKnown = enabled != nil
		v.authEnabled = v.authKnown && enabled.Value() == "true"
	}
	return v
}

// Root is the root of the whole tree, with etcd's own records in it.
func (v *View) Root() *tree.Node { return v.root }

// Lookup returns the node at path. The error is 100 or 104 with the cause that etcd gives (docs/dev/spec/keys.md,
// section 6).
func (v *View) Lookup(path string) (*tree.Node, *Error) {
	path = cleanPath(path)
	n, reached := v.root.Lookup(path)
	if reached < len(path) {
		return nil, missing(path, n, reached, v.Index)
	}
	return n, nil
}

// CountGet counts a read of a client that was answered from a View; success is false if it was answered with an error.
// Reads through the log are counted as they are applied.
func (v *View) CountGet(recursive, success bool) {
	op := opGet
	if recursive {
		op = opGetRecursive
	}
	v.stats.count(op, success)
}

// CountAuthLookup counts the read by which etcd finds out whether a request needs credentials: it goes through the store there,
// and shows in the counters (docs/dev/spec/cluster.md, section 4).
func (v *View) CountAuthLookup() { v.stats.count(opGet, v.authKnown) }

// KeySpace is the size of what is below the root of the keys: files, directories, hidden ones too.
func (v *View) KeySpace() tree.Size { return v.root.Child(keysPrefix[1:]).Below() }

// HasKeys reports whether a directory has a key at any depth, outside some directories of clients' keys.
// Empty directories do not count, because `pando lock` leaves one.
func (v *View) HasKeys(path string, except ...string) bool {
	skipped := map[*tree.Node]bool{}
	for _, dir := range except {
		skipped[Keys(v.root, dir)] = true
	}
	dir, missing := v.Lookup(path)
	return missing == nil && hasKeys(dir, skipped)
}

func hasKeys(dir *tree.Node, skipped map[*tree.Node]bool) bool {
	for child := range dir.Children() {
		if !child.Dir() || (!skipped[child] && hasKeys(child, skipped)) {
			return true
		}
	}
	return false
}

// Members lists the members in the order of their IDs. The caller may change the slice, but not what is in it.
func (v *View) Members() []Member { return slices.Clone(v.cluster.members) }

// Member looks a member up. The caller must not change its URLs.
func (v *View) Member(id uint64) (m Member, found bool) {
	for _, m := range v.cluster.members {
		if m.ID == id {
			return m, true
		}
	}
	return Member{}, false
}

// Removed says whether a member of that ID was removed. Its ID cannot be used again.
func (v *View) Removed(id uint64) bool { return v.cluster.removed[id] }

// RemovedMembers lists the IDs for which Removed is true.
func (v *View) RemovedMembers() []uint64 { return slices.Sorted(maps.Keys(v.cluster.removed)) }

// ClusterVersion is the version that the cluster agreed on, "2.3.0"; "" until it has.
func (v *View) ClusterVersion() string { return v.cluster.version }

// AuthRecords is the directory with the users and roles, nil if there is none. As long as nobody changes anything below it,
// it is the same node in each View.
func (v *View) AuthRecords() *tree.Node { return v.auth }

// AuthEnabled says whether requests have to carry credentials.
func (v *View) AuthEnabled() bool { return v.authEnabled }
