//go:build long

package gray

import (
	"fmt"
	"sync"
	"time"

	"pando/internal/host/wait"
	"pando/test/harness/cluster"
)

const toPeerPort = "tcp dport 2380"

var networkScenarios = []scenario{
	{"leader-not-dialled", "Nobody can connect to the leader", oneWay(true, toPeerPort, "")},
	{"leader-cannot-dial", "The leader can connect to nobody", oneWay(true, "", toPeerPort)},
	{"follower-not-dialled", "Nobody can connect to a follower", oneWay(false, toPeerPort, "")},
	{"follower-cannot-dial", "A follower can connect to nobody", oneWay(false, "", toPeerPort)},
	{"deaf-leader", "The leader sends packets, but receives none", deafLeader},
	{"resets", "Each second, one member's connections are reset", resets},
	{"narrow", "A follower with 4 Mbit/s gets a PUT of 900 KB", narrowLink},
	{"distant", "Packets take 520 ms, with an election timeout of 5 s; all connections are reset", distantMembers},
	{"black-hole", "A follower loses packets above 1,300 bytes", blackHole},
}

// oneWay drops the connections that go to a member, or those that come from it.
func oneWay(ofLeader bool, incoming, outgoing string) func(*rig) {
	return func(r *rig) {
		m, followers := r.start(3)
		if !ofLeader {
			m = followers[0]
		}
		m.Host.Drop(incoming, outgoing)
		// A connection that loses only its acknowledgements still delivers the first bytes.
		r.inRow("20 writes of 20 KB in a row at another member", 20, put(followers[1], 20_000))
		r.inRow("then as many at the member itself", 20, put(m, 20_000))
	}
}

func deafLeader(r *rig) {
	leader, followers := r.start(3)
	heal := leader.Host.Drop("ip protocol tcp", "")
	r.reach("another member writes", put(followers[0], 1))
	heal()
	r.reach("the member writes after the fault", put(leader, 1))
}

// resets must cause no election, because each one starts all leases anew.
func resets(r *rig) {
	r.start(3)
	all := r.Members()
	r.Undisturbed(func(leader *cluster.Member) error {
		before := r.term(leader)
		r.must(grant(leader, 8))
		began := time.Now()
		for step := range int(patience / pace) {
			const perSecond = int(time.Second / pace)
			if step%perSecond == 0 {
				all[step/perSecond%len(all)].Host.ResetConnections(peerPort)
			}
			if now := r.term(leader); now != before {
				return fmt.Errorf("the term has changed from %s to %s", before, now)
			}
			if lacks(leader, "/v3/lease/leases", theLease)() == nil {
				r.record("a lease of 8 s has ended", began)
				return nil
			}
			wait.Sleep(r.t.Context(), pace)
		}
		return fmt.Errorf("%s still has the lease", leader.Name)
	})
}

// narrowLink must not be clogged with copies of the large write.
func narrowLink(r *rig) {
	const large = 900_000
	r.start(3)
	r.Undisturbed(func(leader *cluster.Member) error {
		m := r.Without(leader)[0]
		heal := m.Host.Narrow("4mbit")
		defer heal()
		before := m.Host.Sent()
		once := sync.OnceValue(put(m, large))
		answered := func() error {
			_ = once() // it may time out
			return nil
		}
		r.reach("it has answered that, and taken a small write", answered, put(m, 1))
		if sent := m.Host.Sent() - before; sent > 3*large {
			return fmt.Errorf("%s has sent %d bytes", m.Name, sent)
		}
		return nil
	})
}

func distantMembers(r *rig) {
	_, followers := r.start(3, "--heartbeat-interval=500", "--election-timeout=5000")
	for _, m := range r.Members() {
		m.Host.Delay(260 * time.Millisecond) // a packet passes two links
	}
	for _, m := range r.Members() {
		m.Host.ResetConnections(peerPort)
	}
	r.reach("a write", put(followers[0], 1))
}

func blackHole(r *rig) {
	const large = "meta length > 1300"
	_, followers := r.start(3)
	m := followers[0]
	heal := m.Host.Drop(large, large)
	stop := r.load(put(m, 4000))
	r.sickens(m)
	stop()
	r.clients.Wait()
	heal()
	r.recovers(m)
}
