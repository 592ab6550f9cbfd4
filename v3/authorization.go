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

	"pando/internal/guard/access"
)

// authorizeOnce refuses a call that its caller may not make, before any work is done for it. It returns
// the context for the method. The request is nil for a stream.
func (s *Server) authorizeOnce(ctx context.Context, method string, request any) (context.Context, error) {
	class := access.ClassOf(method, request)
	if !strings.HasPrefix(method, ownServices) {
		ctx = s.passOn(ctx) // locks and elections are clients themselves
	}
	switch need := s.options.Guard.Now().Need(access.V3, class); {
	case need == access.Nobody:
		return nil, rpctypes.ErrGRPCPermissionDenied
	case need == access.RootV2:
		return ctx, s.allowRootV2(ctx)
	case need == access.Anybody:
		return ctx, s.guardShares(ctx, request)
	default:
		return s.authorizeUser(ctx, ruleFor(need, method, request))
	}
}

// awaitState waits until the member knows whether there are passwords. It refuses calls for keys
// that would wait until the disk has room.
func (s *Server) awaitState(ctx context.Context, method string, request any) error {
	if s.reader.Blocked() && strings.HasPrefix(method, "/etcdserverpb.KV/") {
		if changesKeys(request) {
			return rpctypes.ErrGRPCNoSpace
		}
		return errUnreadable
	}
	if method == pb.Maintenance_MoveLeader_FullMethodName && s.member.Healthy() {
		return s.member.BarrierV3(ctx) // it has no entry that a change of the rules could overtake
	}
	if err := s.member.AwaitV3(ctx); err != nil || s.options.Guard.CaughtUp() {
		return err
	}
	class := access.ClassOf(method, request)
	if class == access.Server || class == access.Users || changesKeys(request) {
		return s.member.BarrierV3(ctx) // see access.Guard.CatchUp
	}
	return nil
}

func changesKeys(request any) bool {
	switch r := request.(type) {
	case *pb.PutRequest, *pb.DeleteRangeRequest, *pb.LeaseRevokeRequest:
		return true
	case *pb.TxnRequest:
		return !txn.IsTxnReadonly(r)
	}
	return false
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
		return func(users auth.AuthStore, who *auth.AuthInfo) error {
			return apply.CheckTxnAuth(users, who, noLeases{}, r)
		}
	}
	switch {
	case need != access.User:
		return isRoot
	case method == pb.Watch_Watch_FullMethodName, method == pb.Lease_LeaseKeepAlive_FullMethodName:
		return nil
	}
	return isKnown
}

// noLeases leaves the keys of leases, which may be many, to the check when the entry is applied.
type noLeases struct{ lease.Lessor }

// Lookup implements lease.Lessor.
func (noLeases) Lookup(lease.LeaseID) *lease.Lease { return nil }

// authorizeUser applies a rule. Before it refuses, it catches up if it can: another member may have
// granted the right a moment ago.
func (s *Server) authorizeUser(ctx context.Context, may rule) (context.Context, error) {
	if may == nil {
		return ctx, nil
	}
	for caughtUp := false; ; caughtUp = true {
		users := s.db.Auth()
		who, err := s.caller(ctx, users)
		if err != nil {
			return nil, err
		}
		err = may(users, who)
		switch {
		case !users.IsAuthEnabled():
			return ctx, errSwitched
		case err == nil:
			return context.WithValue(ctx, callerKey{}, who), nil
		case caughtUp || !s.member.Healthy() || s.member.BarrierV3(ctx) != nil:
			return nil, err
		}
	}
}

// errSwitched says that v3's passwords were switched off during a decision. Those of v2 may count now.
var errSwitched = errors.New("passwords were switched off")

// authorized is authorizeOnce with the error that the client gets.
func (s *Server) authorized(ctx context.Context, method string, request any) (context.Context, error) {
	for {
		if ctx, err := s.authorizeOnce(ctx, method, request); !errors.Is(err, errSwitched) {
			return ctx, asStatus(err)
		}
	}
}

// authorizeUnary is the interceptor that authorizes calls.
func (s *Server) authorizeUnary(ctx context.Context, request any, info *grpc.UnaryServerInfo, method grpc.UnaryHandler) (answer any, err error) {
	err = s.whileLed(ctx, func(ctx context.Context) error {
		admission, err := s.admission(ctx, info.FullMethod, request)
		if err != nil {
			return err
		}
		answer, err = method(admission, request)
		if login, ok := request.(*pb.AuthenticateRequest); ok && errors.Is(err, rpctypes.ErrGRPCAuthNotEnabled) {
			answer, err = s.loginRootV2(ctx, login)
		}
		if admission.Proposed || !strings.HasPrefix(info.FullMethod, ownServices) {
			return err
		}
		// A read may show a later state than the one that authorized it.
		return cmp.Or(s.stillAuthorized(admission), s.guardShares(ctx, request), err)
	})
	return answer, err
}

// authorizeStream is the same for streams.
func (s *Server) authorizeStream(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, method grpc.StreamHandler) error {
	return s.whileLed(stream.Context(), func(ctx context.Context) error {
		admission, err := s.admission(ctx, info.FullMethod, nil)
		if err != nil {
			return err
		}
		return method(server, authorizedStream{streamWith{stream, admission.Context}, s, admission})
	})
}

// admission authorizes a call, and returns the context in which it can be authorized again.
func (s *Server) admission(ctx context.Context, method string, request any) (*access.Admission, error) {
	if access.ClassOf(method, request) == access.Public {
		return &access.Admission{Context: ctx}, nil // without a condition
	}
	if err := s.awaitState(ctx, method, request); err != nil {
		return nil, asStatus(err)
	}
	at := s.options.Guard.Index()
	authorized, err := s.authorized(ctx, method, request)
	return &access.Admission{Context: authorized, At: at, Decide: func() error {
		_, err := s.authorized(ctx, method, request)
		return err
	}}, err
}

// stillAuthorized decides about a call again if the rules have changed.
func (s *Server) stillAuthorized(a *access.Admission) error {
	if a.Decide == nil || !s.options.Guard.Outdated(a.At) {
		return nil
	}
	return s.options.Guard.Renew(a)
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
	server    *Server
	admission *access.Admission // the sender's
}

// RecvMsg implements grpc.ServerStream.
func (s authorizedStream) RecvMsg(m any) error {
	if err := s.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	return s.server.guardShares(s.ctx, m)
}

// SendMsg implements grpc.ServerStream.
func (s authorizedStream) SendMsg(m any) error {
	if err := cmp.Or(s.server.stillAuthorized(s.admission), s.server.guardShares(s.ctx, m)); err != nil {
		return err
	}
	return s.ServerStream.SendMsg(m)
}

// errUnreadable has the code at which clients try another member.
var errUnreadable = status.Error(codes.Unavailable, "etcdserver: this member is paused until its disk has room")
