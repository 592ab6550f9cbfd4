package status

import (
	"context"
	"encoding/json"
	"time"

	"pando/internal/backup/offsite"
	"pando/internal/cluster/sites"
	"pando/internal/monitoring/metrics"
	"pando/internal/monitoring/peerstats"
	"pando/internal/network/etcdversion"
	"pando/store"
	"pando/store/quota"
)

// State is what a scrape reads.
func (r *Reporter) State() metrics.State {
	st, v, hub := r.Member.Status(), r.Member.View(), r.Member.Store.Hub()
	size, v3 := v.KeySpace(), r.Member.Database().Usage()
	now := metrics.State{
		Member: st.MemberID, Leader: st.Leader, Term: st.Term, Applied: st.Applied,
		Pending: r.Member.Pending(), DiskFull: st.DiskFull, Learner: r.Member.IsLearner(st.MemberID), Quota: v3.Quota,
		Operations: r.Member.Store.Counted(),
		Watches:    hub.Asked(), Watchers: hub.Watchers(), HistoryEvents: hub.Len(),
		KeyNodes: size.Nodes, KeyData: size.Bytes, V2Bytes: quota.Used(v), ClockAhead: r.Clock.Ahead(),
		Quarantined: r.Checker.Refusal() != nil, Differing: len(r.Checker.Differing()), Agreed: r.Checker.Agreed(),
		DependsOnOneSite: sites.Danger(r.Member) != "", OffsiteFailures: offsite.NoFailures(),
		Leases: v3.Leases, Alarms: len(v3.Alarms), NoSpace: r.V3 != nil && r.V3.RefusesWrites(), Shares: len(v.CompleteShares()),
	}
	if r.Backups != nil {
		b := r.Backups.Status()
		now.BackupEvery, now.BackupSuccess, now.BackupFailures = r.Member.Config.Backups.Every, b.Success, b.Failures
	}
	if r.Offsite != nil {
		o := r.Offsite.Status()
		now.OffsiteEvery, now.OffsiteSuccess, now.OffsiteFailures = o.Every, o.Success, o.Failures
	}
	now.HistoryDropped, now.AuditLogDropped = r.Member.Audit.Dropped()
	now.V2Quota, now.QuotaRefused = r.Member.Quota.Usage()
	now.KeyMemory, now.KeyMemoryLimit = r.Member.Account.Usage()
	now.Committed, now.Version, now.ClusterVersion = r.Member.Committed(), etcdversion.Server, v.ClusterVersion()
	if version := r.V3Version(); version != "" {
		now.Version = version
		if now.ClusterVersion != "" {
			now.ClusterVersion = version
		}
	}
	for _, m := range v.Members() {
		if m.ID != st.MemberID {
			sent, received := r.Links.Bytes(m.ID)
			now.Peers = append(now.Peers, metrics.Peer{
				ID: m.ID, Active: r.Links.Active(m.ID), Appends: r.Links.Stats.Follower(m.ID),
				Sent: sent, Received: received, ClockAhead: r.Links.ClockAhead(m.ID),
			})
		}
	}
	return now
}

// Engine is the engine's own view, for /debug/vars.
func (r *Reporter) Engine(ctx context.Context) (json.RawMessage, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	status, err := r.Member.Engine(ctx)
	if err != nil {
		return nil, err
	}
	return status.MarshalJSON()
}

// Started is when this process began to serve.
func (r *Reporter) Started() time.Time { return r.started }

// LeaderSince is when it learned who leads.
func (r *Reporter) LeaderSince() time.Time { return r.Member.Status().LeaderSince }

// Appends are those that it has sent and received.
func (r *Reporter) Appends() (sent, received peerstats.Traffic) { return r.Links.Stats.Traffic() }

// Follower is what it knows of another member.
func (r *Reporter) Follower(id uint64) peerstats.Follower { return r.Links.Stats.Follower(id) }

// Operations are the store's counters.
func (r *Reporter) Operations() store.Stats { return r.Member.Store.Stats() }
