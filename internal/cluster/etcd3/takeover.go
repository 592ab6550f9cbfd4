package etcd3

import (
	"context"
	"slices"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/security/access"
	"pando/internal/wait"
	"pando/store"
	"pando/store/compat"
)

// This file keeps in force what etcd enforced, from the start of a member that has taken its place
// until the log has a record of it (see access.Restriction). It also records the restrictions with
// which a new cluster begins.

// Restrictions are those of one member. Any goroutine may call ComparesAddresses; one calls
// OverruleWaivers, Inherit and Persist, in that order.
type Restrictions struct {
	*access.Guard
	Member    Member
	Cluster   *compat.Cluster
	Config    *config.Config
	TakenOver bool // a directory of etcd 3 has been put aside here
	Log       *zap.Logger

	pending  bool                 // some that come from etcd may not be in the log yet
	defaults []access.Restriction // those of a new cluster that are not in the log yet
}

// Inherit puts the restrictions into force. It is called when the member is ready, before keys
// are served. fresh says that the data directory was empty. Inherit returns an error if the
// member's flags contradict the restrictions.
func (t *Restrictions) Inherit(fresh bool) error {
	// What etcd enforces shows once a new member has caught up.
	joinsEtcd := (fresh || t.Member.Record().Name == "") && t.Cluster.Heard()
	t.pending = (!fresh || joinsEtcd) && len(t.Guard.Inherit(t.Member.MemberID())) > 0 || joinsEtcd
	if !t.pending && !t.Cluster.Heard() {
		t.defaults = t.Guard.ApplyDefaults()
	}
	v := t.Member.View()
	t.pending = t.pending || access.OfEtcd2(v) != nil // also in a new member, which takes nothing over
	demanded := func(r access.Restriction) bool { return t.Guard.Restricts(v, r) }
	if err := refusal(Contradictions(t.Config, demanded)); err != nil {
		return err
	}
	t.Member.MarkGuarded()
	t.report(v)
	return nil
}

// report logs what may surprise the operator.
func (t *Restrictions) report(v *store.View) {
	switch {
	case t.Guard.Serves(v, access.WithV2):
	case t.Cluster.V2NeedsFlag() && !t.Config.APIs.V2Off:
		t.Log.Warn("the v2 API is off while etcd 3 may be a member, as in etcd; --enable-v2 turns it on")
	case access.HasV2Keys(v):
		t.Log.Warn("the v2 API is off, and its keys are not served; --enable-v2 turns it on")
	case !t.Config.APIs.V2Off:
		t.Log.Info("the v2 API is off, because etcd 3 left v3 passwords and no v2 keys here; --enable-v2 turns it on")
	}
	for _, dir := range v.RecordedShares() {
		if !slices.Contains(v.Shares, dir) && t.Guard.Now().Any() {
			t.Log.Warn("etcd has ended a share, and both APIs still have its keys: they stay guarded as shared ones until `pando share --end " + dir + "`")
		}
	}
}

// Persist writes the restrictions into the log, which makes them durable. It decides again about
// etcd's restrictions when the member has caught up. It returns false if that has failed for good.
func (t *Restrictions) Persist(ctx context.Context) bool {
	// The defaults are not decided again, because a client may have written the first key by now.
	for _, r := range t.defaults {
		if !t.Member.Insist(r.DefaultCommand()) {
			return false
		}
	}
	t.defaults = nil
	if !t.pending {
		return true
	}
	for t.Member.ReadBarrier(ctx) != nil {
		if !wait.Sleep(ctx, t.Config.Heartbeat) {
			return false
		}
	}
	for _, r := range t.Guard.Inherit(t.Member.MemberID()) {
		if !t.Member.Insist(r.Command()) {
			return false
		}
	}
	t.pending = false
	return true
}

// ComparesAddresses tells a peer's handshake whether access.PeerAddresses is in force. The handshake
// cannot wait for Inherit, because the member needs its peers to catch up. Until then the answer is
// yes wherever etcd 3 has left a trace, unless a running etcd is known to enforce nothing.
func (t *Restrictions) ComparesAddresses() bool {
	known, v := wait.Closed(t.Member.Guarded()), t.Member.View()
	if holds := t.Guard.Restricts(v, access.PeerAddresses); holds || known {
		return holds
	}
	if t.Cluster.Heard() {
		return !t.Cluster.BesideOldEtcd()
	}
	return t.TakenOver || access.LastRunByEtcd34(v, t.Member.MemberID())
}
