// Package peerconn keeps a member connected to the others, as the member list names them. It stands
// between the engine, which starts first, and the transport, which has to know who the member is.
// Messages that come before are lost, as on a network.
//
//	links.go     who is connected
//	absences.go  what the log says of members that leave and return
//	routes.go    where each member is dialled
//	unknown.go   members that joined while this one was away
//	messages.go  raft's messages and snapshots
//	port.go      the other calls between members, and the handler of the peer port
//	lanes.go     how many of those are under way
package peerconn

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"pando/internal/host"
	"pando/internal/member"
	"pando/internal/member/founding"
	"pando/internal/monitoring/peerstats"
	"pando/internal/network/peer"
	"pando/internal/network/tlsconfig"
	"pando/internal/wait"
	"pando/raft"
	"pando/raft/transport"
	"pando/store"
	"pando/store/compat"
)

// Options are what Start needs.
type Options struct {
	TLS     *tlsconfig.Source // for https peer URLs
	Network host.Network      // nil except in tests
	Joined  []store.Member    // members that the log may not name yet
	Checked <-chan struct{}   // closed when a roll call has found nothing against this member
	Etcd3   Etcd3
	Checker Checker
	Forks   Forks
	Vetoes  []Veto
	Failure func() string // see transport.Config
	Log     *zap.Logger   // for the transport
}

// Etcd3 knows which members run etcd 3.
type Etcd3 interface {
	transport.Etcd3
	RunsEtcd3(ctx context.Context, member uint64) (bool, error)
	// Introduce names a member that the log does not name yet.
	Introduce(m store.Member)
}

// Checker compares this member's data with that of the others.
type Checker interface {
	// Serving ends when the member is quarantined.
	Serving() context.Context
	// Copying comes before a snapshot at an index replaces the member's state.
	Copying(index uint64) error
}

// Forks may know that a leader lacks entries which are committed here.
type Forks interface {
	MayAppend(ctx context.Context, leader uint64) error
	MayInstall(ctx context.Context, leader uint64) error
	Received(outcome error)
}

// Veto may know that this member's state must not replace that of another one.
type Veto interface {
	MaySendSnapshot(to uint64) error
}

// Links are the connections of one member. Any goroutine may call its methods.
type Links struct {
	founding.Abstention // which the transport and the roll call inform
	Stats               *peerstats.Stats

	m         *member.Member
	o         Options // set before transport is
	transport atomic.Pointer[transport.Transport]
	// joined is closed by Connect. Until then the member neither hears the others nor speaks to them:
	// it may be a twin, or --force-new-cluster may be about to drop them.
	joined    chan struct{}
	joining   sync.Once
	unknown   chan peer.Member   // see Unknown; never closed
	strangers chan peer.Stranger // see Strangers; never closed

	absences absences
	noRoom   atomic.Bool // see LacksRoomForSnapshot

	mu      sync.Mutex
	known   map[uint64][]string // peer URLs of the members connected to
	given   map[uint64][]string // members that this one listens to before its log names them
	detours map[uint64]detour
}

// New returns Links without connections. The member need not have started.
func New(m *member.Member, mark *founding.Mark) *Links {
	return &Links{
		m: m, Mark: mark, Stats: peerstats.New(), joined: make(chan struct{}),
		known: map[uint64][]string{}, given: map[uint64][]string{}, detours: map[uint64]detour{},
		unknown: make(chan peer.Member, maxUnknown), strangers: make(chan peer.Stranger, 1),
	}
}

// Start starts the transport of a member that has started.
func (l *Links) Start(o Options) error {
	l.o = o
	t, err := transport.New(transport.Config{
		MemberID: l.m.MemberID(), ClusterID: l.m.ClusterID(), PeerURLs: l.m.Config.AdvertisePeer,
		Handler: l, TLS: o.TLS, Etcd3: o.Etcd3, Logger: o.Log, Name: l.Name,
		Left: l.absences.left, Failure: o.Failure,
		DialTimeout: peer.DialTimeout(l.m.Config.Election), Election: l.m.Config.Election, Network: o.Network,
		Silence: l.m.Config.Election / 2, AwaitMembers: l.awaitMembers(),
		ReceiveSnapshot: l.receiveSnapshot, RoundTrip: l.m.Metrics.RoundTrip, Broken: l.m.ConnectionLost,
		Expelled: func(error) { l.m.Expelled() }, Refused: l.refused,
		Connected: func(id uint64) {
			// The line has etcd's words, for which Bitnami's scripts wait.
			o.Log.Info("established TCP streaming connection with remote peer",
				zap.String("name", l.Name(id)), zap.String("remote-peer-id", raft.FormatID(id)))
		},
	})
	if err != nil {
		return err
	}
	l.absences = absences{log: l.m.Log, name: l.Name, failure: t.LastFailure, of: map[uint64]absence{}}
	t.Start()
	l.mu.Lock()
	for _, m := range o.Joined {
		l.given[m.ID] = m.PeerURLs
		_ = t.AddRemote(m.ID, m.PeerURLs) // Update reports wrong URLs
	}
	l.mu.Unlock()
	l.transport.Store(t)
	l.Update()
	return nil
}

