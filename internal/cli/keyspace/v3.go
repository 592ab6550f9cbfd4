package keyspace

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"pando/client"
	"pando/internal/cli/v3conn"
	"pando/store"
)

// V3 is the keys of the v3 API.
type V3 struct {
	*v3conn.Conn
	kv     pb.KVClient
	leases pb.LeaseClient
	v2     *V2 // asks the same cluster about shares
	warn   func(text string)
	at     int64 // the revision that is read; 0: the latest
}

// Timeout is how long a member may take to begin its response.
func (v *V3) Timeout() time.Duration { return v.v2.Config().Timeout }

// NewV3 sends nothing yet. warn is told of what is left out or cannot be kept, from any goroutine.
func NewV3(cfg client.Config, warn func(text string)) (*V3, error) {
	v2, err := client.New(cfg)
	if err != nil {
		return nil, err
	}
	conn, err := v3conn.New(cfg)
	if err != nil {
		return nil, err
	}
	return &V3{Conn: conn, kv: pb.NewKVClient(conn), leases: pb.NewLeaseClient(conn), v2: &V2{Client: v2}, warn: warn}, nil
}

// Flat implements Space.
func (*V3) Flat() bool { return true }

// ClusterID implements Space. etcd's gRPC proxy responds to MemberList itself, without an ID, but passes
// an empty transaction on. That needs no rights either, but a read-only proxy would refuse it.
func (v *V3) ClusterID(ctx context.Context) (string, error) {
	list, err := pb.NewClusterClient(v).MemberList(ctx, &pb.MemberListRequest{})
	if id := list.GetHeader().GetClusterId(); err != nil || id != 0 {
		return strconv.FormatUint(id, 16), err
	}
	r, err := v.kv.Txn(ctx, &pb.TxnRequest{})
	return strconv.FormatUint(r.GetHeader().GetClusterId(), 16), err
}

func nodeOf(kv *mvccpb.KeyValue) *client.Node {
	if kv == nil {
		return nil
	}
	return &client.Node{
		Key: string(kv.Key), Value: string(kv.Value), Lease: kv.Lease,
		CreatedIndex: uint64(kv.CreateRevision), ModifiedIndex: uint64(kv.ModRevision),
	}
}

// keyError is the error that the v2 API has for the same case.
func keyError(code int, cause string, revision int64) error {
	message := store.NewError(code, "", 0).Message
	return &client.Error{
		Code: code, Message: message, Cause: Printable(cause), Index: uint64(revision), Status: http.StatusBadRequest,
	}
}

// Exists is the error of a write that finds its key taken.
func Exists(key string, index uint64) error {
	return keyError(client.CodeNodeExists, key, int64(index))
}

func denied(err error) bool { return errors.Is(err, rpctypes.ErrPermissionDenied) }

// Get implements Space.
func (v *V3) Get(ctx context.Context, key string, o client.GetOptions) (*client.Response, error) {
	r := reader{v: v, o: ReadOptions{GetOptions: o, TTLs: true}, revision: v.at}
	n, err := r.key(ctx, key)
	if err != nil {
		return nil, err
	}
	if n == nil {
		count, err := r.probe(ctx, prefixSpan(Prefix(key)))
		if err != nil && !denied(err) {
			return nil, err
		}
		if count == 0 {
			return nil, keyError(client.CodeKeyNotFound, key, r.revision)
		}
		n = &client.Node{Key: key, Dir: true}
	}
	return &client.Response{Action: "get", Node: n, Index: uint64(r.revision)}, nil
}

// condition is what has to be true of a key before it is written or removed.
type condition struct {
	key   string
	exist client.Exist
	value string // "": any
	index uint64 // 0: any
}

func (c condition) swaps() bool { return c.value != "" || c.index != 0 }

func (c condition) compares() (all []*pb.Compare) {
	require := func(target clientv3.Cmp, relation string, value any) {
		compare := clientv3.Compare(target, relation, value)
		all = append(all, compare.GetCompare())
	}
	switch c.exist {
	case client.Absent:
		require(clientv3.CreateRevision(c.key), "=", 0)
	case client.Present:
		require(clientv3.CreateRevision(c.key), ">", 0)
	}
	if c.value != "" {
		require(clientv3.Value(c.key), "=", c.value)
	}
	if c.index != 0 {
		require(clientv3.ModRevision(c.key), "=", int64(c.index))
	}
	return all
}

