package rollcall

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"

	"pando/config"
	"pando/internal/cluster/start/bootstrap"
	"pando/internal/cluster/start/enroll"
	"pando/internal/logging"
	"pando/internal/member/founding"
	"pando/internal/member/membership"
	"pando/internal/network/admission"
	"pando/internal/network/peer"
	"pando/internal/wait"
	"pando/raft"
)

// Member is the member that a Monitor runs in. Any goroutine may call its methods.
type Member interface {
	membership.Cluster
	founding.Member
	Voters() []uint64
	Alone() bool
	ReadIndex(context.Context) error
	// Replayed is closed when the member has applied its own log.
	Replayed() <-chan struct{}
	// SetNoQuorum is told who is missing from a quorum, or "".
	SetNoQuorum(why string)
}

// Links are the member's connections to the others. Any goroutine may call its methods.
type Links interface {
	// Connect lets a self-managed member take part in its cluster. Further calls do nothing.
	Connect()
	// Joined is closed by that.
	Joined() <-chan struct{}
	// Hear decides for whom a blank member votes: see admission.Abstention.
	Hear(admission.RollCall) (staysOut bool)
	// Routes returns the URLs at which each other member is dialled.
	Routes() map[uint64][]string
	// Reroute has a member dialled elsewhere, until its URLs in the member list change.
	Reroute(id uint64, urls []string)
	// Announce says where this member is now.
	Announce(urls []string)
	// Unknown delivers senders that may have joined while this member was away.
	Unknown() <-chan peer.Member
	// Introduce lets in a member that the log does not name yet.
	Introduce(id uint64, urls []string)
	// Reconnect ends the connections with a member, so that new ones are checked.
	Reconnect(id uint64)
}

const (
	// longestPause is how late a new address is noticed.
	longestPause = 2 * time.Second
	// spotCheckEvery is the time between two greetings of a self-managed member while all is well.
	spotCheckEvery = 8 * time.Second
	// leaderPatience is how many election timeouts without a leader lead to a roll call.
	leaderPatience = 2
)

// Monitor calls the roll for one member, and answers the greetings of others.
type Monitor struct {
	start  *bootstrap.Start
	cfg    *config.Config
	member Member
	links  Links
	client peer.Client
	log    *zap.Logger

	process         atomic.Pointer[process] // nil while Run does not run
	checked         chan struct{}           // Run closes it
	active, dialled atomic.Bool             // see peer.Identity and Dialled
	tips            chan []string           // URLs that Run should greet soon; full means that they are dropped
	calling         sync.Map                // by member ID, a channel that is full during a call back
	greetBack       rate.Sometimes          // or two copies would greet each other without a pause
	report          report

	// Run owns the rest.
	location     enroll.Location
	spotChecked  time.Time
	outnumbered  time.Time // since when most voters have had another mark
	movedTo      []string  // the URLs of a committed move, which this member may not have applied yet
	tokenSettled bool
	connected    bool                // the member takes part in raft
	unreplicated *bootstrap.Position // see answers
}

// process is the part of a peer.Identity that the member's state does not have.
type process struct {
	id   string
	urls []string
}

// New returns the Monitor of a member whose log is open.
func New(start *bootstrap.Start, member Member, links Links, client peer.Client, log *zap.Logger) *Monitor {
	return &Monitor{
		start: start, cfg: start.Config, member: member, links: links, client: client, log: log,
		checked: make(chan struct{}), tips: make(chan []string, 1),
		report:       report{member: member, log: log, said: map[string]time.Time{}},
		greetBack:    rate.Sometimes{Interval: time.Second},
		tokenSettled: start.Config.Enrollment.Join == "" || start.Empty,
	}
}

// Checked is closed when a roll call has found nothing against this process. It may serve clients
// then, although it takes no part in raft until another member has answered.
func (m *Monitor) Checked() <-chan struct{} { return m.checked }

// Dialled says that a member has connected to this one, which is waiting for a sign of the others.
func (m *Monitor) Dialled() {
	if !m.dialled.Swap(true) {
		m.Prompt()
	}
}

