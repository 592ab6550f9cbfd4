package v3

import (
	"context"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/auth"
)

// rootName is the user that a member passes for when it writes something by itself.
const rootName = "root"

// ownKey marks the context of what the member does by itself.
type ownKey struct{}

// callerKey finds the user as whom a call was authorized.
type callerKey struct{}

// identify writes the caller into the header of a request for the log. When the entry is applied, his rights are checked.
func (s *Server) identify(ctx context.Context, r *pb.InternalRaftRequest) error {
	users := s.db.Auth()
	if r.Authenticate != nil || !users.IsAuthEnabled() {
		return nil
	}
	who := &auth.AuthInfo{Username: rootName, Revision: users.Revision()}
	if authorized, ok := ctx.Value(callerKey{}).(*auth.AuthInfo); ok && authorized.Revision == who.Revision {
		who = authorized
	} else if ctx.Value(ownKey{}) == nil {
		var err error
		if who, err = s.caller(ctx, users); err != nil {
			return err
		}
	}
	r.Header.Username, r.Header.AuthRevision = who.Username, who.Revision
	return nil
}

// caller returns the user that sent a request: the one of its token, or else of the client's certificate. The name is empty without
// both.
func (s *Server) caller(ctx context.Context, users auth.AuthStore) (*auth.AuthInfo, error) {
	if !users.IsAuthEnabled() {
		return &auth.AuthInfo{}, nil
	}
	who, err := users.AuthInfoFromCtx(ctx)
	if errors.Is(err, auth.ErrInvalidAuthToken) || who != nil && who.Revision > users.Revision() {
		// Another member may have given the token out, and this one does not know of it yet.
		if err := s.member.BarrierV3(ctx); err != nil {
			return nil, err
		}
		who, err = users.AuthInfoFromCtx(ctx)
	}
	if err != nil {
		return nil, err
	}
	if who == nil {
		who = &auth.AuthInfo{Username: s.certified(ctx)}
		if who.Username != "" {
			who.Revision = users.Revision()
		}
	}
	return who, nil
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
func (s *Server) permitted(ctx context.Context, may rule, read func() error) error {
	users := s.db.Auth()
	since, enabled := users.Revision(), users.IsAuthEnabled()
	who, err := s.caller(ctx, users)
	if err != nil {
		return err
	}
	if err := may(users, who); err != nil {
		return err
	}
	if err := read(); err != nil {
		return err
	}
	if now := s.db.Auth(); now.IsAuthEnabled() && (now.Revision() != since || !enabled) {
		return auth.ErrAuthOldRevision
	}
	return nil
}

// nothing is what permitted reads where only the rule counts.
func nothing() error { return nil }