// explain says why the condition failed, given what the key was then.
func (c condition) explain(found *pb.RangeResponse, revision int64) error {
	if len(found.GetKvs()) == 0 {
		return keyError(client.CodeKeyNotFound, c.key, revision)
	}
	if c.exist == client.Absent {
		return keyError(client.CodeNodeExists, c.key, revision)
	}
	var causes []string
	n := nodeOf(found.Kvs[0])
	if c.value != "" && c.value != n.Value {
		causes = append(causes, fmt.Sprintf("[%s != %s]", c.value, n.Value))
	}
	if c.index != 0 && c.index != n.ModifiedIndex {
		causes = append(causes, fmt.Sprintf("[%d != %d]", c.index, n.ModifiedIndex))
	}
	return keyError(client.CodeTestFailed, strings.Join(causes, " "), revision)
}

func rangeOp(key string) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte(key)}}}
}

func putOp(r *pb.PutRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: r}}
}

func deleteOp(s span) *pb.RequestOp {
	r := &pb.DeleteRangeRequest{Key: []byte(s.from), RangeEnd: []byte(s.end)}
	return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: r}}
}

// transact carries out a transaction. An etcd 3.4 without space refuses even those that only delete,
// just when they are needed most, so their operations are then sent one by one.
func (v *V3) transact(ctx context.Context, txn *pb.TxnRequest, o ...grpc.CallOption) (*pb.TxnResponse, error) {
	r, err := v.kv.Txn(ctx, txn, o...)
	puts := slices.ContainsFunc(txn.Success, func(op *pb.RequestOp) bool { return op.GetRequestPut() != nil })
	if !errors.Is(err, rpctypes.ErrNoSpace) || puts || txn.Compare != nil {
		return r, err
	}
	r = &pb.TxnResponse{Succeeded: true}
	for _, op := range txn.Success {
		var result pb.ResponseOp
		if request := op.GetRequestRange(); request != nil {
			found, err := v.kv.Range(ctx, request, o...)
			if err != nil {
				return nil, err
			}
			result.Response = &pb.ResponseOp_ResponseRange{ResponseRange: found}
		} else {
			done, err := v.kv.DeleteRange(ctx, op.GetRequestDeleteRange(), o...)
			if err != nil {
				return nil, err
			}
			r.Header = done.Header
			result.Response = &pb.ResponseOp_ResponseDeleteRange{ResponseDeleteRange: done}
		}
		r.Responses = append(r.Responses, &result)
	}
	return r, nil
}

// change carries out one operation if a condition holds. It returns the revision, and the key as it
// was before, unless the caller may write but not read.
func (v *V3) change(ctx context.Context, c condition, op *pb.RequestOp) (*client.Response, error) {
	txn := &pb.TxnRequest{Compare: c.compares(), Success: []*pb.RequestOp{rangeOp(c.key), op}}
	firstTry := asProbe(ctx)
	if txn.Compare != nil {
		txn.Failure, firstTry = txn.Success[:1], ctx
	}
	r, err := v.transact(firstTry, txn)
	if denied(err) && txn.Compare == nil {
		txn.Success = txn.Success[1:]
		r, err = v.transact(ctx, txn)
	}
	if err != nil {
		return nil, err
	}
	if len(r.Responses) == 0 {
		return nil, errors.New("the server has answered a transaction without its results")
	}
	revision, found := r.Header.GetRevision(), r.Responses[0].GetResponseRange()
	removed := r.Responses[len(r.Responses)-1].GetResponseDeleteRange()
	if !r.Succeeded || removed != nil && removed.Deleted == 0 {
		return nil, c.explain(found, revision)
	}
	index := uint64(revision)
	event := &client.Response{Index: index, Node: &client.Node{Key: c.key, CreatedIndex: index, ModifiedIndex: index}}
	if len(found.GetKvs()) > 0 {
		event.PrevNode = nodeOf(found.Kvs[0])
		event.Node.CreatedIndex = event.PrevNode.CreatedIndex
	}
	return event, nil
}

// Set implements Space. A TTL is a new lease.
func (v *V3) Set(ctx context.Context, key, value string, o client.SetOptions) (*client.Response, error) {
	put, ttl := &pb.PutRequest{Key: []byte(key), Value: []byte(value)}, int64(0)
	if o.TTL > 0 {
		seconds := int64((o.TTL + time.Second - 1) / time.Second)
		lease, err := v.leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: seconds})
		if err != nil {
			return nil, err
		}
		put.Lease, ttl = lease.ID, lease.TTL
	}
	c := condition{key, o.Exist, o.PrevValue, o.PrevIndex}
	event, err := v.change(ctx, c, putOp(put))
	if client.IsRefusal(err) && put.Lease != 0 {
		_, _ = v.leases.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: put.Lease}) // or it expires
	}
	if err != nil {
		return nil, err
	}
	switch {
	case c.swaps():
		event.Action = "compareAndSwap"
	case o.Exist == client.Absent:
		event.Action = "create"
	case o.Exist == client.Present:
		event.Action = "update"
	default:
		event.Action = "set"
	}
	event.Node.Value, event.Node.Lease = value, put.Lease
	setTTL(event.Node, ttl)
	return event, nil
}
