// Package housekeeping writes what a member has to write without a client.
//
//	housekeeping.go  the loop, and the expiry of keys
//	record.go        the member's own record
//	shares.go        what shared directories leave to do
//	logins.go        how old a login can be when it is applied
package housekeeping

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"pando/internal/logging"
	"pando/internal/member"
	"pando/internal/member/clock"
	"pando/internal/member/v3gate"
	"pando/internal/wait"
	"pando/store"
	"pando/store/compat"
)

// Duty is what a feature has to write once the member has published its record.
type Duty interface {
	// Tend is called in each round, and tries what is due. The start is complete when all say done.
	Tend(ctx context.Context) (done bool)
}

// Loop is the housekeeping of one member.
type Loop struct {
	Member   *member.Member
	Clock    *clock.Clock
	Record   *Record
	Versions *v3gate.Gate // keeps the cluster's version
	Duties   []Duty

	synced     time.Time // when the clock was last proposed
	mixedSince time.Time // since when the engine keeps to etcd's rules
	mixedSaid  bool
	lapses     logging.Limiter
}

const (
	// expiryInterval is the usual time between two rounds while keys are due, and so how late a
	// key expires. etcd 2.3 looks each 500 ms; locks and leases profit from less.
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
			more := l.expire(ctx, now)
			l.reportMixed(now)
			next.Reset(l.rest(starting, more))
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

// expire proposes the agreed time if this member leads and a key is due. Every member then removes the
// same keys at the same index (docs/dev/spec/data-directory.md, section 3). If many are due, it
// proposes one step, and reports that more have to follow.
//
// For a while after an election nothing expires: owners that are alive could not refresh their keys
// meanwhile. etcd members are told even if nothing is due, because they call themselves healthy only
// while something is applied.
func (l *Loop) expire(ctx context.Context, now time.Time) (more bool) {
	m, st := l.Member, l.Member.Status()
	if m.LeadsIn() == 0 {
		return false
	}
	agreed, settled := l.Clock.Leading(st.Term)
	until := agreed.UnixNano()
	due, ok := m.Store.NextExpiration()
	c := store.Command{Method: store.MethodSync} // nothing is due at its time, 0
	if ok && settled && due <= until && now.Sub(st.LeaderSince) >= m.Config.TTLGrace {
		c.Time = m.Store.ExpiryStep(until)
		if c.Time < until {
			c.Expiration, more = until, true
		}
	} else if !m.EtcdRules() || now.Sub(l.synced) < etcdPulse {
		return false
	}
	l.synced = now
	_, err := m.Do(ctx, c)
	if err != nil && ctx.Err() == nil && m.KeptLeader(st) {
		m.Log.Warn("cannot expire keys, will retry", zap.Error(err))
	}
	l.reportLapses(m.Store.Lapsed(c.Time))
	return more && err == nil
}

// reportLapses logs keys that have expired because their owners stopped refreshing them.
func (l *Loop) reportLapses(keys []string) {
	for _, key := range keys {
		if note, ok := l.lapses.AllowKey(key); ok {
			l.Member.Log.Info("a key that was being refreshed has expired", zap.String("key", logging.Shorten(key)),
				note, logging.MarkKeep, logging.MarkClients)
		}
	}
}

// reportMixed says which members keep the cluster to the rules of etcd 2.3, once each time.
func (l *Loop) reportMixed(now time.Time) {
	runsEtcd := func(m store.Member) bool { return m.Started() && !compat.IsPando(m) }
	switch m := l.Member; {
	case !m.EtcdRules(), !slices.ContainsFunc(m.View().Members(), runsEtcd):
		l.mixedSince, l.mixedSaid = time.Time{}, false
	case l.mixedSince.IsZero():
		l.mixedSince = now
	case !l.mixedSaid && now.Sub(l.mixedSince) > mixedPatience:
		l.mixedSaid = true
		m.Log.Warn("these members do not run Pando: elections are slower, and adding members is not safe, as in etcd 2.3. "+
			"Replace them with Pando, or remove them", zap.Strings("members", m.NotPando()))
	}
}

// rest is the time until the next round. The next step of an expiry follows at once, unless streams
// need the time to catch up.
func (l *Loop) rest(starting, expiring bool) time.Duration {
	m := l.Member
	switch due, ok := m.Store.NextExpiration(); {
	case expiring && !m.Store.Hub().Congested():
		return 0
	case starting || l.Versions.VersionDue() || m.EtcdRules():
		return expiryInterval
	case m.Leader() != m.MemberID():
		return wait.UntilBeat(followerInterval)
	case ok:
		return min(max(time.Unix(0, due).Sub(l.Clock.Now()), expiryInterval), idleInterval)
	}
	return wait.UntilBeat(idleInterval)
}
