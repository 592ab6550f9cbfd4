package etcd3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"pando/internal/network/peer"
	"pando/internal/wait"
	"pando/store"
	"pando/store/compat"
)

// Options are what New needs.
type Options struct {
	Cluster *compat.Cluster // which is told of each etcd that is approved
	Member  Member          // it has started before the first call of Greet or Admit
	Client  peer.Client     // it should keep its connections
	// Joining is true with --initial-cluster-state existing, and LeaseCheckpoints with those flags.
	Joining, LeaseCheckpoints bool
	// Ready is closed when the member's state is good enough to serve. A refusal before that may come
	// from an outdated state, and is not logged.
	Ready  <-chan struct{}
	Logger *zap.Logger
}

// Etcd3 is one member's knowledge of the etcds beside it. It implements transport.Etcd3. Any
// goroutine may call its methods.
type Etcd3 struct {
	o        Options
	differs  atomic.Bool
	renewals atomic.Int32 // requests about leases that are being answered

	mu       sync.Mutex
	joined   []store.Member       // the others, before the tree lists them
	programs map[uint64]Program   // what each member ran when it last answered
	other    map[uint64]time.Time // when each last said that it is not etcd 3
	refused  map[uint64]string    // the last refusal that was logged for each member
	compared Comparison
}

// New returns an Etcd3 that has heard of nobody.
func New(o Options) *Etcd3 {
	return &Etcd3{o: o, programs: map[uint64]Program{}, other: map[uint64]time.Time{}, refused: map[uint64]string{}}
}

// Version implements v3.Etcd3.
func (e *Etcd3) Version() string { return e.o.Cluster.Etcd3() }

// Migrating implements v3.Etcd3.
func (e *Etcd3) Migrating() bool { return e.o.Cluster.Migrating() }

// bootstrapping reports whether this member is part of a new cluster that has had no leader yet.
func (e *Etcd3) bootstrapping() bool {
	return !e.o.Joining && e.o.Cluster.Store.View().RaftTerm == 1
}

// possible reports whether a peer may be an etcd 3. A member that joins cannot tell before it has
// applied the cluster's version.
func (e *Etcd3) possible() bool {
	version := compat.Minor(e.o.Cluster.Store.View().ClusterVersion())
	return e.Version() != "" || e.o.Joining && (version == "" || version == "3.0")
}

// awaitsLateMember reports whether a member has yet to follow a stopped move from etcd 3.2 or 3.3. If
// that member starts etcd again, the log should say why the etcd is kept out.
func (e *Etcd3) awaitsLateMember() bool {
	v := e.o.Cluster.Store.View()
	return compat.IsOldEtcd(v.ClusterVersion()) && slices.ContainsFunc(v.Members(), compat.IsEtcd)
}

// member finds a member in the tree, or among those that this one has joined.
func (e *Etcd3) member(is func(store.Member) bool) (store.Member, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	all := slices.Concat(e.o.Cluster.Store.View().Members(), e.joined)
	if i := slices.IndexFunc(all, is); i >= 0 {
		return all[i], true
	}
	return store.Member{}, false
}

// Introduce names a member that has joined while this one was away.
func (e *Etcd3) Introduce(m store.Member) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.joined = append(slices.Clip(e.joined), m)
}

func (e *Etcd3) byID(id uint64) store.Member {
	m, _ := e.member(func(m store.Member) bool { return m.ID == id })
	return m
}

// Greet implements transport.Etcd3. Beside etcd 3, a peer that does not say what it runs is sent
// nothing: any version may be starting there. Otherwise it is not taken for etcd 3.
func (e *Etcd3) Greet(ctx context.Context, peerURL string) (bool, error) {
	if !e.possible() && !e.awaitsLateMember() {
		return false, nil
	}
	m, known := e.member(func(m store.Member) bool { return slices.Contains(m.PeerURLs, peerURL) })
	if !known || e.Version() == "" && e.justAnswered(m.ID) {
		return false, nil
	}
	p, err := e.askAgain(ctx, m.ID, peerURL)
	if err != nil && e.Version() != "" {
		return false, err
	}
	if err != nil {
		return false, nil
	}
	if !p.IsEtcd3() {
		e.mu.Lock()
		e.other[m.ID] = time.Now()
		e.mu.Unlock()
	}
	return p.IsEtcd3(), e.approve(m, p)
}

// trustOther is how long a member that is not etcd 3 is not asked again. A member that joins sends
// each message in a request of its own, and would wait twice for each. An etcd 3 that has taken the
// place meanwhile refuses what it is sent.
const trustOther = time.Second

