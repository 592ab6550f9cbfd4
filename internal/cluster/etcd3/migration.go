package etcd3

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"go.uber.org/zap"

	"pando/internal/v3db"
	"pando/internal/wait"
	"pando/store"
	"pando/store/compat"
)

// Member is the member that runs beside etcd, or in its place. Any goroutine may call its methods.
type Member interface {
	MemberID() uint64
	ClusterID() uint64
	Leader() uint64
	Voters() []uint64
	IsLearner(id uint64) bool
	Healthy() bool
	Replayed() <-chan struct{}
	View() *store.View
	Record() store.Member
	Database() *v3db.Database
	ReadBarrier(ctx context.Context) error
	Do(ctx context.Context, c store.Command) (store.Result, error)
	Insist(c store.Command) bool
	RequestTimeout() time.Duration
	// MarkGuarded closes Guarded.
	MarkGuarded()
	Guarded() <-chan struct{}
	// Done is closed when the log has stopped, and Err says why.
	Done() <-chan struct{}
	Err() error
}

// Migration is a member's part in the live move of its cluster from etcd 3. Only housekeeping calls
// SetFlag and Tend.
type Migration struct {
	etcds   *Etcd3
	cluster *compat.Cluster
	m       Member
	log     *zap.Logger

	keptAt uint64 // the index at which etcd was last made to keep this member's attributes
	warned bool   // of an etcd that checks rights differently
}

// NewMigration returns the Migration of a member that has started.
func NewMigration(e *Etcd3, m Member) *Migration {
	return &Migration{etcds: e, cluster: e.o.Cluster, m: m, log: e.o.Logger}
}

// Resumed comes when an existing log has been replayed, and again after the catch-up. It forgets the
// etcds of the survey if Pando has run this member since, and the cluster admits none: a log that was
// continued in place looks like etcd's for a while.
func (g *Migration) Resumed() {
	if own, _ := g.m.View().Member(g.m.MemberID()); compat.IsPando(own) && !g.m.View().BesideEtcd3() {
		g.cluster.TrustLog()
	}
}

// MayVote says why a new member must not start as a voter.
func (g *Migration) MayVote() error {
	switch err := g.rightsDiffer(); {
	case err == nil:
		return nil
	case g.cluster.BesideOldEtcd():
		return fmt.Errorf("%w. Remove this member, or start etcd in its place", err)
	default:
		return fmt.Errorf("%w. Remove this member, or start etcd in its place; a learner may join to try Pando", err)
	}
}

// rightsDiffer returns an error if v3 authentication is on beside an etcd that checks it differently.
func (g *Migration) rightsDiffer() error {
	if !g.m.Database().Users().Enabled() {
		return nil
	}
	return g.etcds.RightsDiffer()
}

// SetFlag writes the flag if an etcd 3.4 or 3.5 was heard, and has etcd keep this member's level. The
// member has published its record. What fails is repeated by the next call.
func (g *Migration) SetFlag(ctx context.Context) {
	if g.cluster.Heard() {
		if !g.m.View().MarkedBesideEtcd3() && !g.cluster.BesideOldEtcd() { // for 3.2 and 3.3, MayBegin has decided
			if !g.m.Insist(store.MarkBesideEtcd3()) {
				return
			}
			g.announce("serves the v2 API only with --enable-v2")
		}
		g.cluster.TrustLog()
	}
	v := g.m.View()
	keep, ok := v.KeepAttributes(g.m.MemberID())
	if !ok || !v.MarkedBesideEtcd3() || keep.PrevIndex == g.keptAt {
		return
	}
	if result, err := g.m.Do(ctx, keep); err == nil && result.Err == nil {
		g.keptAt = result.Event.Node.ModifiedIndex
	}
}

// announce logs that this member has written the flag.
func (g *Migration) announce(limit string) {
	g.log.Warn("etcd " + g.cluster.Etcd3() + " runs in this cluster: Pando keeps to what it can carry out " +
		"until `pando migrate finish`, and " + limit)
}

// Tend is SetFlag as a duty of housekeeping. It also warns whenever rights begin to differ.
func (g *Migration) Tend(ctx context.Context) (done bool) {
	if g.m.Healthy() {
		g.SetFlag(ctx)
		err := g.rightsDiffer()
		differ := err != nil && g.cluster.Migrating()
		if differ && !g.warned {
			g.log.Warn("the members may come to differ", zap.Error(err))
		}
		g.warned = differ
	}
	return true
}

// Run compares each minute, or more often if every says so, until ctx ends or the member has to.
func (g *Migration) Run(ctx context.Context, every time.Duration) error {
	for range wait.Ticks(ctx, min(cmp.Or(every, time.Minute), time.Minute)) {
		if err := g.Compare(ctx); err != nil {
			return err
		}
	}
	return nil
}
