package rollcall

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"

	"pando/config"
	"pando/internal/cluster/integrity/repair"
	"pando/internal/cluster/peer"
	"pando/internal/cluster/start/bootstrap"
	"pando/internal/host/wait"
)

const (
	// establishedEntries is the length of a log with which a restarted server counts as long in use,
	// whatever its clock says.
	establishedEntries = 1000
	// callerMemory is how long a call of the earlier cluster is reported. Its members call every second.
	callerMemory = 15 * time.Second
)

// Lookout detects that a single server was a member of an earlier cluster. That
// happens when the first member of a grown cluster loses its disk, because its flags name only itself.
// Such a server has no peers to ask, and learns of that cluster only from the calls that it refuses.
type Lookout struct {
	Start  *bootstrap.Start
	Member Member
	Calls  <-chan peer.Stranger
	Client peer.Client
	Log    *zap.Logger

	last atomic.Pointer[claim]
}

// claim is a call from a member of the earlier cluster.
type claim struct {
	from string
	at   time.Time
}

// Run returns a *repair.Refounded if the server has to give way, and nil when ctx ends. A server that has
// long been in use only warns, because the caller may be a leftover of a cluster that was abandoned.
func (l *Lookout) Run(ctx context.Context) error {
	seldom := rate.Sometimes{Interval: repeatAfter}
	for running := wait.For(ctx, l.Member.Replayed()); running; running = wait.Sleep(ctx, unknownPause) {
		var caller peer.Stranger
		select {
		case caller = <-l.Calls:
		case <-ctx.Done():
			return nil
		}
		earlier := l.servesAlone() && l.isFromEarlierCluster(ctx, caller)
		if !earlier || !l.servesAlone() { // the caller may have been added while it was asked
			continue
		}
		if l.givesWay() {
			return &repair.Refounded{Caller: caller.Member}
		}
		l.last.Store(&claim{strings.Join(caller.PeerURLs, ","), time.Now()})
		seldom.Do(func() {
			l.Log.Warn("a member of an earlier cluster at " + l.EarlierCluster() + " takes this server for its peer. " +
				"This server keeps serving its own keys (docs/reference/troubleshooting.md#two-clusters)")
		})
	}
	return nil
}

// EarlierCluster returns the peer URLs of a member of the earlier cluster that still calls, or "". Any
// goroutine may call it.
func (l *Lookout) EarlierCluster() string {
	last := l.last.Load()
	if last == nil || time.Since(last.at) > callerMemory {
		return ""
	}
	return last.from
}

// servesAlone is false for a blank member, whose log may name its peers once it has caught up.
func (l *Lookout) servesAlone() bool { return l.Member.Alone() && !l.Start.Mark.Blank() }

func (l *Lookout) givesWay() bool {
	return l.Start.Mark.OnProbation() && l.Start.LastEntry < establishedEntries && l.Start.MayHaveLostData()
}

// isFromEarlierCluster reports whether the caller's cluster has had this server as a member. Another mark
// under the same cluster ID shows that. But a cluster with etcd has no mark, and a restored cluster
// has another ID, so any other caller is asked for its members.
func (l *Lookout) isFromEarlierCluster(ctx context.Context, caller peer.Stranger) bool {
	if caller.OtherFounding {
		return len(caller.PeerURLs) > 0
	}
	// A list with a member that this server has removed is from its own past, as after --force-new-cluster.
	removed := func(m peer.Member) bool { return l.Member.View().Removed(m.ID) }
	replies := l.Client.GreetAll(ctx, greetTimeout, caller.PeerURLs, peer.Greeting{})
	return slices.ContainsFunc(replies, func(r peer.Reply) bool {
		return len(r.Members) > 1 && !slices.ContainsFunc(r.Members, removed) && hasRunIn(r, l.Start.Config)
	})
}

// hasRunIn reports whether a reply lists a member that has run under this member's name and peer URLs.
func hasRunIn(r peer.Reply, cfg *config.Config) bool {
	return slices.ContainsFunc(r.Members, func(m peer.Member) bool {
		return m.Name == cfg.Name && m.IsAt(cfg.AdvertisePeer) && len(m.ClientURLs) > 0
	})
}
