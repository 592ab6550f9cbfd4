package store

// The levels that members publish. A level stands for the rules by which a member applies entries.
// The cluster's level follows from the log alone, so a new rule begins at one index on all members.
const (
	// LevelEtcd is the level of an etcd, which publishes none.
	LevelEtcd = 0
	// LevelV3 is the level of Pando 1.0, which knows the v3 API and shares.
	LevelV3 = 2
	// LevelChecked is the level of Pando 1.1, whose members compare their states.
	LevelChecked = 3
)

// Level is the lowest level that the members have published, and LevelEtcd if none has published
// anything. A member that has never started counts only if it has a placeholder, which says LevelChecked
// or, if a release up to 1.14 wrote it, may say LevelV3.
func (v *View) Level() int { return v.cluster.level }

// Level is View.Level of the applied state. Only the apply goroutine calls it.
func (s *Store) Level() int { return s.cluster().level }

// ClusterVersion is View.ClusterVersion of the applied state. Only the apply goroutine calls it.
func (s *Store) ClusterVersion() string { return s.cluster().version }

// notePublished takes account of a member that published its level at an index.
func (c *cluster) notePublished(level int, index uint64) {
	if c.lastPublished == 0 || level < c.level {
		c.level = level
	}
	if index > c.lastPublished {
		c.lastPublished, c.lastLevel = index, level
	}
}

// WrittenByEtcd reports whether the entries at hand come from etcd: the member that started last
// was one. etcd publishes its attributes before it serves. It says nothing where both run at once:
// see BesideEtcd3. Only the apply goroutine calls it.
func (s *Store) WrittenByEtcd() bool { return s.cluster().lastLevel == LevelEtcd }
