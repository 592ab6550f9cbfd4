package server

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/internal/cluster/consistency"
	"pando/internal/cluster/etcd3"
	"pando/internal/cluster/founding"
	"pando/metrics"
	"pando/peerstats"
	"pando/raft"
	"pando/raft/transport"
	"pando/store"
	"pando/tlsconfig"
	v3 "pando/v3"
)

// peers keeps the connections to the other members as the tree lists them. It
// stands between the engine, which starts first, and the transport, which needs
// to know who we are: messages that come before are lost, as on a network.
type peers struct {
	log          *zap.Logger
	store        *store.Store
	stats        *peerstats.Stats
	metrics      *metrics.Metrics
	heartbeat    time.Duration // the interval
	awaitMembers time.Duration // see transport.Config
	node         *raft.Node
	certs        *tlsconfig.Source // for https peer URLs; set before start, as is the transport's logger
	transportLog *zap.Logger
	beside       *etcd3.Etcd3
	equal        *consistency.Checker
	database     *v3.Database
	maySend      func(to uint64) error // a snapshot

	transport atomic.Pointer[transport.Transport]

	founding.Guard // which the transport and the roll call inform

	// joined is closed by Connect. Until then the member neither hears the others nor speaks to them:
	// it may be a twin, or --force-new-cluster may be about to drop them.
	joined  chan struct{}
	joining sync.Once

	mu      sync.Mutex
	known   map[uint64][]string // peer URLs of the members connected to
	given   map[uint64][]string // members that this one listens to before its log names them
	detours map[uint64]detour
}

// newPeers returns peers without connections.
func newPeers(s *store.Store, mark *founding.Mark, log *zap.Logger) *peers {
	return &peers{
		log: log, store: s, Guard: founding.Guard{Mark: mark, Store: s},
		stats: peerstats.New(nil), joined: make(chan struct{}),
		known: map[uint64][]string{}, given: map[uint64][]string{}, detours: map[uint64]detour{},
	}
}

// barred is raft.Config.Barred: a quarantined member, or this one while it has a senior.
func (p *peers) barred(id uint64) bool {
	t, senior := p.transport.Load(), p.Senior()
	return senior != 0 && t != nil && id == p.node.Status().MemberID && !t.ActiveSince(senior).IsZero() || p.equal.Barred(id)
}

// start connects to the members, whose election timeout is that long. From then on updateConnections keeps up with the list.
func (p *peers) start(node *raft.Node, own []string, election time.Duration, joining []store.Member) (*transport.Transport, error) {
	p.node = node
	st := node.Status()
	t, err := transport.New(transport.Config{
		MemberID: st.MemberID, ClusterID: st.ClusterID, PeerURLs: own,
		Handler: p, Logger: p.transportLog.WithOptions(zap.IncreaseLevel(zap.WarnLevel)), Broken: node.ConnectionLost, TLS: p.certs, Etcd3: p.beside,
		Silence:         election / 2,
		AwaitMembers:    p.awaitMembers,
		ReceiveSnapshot: p.takeSnapshot, RoundTrip: p.metrics.RoundTrip, Connected: p.connected,
		Expelled: func(error) { node.Expelled() },
	})
	if err != nil {
		return nil, err
	}
	t.Start()
	p.mu.Lock()
	for _, m := range joining {
		p.given[m.ID] = m.PeerURLs
		if err := t.AddRemote(m.ID, m.PeerURLs); err != nil {
			p.log.Warn("a member of the cluster cannot be answered yet", zap.String("id", raft.FormatID(m.ID)), zap.Error(err))
		}
	}
	p.mu.Unlock()
	p.transport.Store(t)
	p.updateConnections()
	return t, nil
}

// connected logs in etcd's words, for which Bitnami's scripts wait.
func (p *peers) connected(id uint64) {
	p.transportLog.Info("established TCP streaming connection with remote peer", zap.String("remote-peer-id", raft.FormatID(id)))
}

// updateConnections makes the connections equal to the member list of the published state.
// The apply goroutine calls it after each batch.
func (p *peers) updateConnections() {
	t := p.transport.Load()
	if t == nil || p.isolated() {
		return
	}
	self := p.node.Status().MemberID
	p.mu.Lock()
	defer p.mu.Unlock()
	listed := map[uint64]bool{}
	for _, m := range p.routed() {
		if m.ID == self {
			continue
		}
		listed[m.ID] = true
		p.connect(t, m)
		t.SetKind(m.ID, p.kind(m))
	}
	for id := range p.known {
		if !listed[id] {
			t.RemovePeer(id)
			p.stats.Forget(id)
			p.metrics.PeerRemoved(id)
			delete(p.known, id)
		}
	}
}

