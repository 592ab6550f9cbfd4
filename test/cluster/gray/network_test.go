//go:build long

package gray

import (
	"fmt"
	"sync"
	"time"

	"pando/internal/wait"
	"pando/test/harness/cluster"
)

const toPeerPort = "tcp dport 2380"

var networkScenarios = []scenario{
	{"leader-not-dialled", "The leader receives no incoming peer connections, but can open its own", oneWay(true, toPeerPort, "")},
	{"leader-cannot-dial", "The leader cannot open peer connections, but receives incoming ones", oneWay(true, "", toPeerPort)},
	{"follower-not-dialled", "A follower receives no incoming peer connections, but can open its own", oneWay(false, toPeerPort, "")},
	{"follower-cannot-dial", "A follower cannot open peer connections, but receives incoming ones", oneWay(false, "", toPeerPort)},
	{"deaf-leader", "The leader sends packets, but receives none", deafLeader},
	{"resets", "Every second, a different member has its peer connections reset", resets},
	{"narrow", "A follower's link is limited to 4 Mbit/s, and a client sends that follower a PUT of 900 KB", narrowLink},
	{"distant", "All peer connections are reset, in a cluster with a network delay of 520 ms and an election timeout of 5 s", distantMembers},
	{"black-hole", "A follower loses all packets that are larger than 1,300 bytes", blackHole},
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
		r.inRow("20 sequential writes of 20 KB succeed at another member", 20, put(followers[1], 20_000))
		r.inRow("20 more writes succeed at the affected member, counted from the end of the first 20", 20, put(m, 20_000))
	}
}

func deafLeader(r *rig) {
	leader, followers := r.start(3)
	heal := leader.Host.Drop("ip protocol tcp", "")
	r.reach("a write succeeds at another member", put(followers[0], 1))
	heal()
	r.reach("a write succeeds at the affected member, counted from the end of the fault", put(leader, 1))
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
				r.record("a lease of 8 s, granted just before the first reset, has expired", began)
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
		r.reach("the follower has responded to the large PUT, and then completed a small PUT", answered, put(m, 1))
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
	r.reach("a write succeeds", put(followers[0], 1))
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
