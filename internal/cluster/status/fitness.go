package status

import (
	"context"
	"time"

	"pando/internal/cluster/compat"
	"pando/internal/host/wait"
	"pando/store"
)

// hungDiskMemory is how long a member counts as unfit after it gave the leadership away because its
// disk hung. Such a disk looks sound between two hangs.
const hungDiskMemory = 5 * time.Minute

// unfitToLead reports whether this member would lose or give back a leadership that it was handed.
func (r *Reporter) unfitToLead() bool {
	st, voters := r.Member.Status(), r.Member.Voters()
	reached := 0
	for _, id := range voters {
		if id == st.MemberID || r.Links.Active(id) {
			reached++
		}
	}
	return reached <= len(voters)/2 || time.Since(st.DiskHung) < hungDiskMemory || r.Member.Stopping()
}

// FitToLead implements sites.Health. An etcd cannot be asked, and counts as fit while it is connected.
func (r *Reporter) FitToLead(ctx context.Context, m store.Member, applied uint64) bool {
	connected := r.Links.Active(m.ID)
	if !connected || !compat.IsPando(m) {
		return connected
	}
	s := r.ask(ctx, m.ID, statusOnly, wait.Stretch(time.Second, r.Member.Config.Election))
	if s == nil || s.Applied < applied {
		return false
	}
	slowDisk := s.Sync > r.Member.Config.Election.Seconds()
	return !s.UnfitToLead && !s.Quarantined && !s.DiskFull && !slowDisk
}
