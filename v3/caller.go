package v3

import (
	"context"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/auth"
)

// callers finds out who has made a call, and tells the audit log.
type callers struct {
	*core
	secret string // by which the inner client is known
}

// rootName is the user that a member passes for when it writes something by itself.
const rootName = "root"

// ownKey marks the context of what the member does by itself.
type ownKey struct{}

// callerKey finds the user as whom a call was authorized.
type callerKey struct{}

// identify writes the caller into the header of a request for the log. When the entry is applied, his rights are checked.
func (c *callers) identify(ctx context.Context, r *pb.InternalRaftRequest) error {
	users := c.db.Auth()
	if r.Authenticate != nil || !users.IsAuthEnabled() {
		return nil
	}
	who := &auth.AuthInfo{Username: rootName, Revision: users.Revision()}
	if authorized, ok := ctx.Value(callerKey{}).(*auth.AuthInfo); ok && authorized.Revision == who.Revision {
		who = authorized
	} else if ctx.Value(ownKey{}) == nil {
		var err error
		if who, err = c.caller(ctx, users); err != nil {
			return err
		}
	}
	r.Header.Username, r.Header.AuthRevision = who.Username, who.Revision
	return nil
}

// caller returns the user that sent a request: the one of its token, or else of the client's certificate. The name is empty without
// both.
func (c *callers) caller(ctx context.Context, users auth.AuthStore) (*auth.AuthInfo, error) {
	if !users.IsAuthEnabled() {
		return &auth.AuthInfo{}, nil
	}
	who, err := users.AuthInfoFromCtx(ctx)
	if errors.Is(err, auth.ErrInvalidAuthToken) || who != nil && who.Revision > users.Revision() {
		// Another member may have given the token out, and this one does not know of it yet.
		if err := c.member.BarrierV3(ctx); err != nil {
			return nil, err
		}
		who, err = users.AuthInfoFromCtx(ctx)
	}
	if err != nil {
		return nil, err
	}
	if who == nil {
		who = &auth.AuthInfo{Username: c.certified(ctx)}
		if who.Username != "" {
			who.Revision = users.Revision()
		}
	}
	return who, nil
}
