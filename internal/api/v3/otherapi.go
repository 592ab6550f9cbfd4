package v3

import (
	"context"
	"encoding/base64"
	"errors"
	"math"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/auth"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"pando/internal/security/access"
	v2auth "pando/internal/security/auth"
)

// basicPrefix begins the header of Basic authentication, which v2's root may send in place of a token.
const basicPrefix = "Basic "

var errNeedsRootV2 = status.Error(codes.PermissionDenied,
	"etcdserver: permission denied: only the v2 API has passwords here, so this needs the name and password of its root")

// TokenOf returns the token of a call, "" if it has none.
func TokenOf(ctx context.Context) string {
	for _, key := range []string{rpctypes.TokenFieldNameGRPC, rpctypes.TokenFieldNameSwagger} {
		if all := metadata.ValueFromIncomingContext(ctx, key); len(all) > 0 {
			return strings.TrimPrefix(all[0], "Bearer ")
		}
	}
	return ""
}

// loginRootV2 answers a login while this API has no passwords. v2's root gets a token. Everybody
// else hears that authentication is off, at which clients go on without a token.
func (a *authorizer) loginRootV2(ctx context.Context, r *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	who := v2auth.Credentials{User: r.Name, Password: r.Password, From: from(ctx)}
	if !a.options.Guard.Now().V2 {
		return nil, rpctypes.ErrGRPCAuthNotEnabled
	}
	switch token, err := a.options.Guard.LoginRootV2(ctx, who); {
	case errors.Is(err, v2auth.ErrDenied):
		if a.options.Guard.WasGuess(r.Name, err) { // the answer does not look like a refusal
			a.callers.recordRefusal(a.callers.callAs(ctx, ""), pb.Auth_Authenticate_FullMethodName, r, rpctypes.ErrGRPCAuthFailed)
		}
		return nil, rpctypes.ErrGRPCAuthNotEnabled
	case errors.Is(err, v2auth.ErrBusy):
		return nil, asStatus(busy(ctx))
	case err != nil:
		return nil, status.Error(codes.Unavailable, err.Error())
	default:
		return &pb.AuthenticateResponse{Header: a.header(0), Token: token}, nil
	}
}

// credentialsV2 returns the caller's Basic login and certificate. It returns false for a caller with a token.
func (a *authorizer) credentialsV2(ctx context.Context) (v2auth.Credentials, bool) {
	token := TokenOf(ctx)
	encoded, basic := strings.CutPrefix(token, basicPrefix)
	if token != "" && !basic {
		return v2auth.Credentials{}, false
	}
	who := v2auth.Credentials{Anonymous: !basic, Certified: a.callers.certified(ctx), From: from(ctx)}
	pair, malformed := base64.StdEncoding.DecodeString(encoded)
	who.User, who.Password, _ = strings.Cut(string(pair), ":")
	who.Malformed = malformed != nil
	return who, true
}

// seemsRootV2 reports whether allowRootV2 would admit the caller if its password or token were right.
func (a *authorizer) seemsRootV2(ctx context.Context) bool {
	who, ok := a.credentialsV2(ctx)
	if !ok {
		return access.IsTokenOfV2(TokenOf(ctx))
	}
	if who.Anonymous {
		return a.allowRootV2(ctx) == nil
	}
	return a.options.Guard.IsRootV2(who.User)
}

// allowRootV2 refuses a caller that is not v2's root.
func (a *authorizer) allowRootV2(ctx context.Context) (err error) {
	if who, ok := a.credentialsV2(ctx); ok {
		began := time.Now()
		if err = a.options.Guard.AllowRootV2(ctx, who); err == nil {
			a.callers.callAs(ctx, who.User)
		}
		timePassword(ctx, began)
	} else {
		err = a.options.Guard.AllowTokenOfRootV2(ctx, TokenOf(ctx))
	}
	switch {
	case errors.Is(err, access.ErrToken):
		return rpctypes.ErrGRPCInvalidAuthToken // at which clients log in again
	case errors.Is(err, v2auth.ErrDenied):
		return errNeedsRootV2
	case err != nil:
		return asStatus(busy(ctx))
	}
	return nil
}

// guardShares refuses a message about shared keys that only v2's passwords protect, unless the
// caller is v2's root.
func (a *authorizer) guardShares(ctx context.Context, message any) error {
	if a.needsRootV2(a.options.Guard.Now(), message) {
		return a.allowRootV2(ctx)
	}
	return nil
}

func (a *authorizer) needsRootV2(now access.State, message any) bool {
	if now.Need(access.V3, access.Shared) != access.RootV2 {
		return false
	}
	if now.Removed.ReadBy(message) {
		return true
	}
	return len(now.Shares) > 0 && now.ReachedBy(message, a.db.Lessor().Keys)
}

// watchPermit says by which state, and as whom, a watch was last authorized.
type watchPermit struct {
	at   uint64
	user string // "" if no user of this API has logged in
}

// mayWatch checks that the caller may read all keys of a watch, from a revision on. A user's token
// counts only the first time, because it may expire while the watch lasts.
func (a *authorizer) mayWatch(ctx context.Context, w *watcher, from int64) error {
	at, user := a.options.Guard.Index(), w.permit.user
	err := auth.ErrAuthOldRevision
	if users := a.db.Auth(); user != "" && users.IsAuthEnabled() {
		err = users.IsRangePermitted(&auth.AuthInfo{Username: user, Revision: math.MaxUint64}, w.key, w.end)
	} else {
		for tries := 0; tries < 3 && errors.Is(err, auth.ErrAuthOldRevision); tries++ {
			err = a.permitted(ctx, func(users auth.AuthStore, who *auth.AuthInfo) error {
				user = who.Username
				return users.IsRangePermitted(who, w.key, w.end)
			}, nothing)
		}
	}
	if err == nil {
		err = a.guardShares(ctx, &pb.WatchCreateRequest{Key: w.key, RangeEnd: w.end, StartRevision: from})
		a.db.AwaitShown() // the end of a share is published before v3 deletes its copy
	}
	w.permit = watchPermit{at, user}
	return asStatus(err)
}

// maySee checks a watch again before it shows events, if the rules have changed.
func (a *authorizer) maySee(ctx context.Context, w *watcher, events []*mvccpb.Event) error {
	if len(events) == 0 || !a.options.Guard.Outdated(w.permit.at) {
		return nil
	}
	return a.mayWatch(ctx, w, events[0].Kv.ModRevision)
}
