package v3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"pando/internal/api/grpcserver"
	"pando/internal/member/refusals"
	"pando/internal/monitoring/audit"
	"pando/internal/security/traffic"
)

const forwardedFor = "x-forwarded-for"

// count finds the client of a call, and has the call and its bytes counted for it unless it is a probe.
// The request is nil for a stream.
func (c *callers) count(ctx context.Context, method string, request any, probe bool) *traffic.Client {
	call := grpcserver.CallOf(ctx)
	if call == nil || c.options.Clients == nil {
		return nil
	}
	id := traffic.Identity{API: traffic.V3, User: c.userOf(ctx)}
	forwarded := metadata.ValueFromIncomingContext(ctx, forwardedFor)
	if remote, inside := call.Remote(); inside { // the gateway or a lock has added its own client
		id.Address = traffic.LastForwarded(forwarded)
		if all := strings.Join(forwarded, ","); strings.Contains(all, ",") {
			id.ForwardedFor = traffic.LastForwarded([]string{all[:strings.LastIndexByte(all, ',')]})
		}
	} else {
		id.Address, id.ForwardedFor = hostOf(remote), traffic.LastForwarded(forwarded)
	}
	client := c.options.Clients.Client(id)
	if !probe {
		countRequest(client, method, request)
		call.CountFor(client)
	}
	return client
}

func countRequest(client *traffic.Client, method string, request any) {
	if !client.Requested() {
		return
	}
	if watch, ok := request.(*pb.WatchRequest); ok {
		request = watch.GetCreateRequest()
	}
	client.Describe(path.Base(method), string(keyOf(request)))
}

func hostOf(address string) string {
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return address
}

// userOf is the user that the token or the certificate of a call names, as far as this member knows
// at once. See callAs for the others.
func (c *callers) userOf(ctx context.Context) string {
	if users := c.db.Auth(); users.IsAuthEnabled() {
		if who, err := users.AuthInfoFromCtx(ctx); err != nil {
			return ""
		} else if who != nil {
			return who.Username
		}
	} else if c.options.Guard.Now().V2 {
		if token := TokenOf(ctx); token != "" {
			return c.options.Guard.OwnerOfToken(token)
		}
	}
	if !c.options.Guard.CertificatesNameUsers() {
		return ""
	}
	return c.certified(ctx)
}

// callAs names the user of a unary call, once that is proved. It returns the client of the call.
func (c *callers) callAs(ctx context.Context, user string) *traffic.Client {
	call, ok := ctx.Value(timedKey{}).(*timedContext)
	if !ok || call.client == nil {
		return traffic.ClientOf(ctx) // an HTTP request may change v3's users
	}
	if user != "" && user != call.client.User {
		id := call.client.Identity
		id.User = user
		call.client = c.options.Clients.Client(id)
	}
	return call.client
}

// timePassword notes for the line about a slow call how long the check of a password has taken.
func timePassword(ctx context.Context, began time.Time) {
	if call, ok := ctx.Value(timedKey{}).(*timedContext); ok {
		call.password += time.Since(began)
	}
}

// isRefusal reports whether an error says that the caller is not known or not allowed.
func isRefusal(err error) bool {
	code := status.Code(err)
	return code == codes.PermissionDenied || code == codes.Unauthenticated ||
		errors.Is(err, rpctypes.ErrGRPCAuthFailed) || errors.Is(err, rpctypes.ErrGRPCUserEmpty)
}

// logRefusal tells the log of a call that has ended with an error.
func (c *callers) logRefusal(client *traffic.Client, method string, request any, err error) {
	c.refusals.Write(c.log, refusals.V3(err), func() refusals.Request {
		who := cmp.Or(client, traffic.Nobody)
		login, _ := request.(*pb.AuthenticateRequest)
		return refusals.Request{Method: method, Key: keyOf(request), From: who.Address, User: cmp.Or(login.GetName(), who.User)}
	})
}

// logOversized is grpcserver.Options.Oversized.
func (c *callers) logOversized(remote string, bytes int64) {
	why := refusals.Reason{Text: "the message is larger than --max-request-bytes", Detail: fmt.Sprintf("it has %d bytes", bytes)}
	c.refusals.Write(c.log, why, func() refusals.Request { return refusals.Request{From: hostOf(remote)} })
}

// recordRefusal records a call that has ended with an error, if that is a refusal. The request is nil
// for a stream.
func (c *callers) recordRefusal(client *traffic.Client, method string, request any, err error) {
	if c.options.Audit == nil || !isRefusal(err) {
		return
	}
	r := audit.Record{Action: path.Base(method)}
	if key := keyOf(request); key != nil {
		r.Flags, r.Key = audit.KeyV3, string(key)
	}
	if ranged, ok := request.(interface{ GetRangeEnd() []byte }); ok {
		r.End = string(ranged.GetRangeEnd())
	}
	if _, deletes := request.(*pb.DeleteRangeRequest); deletes && r.End != "" {
		r.Flags |= audit.Subtree
	}
	if login, ok := request.(*pb.AuthenticateRequest); ok {
		r.User = login.Name
	}
	c.options.Audit.Refused(r, client)
}
