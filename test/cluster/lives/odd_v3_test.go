//go:build long

package lives

import (
	"context"
	"math"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// call sends a request, and returns it for the log. Where v3 asks for passwords, one in three comes
// from a user who has some rights at most.
func call[Q, A any](ctx context.Context, o *oddClient,
	method func(context.Context, Q, ...grpc.CallOption) (A, error), request Q,
) (any, error) {
	var options []grpc.CallOption
	// Under an alarm, an etcd checks rights only if it has restarted since.
	if o.life.model.protected[v3] && o.IntN(3) == 0 && (o.onlyPando() || !o.alarmed.Load()) {
		login := &pb.AuthenticateRequest{Name: oneOf(o, "ann", "bob"), Password: "secret"}
		if r, err := o.to.Authenticate(ctx, login, anonymous); err == nil {
			ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, r.Token)
		}
		options = append(options, anonymous)
	}
	_, err := method(ctx, request, options...)
	return request, err
}

func (o *oddClient) sendV3(ctx context.Context) (any, error) {
	m := o.to
	switch n := o.IntN(100); {
	case n < 12:
		return call(ctx, o, m.KVClient.Put, o.put())
	case n < 16:
		return call(ctx, o, m.DeleteRange, o.deletion())
	case n < 20:
		return call(ctx, o, m.Range, o.read(o.revision()))
	case n < 65:
		return call(ctx, o, m.Txn, o.txn(0))
	case n < 72:
		ttl := oneOf[int64](o, 2, 3, 1000, 1000, 1000, 0, -1, 9e9, 9e9+1)
		return call(ctx, o, m.LeaseGrant, &pb.LeaseGrantRequest{ID: o.lease(), TTL: ttl})
	case n < 74:
		return call(ctx, o, m.LeaseRevoke, &pb.LeaseRevokeRequest{ID: o.lease()})
	case n < 75:
		return call(ctx, o, m.LeaseTimeToLive, &pb.LeaseTimeToLiveRequest{ID: o.lease(), Keys: true})
	case n < 76:
		return m.keepAlive(ctx, o.lease())
	case n < 78:
		ctx, cancel := context.WithTimeout(ctx, 100*time.Millisecond) // it may be held
		defer cancel()
		return call(ctx, o, m.Lock, &v3lockpb.LockRequest{Name: []byte("lock"), Lease: o.lease()})
	case n < 82:
		return o.maintain(ctx)
	}
	return o.manageUsers(ctx)
}

func (o *oddClient) maintain(ctx context.Context) (any, error) {
	m := o.to
	switch o.IntN(8) {
	case 0:
		return call(ctx, o, m.Defragment, &pb.DefragmentRequest{})
	case 1:
		return call(ctx, o, m.HashKV, &pb.HashKVRequest{Revision: o.revision()})
	case 2, 3:
		alarm := &pb.AlarmRequest{Action: oneOf[pb.AlarmRequest_AlarmAction](o, 0, 2), Alarm: pb.AlarmType(o.IntN(4))}
		if o.IntN(2) == 0 && o.onlyPando() { // an unknown action ends etcd, and an unknown alarm all of them
			alarm.Action, alarm.Alarm = oneOf[pb.AlarmRequest_AlarmAction](o, 1, 7), oneOf[pb.AlarmType](o, 0, 3)
		}
		return call(ctx, o, m.Alarm, alarm)
	case 4:
		return call(ctx, o, m.Compact, &pb.CompactionRequest{Revision: oneOf[int64](o, -1, -2, math.MaxInt64)})
	}
	revision := max(o.life.company.watches.revision.Load()-oneOf(o, 0, o.Int64N(30)), 1)
	o.mayCompact.Store(max(o.mayCompact.Load(), revision))
	return call(ctx, o, m.Compact, &pb.CompactionRequest{Revision: revision, Physical: o.rarely()})
}

