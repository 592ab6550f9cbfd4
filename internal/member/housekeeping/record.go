package housekeeping

import (
	"context"
	"fmt"
	"slices"

	"go.uber.org/zap"

	"pando/internal/member"
	"pando/store"
	"pando/store/compat"
)

// Guard has rules that hold only until the record is published, unless the log has them by then.
type Guard interface {
	// Persist writes them. Its result is that of member.Member.Insist.
	Persist(ctx context.Context) bool
	// SetCaughtUp says that an entry of this process has been applied.
	SetCaughtUp()
}

// Record publishes a member's store.Attributes, as every start does. One goroutine at a time uses it.
type Record struct {
	Member *member.Member
	Guard  Guard
	// ClientURLs are published unless there is Moving.
	ClientURLs []string
	// Moving is nil unless the client URLs follow the machine's address.
	Moving interface{ ClientURLs() []string }

	published bool
}

// Publish writes the record if that is due, and reports whether this process has done so. It repeats
// what fails. On a full disk it gives up, and the Loop tries again when there is room.
func (r *Record) Publish(ctx context.Context) bool {
	if !r.due() || !r.Guard.Persist(ctx) || !r.storeVoting() {
		return r.published
	}
	m, urls := r.Member, r.clientURLs()
	own := store.Attributes{
		Name: m.Config.Name, ClientURLs: urls, Pando: compat.Own, Role: r.role(),
		Site: m.Config.Site, AvoidsLeadership: m.Config.AvoidLeadership,
		AlignIndex: store.WithoutV2(m.Database().EtcdVersion()),
	}
	if m.Insist(own.Publish(m.MemberID())) {
		// Scripts that were written for etcd wait for these words.
		m.Log.Info(fmt.Sprintf("etcdserver: published {Name:%s ClientURLs:%v} to cluster %x",
			m.Config.Name, urls, m.ClusterID()))
		r.Guard.SetCaughtUp()
		r.published = true
	}
	return r.published
}

// due is true at a start, after a move, and when the entry of an older program in this member's
// place has been applied late.
func (r *Record) due() bool {
	own := r.Member.Record()
	moved := r.Moving != nil && !slices.Equal(own.ClientURLs, r.clientURLs())
	return !r.published || own.ID != 0 && (moved || compat.IsEarlier(own))
}

func (r *Record) clientURLs() []string {
	if r.Moving != nil {
		return r.Moving.ClientURLs()
	}
	return r.ClientURLs
}

// role is what the member says about its promotion.
func (r *Record) role() store.Role {
	switch m := r.Member; {
	case m.Config.SelfManaged(): // a published role would outlast a promotion, and count again after a demotion
	case m.IsStandby(m.MemberID()):
		return store.RoleStandby
	case m.IsLearner(m.MemberID()):
		return store.RoleJoining
	}
	return ""
}

// storeVoting makes this member's --voters and --replace-after those of the cluster.
func (r *Record) storeVoting() bool {
	m := r.Member
	for _, c := range m.View().SetVoting(store.Voting(m.Config.Voting)) {
		if !m.Insist(c) {
			return false
		}
		m.Log.Info("changed a setting of the cluster", zap.String("record", c.Path), zap.String("value", c.Val))
	}
	return true
}
