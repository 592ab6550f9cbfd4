package v3

import (
	"cmp"
	"context"
	"errors"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"go.etcd.io/etcd/server/v3/etcdserver/txn"
	"go.etcd.io/etcd/server/v3/lease"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/member/leaderless"
	"pando/internal/security/access"
)

// authorizer decides what the caller of a call may do.
type authorizer struct {
	*core
	callers *callers
	leaders *leaderless.Watch
}

// errStartOver says that a call is still allowed, but needs another entry than the one that was made
// for it. That entry is not in the log.
var errStartOver = status.Error(codes.Unavailable, access.ErrOutdated.Error())

// authorizeUnary is the interceptor that authorizes calls.
func (a *authorizer) authorizeUnary(ctx context.Context, request any, info *grpc.UnaryServerInfo, method grpc.UnaryHandler) (any, error) {
	for {
		answer, err := a.tryUnary(ctx, request, info, method)
		if !errors.Is(err, errStartOver) {
			return answer, err
		}
	}
}

func (a *authorizer) tryUnary(ctx context.Context, request any, info *grpc.UnaryServerInfo, method grpc.UnaryHandler) (answer any, err error) {
	err = a.whileLed(ctx, func(ctx context.Context) error {
		admission, err := a.admission(ctx, info.FullMethod, request)
		if err != nil {
			return err
		}
		leave, err := a.enter(ctx, info.FullMethod)
		if err != nil {
			return err
		}
		defer leave()
		answer, err = method(admission, request)
		if login, ok := request.(*pb.AuthenticateRequest); ok && errors.Is(err, rpctypes.ErrGRPCAuthNotEnabled) {
			answer, err = a.loginRootV2(ctx, login)
		}
		if admission.Proposed || !strings.HasPrefix(info.FullMethod, ownServices) {
			return err
		}
		// A read may show a later state than the one that authorized it.
		return cmp.Or(a.stillAuthorized(&admission.Admission), a.guardShares(ctx, request), err)
	})
	return answer, err
}

// authorizeStream is the same for streams.
func (a *authorizer) authorizeStream(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, method grpc.StreamHandler) error {
	return a.whileLed(stream.Context(), func(ctx context.Context) error {
		admission, err := a.admission(ctx, info.FullMethod, nil)
		if err != nil {
			return err
		}
		release := a.db.KeepToken(ctx, TokenOf(ctx))
		defer release()
		if !access.CostOf(info.FullMethod).Free() {
			placed := &placedStream{ServerStream: stream, enter: func() (func(), error) { return a.enter(ctx, info.FullMethod) }}
			defer placed.close()
			stream = placed
		}
		return method(server, authorizedStream{streamWith{stream, admission.Context}, a, &admission.Admission})
	})
}

// admission authorizes a call, and returns the context in which it can be authorized again.
func (a *authorizer) admission(ctx context.Context, method string, request any) (*access.Context, error) {
	if access.ClassOf(method, request) == access.Public {
		return &access.Context{Context: ctx}, nil // without a condition
	}
	if err := a.awaitState(ctx, method, request); err != nil {
		return nil, asStatus(err)
	}
	at := a.options.Guard.Index()
	authorized, err := a.authorized(ctx, method, request)
	decide := func() error {
		again, err := a.authorized(ctx, method, request)
		if err == nil && wantsRootLease(again) != wantsRootLease(authorized) {
			return errStartOver
		}
		return err
	}
	return &access.Context{Context: authorized, Admission: access.Admission{At: at, Decide: decide}}, err
}

// awaitState waits until the member knows whether there are passwords. It refuses calls for keys
// that would wait until the disk has room.
func (a *authorizer) awaitState(ctx context.Context, method string, request any) error {
	if a.reader.Blocked() && strings.HasPrefix(method, "/etcdserverpb.KV/") {
		if changesKeys(request) {
			return rpctypes.ErrGRPCNoSpace
		}
		return errUnreadable
	}
	if method == pb.Maintenance_MoveLeader_FullMethodName && a.member.Healthy() {
		return a.member.ReadBarrier(ctx) // it has no entry that a change of the rules could overtake
	}
	if err := a.member.AwaitV3(ctx); err != nil || a.options.Guard.CaughtUp() {
		return err
	}
	class := access.ClassOf(method, request)
	if class == access.Server || class == access.Users || changesKeys(request) {
		return a.member.ReadBarrier(ctx) // see access.Guard.CatchUp
	}
	return nil
}

