package access

import (
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/store"
)

// Removed are the copies that the ends of shares have removed. The history of an API still has
// their keys, so it stays guarded as the share was.
type Removed []store.RemovedCopy

// ClosedInV2 returns the index up to which a v2 watch of a clean key gets no history, because
// v3's passwords protect what is in it. It is 0 if all of it is open.
func (s State) ClosedInV2(key string, subtree bool) (index uint64) {
	for _, c := range s.Removed {
		reaches := within(key, c.Dir) || subtree && within(c.Dir, strings.TrimSuffix(key, "/"))
		if s.V3 && !c.InV3 && reaches {
			index = max(index, c.Gone)
		}
	}
	return index
}

// ReadBy reports whether a message of the v3 API reads keys of a removed copy.
func (r Removed) ReadBy(message any) bool {
	return slices.ContainsFunc(r, func(c store.RemovedCopy) bool { return c.InV3 && readsCopy(message, c) })
}

func readsCopy(message any, c store.RemovedCopy) bool {
	dir, gone := Shares{c.Dir}, int64(c.Gone)
	switch m := message.(type) {
	case *pb.RangeRequest:
		return m.GetRevision() > 0 && m.Revision < gone && dir.Overlap(m.Key, m.RangeEnd)
	case *pb.WatchCreateRequest: // the events of the deletion have the keys, too
		return m.StartRevision > 0 && m.StartRevision <= gone && dir.Overlap(m.Key, m.RangeEnd)
	case *pb.TxnRequest:
		reads := func(op *pb.RequestOp) bool {
			return readsCopy(op.GetRequestRange(), c) || readsCopy(op.GetRequestTxn(), c)
		}
		return slices.ContainsFunc(m.GetSuccess(), reads) || slices.ContainsFunc(m.GetFailure(), reads)
	case *pb.SnapshotRequest, *pb.SnapshotResponse: // the file's free pages outlast a compaction
		return true
	}
	return false
}