// Run begins once the log is replayed. It returns nil when ctx ends, or why the member has to end.
func (m *Monitor) Run(ctx context.Context) error {
	if !wait.For(ctx, m.member.Replayed()) {
		return nil
	}
	defer m.process.Store(nil)
	m.report.calmUntil = time.Now().Add(startPatience)
	patience := leaderPatience * m.cfg.Election
	if !m.start.Mark.Blank() && votesAlone(m.member) && len(m.links.Routes()) > 0 {
		m.unreplicated = m.start.Unreplicated(m.member.View().Index, m.member.Status().Term)
	}
	var tips []string
	for led := time.Now(); ctx.Err() == nil; {
		leader, changed := m.member.WatchLeader()
		self := m.locate()
		if m.start.Empty { // its ID is new
			m.pass(true)
		}
		leaderless := leader == 0 && time.Since(led) >= patience
		if c := m.plan(self, leaderless, tips); c != nil {
			if err := m.conclude(ctx, c, m.call(ctx, c)); err != nil && ctx.Err() == nil {
				return err
			}
		}
		tips = nil
		select {
		case tips = <-m.tips:
		case <-changed:
		case <-time.After(min(patience, longestPause)):
		case <-ctx.Done():
		}
		if leader != 0 {
			led = time.Now()
			m.report.sawLeader()
		}
	}
	return nil
}

// SettleMark returns when the member has the mark of its cluster's founding, or ctx ends.
func (m *Monitor) SettleMark(ctx context.Context) {
	if !wait.For(ctx, m.member.Replayed()) {
		return
	}
	if hadNone := m.start.Mark.String() == ""; wait.For(ctx, m.links.Joined()) {
		m.start.Mark.Settle(ctx, m.member, m.client)
		if hadNone && !m.cfg.SelfManaged() {
			m.Prompt() // a member of an earlier founding may have connected meanwhile
		}
	}
}

// Prompt has the roll called soon, also at further URLs.
func (m *Monitor) Prompt(urls ...string) {
	select {
	case m.tips <- append([]string{}, urls...):
	default:
	}
}

// locate finds out where this member is now.
func (m *Monitor) locate() peer.Identity {
	listed, _ := m.member.View().Member(m.member.Status().MemberID)
	m.location.Peer = listed.PeerURLs
	if listed.ID == 0 {
		m.location.Peer = m.cfg.AdvertisePeer
	}
	if id := m.start.Identity; id != nil {
		m.location = id.Locate(membership.URLs{Peer: listed.PeerURLs, Client: listed.ClientURLs}, urlsOf(m.links.Routes()))
		m.report.missingAddress(m.location.Missing)
	}
	// A new address makes a new process ID, because a machine may be cloned with its memory.
	if p := m.process.Load(); p == nil || !slices.Equal(p.urls, m.location.Peer) {
		m.process.Store(&process{rand.Text(), m.location.Peer})
		m.links.Announce(m.location.Peer)
		if p != nil && m.cfg.SelfManaged() && !slices.Equal(listed.PeerURLs, m.location.Peer) {
			for id := range m.links.Routes() {
				m.links.Reconnect(id) // connections of a lost address swallow messages for minutes
			}
		}
	}
	self, _ := m.identity()
	return self
}

// identity is not ok while Run does not run.
func (m *Monitor) identity() (self peer.Identity, ok bool) {
	p, st, view := m.process.Load(), m.member.Status(), m.member.View()
	if p == nil {
		return self, false
	}
	listed, known := view.Member(st.MemberID)
	return peer.Identity{
		Cluster: st.ClusterID, Member: st.MemberID, Mark: m.start.Mark.String(), Process: p.id, Index: view.Index,
		URLs: p.urls, Listed: !known || slices.Equal(listed.PeerURLs, p.urls), Active: m.active.Load(), Applied: view.RaftIndex,
		Blank: m.start.Mark.Blank(),
	}, true
}

func votesAlone(m Member) bool { return slices.Equal(m.Voters(), []uint64{m.Status().MemberID}) }

// pass lets the start continue, and connects the member if it takes part in raft.
func (m *Monitor) pass(takesPart bool) {
	if takesPart && !m.connected {
		m.connected, m.unreplicated = true, nil
		m.start.Replicating()
		m.links.Connect()
	}
	if (m.connected || votesAlone(m.member)) && m.location.Missing == "" {
		m.active.Store(true)
	}
	if !wait.Closed(m.checked) {
		close(m.checked)
	}
}

// conclude acts on the answers to a roll call. Its error ends the member.
func (m *Monitor) conclude(ctx context.Context, c *call, a answers) error {
	forced := m.cfg.ForceNewCluster // which overrules the other members
	if err := a.refusal(m.cfg.DataDir); err != nil && !forced || ctx.Err() != nil {
		return err
	}
	if twins := a.twins(); len(twins) > 0 && !forced {
		m.report.warn("a copy of this member runs at " + twins[0].At + ", and has to end")
		return nil
	}
	behind := m.follow(c, a)
	lostData := m.start.MayHaveLostData() && m.links.Hear(a.witnesses(m.members(), c.routes))
	unheard := !forced && m.cfg.SelfManaged() && !m.connected && !c.dialled && !a.heard()
	m.pass(!lostData && !unheard)
	if c.leaderless && lostData {
		m.report.warn("this member has run before, and its data is gone: it does not vote, because "+
			"that could lose acknowledged writes",
			logging.Advice("If its disk is not mounted, mount it. Otherwise start the other members: this member "+
				"votes again when it has caught up with their leader. Only if too few members have data, "+
				"run `pando recover` on the newest"))
	}
	answeredAt, unreachable := reach(a)
	if unreachable || len(answeredAt) > 0 {
		m.report.reachable(!unreachable, a.Self.URLs, m.cfg)
	}
	if c.leaderless {
		m.report.quorum(m.member.View(), m.links.Routes(), a, m.location.Missing, behind)
	}
	if !a.Self.Listed && len(a.Self.URLs) > 0 && !unreachable && m.cfg.SelfManaged() && m.member.Status().Leader != 0 {
		m.move(ctx, a, answeredAt)
	}
	return nil
}

