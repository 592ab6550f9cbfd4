package raft

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// startWithQuarantined returns the leader of a cluster, a sound follower and a quarantined one.
func startWithQuarantined(t *testing.T) (c *cluster, lead, sound, quarantined uint64) {
	var id atomic.Uint64
	c = startTuned(t, func(self uint64, cfg *Config) {
		cfg.Roster = quarantining{self: self, quarantined: &id}
	})
	lead = c.leader()
	sound, quarantined = lead%3+1, (lead+1)%3+1
	id.Store(quarantined)
	return c, lead, sound, quarantined
}

// refuseCampaigns fails the test if a member asks for a vote.
func (c *cluster) refuseCampaigns(id uint64) {
	c.net.drop(func(m *raftpb.Message) bool {
		if m.GetFrom() == id && (m.GetType() == raftpb.MsgVote || m.GetType() == raftpb.MsgPreVote) {
			c.t.Errorf("member %d campaigns", id)
		}
		return false
	})
}

// TestQuarantinedMemberCampaignsLast: the leader dies after writes that only the quarantined member has.
func TestQuarantinedMemberCampaignsLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, lead, sound, quarantined := startWithQuarantined(t)
		c.rigs[lead].mustPropose("for all")
		c.equal(1)
		c.cutOff(sound)
		c.rigs[lead].write("missed", 20)
		c.cutOff(lead)
		c.rigs[quarantined].node.ConnectionLost(lead)
		<-time.After(time.Minute)
		c.rigs[quarantined].close()
		c.start(quarantined)
		<-time.After(time.Minute)

		c.net.set(sound, c.rigs[sound].node, false)
		<-time.After(time.Minute)
		if next := c.leaderOtherThan(lead); next != sound {
			t.Fatalf("member %d leads", next)
		}
		c.rigs[sound].mustPropose("with the quarantined member's acknowledgement")
		c.net.set(lead, c.rigs[lead].node, false)
		c.equal(22)
	})
}

func TestQuarantinedMemberTakesNoLeadership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, lead, sound, quarantined := startWithQuarantined(t)
		c.refuseCampaigns(quarantined)
		old := c.rigs[lead].node
		old.loop.handle(func() { old.loop.rn.TransferLeader(quarantined) }) // as a leader that does not know
		<-time.After(time.Minute)

		c.net.drop(func(m *raftpb.Message) bool {
			if m.GetType() == raftpb.MsgTimeoutNow && m.GetTo() == quarantined {
				t.Error("the quarantined member is offered the leadership")
			}
			return false
		})
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		must(t, old.HandOverTo(ctx, quarantined))
		must(t, old.HandOver(ctx))
		if next := c.leader(); next != sound {
			t.Errorf("member %d leads", next)
		}
	})
}

// quarantining is the Roster of a cluster in which one member is quarantined.
type quarantining struct {
	noRoster
	self        uint64
	quarantined *atomic.Uint64
}

func (q quarantining) Barred(member uint64) bool { return member == q.quarantined.Load() }
func (q quarantining) Quarantined() bool         { return q.Barred(q.self) }