// errUnreadable has the code at which clients try another member.
var errUnreadable = status.Error(codes.Unavailable, "etcdserver: this member is paused until its disk has room")

func changesKeys(request any) bool {
	switch r := request.(type) {
	case *pb.PutRequest, *pb.DeleteRangeRequest, *pb.LeaseRevokeRequest:
		return true
	case *pb.TxnRequest:
		return !txn.IsTxnReadonly(r)
	}
	return false
}

// errSwitched says that v3's passwords were switched off during a decision. Those of v2 may count now.
var errSwitched = errors.New("passwords were switched off")

// authorized is authorizeOnce with the error that the client gets.
func (a *authorizer) authorized(ctx context.Context, method string, request any) (context.Context, error) {
	for {
		if ctx, err := a.authorizeOnce(ctx, method, request); !errors.Is(err, errSwitched) {
			return ctx, asStatus(err)
		}
	}
}

// authorizeOnce refuses a call that its caller may not make, before any work is done for it. It returns
// the context for the method. The request is nil for a stream.
func (a *authorizer) authorizeOnce(ctx context.Context, method string, request any) (context.Context, error) {
	class := access.ClassOf(method, request)
	if !strings.HasPrefix(method, ownServices) {
		ctx = a.callers.passOn(ctx) // locks and elections are clients themselves
	}
	switch need := a.options.Guard.Now().Need(access.V3, class); {
	case need == access.Nobody:
		return nil, rpctypes.ErrGRPCPermissionDenied
	case need == access.RootV2:
		return ctx, a.allowRootV2(ctx)
	case need == access.Anybody:
		return a.authorizeAnybody(ctx, request)
	default:
		return a.authorizeUser(ctx, ruleFor(need, method, request))
	}
}

// authorizeAnybody is authorizeOnce while this API has no passwords. Those of v2 still guard the shares.
func (a *authorizer) authorizeAnybody(ctx context.Context, request any) (context.Context, error) {
	switch r := request.(type) {
	case *pb.LeaseGrantRequest:
		return a.authorizeGrant(ctx, r.ID)
	case *pb.LeaseRevokeRequest:
		if a.isReserved(r.ID) {
			return ctx, a.allowReserved(ctx)
		}
	}
	return ctx, a.guardShares(ctx, request)
}

// ruleFor returns what a user of this API has to be allowed before a request goes any further. It
// is nil if the method asks by itself first: a read after its barrier, a stream for each message.
func ruleFor(need access.Need, method string, request any) rule {
	switch r := request.(type) {
	case *pb.AuthUserGetRequest, *pb.AuthRoleGetRequest: // users may look at themselves
		return isKnown
	case *pb.RangeRequest:
		return nil
	case *pb.PutRequest:
		return func(users auth.AuthStore, who *auth.AuthInfo) error { return users.IsPutPermitted(who, r.Key) }
	case *pb.DeleteRangeRequest:
		return func(users auth.AuthStore, who *auth.AuthInfo) error {
			return users.IsDeleteRangePermitted(who, r.Key, r.RangeEnd)
		}
	case *pb.TxnRequest:
		if txn.IsTxnReadonly(r) {
			return nil
		}
		return mayTransact(r)
	}
	switch {
	case need != access.User:
		return isRoot
	case method == pb.Watch_Watch_FullMethodName, method == pb.Lease_LeaseKeepAlive_FullMethodName:
		return nil
	}
	return isKnown
}

func mayRead(r *pb.RangeRequest) rule {
	return func(users auth.AuthStore, who *auth.AuthInfo) error {
		return users.IsRangePermitted(who, r.Key, r.RangeEnd)
	}
}

