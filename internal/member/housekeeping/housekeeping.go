// Package housekeeping writes what a member has to write without a client.
//
//	housekeeping.go  the loop, and the clock that keys expire by
//	record.go        the member's own record
//	shares.go        what shared directories leave to do
package housekeeping

import (
	"context"
	"time"

	"go.uber.org/zap"

	"pando/internal/host"
	"pando/internal/member"
	"pando/store"
)

// Versions keeps the cluster's version.
type Versions interface {
	VersionDue() bool
	SettleVersion()
}

// Duty is what a feature has to write once the member has published its record.
type Duty interface {
	// Tend is called in each round, and tries what is due. The start is complete when all say done.
	Tend(ctx context.Context) (done bool)
}

// Loop is the housekeeping of one member.
type Loop struct {
	Member   *member.Member
	Record   *Record
	Versions Versions
	Duties   []Duty

	synced     time.Time // when the clock was last proposed
	mixedSince time.Time // since when the engine keeps to etcd's rules
	mixedSaid  bool
}

const (
	// expiryInterval is the shortest time between two rounds, and so how late a key expires at
	// most. etcd 2.3 looks each 500 ms; locks and leases profit from less.
	expiryInterval = 100 * time.Millisecond
	// idleInterval is the longest. No TTL is shorter than a second, so a round in between finds every
	// key before its time, whatever is written meanwhile; and the machine's clock may be set.
	idleInterval = 500 * time.Millisecond
	// followerInterval is for a member that does not lead, and so lets nothing expire.
	followerInterval = 2 * time.Second
	// etcdPulse is how often a leader lets etcd members apply something, as etcd's leader does.
	etcdPulse = 500 * time.Millisecond
	// mixedPatience is how long a cluster may keep to etcd's rules before the log says so.
	mixedPatience = time.Minute
)

// Run makes rounds until ctx ends. It calls settled once, when the member is known to its cluster
// and has nothing more to write for its start.
func (l *Loop) Run(ctx context.Context, settled func()) {
	starting := !l.tend(ctx)
	if !starting {
		settled()
	}
	_, elected := l.Member.WatchLeader()
	for next := time.NewTimer(expiryInterval); ; {
		select {
		case <-next.C:
			now := time.Now()
			if l.Record.due() && l.Member.Healthy() {
				l.Record.Publish(ctx)
			}
			l.Versions.SettleVersion()
			if l.tend(ctx) && starting {
				starting = false
				settled()
			}
			l.expire(ctx, now)
			l.reportMixed(now)
			next.Reset(l.rest(starting))
		case <-elected:
			_, elected = l.Member.WatchLeader()
			next.Reset(expiryInterval) // perhaps it is this member
		case <-l.Member.Done():
			return
		case <-ctx.Done():
			return
		}
	}
}

// tend reports whether nothing is left to write.
func (l *Loop) tend(ctx context.Context) bool {
	if !l.Record.published {
		return false
	}
	done := true
	for _, duty := range l.Duties {
		done = duty.Tend(ctx) && done
	}
	return done && !l.Versions.VersionDue()
}

// expire proposes the clock if this member leads and a key is due. Every member then removes the
// same keys at the same index (docs/spec/data-directory.md, section 3).
//
// For a while after an election nothing expires: owners that are alive could not refresh their keys
// meanwhile. etcd members are told even if nothing is due, because they call themselves healthy only
// while something is applied.
func (l *Loop) expire(ctx context.Context, now time.Time) {
	m, st := l.Member, l.Member.Status()
	if st.Leader != st.MemberID || st.OutOfTouch {
		return
	}
	clock := host.Now().UnixNano()
	due, ok := m.Store.NextExpiration()
	if !ok || due > clock || now.Sub(st.LeaderSince) < m.Config.TTLGrace {
		if !m.EtcdRules() || now.Sub(l.synced) < etcdPulse {
			return
		}
		clock = 0 // at which nothing is due
	}
	l.synced = now
	if _, err := m.Do(ctx, store.Command{Method: store.MethodSync, Time: clock}); err != nil && ctx.Err() == nil {
		m.Log.Warn("cannot expire keys, will retry", zap.Error(err))
	}
}

// reportMixed says which members keep the cluster to the rules of etcd 2.3, once each time.
func (l *Loop) reportMixed(now time.Time) {
	switch m := l.Member; {
	case !m.EtcdRules():
		l.mixedSince, l.mixedSaid = time.Time{}, false
	case l.mixedSince.IsZero():
		l.mixedSince = now
	case !l.mixedSaid && now.Sub(l.mixedSince) > mixedPatience:
		l.mixedSaid = true
		m.Log.Warn("these members do not run Pando: elections are slower, and adding members is not safe, as in etcd 2.3. "+
			"Replace them with Pando, or remove them", zap.Strings("members", m.NotPando()))
	}
}

// rest is the time until the next round.
func (l *Loop) rest(starting bool) time.Duration {
	m := l.Member
	switch due, ok := m.Store.NextExpiration(); {
	case starting || l.Versions.VersionDue() || m.EtcdRules():
		return expiryInterval
	case m.Leader() != m.MemberID():
		return followerInterval
	case ok:
		return min(max(time.Unix(0, due).Sub(host.Now()), expiryInterval), idleInterval)
	}
	return idleInterval
}
