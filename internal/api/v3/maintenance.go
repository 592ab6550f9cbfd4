package v3

import (
	"context"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/v3db"
	"pando/store/compat"
)

// Version is that of etcd whose API this is. Kubernetes wants no earlier one.
const Version = compat.V3Version

type maintenanceServer struct {
	service
	defragmenter *v3db.Defragmenter
	pb.UnimplementedMaintenanceServer
}

// Status implements pb.MaintenanceServer, as the other methods do. It waits until the member serves
// keys, because tools compact at the revision that it reports.
func (m *maintenanceServer) Status(ctx context.Context, _ *pb.StatusRequest) (*pb.StatusResponse, error) {
	if err := m.member.AwaitOpen(ctx); err != nil {
		return nil, asStatus(err)
	}
	st := m.member.Status()
	answer := &pb.StatusResponse{
		Header: m.header(0), Version: Version, Leader: st.Leader,
		RaftIndex: st.Applied, RaftAppliedIndex: st.Applied, RaftTerm: st.Term,
	}
	members := m.members()
	if i := indexOf(members, st.MemberID); i >= 0 {
		answer.IsLearner = members[i].IsLearner
	}
	if st.Leader == 0 {
		answer.Errors = []string{"etcdserver: no leader"}
	}
	answer.DbSize, answer.DbSizeInUse = m.reader.Sizes()
	if answer.DbSizeQuota = m.db.Options().QuotaBytes; answer.DbSizeQuota == 0 {
		answer.DbSizeQuota = -1 // as it is given for none
	}
	for _, a := range m.alarms() {
		answer.Errors = append(answer.Errors, fmt.Sprintf("memberID:%d alarm:%v ", a.MemberID, a.Alarm))
	}
	return answer, nil
}

// Hash is a hash of the whole database, which differs between members of different versions.
func (m *maintenanceServer) Hash(context.Context, *pb.HashRequest) (*pb.HashResponse, error) {
	sum, err := m.reader.Hash()
	if err != nil {
		return nil, asStatus(err)
	}
	return &pb.HashResponse{Header: m.header(0), Hash: sum}, nil
}

// HashKV is a hash of the keys up to a revision, which is the same on all members.
func (m *maintenanceServer) HashKV(_ context.Context, r *pb.HashKVRequest) (*pb.HashKVResponse, error) {
	if !m.db.IsOpen() {
		if r.Revision > v3db.FirstRevision {
			return nil, asStatus(mvcc.ErrFutureRev)
		}
		return &pb.HashKVResponse{Header: m.header(0), Hash: v3db.HashOfNone, CompactRevision: -1, HashRevision: v3db.FirstRevision}, nil
	}
	found, _, err := m.db.KV().HashStorage().HashByRev(r.Revision)
	if err != nil {
		return nil, asStatus(err)
	}
	return &pb.HashKVResponse{Header: m.header(0), Hash: found.Hash, CompactRevision: found.CompactRevision, HashRevision: found.Revision}, nil
}

// Downgrade implements pb.MaintenanceServer. Pando has no versions of etcd to choose between.
func (*maintenanceServer) Downgrade(context.Context, *pb.DowngradeRequest) (*pb.DowngradeResponse, error) {
	return nil, status.Error(codes.Unimplemented, "etcdserver: downgrades are not supported: "+
		"docs/migration.md says how to go back to etcd")
}

// Defragment makes the file as small as what is in it, beside reads and writes. It is refused while
// a snapshot is being sent.
func (m *maintenanceServer) Defragment(ctx context.Context, _ *pb.DefragmentRequest) (*pb.DefragmentResponse, error) {
	if m.db.IsOpen() {
		if err := m.defragmenter.Defragment(ctx); err != nil {
			return nil, asStatus(err)
		}
	}
	return &pb.DefragmentResponse{}, nil // without a header, as from etcd
}