func (o *oddClient) manageUsers(ctx context.Context) (any, error) {
	m := o.to
	user := oneOf(o, "ann", "ann", "bob", "bob", oneOf(o, "", "ü\x00"))
	role := oneOf(o, "readers", "readers", "writers", "writers", oneOf(o, "", "root", "ü\x00"))
	password := oneOf(o, "secret", "secret", "secret", "")
	switch o.IntN(16) {
	case 0, 1:
		options := oneOf(o, nil, &authpb.UserAddOptions{}, &authpb.UserAddOptions{NoPassword: o.rarely()})
		return call(ctx, o, m.UserAdd, &pb.AuthUserAddRequest{Name: user, Password: password, Options: options})
	case 2:
		return call(ctx, o, m.UserChangePassword, &pb.AuthUserChangePasswordRequest{Name: user, Password: password})
	case 3:
		if o.IntN(2) == 0 {
			return call(ctx, o, m.UserDelete, &pb.AuthUserDeleteRequest{Name: user})
		}
		return call(ctx, o, m.RoleDelete, &pb.AuthRoleDeleteRequest{Role: oneOf(o, "readers", "writers", "")})
	case 4, 5, 6:
		return call(ctx, o, m.UserGrantRole, &pb.AuthUserGrantRoleRequest{User: user, Role: role})
	case 7:
		return call(ctx, o, m.UserRevokeRole, &pb.AuthUserRevokeRoleRequest{Name: user, Role: role})
	case 8, 9:
		return call(ctx, o, m.RoleAdd, &pb.AuthRoleAddRequest{Name: role})
	case 10:
		revoke := &pb.AuthRoleRevokePermissionRequest{Role: role, Key: o.key(), RangeEnd: o.end()}
		return call(ctx, o, m.RoleRevokePermission, revoke)
	case 11:
		return call(ctx, o, m.AuthStatus, &pb.AuthStatusRequest{})
	case 12:
		return call(ctx, o, m.Authenticate, &pb.AuthenticateRequest{Name: user, Password: password})
	}
	p := &authpb.Permission{PermType: authpb.Permission_Type(o.enum(3)), Key: o.key(), RangeEnd: o.end()}
	empty := len(p.Key) == 0 || len(p.RangeEnd) > 0 && p.RangeEnd[0] != 0 && string(p.RangeEnd) <= string(p.Key)
	if empty && !o.onlyPando() && !o.life.company.checksRights { // it would grant what later etcds refuse
		p.Key, p.RangeEnd = []byte("a"), nil
	}
	if o.rarely() && o.onlyPando() { // a grant without a permission ends etcd 3.4
		p = nil
	}
	return call(ctx, o, m.RoleGrantPermission, &pb.AuthRoleGrantPermissionRequest{Name: role, Perm: p})
}

// enum returns one of n values, or rarely none of them.
func (o *oddClient) enum(n int32) int32 {
	if o.IntN(20) == 0 {
		return oneOf(o, n, -1, math.MaxInt32)
	}
	return o.Int32N(n)
}

// key comes after the writers' keys, so that no range from it reaches those.
func (o *oddClient) key() []byte {
	if o.IntN(12) == 0 {
		return []byte(oneOf(o, "", "a\x00", "\xff", "\xff\xff", "ü", "lock/"))
	}
	return []byte{'a' + byte(o.IntN(8))}
}

func (o *oddClient) end() []byte {
	return oneOf(o, nil, nil, nil, nil, o.key(), o.key(), []byte{0})
}

// oddLeases are the IDs that it chooses.
var oddLeases = []int64{1000, 1001, 1002, -5, math.MaxInt64}

func isOddLease(id int64) bool { return id == keptLease || slices.Contains(oddLeases, id) }

func (o *oddClient) lease() int64 {
	if o.rarely() && o.onlyPando() { // etcd 3.4 forgets these leases when it starts
		return oneOf(o, oddLeases[3:]...)
	}
	return oneOf(o, oddLeases[:3]...)
}

func (o *oddClient) revision() int64 {
	now := o.life.company.watches.revision.Load()
	return oneOf(o, 0, 0, now, now-o.Int64N(40), o.mayCompact.Load(), oneOf(o, 1, -1, -7, now+2, math.MaxInt64))
}