// justAnswered reports whether a member has said lately that it is not etcd 3.
func (e *Etcd3) justAnswered(member uint64) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return time.Since(e.other[member]) < trustOther
}

// Admit implements transport.Etcd3.
func (e *Etcd3) Admit(ctx context.Context, member uint64, version string) (err error) {
	m := e.byID(member)
	e.mu.Lock()
	p := e.programs[member]
	e.mu.Unlock()
	switch {
	case !e.possible():
		p = Program{Server: version}
	case !p.IsEtcd3() || p.Server != version || p.Cluster != compat.Minor(version)+".0":
		if p, err = e.ask(ctx, m.PeerURLs...); err != nil {
			return err
		}
	}
	if !p.IsEtcd3() || p.Server != version {
		return fmt.Errorf("the member announces %.40q and runs %.40q", version, p.Server)
	}
	return e.approve(m, p)
}

// RunsEtcd3 asks a member what it runs now, and reports whether that is an approved etcd 3.
func (e *Etcd3) RunsEtcd3(ctx context.Context, member uint64) (bool, error) {
	if e.Version() == "" {
		return false, nil
	}
	m := e.byID(member)
	p, err := e.ask(ctx, m.PeerURLs...)
	if err != nil {
		return false, err
	}
	return p.IsEtcd3(), e.approve(m, p)
}

// approve notes what a member runs, and returns why it must not take part. Each reason is logged once.
func (e *Etcd3) approve(m store.Member, p Program) error {
	var err error
	if p.IsEtcd3() {
		err = e.refusal(m, p)
	}
	if err == nil && p.IsEtcd3() && !e.o.Cluster.Migrating() {
		e.o.Cluster.Hear(p.Server)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.programs[m.ID] = p
	switch {
	case err == nil:
		delete(e.refused, m.ID)
	case e.refused[m.ID] != err.Error() && (wait.Closed(e.o.Ready) || e.bootstrapping()):
		e.refused[m.ID] = err.Error()
		e.o.Logger.Error("a member runs etcd "+p.Server+" and is kept out: "+err.Error(), zap.String("member", describe(m)))
	}
	return err
}

var (
	errOnlyPando = errors.New("this cluster admits only Pando. Start Pando in its place; to go back to etcd, stop all members first")
	// ErrCheckpoints refuses the flags for lease checkpoints.
	ErrCheckpoints = errors.New("etcd and Pando do not agree on lease checkpoints, so leases could end early: " +
		"remove --experimental-enable-lease-checkpoint and its companions from all members")
)

// refusal says why an etcd 3 must not take part.
func (e *Etcd3) refusal(m store.Member, p Program) error {
	v := e.o.Cluster.Store.View()
	cluster := cmp.Or(e.Version(), p.Cluster)
	if !e.possible() || !e.o.Cluster.Migrating() && compat.IsPando(m) {
		return errOnlyPando
	}
	if err := Refusal(p.Server, cluster); err != nil {
		return err
	}
	switch {
	case e.o.LeaseCheckpoints:
		return ErrCheckpoints
	case !v.V3 && e.Version() != "" && !e.o.Cluster.Heard():
		return errors.New("this member lacks etcd's database, member/snap/db: remove the member, and add it again")
	case !compat.IsOldEtcd(p.Server), e.o.Cluster.Migrating():
	case !wait.Closed(e.o.Member.Replayed()): // the rest of the log may show a stopped move
		return errors.New("this member is still starting")
	case e.o.Member.Record().Started():
		return whyNotLive(e.o.Member) // a new member catches up first: see MayBegin
	}
	return nil
}

// RightsDiffer returns ErrRights if v3 authentication is not safe with the present members: some
// member runs, or may run, an etcd that fails ChecksRights.
func (e *Etcd3) RightsDiffer() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	var names []string
	for _, m := range e.o.Cluster.Store.View().Members() {
		p, answered := e.programs[m.ID]
		if answered && p.IsEtcd3() && !ChecksRights(p.Server) || !answered && compat.IsEtcd(m) {
			names = append(names, describe(m))
		}
	}
	if e.Version() != "" && len(names) > 0 {
		return fmt.Errorf("%w (members %v)", ErrRights, names)
	}
	return nil
}

// describe names a member for people.
func describe(m store.Member) string {
	id := strconv.FormatUint(m.ID, 16)
	if m.Name == "" {
		return id
	}
	return id + " (" + m.Name + ")"
}