func mayTransact(r *pb.TxnRequest) rule {
	return func(users auth.AuthStore, who *auth.AuthInfo) error {
		return apply.CheckTxnAuth(users, who, noLeases{}, r)
	}
}

// noLeases leaves the keys of leases, which may be many, to the check when the entry is applied.
type noLeases struct{ lease.Lessor }

// Lookup implements lease.Lessor.
func (noLeases) Lookup(lease.LeaseID) *lease.Lease { return nil }

// authorizeUser applies a rule. Before it refuses, it catches up if it can: another member may have
// granted the right a moment ago.
func (a *authorizer) authorizeUser(ctx context.Context, may rule) (context.Context, error) {
	if may == nil {
		return ctx, nil
	}
	for caughtUp := false; ; caughtUp = true {
		users := a.db.Auth()
		who, err := a.callers.caller(ctx, users)
		if err != nil {
			return nil, err
		}
		err = may(users, who)
		switch {
		case !users.IsAuthEnabled():
			return ctx, errSwitched
		case err == nil:
			return context.WithValue(ctx, callerKey{}, who), nil
		case caughtUp || !a.member.Healthy() || a.member.ReadBarrier(ctx) != nil:
			return nil, err
		}
	}
}

// stillAuthorized decides about a call again if the rules have changed.
func (a *authorizer) stillAuthorized(admission *access.Admission) error {
	if admission.Decide == nil || !a.options.Guard.Outdated(admission.At) {
		return nil
	}
	return a.options.Guard.Renew(admission)
}

// streamWith is a stream with another context.
type streamWith struct {
	grpc.ServerStream
	ctx context.Context
}

// Context implements grpc.ServerStream.
func (s streamWith) Context() context.Context { return s.ctx }

// authorizedStream guards shares at each message, and sends none under rules that refuse the call.
type authorizedStream struct {
	streamWith
	authorizer *authorizer
	admission  *access.Admission // the sender's
}

// RecvMsg implements grpc.ServerStream.
func (s authorizedStream) RecvMsg(m any) error {
	if err := s.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	return s.authorizer.guardShares(s.ctx, m)
}

// SendMsg implements grpc.ServerStream.
func (s authorizedStream) SendMsg(m any) error {
	if err := cmp.Or(s.authorizer.stillAuthorized(s.admission), s.authorizer.guardShares(s.ctx, m)); err != nil {
		return err
	}
	return s.ServerStream.SendMsg(m)
}

// rule says whether somebody may do something.
type rule func(users auth.AuthStore, who *auth.AuthInfo) error

func isRoot(users auth.AuthStore, who *auth.AuthInfo) error { return users.IsAdminPermitted(who) }

func isRootOr(other func(auth.AuthStore, *auth.AuthInfo) bool) rule {
	return func(users auth.AuthStore, who *auth.AuthInfo) error {
		err := isRoot(users, who)
		if err != nil && who.Username != "" && other(users, who) {
			return nil
		}
		return err
	}
}

// isKnown allows every user.
func isKnown(users auth.AuthStore, who *auth.AuthInfo) error {
	if users.IsAuthEnabled() && who.Username == "" {
		return auth.ErrUserEmpty
	}
	return nil
}

// permitted reads something if the caller may see it. The result is refused if users or roles changed meanwhile: he may have lost
// that right before.
func (a *authorizer) permitted(ctx context.Context, may rule, read func() error) error {
	users := a.db.Auth()
	since, enabled := users.Revision(), users.IsAuthEnabled()
	who, err := a.callers.caller(ctx, users)
	if err != nil {
		return err
	}
	if err := may(users, who); err != nil {
		return err
	}
	if err := read(); err != nil {
		return err
	}
	switch now := a.db.Auth(); {
	case !now.IsAuthEnabled():
	case !enabled: // a stranger gets the refusal that he would get a moment later
		return cmp.Or(a.permitted(ctx, may, nothing), auth.ErrAuthOldRevision)
	case now.Revision() != since:
		return auth.ErrAuthOldRevision
	}
	return nil
}

// nothing is what permitted reads where only the rule counts.
func nothing() error { return nil }
