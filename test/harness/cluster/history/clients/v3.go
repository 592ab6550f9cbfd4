package clients

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"

	"pando/test/harness/cluster/history"
)

// rangeOf asks for Op.Key, and for the keys below it unless the operation is a Get.
func rangeOf(o *history.Op) *pb.RangeRequest {
	if o.Kind == history.Get {
		return &pb.RangeRequest{Key: []byte(o.Key)}
	}
	return &pb.RangeRequest{
		Key: []byte(o.Key + "/"), RangeEnd: []byte(o.Key + "0"), Serializable: o.Kind == history.Peek,
	}
}

// placeV3 leaves the term out: a header has the member's own term, which may never lead.
func placeV3(o *history.Op, h *pb.ResponseHeader) {
	o.Index, o.Cluster = uint64(h.GetRevision()), h.GetClusterId()
}

func showV3(o *history.Op, r *pb.RangeResponse) {
	placeV3(o, r.Header)
	o.Shown = map[string]history.Version{}
	for _, kv := range r.Kvs {
		o.Shown[string(kv.Key)] = history.Version{Value: string(kv.Value), Index: uint64(kv.ModRevision)}
	}
}

func (s *session) rangeV3(ctx context.Context, o *history.Op) error {
	r, err := pb.NewKVClient(s).Range(ctx, rangeOf(o))
	if err == nil {
		showV3(o, r)
	}
	return err
}

func (s *session) rangeInJSON(ctx context.Context, o *history.Op) error {
	return s.withToken(ctx, func(ctx context.Context, token string) error {
		body, _ := protojson.Marshal(rangeOf(o)) // bytes and a flag
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.url+"/v3/kv/range", bytes.NewReader(body))
		if err != nil {
			return err
		}
		if token != "" {
			request.Header.Set("Authorization", token)
		}
		answer, err := s.http.Do(request)
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		text, err := io.ReadAll(answer.Body)
		var r pb.RangeResponse
		if err != nil || answer.StatusCode != http.StatusOK || protojson.Unmarshal(text, &r) != nil {
			return errors.Join(err, errors.New(answer.Status))
		}
		showV3(o, &r)
		return nil
	})
}

// openWatchV3 returns a stream with one watch, and the header of its confirmation.
func (s *session) openWatchV3(ctx context.Context, create *pb.WatchCreateRequest) (
	pb.Watch_WatchClient, *pb.ResponseHeader, error,
) {
	stream, err := pb.NewWatchClient(s).Watch(ctx)
	if err != nil {
		return nil, nil, err
	}
	request := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}
	if err := stream.Send(request); err != nil {
		return nil, nil, err
	}
	r, err := stream.Recv()
	if r.GetCanceled() {
		return nil, nil, errors.New(r.CancelReason)
	}
	return stream, r.GetHeader(), err
}

// beginWatchV3 learns the revision at which a new watch begins.
func (s *session) beginWatchV3(ctx context.Context, o *history.Op) error {
	return s.withToken(ctx, func(ctx context.Context, _ string) error {
		_, header, err := s.openWatchV3(ctx, &pb.WatchCreateRequest{Key: []byte(o.Key)})
		placeV3(o, header)
		return err
	})
}

// doV3 is doV2 for the v3 API, which has no Post. A CAS is a transaction, and a TTL is a new lease.
func (s *session) doV3(ctx context.Context, o *history.Op) (err error) {
	switch o.Kind {
	case history.Get, history.List:
		err = s.rangeV3(ctx, o)
		v, found := o.Shown[o.Key]
		o.Had, o.Found = found, v.Value
	case history.Put:
		err = s.putV3(ctx, o)
	case history.CAS:
		err = s.swapV3(ctx, o)
	case history.Delete:
		var r *pb.DeleteRangeResponse
		r, err = pb.NewKVClient(s).DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte(o.Key), PrevKv: true})
		decided(o, r.GetHeader(), r.GetDeleted() > 0, r.GetPrevKvs()...)
	default:
		panic("the v3 API cannot " + o.Kind.String())
	}
	if err == nil {
		return nil
	}
	failed(o, err)
	switch code := status.Code(err); {
	case code == codes.ResourceExhausted: // it was not proposed
		o.Outcome = history.Never
	case code == codes.Unavailable, code == codes.DeadlineExceeded, code == codes.Canceled:
	case strings.HasSuffix(err.Error(), context.DeadlineExceeded.Error()): // etcd 3.4 gives it no code
	default:
		return errAnswer
	}
	return nil
}

func putOf(o *history.Op) *pb.PutRequest {
	return &pb.PutRequest{Key: []byte(o.Key), Value: []byte(o.Value), PrevKv: true}
}

func (s *session) putV3(ctx context.Context, o *history.Op) error {
	put := putOf(o)
	if o.TTL > 0 {
		lease, err := pb.NewLeaseClient(s).LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: int64(o.TTL.Seconds())})
		if err != nil {
			return err
		}
		put.Lease = lease.ID
	}
	r, err := pb.NewKVClient(s).Put(ctx, put)
	decided(o, r.GetHeader(), true, r.GetPrevKv())
	return err
}

func (s *session) swapV3(ctx context.Context, o *history.Op) error {
	key, prev := []byte(o.Key), &pb.Compare_Value{Value: []byte(o.Prev)}
	read := &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: key}}
	r, err := pb.NewKVClient(s).Txn(ctx, &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: key, Target: pb.Compare_VALUE, TargetUnion: prev}},
		Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: putOf(o)}}},
		Failure: []*pb.RequestOp{{Request: read}},
	})
	for _, branch := range r.GetResponses() {
		before := append(branch.GetResponseRange().GetKvs(), branch.GetResponsePut().GetPrevKv())
		decided(o, r.Header, r.Succeeded, before...)
	}
	return err
}

// decided fills in the answer to a write: whether it was carried out, and what was there before.
func decided(o *history.Op, h *pb.ResponseHeader, done bool, before ...*mvccpb.KeyValue) {
	placeV3(o, h)
	if !done {
		o.Outcome = history.Refused
	}
	for _, kv := range before {
		if kv != nil {
			o.Had, o.Found = true, string(kv.Value)
		}
	}
}
