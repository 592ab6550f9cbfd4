package v3

import (
	"cmp"
	"math"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/txn"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/api/grpcserver"
	"pando/internal/v3db"
)

// RangeStream sends a range in parts that all belong to one revision. Only the last part has the
// header and the count. No transaction is open while the client reads, so a compaction beyond that
// revision ends the stream.
func (s *Server) RangeStream(r *pb.RangeRequest, stream pb.KV_RangeStreamServer) error {
	if err := malformed(r); err != nil {
		return err
	}
	switch { // all would need the whole range at once; the texts are etcd's
	case !txn.IsDefaultOrdering(r.SortTarget, r.SortOrder):
		return status.Error(codes.Unimplemented, "RangeStream does not support custom sort orders")
	case txn.HasRevisionFilters(r):
		return status.Error(codes.Unimplemented, "RangeStream does not support revision filters")
	case !v3db.InKeyOrder(r):
		return s.streamSorted(r, stream)
	}
	ctx := stream.Context()
	if err := s.read(ctx, r.Serializable); err != nil {
		return asStatus(err)
	}
	parts := s.reader.Parts(callOf(ctx), r)
	for {
		var part *pb.RangeResponse
		// The caller may lose his right, or the keys may become shared, while the stream lasts.
		err := s.authorizer.permitted(ctx, mayRead(r), func() (err error) {
			part, err = parts.Next(ctx)
			return err
		})
		if err = cmp.Or(err, s.authorizer.guardShares(ctx, r)); err != nil {
			return asStatus(err)
		}
		if part.Header != nil {
			s.fill(part.Header)
		}
		if err := stream.Send(&pb.RangeStreamResponse{RangeResponse: part}); err != nil || part.Header != nil {
			return err
		}
		grpcserver.CallOf(ctx).Unreserve(math.MaxInt64)
	}
}

// streamSorted answers a range that names a sort target without an order, which etcd accepts. It
// is ascending, and has to be sorted as a whole, so it has one part.
func (s *Server) streamSorted(r *pb.RangeRequest, stream pb.KV_RangeStreamServer) error {
	found, err := s.Range(stream.Context(), r)
	if err = cmp.Or(err, s.authorizer.guardShares(stream.Context(), r)); err != nil {
		return asStatus(err)
	}
	return stream.Send(&pb.RangeStreamResponse{RangeResponse: found})
}
