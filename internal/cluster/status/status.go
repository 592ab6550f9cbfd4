// Package status tells how a member and its cluster are. It reads from all other parts, and changes
// nothing.
//
//	status.go    what a member says about itself to the others
//	checkup.go   what it adds for an overview
//	settings.go  how its settings differ from the stored members
//	overview.go  all members, for the page and `pando status`
//	fitness.go   whether a member can be handed the leadership
//	metrics.go   what /metrics, /v2/stats and /debug/vars read
//	secrecy.go   whether the metrics may show the names of keys
package status

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"pando/config"
	"pando/internal/backup/autobackup"
	"pando/internal/backup/offsite"
	"pando/internal/cluster/integrity/consistency"
	"pando/internal/cluster/start/enroll"
	"pando/internal/cluster/status/overview"
	"pando/internal/host/diskspace"
	"pando/internal/member"
	"pando/internal/member/clock"
	"pando/internal/member/peerconn"
	"pando/internal/member/v3gate"
	"pando/internal/monitoring/metrics"
	"pando/internal/network/peer"
	"pando/internal/security/access"
	"pando/internal/security/auth"
	"pando/internal/security/budget"
	"pando/internal/security/ca"
	"pando/raft"
	"pando/store"
	"pando/store/compat"
	"pando/store/quota"
)

// Sources are what a Reporter reads.
type Sources struct {
	Member   *member.Member
	Clock    *clock.Clock
	Links    *peerconn.Links
	Peers    peer.Network
	Gate     *v3gate.Gate
	Guard    *access.Guard
	Users    *auth.Service // of the v2 API
	Checker  *consistency.Checker
	Backups  *autobackup.Schedule // nil without scheduled backups
	Offsite  *offsite.Writer      // nil without --backup-url
	Identity *enroll.Identity     // nil unless the member is self-managed
	V3       V3                   // nil without the v3 API
	Ports    Ports
	Budget   *budget.Budget
	Files    func() (missing, damaged bool)
	// EarlierCluster is rollcall.EarlierClusterWatch.EarlierCluster.
	EarlierCluster func() string
}

// Ports reports problems with the member's ports and their certificates.
type Ports interface {
	ReviewCertificates() []metrics.Certificate
	Unguarded() (client, peer bool)
	Crowded() bool
	StaleCertificates() bool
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

var route = peer.Route[question, overview.Status]{Path: peer.StatusPath}

// New begins to answer the other members, and adds to the member's metrics.
func New(s Sources) *Reporter {
	r := &Reporter{Sources: s, started: time.Now()}
	route.Handle(s.Peers, func(ctx context.Context, q question) (overview.Status, error) {
		if q == fullCheckup {
			return r.checkup(ctx), nil
		}
		return r.status(), nil
	})
	m := s.Member
	m.Metrics.HideDirectories(r.namesAreSecret)
	m.Metrics.CountShares(func() []string { return m.View().Shares })
	return r
}

var errAnotherMember = errors.New("another member responds there")

// ask returns the status of another member. Its error is worded for an operator.
func (r *Reporter) ask(ctx context.Context, id uint64, q question, limit time.Duration) (*overview.Status, error) {
	answer, err := route.Call(ctx, r.Peers, id, limit, q)
	switch {
	case err == context.DeadlineExceeded: // errors.Is would also match a dial's timeout, which says more
		return nil, fmt.Errorf("no response within %v", limit)
	case peer.StatusOf(err) == http.StatusPreconditionFailed && strings.Contains(err.Error(), "to field mismatch"):
		return nil, errAnotherMember
	case peer.StatusOf(err) != 0:
		return nil, fmt.Errorf("HTTP %d %w", peer.StatusOf(err), err)
	case err != nil:
		return nil, err
	case answer.ID == raft.FormatID(id), answer.ID == "" && r.Links.Active(id): // streams connect only to the right member
		return &answer, nil
	}
	return nil, errAnotherMember
}

// PeerNeedsCompaction reports whether another member finds its v3 database large. A member that does
// not respond does not count, so an outage costs no history.
func PeerNeedsCompaction(ctx context.Context, peers peer.Network, members []store.Member, self uint64) bool {
	needs := peer.Each(members, func(m store.Member) bool {
		if m.ID == self {
			return false
		}
		s, err := route.Call(ctx, peers, m.ID, checkupTimeout, statusOnly)
		return err == nil && s.HasV3 && !s.V3Small
	})
	return slices.Contains(needs, true)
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

// status is how this member is.
func (r *Reporter) status() overview.Status {
	st := r.Member.Status()
	now := overview.Status{
		Version: config.Version, Applied: st.Applied,
		DiskFree: new(diskspace.Free(r.Member.Config.DataDir, r.Member.Config.WALDir)), DiskFull: st.DiskFull,
	}
	now.ID, now.Certificate = raft.FormatID(st.MemberID), r.certificateStatus()
	if r.Backups != nil {
		b := r.Backups.Status()
		now.Backup = newBackupStatus(r.Member.Config.Backups.Every, b.Success, b.Failing)
	}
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
	now.V3Small = now.HasV3 && !now.V3Full && r.Member.Database().Space().Small()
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

func newBackupStatus(every time.Duration, success time.Time, failing bool) *overview.Backup {
	status := &overview.Backup{Every: every.Seconds(), Failing: failing}
	if !success.IsZero() {
		status.Age = new(time.Since(success).Seconds())
	}
	return status
}

// certificateStatus leaves out a file that cannot be read: the member serves with what it has loaded.
func (r *Reporter) certificateStatus() (first *overview.Certificate) {
	if r.Identity == nil {
		return nil
	}
	for pair, end := range r.Identity.Ends() {
		left := time.Until(end).Seconds()
		if (pair == ca.MemberPair || pair == ca.ServerPair) && (first == nil || left < first.Left) {
			first = &overview.Certificate{Left: left, Life: r.Member.Config.Enrollment.CertLifetime.Seconds()}
		}
	}
	return first
}
