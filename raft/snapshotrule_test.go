package raft

import (
	"testing"

	"pando/internal/host/diskspace"
)

func TestSnapshotsFollowTheCostOfReplay(t *testing.T) {
	const mib, unlimited = 1 << 20, 1 << 62
	dir := t.TempDir()
	free := min(diskspace.Free(dir), 1<<50)
	for _, c := range []struct {
		name                         string
		dir                          string // "" has all the room
		snapshot, log, entry, memory int64  // bytes
		want, wantIdle               bool
	}{
		{"a short log", "", mib, 31 * mib, 200, unlimited, false, false},
		{"less than an eighth", "", 400 * mib, 49 * mib, 200, unlimited, false, false},
		{"an eighth", "", 400 * mib, 50 * mib, 200, unlimited, false, true},
		{"small entries", "", 150 * mib, 50 * mib, 200, unlimited, true, true},
		{"large entries", "", 150 * mib, 110 * mib, 64 << 10, unlimited, false, false},
		{"more large entries", "", 150 * mib, 120 * mib, 64 << 10, unlimited, true, true},
		{"large entries and a small snapshot", "", mib, 32 * mib, mib, unlimited, true, true},
		{"large entries and little memory", "", 150 * mib, 50 * mib, mib, 50 * mib, true, false},
		{"large entries and little room", dir, free, free / 2, mib, unlimited, true, false},
	} {
		s := &snapshotter{n: &Node{disk: new(disk)}, dir: c.dir, memory: c.memory}
		s.size.Store(c.snapshot)
		s.n.disk.written.Store(c.log)
		if got := s.due(uint64(c.log / c.entry)); got != c.want {
			t.Errorf("%s: due is %v, want %v", c.name, got, c.want)
		}
		if got := earnsIdleSnapshot(uint64(c.log/c.entry), c.log, c.snapshot); got != c.wantIdle {
			t.Errorf("%s: while writes pause, due is %v, want %v", c.name, got, c.wantIdle)
		}
	}
}
