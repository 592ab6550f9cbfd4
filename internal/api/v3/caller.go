package v3

import (
	"context"
	"crypto/subtle"
	"errors"
	"net/http"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/auth"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"pando/internal/member/refusals"
	"pando/internal/v3db"
)

// callers finds out who has made a call, and tells the audit log.
type callers struct {
	*core
	refusals refusals.Log
	secret   string // by which the inner client is known
}

// rootName is the user that a member passes for when it writes something by itself.
const rootName = "root"

// ownKey marks the context of what the member does by itself.
type ownKey struct{}

// callerKey finds the user as whom a call was authorized.
type callerKey struct{}

// identify writes the caller into the header of a request for the log. When the entry is applied, his rights are checked.
func (c *callers) identify(ctx context.Context, r *pb.InternalRaftRequest) error {
	if r.Authenticate != nil {
		v3db.StampLogin(r.Header)
		return nil
	}
	users := c.db.Auth()
	if !users.IsAuthEnabled() {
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
		if err := c.member.ReadBarrier(ctx); err != nil {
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

// certifiedKey is the metadata by which the inner client says whose certificate its caller has shown. In front of the name stands
// the server's secret, because clients may send any metadata.
const certifiedKey = "pando-certified-bin"

// passOn returns a context in which the inner client speaks for the caller of ctx. It has different streams for watches in
// contexts whose metadata differ, so nobody gets another one's rights.
func (c *callers) passOn(ctx context.Context) context.Context {
	out := metadata.MD{}
	passSpanOn(ctx, out)
	for _, key := range []string{rpctypes.TokenFieldNameGRPC, rpctypes.TokenFieldNameSwagger} {
		if token := metadata.ValueFromIncomingContext(ctx, key); len(token) > 0 {
			out[key] = token
		}
	}
	if name := c.certified(ctx); name != "" {
		out.Set(certifiedKey, c.secret+name)
	}
	out.Set(forwardedFor, from(ctx)) // records name the caller's address, and guesses count against it
	return metadata.NewOutgoingContext(ctx, out)
}

// passOnJSON is the metadata by which the gateway speaks for the holder of a certificate.
func (c *callers) passOnJSON(_ context.Context, r *http.Request) metadata.MD {
	if name := c.options.Guard.UserOfJSON(r); name != "" {
		return metadata.Pairs(certifiedKey, c.secret+name)
	}
	return nil
}

// certified returns the user that the caller's certificate names, also if the inner client speaks
// for the caller. It is empty if there is none.
func (c *callers) certified(ctx context.Context) string {
	client, ok := peer.FromContext(ctx)
	if !ok || !c.options.Guard.CertificatesNameUsers() {
		return ""
	}
	if info, ok := client.AuthInfo.(credentials.TLSInfo); ok && len(info.State.VerifiedChains) > 0 {
		if len(metadata.ValueFromIncomingContext(ctx, "grpcgateway-accept")) > 0 {
			return "" // a JSON gateway in front shows its own certificate for all of its clients
		}
		return c.options.Guard.UserOf(info.State.VerifiedChains[0][0])
	}
	said := metadata.ValueFromIncomingContext(ctx, certifiedKey)
	if len(said) != 1 || len(said[0]) < len(c.secret) {
		return ""
	}
	secret, name := said[0][:len(c.secret)], said[0][len(c.secret):]
	if subtle.ConstantTimeCompare([]byte(secret), []byte(c.secret)) == 0 {
		return ""
	}
	return name
}