// Stop ends all connections, and waits for them.
func (l *Links) Stop() { l.transport.Load().Stop() }

// awaitMembers is how long a stranger is held before it is refused. Only where the peer port demands
// the cluster's own certificates is every stranger a member that the log will name soon.
func (l *Links) awaitMembers() time.Duration {
	if l.m.Config.SelfManaged() {
		return 3 * time.Second
	}
	return 0
}

// Connect ends the isolation of a start.
func (l *Links) Connect() {
	l.joining.Do(func() { close(l.joined) })
	l.Update()
}

// Joined is closed by Connect.
func (l *Links) Joined() <-chan struct{} { return l.joined }

// Update makes the connections equal to the member list of the published state.
// The apply goroutine calls it after each batch.
func (l *Links) Update() {
	t := l.transport.Load()
	if t == nil || !wait.Closed(l.joined) {
		return
	}
	self := l.m.MemberID()
	l.mu.Lock()
	defer l.mu.Unlock()
	listed := map[uint64]bool{}
	for _, m := range l.routed() {
		if m.ID == self {
			continue
		}
		listed[m.ID] = true
		l.connect(t, m)
		t.SetKind(m.ID, l.kind(m))
	}
	// Without streams, a joiner would get the log in single requests, which overtake each other.
	for _, m := range l.o.Joined {
		if !listed[m.ID] && !l.Removed(m.ID) {
			listed[m.ID] = true
			l.connect(t, m)
		}
	}
	for id := range l.known {
		if !listed[id] {
			t.RemovePeer(id)
			l.Stats.Forget(id)
			l.m.Metrics.PeerRemoved(id)
			delete(l.known, id)
		}
	}
}

// kind is what a member is. Where all that vote are Pando, another one is new, and may
// have been started as anything. No etcd takes part in a cluster with v3 keys either. A member that
// was taken over may need a snapshot before it can publish its level.
func (l *Links) kind(m store.Member) transport.Kind {
	switch {
	case compat.IsPando(m) && m.Started(), l.m.Compat.Etcd3() != "": // beside etcd 3, each is asked what it runs
		return transport.Pando
	case !l.m.EtcdRules(), compat.V3Everywhere(l.m.View()):
		return transport.Newcomer
	}
	return transport.Etcd
}

func (l *Links) connect(t *transport.Transport, m store.Member) {
	urls, connected := l.known[m.ID]
	var err error
	switch {
	case !connected:
		l.m.Metrics.PeerAdded(m.ID)
		err = t.AddPeer(m.ID, m.PeerURLs)
	case !slices.Equal(urls, m.PeerURLs):
		err = t.UpdatePeer(m.ID, m.PeerURLs)
	}
	if err != nil {
		l.m.Log.Error("a member cannot be reached under its peer URLs", zap.String("id", raft.FormatID(m.ID)), zap.Strings("urls", m.PeerURLs), zap.Error(err))
	}
	l.known[m.ID] = m.PeerURLs
}

// Active reports whether a stream to a member is open.
func (l *Links) Active(id uint64) bool {
	t := l.transport.Load()
	return t != nil && !t.ActiveSince(id).IsZero()
}

// ClockAhead is how far a member's clock is ahead of this one's, as far as that is known.
func (l *Links) ClockAhead(id uint64) time.Duration { return l.transport.Load().ClockAhead(id) }

// Bytes counts what was exchanged with a member.
func (l *Links) Bytes(id uint64) (sent, received uint64) { return l.transport.Load().Bytes(id) }

// MayHaveFollowed reports whether the cluster with the given founding mark may count on entries that
// this member has acknowledged. A start on an older log would take those back.
func (l *Links) MayHaveFollowed(mark string) bool {
	hadLeader := founding.HadLeader(l.m.View()) || !l.m.Status().LeaderSince.IsZero()
	return hadLeader && !l.m.Alone() && l.MayBelongTo(mark)
}
