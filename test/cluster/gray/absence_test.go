//go:build long

package gray

import (
	"strings"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/timing"
)

var absenceScenarios = []scenario{
	{"broken-snapshot", "The leader is cut off from the other members while it sends a snapshot", brokenSnapshot},
	{"large-snapshot", "For 20 s, a follower's disk has no room for the snapshot that the follower needs", largeSnapshot},
	{"one-replaced", "A member restarts. While it was down, the second member was replaced and the third was killed", oneReplaced},
	{"all-replaced", "A member restarts. While it was down, both other members were replaced", allReplaced},
}

// leaveBehind starts three members, and returns one that does not run and needs a snapshot of so
// many MiB.
func (r *rig) leaveBehind(mebibytes int) *cluster.Member {
	leader, followers := r.start(3, "--snapshot-count=10")
	late := followers[0]
	late.Stop()
	for range mebibytes {
		r.must(putV3(leader, 1<<20))
	}
	for range 30 {
		r.must(put(leader, 1))
	}
	for _, m := range r.Without(late) { // a start forgets the entries before the last snapshot
		m.Stop()
		m.Launch()
		r.must(put(m, 1))
	}
	return late
}

func brokenSnapshot(r *rig) {
	late := r.leaveBehind(8)
	heal := late.Host.Narrow("1mbit")
	late.Launch()
	late.AwaitLog(map[cluster.Kind]string{
		cluster.Pando: "receiving a snapshot", cluster.Etcd3: "receiving database snapshot",
	}[r.Kind()])
	leader := r.AwaitLeader(r.Without(late)...)
	leader.Host.Isolate()
	heal()
	r.reach("a write succeeds", put(r.Without(late, leader)[0], 1))
	if refusals := strings.Count(late.Log(), "another snapshot is being received"); refusals > 1 {
		r.t.Errorf("the broken snapshot has kept out %d others", refusals)
	}
}

// largeSnapshot must not keep the leader busy with making one after the other.
func largeSnapshot(r *rig) {
	late := r.leaveBehind(12)
	mountSmallDisk(late)
	late.Host.Isolate()
	late.Launch()
	late.Host.Await("ls "+late.Dir+"/member/wal", ".tmp") // the next log file has its room
	fillDisk(late, 4<<20)
	other := r.Without(late)[0]
	term := r.term(other)
	late.Host.Reconnect()
	late.AwaitLog("no space left on device")
	timing.Hold(20 * time.Second)
	attempts := strings.Count(late.Log(), "receiving a snapshot {")
	if attempts > 9 && r.term(other) == term { // a new leader begins with short pauses
		r.t.Errorf("the leader has made %d snapshots", attempts)
	}
	makeRoom(late)
	r.reach("a write succeeds at the affected member, counted from the end of the fault", put(late, 1))
}

// unchecked lets a test change the members while one is away.
const unchecked = "--strict-reconfig-check=false"

// replace adds a member, and then removes an old one.
func (r *rig) replace(old *cluster.Member) *cluster.Member {
	m := r.Add(old)
	m.Start()
	r.must(lacks(m, "/v3/cluster/member/list", "isLearner"))
	r.Remove(old, m)
	old.Kill()
	r.must(put(m, 1))
	return m
}

func oneReplaced(r *rig) {
	leader, followers := r.start(3, unchecked)
	away := followers[0]
	away.Stop()
	stranger := r.replace(followers[1])
	leader.Kill()
	away.Launch()
	r.reach("a write succeeds", put(stranger, 1))
}

func allReplaced(r *rig) {
	leader, followers := r.start(3, unchecked)
	away := followers[0]
	away.Stop()
	r.replace(followers[1])
	r.replace(leader)
	away.Launch()
	r.reach("a write succeeds at the restarted member", put(away, 1))
}
