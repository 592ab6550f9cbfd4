package rollcall

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"

	"pando/internal/cluster/integrity/repair"
	"pando/internal/cluster/start/bootstrap"
	"pando/internal/logging"
	"pando/internal/network/netaddr"
	"pando/internal/network/peer"
	"pando/internal/wait"
)

const (
	// establishedEntries is the length of a log with which a restarted server counts as long in use,
	// whatever its clock says.
	establishedEntries = 1000
	// callerMemory is how long a call of the earlier cluster is reported. Its members call every second.
	callerMemory = 15 * time.Second
	// listenTime is how long a lone founder waits for a call before it first serves. A running peer
	// dials ten times a second. With the rest of the start, a request waits for less than a second.
	listenTime = 800 * time.Millisecond
	// maxInquiries is how many callers are checked within one unknownPause.
	maxInquiries = 4
)

// EarlierClusterWatch detects that a single server was a member of an earlier cluster. That
// happens when the first member of a grown cluster loses its disk, because its flags name only itself.
// Such a server has no peers to ask, and learns of that cluster only from the calls that it refuses.
//
// The caller may also be a leftover of a cluster that was abandoned. So what follows from a call
// depends on how far the server has come:
//
//   - While the server listens before it first serves, it gives way to any earlier cluster. A server
//     with --repair and backups of its own listens until it is called.
//   - Once it has served, it gives way only to a cluster with its own ID.
//   - Once it is established, it only warns.
//
// The same calls show a sole voter that it runs on an old copy of its data: see oldcopy.go.
type EarlierClusterWatch struct {
	start  *bootstrap.Start
	member Member
	calls  <-chan peer.Stranger
	client peer.Client
	log    *zap.Logger

	markAtStart string    // "" for a directory from etcd, to which this process gives a new mark
	refusal     error     // of bootstrap.Start.MayServeAlone
	replayed    time.Time // screen sets it before the first inquiry

	listened chan struct{} // unbuffered and never closed: Listen sends, and Run receives
	last     atomic.Pointer[claim]
	seldom   rate.Sometimes
}

// claim is a call from a member of the earlier cluster.
type claim struct {
	from     peer.Member
	sameID   bool // that cluster has the ID of this server's cluster
	sameMark bool // it has the mark too, so this server has not begun on an empty directory
	outdates bool // this server is an old copy of a member of that cluster
	at       time.Time
}

// NewEarlierClusterWatch returns the EarlierClusterWatch of a member whose log is open. calls are those that the member refuses.
func NewEarlierClusterWatch(start *bootstrap.Start, member Member, calls <-chan peer.Stranger, client peer.Client, log *zap.Logger) *EarlierClusterWatch {
	return &EarlierClusterWatch{
		start: start, member: member, calls: calls, client: client, log: log, markAtStart: start.Mark.String(),
		refusal: start.MayServeAlone(), listened: make(chan struct{}), seldom: rate.Sometimes{Interval: repeatAfter},
	}
}

// Listen gives an earlier cluster the time to call, up to limit. It comes before any member
// serves keys. If the server has to give way, or AwaitsPeers, Listen returns only when ctx ends.
// Otherwise Listen returns why the server has to exit, or records on disk that it need not listen again.
func (e *EarlierClusterWatch) Listen(ctx context.Context, limit time.Duration) error {
	switch {
	case !e.listensFirst():
	case !e.member.Alone(): // the earlier cluster's leader has come before the first election
	case e.AwaitsPeers():
		finding, advice := logging.SplitAdvice(e.refusal.Error())
		for waiting := true; waiting; waiting = wait.Sleep(ctx, repeatAfter) {
			e.log.Warn(finding, advice)
		}
	case e.refusal != nil:
		return e.refusal
	default:
		wait.Sleep(ctx, min(listenTime, limit))
	}
	if ctx.Err() != nil { // Run may still be receiving, but this server will not serve
		return nil
	}
	if wait.Send(ctx, e.listened, struct{}{}) {
		e.start.Mark.Serving()
	}
	return nil
}

// AwaitsPeers reports whether the server has had data, and so serves no keys as a cluster of one. Any
// goroutine may call it.
func (e *EarlierClusterWatch) AwaitsPeers() bool {
	return errors.Is(e.refusal, bootstrap.ErrAwaitPeers) && e.member.Alone()
}

// listensFirst is usually false for a server on localhost, so that a start without flags is not delayed.
func (e *EarlierClusterWatch) listensFirst() bool {
	if e.refusal != nil {
		return true
	}
	mayHavePeers := slices.ContainsFunc(netaddr.Hosts(e.start.Config.AdvertisePeer), func(host string) bool {
		return !strings.EqualFold(host, "localhost") && host != "127.0.0.1" && host != "::1"
	})
	return mayHavePeers && e.start.Mark.FoundedAlone() && !e.established()
}