// follow brings the connections in line with the replies. It reports whether others know members
// that this one's log lacks: the leader may be among them.
func (m *Monitor) follow(c *call, a answers) (behind bool) {
	view, sightings := m.member.View(), map[uint64][]peer.Sighting{}
	for _, r := range a.Replies {
		if !a.Self.SameCluster(r.Identity) {
			expected := slices.Contains(urlsOf(c.routes), r.At)
			if expected && m.report.otherCluster(r, a.Self, m.cfg) && r.Cluster == a.Self.Cluster {
				m.links.Reconnect(r.Member) // a connection may be older than one of the marks
			}
			continue
		}
		sightings[r.Member] = append(sightings[r.Member], r.Sighting)
		for _, other := range r.Members {
			if _, known := view.Member(other.ID); c.leaderless && !known && other.ID != a.Self.Member && !view.Removed(other.ID) {
				behind = true
				m.links.Introduce(other.ID, other.PeerURLs)
			}
		}
	}
	for id, route := range c.routes {
		if c.asked(route) {
			m.reroute(id, route, sightings[id])
		}
	}
	return behind
}

// reroute has a member dialled where it has answered, unless it has answered on its route.
func (m *Monitor) reroute(id uint64, route []string, seen []peer.Sighting) {
	onRoute := func(s peer.Sighting) bool { return slices.Contains(route, s.At) }
	if m.cfg.SelfManaged() && len(seen) > 0 && !slices.ContainsFunc(seen, onRoute) {
		m.log.Info("a member answers at another address", zap.String("id", raft.FormatID(id)), zap.String("url", seen[0].At))
		m.links.Reroute(id, []string{seen[0].At})
	}
}

// reach returns the member's own URLs at which others have reached it. It is unreachable if some
// have tried, and all have failed.
func reach(a answers) (answeredAt []string, unreachable bool) {
	for _, r := range a.Replies {
		unreachable = unreachable || r.CalledBack
		for _, s := range r.Found {
			if s.Process == a.Self.Process && (a.Self.Listed || slices.Contains(a.Self.URLs, s.At)) {
				answeredAt = append(answeredAt, s.At)
			}
		}
	}
	return answeredAt, unreachable && len(answeredAt) == 0
}

// move puts this member's peer URLs into the member list. What fails is left to the next roll call.
func (m *Monitor) move(ctx context.Context, a answers, answeredAt []string) {
	if slices.Equal(m.movedTo, a.Self.URLs) {
		m.awaitMove(ctx)
		return
	}
	for _, r := range a.Replies {
		if r.Process == a.Self.Process {
			answeredAt = append(answeredAt, r.At)
		}
	}
	listed, _ := m.member.View().Member(a.Self.Member)
	from, to := zap.Strings("from", listed.PeerURLs), zap.Strings("to", a.Self.URLs)
	if err := membership.MoveURLs(ctx, m.member, a.Self.Member, a.Self.URLs, answeredAt); err == nil {
		m.movedTo = a.Self.URLs
		m.log.Info("this member has moved, and the cluster has its new peer URLs", from, to)
	} else if ctx.Err() == nil {
		m.report.warn("this member has moved, and cannot give the cluster its new peer URLs yet", from, to, zap.Error(err))
	}
}

// awaitMove allows another move once the member list here is current. That move is needed if
// somebody has changed this member's URLs again.
func (m *Monitor) awaitMove(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, m.cfg.Election)
	defer cancel()
	err := m.member.ReadIndex(ctx)
	if err == nil {
		m.movedTo = nil
	}
}

// Tend is a duty of housekeeping: the start of a lone member is not complete while the member list
// has other peer URLs for it than its own.
func (m *Monitor) Tend(context.Context) (done bool) {
	self, ok := m.identity()
	return !ok || self.Listed || !m.cfg.SelfManaged() || !m.member.Alone()
}
