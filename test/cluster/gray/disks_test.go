//go:build long

package gray

import (
	"fmt"
	"net/http"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/timing"
)

// How long a sync takes.
const (
	hung = time.Hour
	slow = 500 * time.Millisecond
)

var diskScenarios = []scenario{
	{"hung-leader-writes", "The leader's disk hangs", hungLeaderWrites},
	{"hung-leader-ttl", "The leader's disk hangs, and then a client sets a key with a TTL of 5 s", hungLeaderTTL},
	{"hung-leader-lease", "The leader's disk hangs, and then a client requests a lease", hungLeaderLease},
	{"hung-follower", "A follower's disk hangs", hungFollower},
	{"hung-candidate", "In a cluster of five members, a follower's disk hangs, and then the leader's process freezes", hungCandidate},
	{"hung-all", "All disks hang for 10 s", hungAll},
	{"slow-leader", "Each disk sync of the leader takes 0.5 s", slowDisks(0)},
	{"slow-follower", "Each disk sync of one follower takes 0.5 s", slowDisks(1)},
	{"slow-all", "Each disk sync of every member takes 0.5 s", slowDisks(0, 1, 2)},
	{"full-followers", "The leader (the affected member) cannot commit, because both followers' disks are full. The clock starts once writes have timed out", fullFollowers},
}

// hang hangs a member's disk. The others have to take more writes than its memory would hold back.
func (r *rig) hang(m, other *cluster.Member) {
	heal := m.DelaySyncs(hung)
	r.inRow("120 sequential writes of 100 KB succeed at another member", 120, put(other, 100_000))
	heal()
	r.reach("a write succeeds at the affected member, counted from the end of the fault", put(m, 1))
}

func hungLeaderWrites(r *rig) {
	leader, followers := r.start(3)
	r.hang(leader, followers[0])
}

func hungFollower(r *rig) {
	leader, followers := r.start(3)
	r.hang(followers[0], leader)
}

func hungLeaderTTL(r *rig) {
	leader, followers := r.start(3)
	leader.DelaySyncs(hung)
	set := request(followers[0], http.MethodPut, "/v2/keys/lock?value=1&ttl=5", "", "expiration")
	r.reach("the key has expired", set, get(followers[0], "/v2/keys/lock", http.StatusNotFound))
}

func hungLeaderLease(r *rig) {
	leader, followers := r.start(3)
	leader.DelaySyncs(hung)
	renew := request(followers[0], http.MethodPost, "/v3/lease/keepalive", "{"+theLease+"}", `"TTL":"600"`)
	r.reach("the lease has been granted and renewed", grant(followers[0], 600), renew)
}

// hungCandidate has several elections, because chance decides who campaigns first.
func hungCandidate(r *rig) {
	_, followers := r.start(5)
	stuck := followers[0]
	stuck.DelaySyncs(hung)
	for range 10 {
		leader := r.AwaitLeader(r.Without(stuck)...)
		leader.Pause()
		r.reach("a write succeeds", put(r.Without(stuck, leader)[0], 1))
		leader.Resume()
	}
}

func hungAll(r *rig) {
	_, followers := r.start(3)
	var heals []func()
	for _, m := range r.Members() {
		heals = append(heals, m.DelaySyncs(hung))
	}
	r.load(put(followers[0], 1))
	timing.Hold(10 * time.Second)
	for _, heal := range heals {
		heal()
	}
	r.reach("a write succeeds, counted from the end of the fault", put(followers[0], 1))
}

// slowDisks slows some of three members down. The leader is number 0, and number 2 takes the writes.
func slowDisks(numbers ...int) func(*rig) {
	return func(r *rig) {
		leader, followers := r.start(3)
		all := append([]*cluster.Member{leader}, followers...)
		for _, i := range numbers {
			all[i].DelaySyncs(slow)
		}
		r.inRow("10 sequential writes succeed", 10, put(all[2], 1))
	}
}

func fullFollowers(r *rig) {
	leader, followers := r.start(3)
	for _, m := range followers {
		m.Stop()
		mountSmallDisk(m)
		m.Start()
	}
	r.MoveLeader(leader)
	r.must(func() error {
		for _, m := range followers {
			fillDisk(m, 0)
		}
		if putV3(leader, 1<<20)() == nil || put(leader, 1<<20)() == nil {
			return fmt.Errorf("%s still takes writes", leader.Name)
		}
		return nil
	})
	stop := r.load(put(leader, 50_000)) // enough to fill any room that a follower frees
	r.sickens(leader)
	stop()
	r.clients.Wait()
	for _, m := range followers {
		makeRoom(m)
	}
	r.recovers(leader)
}

// mountSmallDisk moves the data of a member that does not run. etcd's log alone takes 128 MB.
func mountSmallDisk(m *cluster.Member) {
	m.Host.Run(fmt.Sprintf(`mkdir -p %[1]s; mv %[1]s old; mkdir %[1]s
		mount -t tmpfs -o size=256m none %[1]s; cp -a old/. %[1]s; chmod 700 %[1]s`, m.Dir))
}

// fillDisk leaves so many bytes of a small disk free.
func fillDisk(m *cluster.Member, free int) {
	m.Host.Run(fmt.Sprintf("cd %s; head -c 256M /dev/zero >>filler || truncate -s -%d filler", m.Dir, free))
}

// makeRoom undoes fillDisk. A full disk may end an etcd, which is started again.
func makeRoom(m *cluster.Member) {
	m.Host.Run("rm " + m.Dir + "/filler")
	if m.Kind() != cluster.Pando && !m.Running() {
		m.Launch()
	}
}
