package v3

import (
	"context"
	"crypto/subtle"
	"net/http"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
)

// renewalTimeout is how long a lock waits for the first answer about its lease.
const renewalTimeout = 5 * time.Second

// clientInside is etcd's client on the inner connection, with what locks and elections need of it.
func clientInside(conn *grpc.ClientConn) *clientv3.Client {
	c := clientv3.NewCtxClient(context.Background())
	c.KV = clientv3.NewKVFromKVClient(pb.NewKVClient(conn), c)
	c.Lease = clientv3.NewLeaseFromLeaseClient(pb.NewLeaseClient(conn), c, renewalTimeout)
	c.Watcher = clientv3.NewWatchFromWatchClient(pb.NewWatchClient(conn), c)
	return c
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
