package rollcall

import (
	"context"
	"net/http"
	"testing"

	"pando/internal/cluster/start/bootstrap"
	"pando/internal/cluster/start/enroll"
	"pando/internal/host/fsys"
	"pando/internal/member"
	"pando/internal/member/membership"
	"pando/internal/member/peerconn"
	"pando/internal/network/peer"
	"pando/internal/wait"
	"pando/test/harness/inprocess"
)

// monitorOf returns a Monitor for a member that has restarted, and has it answer at its peer URL.
func monitorOf(t *testing.T, m *inprocess.Member, hosts inprocess.Hosts) *Monitor {
	start, err := bootstrap.Prepare(t.Context(), "", enroll.Setup{Config: m.Config, Disk: fsys.OS, Logger: m.Log})
	inprocess.Must(t, err)
	core := struct {
		*member.Member
		*membership.Changes
	}{m.Member, membership.NewChanges(m.Member, m.Peers, nil)}
	monitor := New(start, core, peerconn.New(m.Member, start.Mark), hosts.Client(), m.Log)
	hosts[m.Config.Name+".invalid:2380"] = monitor
	return monitor
}

func TestGreetingIsCalledBack(t *testing.T) {
	leader, hosts := inprocess.Serving(t), inprocess.Hosts{}
	follower := leader.Join(2)
	monitors := []*Monitor{monitorOf(t, leader, hosts), monitorOf(t, follower, hosts)}
	greet := func(g peer.Greeting) peer.Reply {
		reply, _ := hosts.Client().Greet(t.Context(), inprocess.URLs(1)[0], g)
		return reply
	}
	if r := greet(peer.Greeting{}); !r.Starting {
		t.Errorf("before Run: %+v", r)
	}
	for _, m := range monitors {
		leader.Go(func(ctx context.Context) {
			if err := m.Run(ctx); err != nil {
				t.Error(err)
			}
		})
		leader.Await("the first roll call", func() bool { return wait.Closed(m.Checked()) })
	}
	self, _ := monitors[1].identity()
	twin := peer.Greeting{Identity: self, CallBack: true}
	twin.Process = "another"
	if r := greet(twin); r.Leader != 1 || len(r.Members) != 2 || len(r.Found) != 1 || !twin.IsTwin(r.Found[0].Identity) {
		t.Errorf("a twin is not told of the original: %+v", r)
	}
	twin.Cluster++
	if r := greet(twin); r.Member != 1 || r.CalledBack {
		t.Errorf("the reply to another cluster: %+v", r)
	}
}

// doorman counts the members that are let in.
type doorman struct {
	Links
	admitted int
}

func (d *doorman) Introduce(uint64, []string) { d.admitted++ }

// A sole voter has no leader just before its election, so it greets an abandoned peer that calls then.
func TestSoleVoterAdmitsNobodyUnlessItIsBlank(t *testing.T) {
	hosts := inprocess.Hosts{}
	m := monitorOf(t, inprocess.Serving(t), hosts)
	door := &doorman{Links: m.links}
	m.links = door
	m.process.Store(&process{})
	caller := peer.Member{ID: 2, PeerURLs: []string{"http://caller.invalid:2380"}}
	reply := peer.Reply{Members: []peer.Member{{ID: 1}, caller}}
	reply.Cluster, reply.Member = m.member.Status().ClusterID, caller.ID
	hosts["caller.invalid:2380"] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { peer.Respond(w, reply) })
	for want, blank := range []bool{false, true} {
		m.start.Mark.SetBlank(blank)
		inprocess.Must(t, m.admit(t.Context(), caller))
		if door.admitted != want {
			t.Errorf("blank: %t; %d callers were admitted, want %d", blank, door.admitted, want)
		}
	}
}

// lagging is a member whose own list never shows its changes.
type lagging struct {
	Member
	changeErr, readErr error
	changes            int
}

func (l *lagging) ReadIndex(context.Context) error { return l.readErr }

func (l *lagging) UpdateMember(context.Context, uint64, []string) error {
	l.changes++
	return l.changeErr
}

func TestCommittedMoveIsNotRepeated(t *testing.T) {
	m := monitorOf(t, inprocess.Serving(t), inprocess.Hosts{})
	late := &lagging{Member: m.member, changeErr: context.DeadlineExceeded, readErr: context.DeadlineExceeded}
	m.member = late
	moveTwice := func(when string, to []string, want int) {
		late.changes = 0
		for range 2 {
			m.move(t.Context(), answers{Self: peer.Identity{Member: 1, URLs: to}}, nil)
		}
		if late.changes != want {
			t.Errorf("%s: %d changes, want %d", when, late.changes, want)
		}
	}
	moveTwice("while changes fail", inprocess.URLs(2), 2)
	late.changeErr = nil
	moveTwice("while the member catches up", inprocess.URLs(2), 1)
	moveTwice("at a third address", inprocess.URLs(3), 1)
	late.readErr = nil
	moveTwice("when the current list has other URLs", inprocess.URLs(3), 1)
}
