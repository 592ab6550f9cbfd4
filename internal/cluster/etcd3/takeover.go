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

// This file keeps in force what etcd 3 enforced, from the first handshake of a member that has
// taken its place until the log has a record of it (see access.Restriction). It does the same for
// the restrictions with which a new cluster begins.

// RestrictedMember is the member that may have been etcd. Any goroutine may call its methods.
type RestrictedMember interface {
	access.Member
	MemberID() uint64
	Record() store.Member
	Insist(c store.Command) bool
	// MarkGuarded closes Guarded.
	MarkGuarded()
	Guarded() <-chan struct{}
	// FarBehind reports whether clients should no longer wait for Guarded.
	FarBehind() bool
}

// Restrictions are those of one member. Any goroutine may call Restricts; one calls Inherit and then
// Persist.
type Restrictions struct {
	*access.Guard
	Member    RestrictedMember
	Cluster   *compat.Cluster
	Config    *config.Config
	TakenOver bool // a directory of etcd 3 has been put aside here
	Log       *zap.Logger

	pending  bool                 // some that come from etcd may not be in the log yet
	defaults []access.Restriction // those of a new cluster that are not in the log yet
}

// Inherit puts the restrictions into force. It is called when the member is ready, before keys
// are served. fresh says that the data directory was empty.
func (t *Restrictions) Inherit(fresh bool) {
	// What etcd enforces shows once a new member has caught up.
	joinsEtcd := (fresh || t.Member.Record().Name == "") && t.Cluster.Heard()
	t.pending = (!fresh || joinsEtcd) && len(t.Guard.Inherit(t.Member.MemberID())) > 0 || joinsEtcd
	if !t.pending && !t.Cluster.Heard() {
		t.defaults = t.Guard.ApplyDefaults()
	}
	t.Member.MarkGuarded()
	t.report(t.Member.View())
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
	if t.Config.ClientTLS.CAAlone() {
		ReportCAAlone(t.Log, "", t.Guard.Restricts(v, access.ClientCertificates))
	}
	if t.Config.PeerTLS.CAAlone() {
		ReportCAAlone(t.Log, "peer-", t.Guard.Restricts(v, access.PeerCertificates))
	}
}

// ReportCAAlone says what a CA without the flag that demands certificates means here.
func ReportCAAlone(log *zap.Logger, prefix string, demanded bool) {
	if demanded {
		log.Info("--" + prefix + "trusted-ca-file requires a certificate from everybody who connects, as in etcd 3")
		return
	}
	log.Warn("--" + prefix + "trusted-ca-file alone lets everybody connect without a certificate, unlike in etcd 3: " +
		"add --" + prefix + "client-cert-auth to require one")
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

// Restricts tells a handshake whether a restriction is in force. A client's waits for Inherit. A
// peer's cannot, because the member needs its peers to catch up: until then the answer is yes
// wherever etcd 3 has left a trace, unless a running etcd is known to enforce nothing.
func (t *Restrictions) Restricts(ctx context.Context, r access.Restriction) bool {
	ofClients := r == access.ClientCertificates
	for ofClients && ctx.Err() == nil && !wait.Closed(t.Member.Guarded()) && !t.Member.FarBehind() {
		wait.Sleep(ctx, t.Config.Heartbeat)
	}
	known, v := wait.Closed(t.Member.Guarded()), t.Member.View()
	if holds := t.Guard.Restricts(v, r); holds || known {
		return holds
	}
	if t.Cluster.Heard() {
		return ofClients || !t.Cluster.BesideOldEtcd()
	}
	return ofClients || t.TakenOver || access.LastRunByEtcd34(v, t.Member.MemberID())
}