// kind is what a member is. Where all that vote are Pando, another one is new, and may
// have been started as anything. No etcd takes part in a cluster with v3 keys either. A member that
// was taken over may need a snapshot before it can publish its level.
func (p *peers) kind(m store.Member) transport.Kind {
	switch {
	case m.Pando > 0 && m.Started(), p.beside.Version() != "": // beside etcd 3, each is asked what it runs
		return transport.Pando
	case p.node.Level() > 0, clusterHasV3(p.store.View()):
		return transport.Newcomer
	}
	return transport.Etcd
}

func (p *peers) connect(t *transport.Transport, m store.Member) {
	urls, connected := p.known[m.ID]
	var err error
	switch {
	case !connected:
		p.metrics.PeerAdded(m.ID)
		err = t.AddPeer(m.ID, m.PeerURLs)
	case !slices.Equal(urls, m.PeerURLs):
		err = t.UpdatePeer(m.ID, m.PeerURLs)
	}
	if err != nil {
		p.log.Error("a member cannot be reached under its peer URLs", zap.String("id", raft.FormatID(m.ID)), zap.Strings("urls", m.PeerURLs), zap.Error(err))
	}
	p.known[m.ID] = m.PeerURLs
}

// Send implements raft.Transport.
func (p *peers) Send(ms []*raftpb.Message) {
	if t := p.transport.Load(); t != nil {
		p.countSent(ms)
		t.Send(ms)
	}
}

// SendSnapshot implements raft.SnapshotSender.
func (p *peers) SendSnapshot(ctx context.Context, to uint64, m *raftpb.Message, open func() (io.ReadCloser, int64, error)) error {
	t := p.transport.Load()
	if t == nil {
		return errNotConnected
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.equal.Serving(), cancel)() // a quarantine ends what is under way
	if err := p.maySend(to); err != nil {
		return err
	}
	if p.beside.Differs() {
		return etcd3.ErrDiffers
	}
	if etcd3, err := p.beside.RunsEtcd3(ctx, to); err != nil {
		return err
	} else if etcd3 {
		err := snapshotToEtcd3(ctx, t, to, m, open)
		p.metrics.SnapshotSent(to, err)
		return err
	}
	if p.store.View().V3 {
		// An earlier version would read all of it before it finds that the database is more than it understands.
		status, _, err := t.Ask(ctx, to, v3Path, nil)
		if err == nil && status == http.StatusNotFound {
			return errBeforeV3
		}
	}
	err := t.SendSnapshot(ctx, to, m, open)
	if errors.Is(err, transport.ErrNotPando) {
		return raft.ErrOneMessage
	}
	p.metrics.SnapshotSent(to, err)
	return err
}

// takeSnapshot notes that this member becomes a copy of the leader, and receives the snapshot.
func (p *peers) takeSnapshot(ctx context.Context, m *raftpb.Message, r io.Reader) error {
	if err := p.equal.Copying(m.GetSnapshot().GetMetadata().GetIndex()); err != nil {
		return err
	}
	return p.receiveSnapshot(ctx, m, r)
}

var (
	errNotConnected = errors.New("this member is not connected to the others yet")
	errBeforeV3     = errors.New("it runs a version of pando that knows no v3 API, and this cluster has v3 keys: upgrade it")
)

// Process implements transport.Handler.
func (p *peers) Process(ctx context.Context, m *raftpb.Message) error {
	countReceived(p.stats, m)
	if p.WithholdsVote(m) {
		return nil
	}
	if m.GetType() == raftpb.MsgProp && p.store.View().Level() == store.LevelV3 {
		m.Entries = slices.DeleteFunc(m.Entries, p.endsFirstRelease)
	}
	return p.node.Process(ctx, m)
}

// endsFirstRelease reports whether a forwarded proposal has to be dropped. Its client times out.
func (p *peers) endsFirstRelease(e *raftpb.Entry) bool {
	if !p.database.EndsFirstRelease(e) {
		return false
	}
	p.log.Warn("dropped a compaction that would end the members of pando 1.0.0: " +
		"compact at another revision, or through an upgraded member")
	return true
}

// ReportUnreachable implements transport.Handler.
func (p *peers) ReportUnreachable(id uint64) {
	p.stats.Lost(id)
	p.node.ReportUnreachable(id)
}

// ReportSnapshot implements transport.Handler.
func (p *peers) ReportSnapshot(id uint64, ok bool) { p.node.ReportSnapshot(id, ok) }

// Removed implements transport.Handler.
func (p *peers) Removed(id uint64) bool { return p.store.View().Removed(id) }

// Member implements transport.Handler.
func (p *peers) Member(id uint64) bool {
	if p.isolated() {
		return false
	}
	members := p.store.View().Members()
	if slices.ContainsFunc(members, func(m store.Member) bool { return m.ID == id }) {
		return true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.given[id] != nil
}
