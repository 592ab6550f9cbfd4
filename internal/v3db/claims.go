package v3db

import (
	"bytes"
	"math"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"
)

// contested marks an entry, as the value of its header's AuthRevision. No program reads that
// field while v3 has no passwords, so every release applies a marked entry as any other.
const contested = math.MaxUint64

// contestedEnd is how a marked entry ends, because the header is encoded last.
var contestedEnd = protowire.AppendVarint(nil, contested)

// MarkContested marks a write that attaches keys to leases as a claim of those leases, and a
// revocation as one that yields to such claims. v3 must have no passwords.
func MarkContested(r *pb.InternalRaftRequest) {
	attaches := func(op *pb.RequestOp) bool { return op.GetRequestPut().GetLease() != 0 }
	if r.LeaseRevoke != nil || anyOp(asTxn(r), attaches) {
		r.Header.AuthRevision = contested
	}
}

// Claims is raft.Config.Claims, with leases as subjects. It decodes only marked entries.
func Claims(data []byte) (claimed []uint64, yieldsTo uint64) {
	if !bytes.HasSuffix(data, contestedEnd) {
		return nil, 0
	}
	r, err := Decode(data)
	if err != nil || r.GetHeader().GetAuthRevision() != contested {
		return nil, 0
	}
	for _, put := range putsOf(r) {
		claimed = append(claimed, uint64(put.Lease))
	}
	return claimed, uint64(r.LeaseRevoke.GetID())
}
