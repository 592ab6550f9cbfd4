package member

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"pando/internal/member/outcome"
	"pando/internal/wait"
	"pando/store"
)

// A member that cannot serve a request, and knows that another member leads, refuses at once and
// proposes nothing. The client can then retry anywhere. Without a leader no other member may be better,
// so the request waits.

// follows reports whether another member leads.
func (m *Member) follows() bool {
	st := m.Status()
	return st.Leader != 0 && st.Leader != st.MemberID
}

// OutOfRoom reports whether the member refuses some or all writes because of its own disk.
func (m *Member) OutOfRoom() bool { return m.Status().DiskFull || m.Database().Space().DiskShort() }

// CutOff reports whether writes wait at this member, because it has no leader that hears a quorum.
func (m *Member) CutOff() bool {
	st := m.Status()
	return st.Leader == 0 || st.OutOfTouch
}

// Healthy reports whether writes can be expected to succeed now.
func (m *Member) Healthy() bool { return m.WhyUnhealthy() == "" }

// WhyUnhealthy says why this member cannot serve, or returns "". The probes, the web page and
// `pando status` all go by this function. Anybody may read the reason.
func (m *Member) WhyUnhealthy() string {
	switch st := m.Status(); {
	case m.Verdict.Refusal() != nil:
		return "it is quarantined"
	case st.DiskFull:
		return "its log cannot grow"
	case st.Leader == 0:
		return "it knows no leader"
	case st.OutOfTouch:
		return "it leads, but hears no quorum"
	case !wait.Closed(m.open):
		return "it is catching up"
	case st.Stalled:
		return "its writes are stuck"
	}
	return ""
}

// silentLeaderTimeouts is for how many election timeouts a starting member still counts on a leader that
// has fallen silent. On a slow link, the heartbeats wait behind the entries.
const silentLeaderTimeouts = 30

// CatchingUp reports whether the member follows a leader, but does not serve keys yet.
func (m *Member) CatchingUp() bool {
	if wait.Closed(m.open) || m.Leader() == m.MemberID() {
		return false
	}
	_, last := m.observer.leaderTimes()
	return time.Since(last) < silentLeaderTimeouts*m.Config.Election
}

// SendsElsewhere reports whether a client that this member refuses should try another member.
// A leader that is out of room says so while it hands over. If no voter has more room, the leader keeps
// its clients, so that they do not go from member to member for ever.
func (m *Member) SendsElsewhere() bool {
	switch {
	case m.CatchingUp():
		return true
	case m.follows():
		return !wait.Closed(m.open) || m.Verdict.Refusal() != nil || m.OutOfRoom()
	}
	return m.OutOfRoom() && len(m.Voters()) > 1 && !m.keepsClients.Load()
}

// SetKeepsClients says that this member is out of room, and has found no successor to hand over to.
func (m *Member) SetKeepsClients(stays bool) { m.keepsClients.Store(stays) }

// FarBehind reports whether the member has been catching up for so long that requests no longer wait.
// The time counts from the first leader, so neither a short restart nor a late election fails a request.
func (m *Member) FarBehind() bool {
	if !m.CatchingUp() {
		return false
	}
	first, _ := m.observer.leaderTimes()
	return time.Since(first) >= m.RequestTimeout()
}

// AwaitOpen waits for Opened, but no longer than a request may take, and not while the member is FarBehind.
func (m *Member) AwaitOpen(ctx context.Context) error {
	if wait.Closed(m.open) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, m.RequestTimeout())
	defer cancel()
	began := time.Now()
	for !m.FarBehind() {
		select {
		case <-m.open:
			return nil
		case <-m.life.Done():
			return outcome.ErrStopped
		case <-time.After(m.Config.Heartbeat):
		case <-ctx.Done():
			if m.CatchingUp() && errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return outcome.ErrCatchingUp
			}
			return m.explain(ctx.Err(), began)
		}
	}
	return outcome.ErrCatchingUp
}

// WaitReady is AwaitOpen, but a quarantined member refuses.
func (m *Member) WaitReady(ctx context.Context) error {
	if err := m.AwaitOpen(ctx); err != nil {
		return err
	}
	if err := m.Verdict.Refusal(); err != nil {
		return outcome.New(outcome.Unavailable, err.Error())
	}
	return nil
}

// listPatience is how long the member list waits for a first election, or for this member's first record.
func (m *Member) listPatience() time.Duration { return min(3*m.Config.Election, 4*time.Second) }

// lonePatience is how long the member list waits for the other founders to connect. Scripts read the
// list of a founder without a quorum, and many clients give up after 2 s.
const lonePatience = 1500 * time.Millisecond

// ReachesQuorum reports whether this member and the voters that are connected to it are a majority.
func (m *Member) ReachesQuorum() bool {
	voters, reached := m.Voters(), 0
	for _, id := range voters {
		if id == m.MemberID() || m.Connected(id) {
			reached++
		}
	}
	return reached > len(voters)/2
}

func (m *Member) published() bool { return len(m.Record().ClientURLs) > 0 }

// SettleMemberList ends the waits in AwaitMemberList once this member has published its client URLs.
// Other new members publish at about the same time, and get three heartbeats if they are connected.
func (m *Member) SettleMemberList(ctx context.Context) {
	defer close(m.listSettled)
	if !wait.For(ctx, m.Replayed()) || m.published() {
		return
	}
	wait.For(ctx, m.Ready())
	poll(ctx, m.listPatience(), m.published)
	expected := func(other store.Member) bool { return len(other.ClientURLs) == 0 && m.Connected(other.ID) }
	poll(ctx, 3*m.Config.Heartbeat, func() bool { return !slices.ContainsFunc(m.View().Members(), expected) })
}

// poll waits for a condition, but no longer than limit.
func poll(ctx context.Context, limit time.Duration, holds func() bool) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for !holds() && ctx.Err() == nil {
		wait.Sleep(ctx, 5*time.Millisecond)
	}
}

// AwaitMemberList waits until the member list can lead clients to the cluster, because many clients read
// it only once. The list of a member that has not caught up may be empty, or lack client URLs. A new
// cluster that stays without a leader has no better list.
func (m *Member) AwaitMemberList(ctx context.Context, patience time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, m.RequestTimeout())
	defer cancel()
	patient, cancel := context.WithTimeout(ctx, cmp.Or(patience, m.RequestTimeout()))
	defer cancel()
	if !m.published() {
		m.awaitSettledList(patient, min(lonePatience, m.listPatience()))
		if m.ReachesQuorum() {
			m.awaitSettledList(patient, m.listPatience())
		}
	}
	incomplete := len(m.View().Members()) == 0 || (!m.published() && m.CatchingUp())
	if incomplete && m.AwaitOpen(ctx) != nil {
		return outcome.ErrCatchingUp
	}
	if wait.Closed(m.Ready()) {
		wait.For(patient, m.listSettled)
	}
	if !m.published() && m.life.Err() != nil {
		return outcome.ErrStopped
	}
	return nil
}

// awaitSettledList waits for SettleMemberList, but only until this member has run for the given time.
func (m *Member) awaitSettledList(ctx context.Context, uptime time.Duration) {
	ctx, cancel := context.WithDeadline(ctx, m.started.Add(uptime))
	defer cancel()
	wait.For(ctx, m.listSettled)
}
