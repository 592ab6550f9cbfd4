//go:build long

package gray

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// A catchUp is a way in which a member falls behind, and the link over which it then catches up.
type catchUp struct {
	name   string
	mbits  int
	behind func(*rig) (late *cluster.Member) // which does not run
	load   func(r *rig, leader *cluster.Member)
}

// lacking is how many bytes of values the late member has missed.
const lacking = 5_000_000

var catchUps = []catchUp{
	{"idle", 1, missesValues(100_000), noLoad},
	{"reads", 1, missesValues(100_000), quorumReads},
	{"idle", 8, missesValues(100_000), noLoad},
	{"reads", 8, missesValues(100_000), quorumReads},
	{"idle", 100, missesValues(100_000), noLoad},
	{"reads", 100, missesValues(100_000), quorumReads},
	{"writes", 8, missesValues(100_000), smallWrites},
	{"small-values", 8, missesValues(1250), quorumReads},
	{"election", 8, missesElection, quorumReads},
	{"snapshot", 8, missesSnapshot, quorumReads},
	{"new-member", 8, joinsLate, quorumReads},
}

func (c catchUp) String() string { return fmt.Sprintf("%s-%dmbit", c.name, c.mbits) }

// fill writes so many bytes, in values of a size.
func (r *rig) fill(m *cluster.Member, bytes, size int) {
	const writers = 5
	var all sync.WaitGroup
	for range writers {
		all.Go(func() {
			for range bytes / size / writers {
				if err := putV3(m, size)(); err != nil {
					r.t.Error(err)
				}
			}
		})
	}
	all.Wait()
}

func missesValues(size int) func(*rig) *cluster.Member {
	return func(r *rig) *cluster.Member {
		leader, followers := r.start(3)
		followers[0].Stop()
		r.fill(leader, lacking, size)
		return followers[0]
	}
}

// missesElection makes the new leader begin with an append that the late member has to reject.
func missesElection(r *rig) *cluster.Member {
	leader, followers := r.start(3)
	followers[0].Stop()
	r.fill(leader, lacking/2, 100_000)
	leader.Stop()
	leader.Launch()
	r.must(put(leader, 1))
	r.fill(leader, lacking/2, 100_000)
	return followers[0]
}

// missesSnapshot leaves a member that needs a small snapshot, and the entries after it.
func missesSnapshot(r *rig) *cluster.Member {
	late := r.leaveBehind(0)
	for _, m := range r.Without(late) {
		m.Stop()
		m.Launch("--snapshot-count=10000")
		r.must(put(m, 1))
	}
	r.fill(r.Without(late)[0], lacking, 100_000)
	return late
}

func joinsLate(r *rig) *cluster.Member {
	leader, _ := r.start(3)
	r.fill(leader, lacking, 100_000)
	return r.Add(leader)
}

func noLoad(*rig, *cluster.Member) {}

func smallWrites(r *rig, leader *cluster.Member) { r.load(put(leader, 1)) }

// quorumReads has four clients make up to 50 reads a second each.
func quorumReads(r *rig, leader *cluster.Member) {
	read := get(leader, "/v2/keys/size1?quorum=true", 200)
	if r.Kind() != cluster.Pando { // which would write such a read to its log
		read = request(leader, "POST", "/v3/kv/range", `{"key":"eA=="}`, "revision")
	}
	for range 4 {
		r.t.Cleanup(server.Repeat(r.t, 20*time.Millisecond, func(int) { _ = read() }))
	}
}

// run returns the time until the late member serves a write that follows its return, and the bytes
// that it has received until then, as a multiple of those that it lacked. That write waits behind
// any needless copies.
func (c catchUp) run(t testing.TB, binary cluster.Binary) (took time.Duration, ratio float64) {
	r := &rig{t: t, binary: binary}
	late := c.behind(r)
	leader := r.AwaitLeader(r.Without(late)...)
	late.Host.Narrow(fmt.Sprint(c.mbits, "mbit"))
	c.load(r, leader)
	before, began := late.Host.Received(), time.Now()
	late.Launch()
	for _, size := range []int{2, 3} {
		r.must(put(leader, size))
		r.Await("the member to catch up", 4*patience, get(late, fmt.Sprint("/v2/keys/size", size), 200))
	}
	return time.Since(began), float64(late.Host.Received()-before) / lacking
}

