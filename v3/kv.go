package v3

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"go.etcd.io/etcd/server/v3/etcdserver/txn"
	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"pando/internal/guard/rpcmeter"
	"pando/internal/v3db"
)

// Range implements pb.KVServer, as the other methods do.
func (s *Server) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	if err := malformed(r); err != nil {
		return nil, err
	}
	if err := s.read(ctx, r.Serializable); err != nil {
		return nil, asStatus(err)
	}
	var found *pb.RangeResponse
	err := s.permitted(ctx, mayRead(r), func() (err error) {
		found, err = s.reader.Range(ctx, callOf(ctx), r)
		return err
	})
	if err != nil {
		return nil, asStatus(err)
	}
	found.Header = s.header(found.Header.Revision)
	return found, nil
}

// callOf returns nil if a Go program has called the method directly.
func callOf(ctx context.Context) v3db.Call {
	if call := rpcmeter.CallOf(ctx); call != nil {
		return call
	}
	return nil
}

func mayRead(r *pb.RangeRequest) rule {
	return func(users auth.AuthStore, who *auth.AuthInfo) error {
		return users.IsRangePermitted(who, r.Key, r.RangeEnd)
	}
}

// Put writes one key.
func (s *Server) Put(ctx context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	if err := malformed(r); err != nil {
		return nil, err
	}
	done, err := s.write(ctx, &pb.InternalRaftRequest{Put: r})
	if err != nil {
		return nil, asStatus(err)
	}
	answer := done.Resp.(*pb.PutResponse)
	answer.Header = s.header(answer.Header.Revision)
	return answer, nil
}

// DeleteRange removes keys.
func (s *Server) DeleteRange(ctx context.Context, r *pb.DeleteRangeRequest) (*pb.DeleteRangeResponse, error) {
	if err := malformed(r); err != nil {
		return nil, err
	}
	done, err := s.write(ctx, &pb.InternalRaftRequest{DeleteRange: r})
	if err != nil {
		return nil, asStatus(err)
	}
	answer := done.Resp.(*pb.DeleteRangeResponse)
	answer.Header = s.header(answer.Header.Revision)
	return answer, nil
}

// Txn carries out a transaction, which goes through the log if it may write.
func (s *Server) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	if err := checkTxn(r, s.options.TxnOps); err != nil {
		return nil, err
	}
	answer, err := s.transact(ctx, r)
	if err != nil {
		return nil, asStatus(err)
	}
	answer.Header = s.header(answer.Header.Revision)
	return answer, nil
}

func (s *Server) transact(ctx context.Context, r *pb.TxnRequest) (answer *pb.TxnResponse, err error) {
	if !txn.IsTxnReadonly(r) {
		done, err := s.write(ctx, &pb.InternalRaftRequest{Txn: r})
		if err != nil {
			return nil, err
		}
		return done.Resp.(*pb.TxnResponse), nil
	}
	if err := s.read(ctx, txn.IsTxnSerializable(r)); err != nil {
		return nil, err
	}
	err = s.permitted(ctx, func(users auth.AuthStore, who *auth.AuthInfo) error {
		return apply.CheckTxnAuth(users, who, nil, r)
	}, func() error {
		answer, err = s.reader.Txn(ctx, callOf(ctx), r)
		return err
	})
	return answer, err
}

// Compact forgets old revisions. A physical compaction is answered when their space is free.
func (s *Server) Compact(ctx context.Context, r *pb.CompactionRequest) (*pb.CompactionResponse, error) {
	// Another member may have opened the database a moment ago.
	if err := s.read(ctx, s.db.IsOpen()); err != nil {
		return nil, asStatus(err)
	}
	if !s.db.IsOpen() { // there is nothing to compact, so nothing is written for it
		if r.Revision > v3db.FirstRevision {
			return nil, asStatus(mvcc.ErrFutureRev)
		}
		return &pb.CompactionResponse{Header: s.header(0)}, nil
	}
	r, err := s.preflight.SafeCompaction(ctx, r)
	if err != nil {
		return nil, asStatus(err)
	}
	if r == nil {
		return &pb.CompactionResponse{Header: s.header(0)}, nil
	}
	done, err := s.write(ctx, &pb.InternalRaftRequest{Compaction: r})
	if err != nil {
		return nil, asStatus(err)
	}
	if r.Physical && done.Physc != nil {
		select {
		case <-done.Physc:
			s.db.Commit() // or it would begin again after a crash
		case <-ctx.Done():
			return nil, asStatus(ctx.Err())
		case <-s.life.Done():
			return nil, errStopped
		}
	}
	answer := done.Resp.(*pb.CompactionResponse)
	answer.Header = s.header(answer.Header.Revision)
	return answer, nil
}
