package status

import (
	"context"
	"time"

	"pando/internal/cluster/status/overview"
	"pando/internal/host/diskspace"
	"pando/internal/wait"
	"pando/store"
	"pando/store/compat"
)

// hungDiskMemory is how long a member counts as unfit after it gave the leadership away because its
// disk hung. Such a disk looks sound between two hangs.
const hungDiskMemory = 5 * time.Minute

// unfitToLead reports whether this member would lose or give back a leadership that it was handed.
func (r *Reporter) unfitToLead() bool {
	diskHung := time.Since(r.Member.Status().DiskHung) < hungDiskMemory
	return !r.Member.ReachesQuorum() || diskHung || r.Member.Stopping() || r.Member.OutOfRoom()
}

// FitToLead implements sites.Health. An etcd cannot be asked, and counts as fit while it is connected.
func (r *Reporter) FitToLead(ctx context.Context, m store.Member, applied uint64) bool {
	connected := r.Links.Active(m.ID)
	if !connected || !compat.IsPando(m) {
		return connected
	}
	s, err := r.ask(ctx, m.ID, statusOnly, wait.Stretch(time.Second, r.Member.Config.Election))
	if err != nil || s.Applied < applied {
		return false
	}
	slowDisk := s.Sync > r.Member.Config.Election.Seconds()
	return !s.UnfitToLead && !s.Quarantined && !s.DiskFull && !slowDisk && r.hasMoreRoom(s)
}

// hasMoreRoom reports whether another member could take the writes that this member refuses for lack of
// room. The result is true if this member refuses no writes. The check keeps the leadership from
// going back and forth between nearly full disks.
func (r *Reporter) hasMoreRoom(other *overview.Status) bool {
	if !r.Member.OutOfRoom() || other.DiskFree == nil {
		return true
	}
	const margin = 1 << 20 // members may share one disk
	own := diskspace.Free(r.Member.Config.DataDir, r.Member.Config.WALDir)
	return *other.DiskFree > max(own, diskspace.LeftByPuts)+margin
}
