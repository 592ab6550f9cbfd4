//go:build long

package sites

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

const handsOver = "handing the leadership over, because of --avoid-leadership"

// avoiding gives the member at site c the flag, and returns that member.
func (r *rig) avoiding() *cluster.Member {
	distant := r.at("c")[0]
	distant.Args = append(distant.Args, "--avoid-leadership")
	return distant
}

// elect asks the leader to hand over to a member, until that member's log shows that it has led.
func (r *rig) elect(m *cluster.Member) {
	r.t.Helper()
	const leads = "this member is the leader"
	before := strings.Count(m.Log(), leads)
	id, _ := strconv.ParseUint(m.ID(m), 16, 64) // a wrong ID fails below
	r.Await(m.Name+" to lead", server.Patience, func() error {
		if strings.Count(m.Log(), leads) > before {
			return nil
		}
		body := fmt.Sprintf(`{"targetID":"%d"}`, id)
		reply, err := r.AwaitLeader().Request(cluster.Request, "POST", "/v3/maintenance/transfer-leadership", body)
		return fmt.Errorf("the leader answered %v, %v", reply, err)
	})
}

func TestDistantMemberHandsOverAfterEachElection(t *testing.T) {
	t.Parallel()
	r := newRig(t, "aabbc", cluster.Options{})
	distant := r.avoiding()
	r.StartAll()
	for range 3 {
		r.awaitLeaderAt("ab")
		r.elect(distant)
		timing.AtMost(t, "the handover after move-leader", r.awaitLeaderAt("ab"), 10*time.Second)
	}

	// Only the distant member has the last write, so no other member can be elected.
	leader := r.AwaitLeader()
	lost := r.site[leader]
	others := strings.Replace("ab", lost, "", 1)
	r.Undisturbed(func(*cluster.Member) error {
		r.Partition(r.at(lost+"c"), r.at(others))
		leader.MustPut("/last", "1")
		return nil
	})
	for _, m := range r.at(lost) {
		m.Kill()
	}
	for _, m := range r.at(others) { // or the appends that the cut has held back would still arrive
		m.Kill()
	}
	before := strings.Count(distant.Log(), handsOver)
	r.reconnect()
	r.launch(r.at(others)...)
	timing.AtMost(t, "the election and the handover", r.awaitLeaderAt(others), 10*time.Second)
	if strings.Count(distant.Log(), handsOver) == before {
		t.Error("the distant member was not elected first")
	}
	if _, err := r.at(others)[0].Get("/last", "quorum=true"); err != nil {
		t.Error(err)
	}
}

func TestFirstMemberOfASecureClusterHandsOver(t *testing.T) {
	t.Parallel()
	r := newRig(t, "cab", cluster.Options{SelfManaged: true})
	distant := r.avoiding()
	for _, m := range r.Members() {
		r.enroll(m)
	}
	r.awaitVoters(distant, "abc")
	r.Await("another leader", server.Patience, func() error {
		leader, err := r.clients[distant].Leader(t.Context())
		if err == nil && leader.Site == "c" {
			return fmt.Errorf("%s leads", leader.Name)
		}
		return err
	})
}

// The only other willing voter has given the leadership away because of its disk, which then looks sound.
func TestLeadershipDoesNotReturnToADiskThatHung(t *testing.T) {
	t.Parallel()
	r := newRig(t, "abc", cluster.Options{Faults: true})
	sick, other := r.Members()[0], r.Members()[1]
	other.Args = append(other.Args, "--avoid-leadership")
	r.avoiding()
	r.StartAll()
	r.awaitLeaderAt("a")

	sick.Suffer(server.Faults{Slow: 6 * cluster.Election})
	r.Await("the leader to give up", server.Patience, func() error {
		_, _ = other.Put("/k", "1") // it may time out
		if !strings.Contains(sick.Log(), "hung disk") {
			return fmt.Errorf("%s leads", other.Leader())
		}
		return nil
	})
	r.awaitLeaderAt("bc")
	sick.Suffer(server.Faults{})
	for range 40 { // the mean time of its syncs falls
		r.Await("a write", server.Patience, func() error {
			_, err := sick.Put("/k", "2")
			return err
		})
	}
	r.Undisturbed(func(*cluster.Member) error {
		timing.Hold(5 * cluster.Election)
		if r.AwaitLeader() == sick {
			return fmt.Errorf("%s leads again", sick.Name)
		}
		return nil
	})

	// A restart may follow a repair of the disk.
	sick.Stop()
	sick.Launch()
	r.awaitLeaderAt("a")
}

func TestLeadershipWaitsForRoomOnTheOtherDisk(t *testing.T) {
	t.Parallel()
	r := newRig(t, "abc", cluster.Options{Faults: true})
	full, other := r.Members()[0], r.Members()[1]
	other.Args = append(other.Args, "--avoid-leadership")
	distant := r.avoiding()
	r.StartAll()
	r.awaitLeaderAt("a")
	offers := func() int { return strings.Count(other.Log()+distant.Log(), handsOver) }

	full.Suffer(server.Faults{Full: true})
	r.Await("the disk to be full", 3*server.Patience, func() error {
		_, _ = other.Put("/k", strings.Repeat("v", 1<<20)) // it may time out
		if server.Metric(t, full.Endpoint, "pando_disk_full") == 0 {
			return fmt.Errorf("%s has room", full.Name)
		}
		return nil
	})
	r.awaitLeaderAt("bc")
	before := offers()
	timing.Hold(4 * cluster.Election)
	if offers() != before {
		t.Error("a member with a full disk was offered the leadership")
	}
	full.Suffer(server.Faults{})
	r.awaitLeaderAt("a")
}

// The cluster begins on etcd, and Pando replaces its distant member.
func TestEtcdIsHandedTheLeadership(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Program("etcd"))
	program := cluster.At(t, "etcd")
	r := newRig(t, "abc", cluster.Options{Binary: program, Args: []string{"--enable-v2"}})
	all := r.Members()
	for _, m := range all {
		m.Args = nil // the other program does not know --site
	}
	r.StartAll()
	all[0].MustPut("/before", "1")
	distant := r.avoiding()
	distant.Stop()
	distant.Become(cluster.At(t, ""))
	distant.Start("--site", "c")
	r.awaitLeaderAt("ab")
	r.elect(distant)
	distant.AwaitLog(handsOver)
	r.awaitLeaderAt("ab")
	distant.MustPut("/after", "1")
	for _, m := range all {
		if _, err := m.Get("/after", "quorum=true"); err != nil {
			t.Error(err)
		}
	}
}