func TestLateMemberGetsEachEntryAboutOnce(t *testing.T) {
	need.Full(t)
	for _, c := range catchUps {
		if c.mbits != 8 { // a slower link takes a minute, and a faster one needs a quiet machine
			continue
		}
		t.Run(c.String(), func(t *testing.T) {
			if _, ratio := c.run(t, cluster.At(t, "")); ratio > 1.5 {
				t.Errorf("the member has received %.2f times what it lacked", ratio)
			}
		})
	}
}

// BenchmarkCatchUp runs Pando, and the etcd on the PATH.
func BenchmarkCatchUp(b *testing.B) {
	for _, c := range catchUps {
		b.Run(c.String()+"/pando", func(b *testing.B) {
			took, ratio := c.run(b, cluster.At(b, ""))
			reportCatchUp(b, took, ratio)
		})
		b.Run(c.String()+"/etcd", func(b *testing.B) { // which may never catch up
			etcd := cluster.At(b, "etcd")
			var running sync.WaitGroup
			running.Go(func() {
				took, ratio := c.run(excused{b}, etcd)
				reportCatchUp(b, took, ratio)
			})
			running.Wait()
		})
	}
}

// neededFaults strike a late member that has just been launched.
var neededFaults = []struct {
	name   string
	etcd   bool // the late member runs etcd
	strike func(*rig, *cluster.Member)
}{
	{"none", false, func(*rig, *cluster.Member) {}},
	{"reset", false, resetAmidEntries},
	{"lost-packets", false, func(_ *rig, m *cluster.Member) { m.Host.Drop("numgen random mod 100 < 3", "") }},
	{"slow-disk", false, func(_ *rig, m *cluster.Member) { m.DelaySyncs(300 * time.Millisecond) }},
	{"etcd", true, func(*rig, *cluster.Member) {}},
	{"etcd-reset", true, resetAmidEntries},
}

func resetAmidEntries(r *rig, m *cluster.Member) {
	before := m.Host.Received()
	server.Until(r.t, "the first entries", func() bool { return m.Host.Received() > before+100_000 })
	m.Host.ResetConnections(peerPort)
}

// BenchmarkWriteNeedsLateMember measures the time from a late member's launch until a write succeeds
// that needs this member for its quorum. The other follower's disk hangs, so the leader stays.
func BenchmarkWriteNeedsLateMember(b *testing.B) {
	for _, mbits := range []int{8, 100} {
		for _, fault := range neededFaults {
			b.Run(fmt.Sprintf("%s-%dmbit", fault.name, mbits), func(b *testing.B) {
				r := &rig{t: b, binary: cluster.At(b, "")}
				late := r.lateMember(fault.etcd)
				leader := r.AwaitLeader(r.Without(late)...)
				defer r.Without(late, leader)[0].DelaySyncs(patience)()
				late.Host.Narrow(fmt.Sprint(mbits, "mbit"))
				before, began := late.Host.Received(), time.Now()
				late.Launch()
				fault.strike(r, late)
				r.must(put(leader, 1))
				reportCatchUp(b, time.Since(began), float64(late.Host.Received()-before)/lacking)
			})
		}
	}
}

// lateMember starts two Pandos, and returns a third member that has missed large values.
func (r *rig) lateMember(etcd bool) *cluster.Member {
	if !etcd {
		return missesValues(100_000)(r)
	}
	pando := r.binary
	r.binary = cluster.At(r.t, "etcd")
	late, others := r.start(3)
	for _, m := range others {
		m.Stop()
		m.Become(pando)
		m.Launch("--enable-v2")
		r.must(put(m, 1))
	}
	late.Stop()
	r.must(put(others[0], 1))
	r.fill(others[0], lacking, 100_000)
	return late
}

func reportCatchUp(b *testing.B, took time.Duration, ratio float64) {
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(took.Seconds(), "s")
	b.ReportMetric(ratio, "received/lacked")
}
