package quota

import (
	"pando/store"
	"pando/tree"
)

const (
	// smallKey is the most that a write may add in the room for locks.
	smallKey = 4 << 10
	// lockShare is the part of the quota that the locks of one directory may take, and those of all
	// new directories together.
	lockShare = 32
)

// lock is a node with a TTL that a Plan adds or enlarges.
type lock struct {
	bytes   int64
	in      *tree.Node // the nearest directory above it that exists
	newDirs bool       // that is not its parent
	leased  bool       // its TTL is a lease of the v3 API, which the tree does not show
}

// mayUseRoomForLocks reports whether a plan adds only small keys with a TTL, and they fit into the
// room above the quota. A flood of such keys crowds its directory or makes new ones, and so gets
// little of that room. The directory of an expired key is still there.
func (q *Quota) mayUseRoomForLocks(p *Plan, after, limit int64) bool {
	room, others := limit/4, p.total
	for _, l := range p.locks {
		if q.crowded(p.view, l, limit) {
			return false
		}
		if l.newDirs {
			room = limit / lockShare
		}
		others -= l.bytes
	}
	return others <= 0 && p.total <= smallKey && after <= limit+room
}

// crowded reports whether the keys with a TTL in a lock's directory may have used up their share.
func (q *Quota) crowded(v *store.View, l lock, limit int64) bool {
	weight := l.in.Weight()
	if l.in == keysOf(v) {
		weight = q.survey.of(v).loose
	}
	if !l.leased {
		weight = min(weight, l.in.Expiring()*smallKey)
	}
	return weight > limit/lockShare
}