// Run returns why the server has to give way, or nil when ctx ends.
func (e *EarlierClusterWatch) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	claims := make(chan claim) // never closed
	var screening sync.WaitGroup
	defer screening.Wait()
	defer cancel()
	screening.Go(func() { e.screen(ctx, claims) })

	listening := e.listensFirst()
	for {
		select {
		case <-e.listened:
			listening = false
		case c := <-claims:
			givesWay := listening || (c.sameID && !e.established())
			if c.outdates || (givesWay && c.sameMark) {
				e.log.Warn("this server's cluster has continued without it", zap.Strings("caller", c.from.PeerURLs))
				return e.start.RecordOldCopy()
			}
			if givesWay {
				return &repair.Refounded{Caller: c.from}
			}
			e.report(c)
		case <-ctx.Done():
			return nil
		}
	}
}

// screen passes on the calls that come from an earlier cluster, until ctx ends. It checks callers
// concurrently, because a caller that does not respond would otherwise use up the listenTime.
func (e *EarlierClusterWatch) screen(ctx context.Context, claims chan<- claim) {
	var inquiries sync.WaitGroup
	defer inquiries.Wait()
	if !wait.For(ctx, e.member.Replayed()) {
		return
	}
	e.replayed = time.Now()
	recent := map[uint64]time.Time{}
	for {
		var caller peer.Stranger
		select {
		case caller = <-e.calls:
		case <-ctx.Done():
			return
		}
		maps.DeleteFunc(recent, func(_ uint64, at time.Time) bool { return time.Since(at) >= unknownPause })
		_, checked := recent[caller.ID]
		if checked || len(recent) == maxInquiries {
			continue
		}
		if !e.servesAlone() && !e.mayBeOldCopy() {
			continue
		}
		recent[caller.ID] = time.Now()
		inquiries.Go(func() {
			c, counts := e.inquire(ctx, caller)
			if !counts {
				return
			}
			wait.Send(ctx, claims, c)
		})
	}
}

// report shows a claim in the log and in the member's status.
func (e *EarlierClusterWatch) report(c claim) {
	c.at = time.Now()
	e.last.Store(&c)
	e.seldom.Do(func() {
		e.log.Warn("a member of an earlier cluster at "+e.EarlierCluster()+" takes this server for its peer. "+
			"This server keeps serving its own keys (docs/reference/troubleshooting.md#two-clusters)",
			logging.Advice("If that cluster was abandoned, stop its members. To rejoin it instead, stop this server, and run `pando rejoin`"))
	})
}

// EarlierCluster returns the peer URLs of a member of the earlier cluster that still calls, or "". Any
// goroutine may call it.
func (e *EarlierClusterWatch) EarlierCluster() string {
	last := e.last.Load()
	if last == nil || time.Since(last.at) > callerMemory {
		return ""
	}
	return strings.Join(last.from.PeerURLs, ",")
}

// servesAlone is false for a blank member, whose log may name its peers once it has caught up.
func (e *EarlierClusterWatch) servesAlone() bool { return e.member.Alone() && !e.start.Mark.Blank() }

// established reports whether the server has long been in use, or the operator has chosen its cluster.
func (e *EarlierClusterWatch) established() bool {
	s := e.start
	longInUse := !s.Mark.OnProbation() || s.LastEntry >= establishedEntries
	return longInUse || !s.MayHaveLostData() || s.Journal.KeepsFounding(s.Mark.String())
}

// inquire reports whether the caller's cluster has had this server as a member. Another mark under the
// same cluster ID shows that. But a cluster with etcd has no mark, and a restored cluster has another
// ID, so any other caller is asked for its members.
func (e *EarlierClusterWatch) inquire(ctx context.Context, caller peer.Stranger) (c claim, counts bool) {
	c = claim{from: caller.Member, sameID: caller.OtherFounding}
	markIsNew := e.markAtStart == "" && e.mayBeOldCopy() // so another mark shows nothing
	if caller.OtherFounding && !markIsNew {
		return c, len(caller.PeerURLs) > 0 && e.servesAlone()
	}
	for _, r := range e.client.GreetAll(ctx, greetTimeout, caller.PeerURLs, peer.Greeting{}) {
		if e.isListedIn(r) {
			c.sameMark = r.Mark != "" && r.Mark == e.markAtStart
			c.sameID = r.Cluster == e.member.Status().ClusterID
			c.outdates = e.mayBeOldCopy() && e.isOutdatedBy(r)
			return c, c.outdates || e.servesAlone() // the caller may have been added while it was asked
		}
	}
	return c, false
}

// isListedIn reports whether a reply names this server among other members. A list with a member that
// this server has removed is from its own past, as after --force-new-cluster, and does not count.
func (e *EarlierClusterWatch) isListedIn(r peer.Reply) bool {
	cfg, view := e.start.Config, e.member.View()
	removed := func(m peer.Member) bool { return view.Removed(m.ID) }
	if len(r.Members) < 2 || slices.ContainsFunc(r.Members, removed) {
		return false
	}
	own, _ := view.Member(e.member.Status().MemberID) // the flags need not have the member's address
	return hasRunIn(r, cfg.Name, cfg.AdvertisePeer) || hasRunIn(r, cfg.Name, own.PeerURLs)
}

// hasRunIn reports whether a reply lists a member that has run under a name and peer URLs.
func hasRunIn(r peer.Reply, name string, urls []string) bool {
	return slices.ContainsFunc(r.Members, func(m peer.Member) bool {
		return m.Name == name && m.IsAt(urls) && len(m.ClientURLs) > 0
	})
}
