// Package status tells how a member and its cluster are. It reads from all other parts, and changes
// nothing.
//
//	status.go    what a member says about itself to the others
//	overview.go  all members, for the page
//	fitness.go   whether a member can be handed the leadership
//	metrics.go   what /metrics, /v2/stats and /debug/vars read
package status

import (
	"context"
	"sync"
	"time"

	"pando/config"
	"pando/internal/cluster/compat"
	"pando/internal/cluster/integrity/consistency"
	"pando/internal/cluster/peer"
	"pando/internal/cluster/start/ca"
	"pando/internal/cluster/start/enroll"
	"pando/internal/guard/access"
	"pando/internal/guard/quota"
	"pando/internal/history/autobackup"
	"pando/internal/history/offsite"
	"pando/internal/host/room"
	"pando/internal/host/wait"
	"pando/internal/member"
	"pando/internal/member/clock"
	"pando/internal/member/links"
	"pando/internal/member/v3gate"
	"pando/raft"
)

// Sources are what a Reporter reads.
type Sources struct {
	Member   *member.Member
	Clock    *clock.Clock
	Links    *links.Links
	Peers    peer.Network
	Gate     *v3gate.Gate
	Guard    *access.Guard
	Checker  *consistency.Checker
	Backups  *autobackup.Schedule // nil without scheduled backups
	Offsite  *offsite.Writer      // nil without --backup-url
	Identity *enroll.Identity     // nil unless the member is self-managed
	V3       V3                   // nil without the v3 API
}

// V3 knows whether the v3 API has room for writes.
type V3 interface {
	OutOfSpace() bool
	RefusesWrites() bool
}

// Reporter reports on one member. Any goroutine may call its methods.
type Reporter struct {
	Sources
	started time.Time

	mu       sync.Mutex // held while the members are asked for an overview
	askedAt  time.Time
	overview []byte
}

var route = peer.Route[peer.None, memberStatus]{Path: peer.StatusPath}

// New begins to answer the other members, and adds to the member's metrics.
func New(s Sources) *Reporter {
	r := &Reporter{Sources: s, started: time.Now()}
	route.Handle(s.Peers, func(context.Context, peer.None) (memberStatus, error) { return r.status(), nil })
	m := s.Member
	m.Metrics.HideDirectories(func() bool { return !wait.Closed(m.Guarded()) || s.Guard.HasPasswords() })
	m.Metrics.CountShares(func() []string { return m.View().Shares })
	m.Metrics.ShowAudit(m.Audit.Dropped)
	m.Metrics.ShowBackups(r.backupMetrics)
	m.Metrics.ShowOffsite(r.offsiteMetrics)
	m.Metrics.ShowV3(r.v3State)
	return r
}

// askTimeout bounds the wait for one member's status.
const askTimeout = time.Second

// ask returns the status of another member, or nil if that member does not answer.
func (r *Reporter) ask(ctx context.Context, id uint64) *memberStatus {
	answer, err := route.Call(ctx, r.Peers, id, wait.Stretch(askTimeout, r.Member.Config.Election), peer.None{})
	// Another member may have its address by now. Streams are connected only with the right one.
	if err == nil && (answer.ID == raft.FormatID(id) || (answer.ID == "" && r.Links.Active(id))) {
		return &answer
	}
	return nil
}

// V3Version is the version of etcd whose v3 API is served, "" while none is.
func (r *Reporter) V3Version() string {
	if r.Gate.Serves() {
		return compat.V3Version
	}
	return ""
}

// timingAge is how long a time that was measured says how a disk or a member is.
const timingAge = time.Minute