func (o *oddClient) put() *pb.PutRequest {
	r := &pb.PutRequest{Key: o.key(), PrevKv: o.rarely(), IgnoreValue: o.rarely(), IgnoreLease: o.rarely()}
	if !r.IgnoreValue || o.rarely() {
		r.Value = []byte(oneOf(o, "x", "y", "", "\xff"))
	}
	if o.IntN(5) == 0 {
		r.Lease = o.lease()
	}
	return r
}

func (o *oddClient) deletion() *pb.DeleteRangeRequest {
	return &pb.DeleteRangeRequest{Key: o.key(), RangeEnd: o.end(), PrevKv: o.rarely()}
}

func (o *oddClient) read(revision int64) *pb.RangeRequest {
	r := &pb.RangeRequest{
		Key: o.key(), RangeEnd: o.end(), Revision: revision, Limit: oneOf[int64](o, 0, 0, 1, -1, math.MaxInt64),
		SortOrder: pb.RangeRequest_SortOrder(o.enum(3)), SortTarget: pb.RangeRequest_SortTarget(o.Int32N(5)),
		Serializable: o.rarely(), KeysOnly: o.rarely(), CountOnly: o.rarely(),
	}
	if o.onlyPando() { // an unknown sort target ends etcd 3.4
		r.SortTarget = pb.RangeRequest_SortTarget(o.enum(5))
	}
	if o.rarely() {
		r.MinModRevision, r.MaxModRevision = o.revision(), o.revision()
		r.MinCreateRevision, r.MaxCreateRevision = o.revision(), o.revision()
	}
	return r
}

func (o *oddClient) compare() *pb.Compare {
	c := oneOf(o,
		&pb.Compare{Target: pb.Compare_VERSION, TargetUnion: &pb.Compare_Version{Version: o.Int64N(4) - 1}},
		&pb.Compare{Target: pb.Compare_CREATE, TargetUnion: &pb.Compare_CreateRevision{CreateRevision: o.revision()}},
		&pb.Compare{Target: pb.Compare_MOD, TargetUnion: &pb.Compare_ModRevision{ModRevision: o.revision()}},
		&pb.Compare{Target: pb.Compare_VALUE, TargetUnion: &pb.Compare_Value{Value: []byte(oneOf(o, "x", ""))}},
		&pb.Compare{Target: pb.Compare_LEASE, TargetUnion: &pb.Compare_Lease{Lease: oneOf(o, 0, o.lease())}},
		&pb.Compare{Target: pb.Compare_CompareTarget(o.enum(5))})
	c.Key, c.RangeEnd, c.Result = o.key(), o.end(), pb.Compare_CompareResult(o.enum(4))
	if o.rarely() {
		c.Target = pb.Compare_CompareTarget(o.enum(5))
	}
	return c
}

func (o *oddClient) txn(depth int) *pb.TxnRequest {
	t := &pb.TxnRequest{}
	for range o.IntN(3) {
		t.Compare = append(t.Compare, o.compare())
	}
	for _, branch := range []*[]*pb.RequestOp{&t.Success, &t.Failure} {
		for range o.IntN(4 - min(depth, 1)) {
			*branch = append(*branch, o.op(depth))
		}
	}
	return t
}

func (o *oddClient) op(depth int) *pb.RequestOp {
	switch n := o.IntN(100); {
	case n == 0:
		return &pb.RequestOp{}
	case n < 20 && depth < 3:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: o.txn(depth + 1)}}
	// If an outer range fails, for its revision or for lack of rights, the etcd that was asked refuses
	// the transaction and the others write.
	case n < 40 && (depth > 0 || o.onlyPando() || !o.life.model.protected[v3]):
		r := o.read(0)
		if o.IntN(3) == 0 && (depth > 0 || o.onlyPando()) {
			r.Revision = o.revision()
		}
		return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: r}}
	case n < 55:
		r := o.deletion()
		if string(r.RangeEnd) == "\x00" && !o.onlyPando() { // a put of a key that this deletes ends etcd
			r.RangeEnd = []byte("z")
		}
		return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: r}}
	}
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: o.put()}}
}