// memberStatus is how a member is, in its own words.
type memberStatus struct {
	ID       string  `json:"id,omitempty"` // 1.1.0 does not send it
	Version  string  `json:"version"`
	Applied  uint64  `json:"applied"`     // index of the last applied entry
	Sync     float64 `json:"syncSeconds"` // a sync of its log, mean of the last few; 0 if none was lately
	DiskFree int64   `json:"diskFree"`    // bytes, on the fuller disk if the log has its own
	DiskFull bool    `json:"diskFull"`
	V3Full   bool    `json:"v3Full"`  // no room for v3 keys, on the disk or within the quota
	V3Bytes  int64   `json:"v3Bytes"` // in use in its v3 database
	V3Quota  int64   `json:"v3Quota"` // 0: there is none
	V2Bytes  int64   `json:"v2Bytes"`
	V2Quota  int64   `json:"v2Quota"` // likewise
	// Quarantined: it serves no keys, because its data differs.
	Quarantined bool `json:"quarantined"`
	HasV3       bool `json:"hasV3"` // it has a database for v3 keys
	// UnfitToLead: the member reaches no majority of the voters, or has recently given the
	// leadership away because its disk hung.
	UnfitToLead bool `json:"unfitToLead,omitempty"`
	// ClockAhead is how far its clock is ahead of the agreed time.
	ClockAhead float64 `json:"clockAheadSeconds"`
	// Backup is left out if it has no scheduled backups.
	Backup *backupStatus `json:"backup,omitempty"`
	// Offsite is left out if it has no --backup-url. The newest success among all members counts.
	Offsite *backupStatus `json:"offsite,omitempty"`
	// Certificate is left out unless it is self-managed.
	Certificate *certificateStatus `json:"certificate,omitempty"`
	// Appends are, on the leader, the seconds that each follower took to acknowledge the last few appends, by ID. Those that got
	// none lately are left out.
	Appends map[string]float64 `json:"appends,omitempty"`
}

// status is how this member is.
func (r *Reporter) status() memberStatus {
	st := r.Member.Status()
	now := memberStatus{
		Version: config.Version, Applied: st.Applied,
		DiskFree: room.Free(r.Member.Config.DataDir, r.Member.Config.WALDir), DiskFull: st.DiskFull, Backup: r.backupStatus(),
	}
	now.ID, now.Certificate = raft.FormatID(st.MemberID), r.certificateStatus()
	if r.Offsite != nil {
		o := r.Offsite.Status()
		now.Offsite = newBackupStatus(o.Every, o.Success, o.Failing)
	}
	if mean, at := r.Member.SyncTime(); time.Since(at) < timingAge {
		now.Sync = mean.Seconds()
	}
	now.ClockAhead = r.Clock.Ahead().Round(time.Millisecond).Seconds()
	now.UnfitToLead = r.unfitToLead()
	now.V2Bytes = quota.Used(r.Member.View())
	now.V2Quota, _ = r.Member.Quota.Usage()
	now.HasV3 = r.Member.Database().IsOpen()
	now.V3Full = r.V3 != nil && r.V3.OutOfSpace()
	usage := r.Member.Database().Usage()
	now.V3Bytes, now.V3Quota, now.Quarantined = usage.Bytes, usage.Quota, r.Checker.Refusal() != nil
	if st.Leader == st.MemberID {
		now.Appends = map[string]float64{}
		for _, m := range r.Member.View().Members() {
			if f := r.Links.Stats.Follower(m.ID); time.Since(f.Timed) < timingAge {
				now.Appends[raft.FormatID(m.ID)] = f.Recent / 1000
			}
		}
	}
	return now
}

// backupStatus is what the page shows of a member's backups. It names no directory.
type backupStatus struct {
	Every   float64  `json:"everySeconds"`
	Age     *float64 `json:"ageSeconds"` // since the last success; null before the first
	Failing bool     `json:"failing"`
}

// backupStatus is nil if this member has no scheduled backups.
func (r *Reporter) backupStatus() *backupStatus {
	if r.Backups == nil {
		return nil
	}
	now := r.Backups.Status()
	return newBackupStatus(r.Member.Config.Backups.Every, now.Success, now.Failing)
}

func newBackupStatus(every time.Duration, success time.Time, failing bool) *backupStatus {
	status := &backupStatus{Every: every.Seconds(), Failing: failing}
	if !success.IsZero() {
		status.Age = new(time.Since(success).Seconds())
	}
	return status
}

// certificateStatus is about the first to end of the certificates that a member shows to peers and
// to clients.
type certificateStatus struct {
	Left float64 `json:"leftSeconds"` // negative once it has expired
	Life float64 `json:"lifeSeconds"` // of a new one
}

// certificateStatus leaves out a file that cannot be read: the member serves with what it has loaded.
func (r *Reporter) certificateStatus() (first *certificateStatus) {
	if r.Identity == nil {
		return nil
	}
	for pair, end := range r.Identity.Ends() {
		left := time.Until(end).Seconds()
		if (pair == ca.MemberPair || pair == ca.ServerPair) && (first == nil || left < first.Left) {
			first = &certificateStatus{Left: left, Life: r.Member.Config.Enrollment.CertLifetime.Seconds()}
		}
	}
	return first
}
