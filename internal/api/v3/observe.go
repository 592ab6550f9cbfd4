package v3

import (
	"context"
	"errors"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"pando/internal/api/grpcserver"
	"pando/internal/logging"
	"pando/internal/member/refusals"
	"pando/internal/security/traffic"
	"pando/raft"
)

// Observer counts what clients do. Any goroutine may call its methods.
type Observer interface {
	// Method returns the functions to call at the beginning and at the end of each call of a method. kind is unary, server_stream or
	// bidi_stream. It is called once for each method.
	Method(name, kind string) (began func(), ended func(code codes.Code, took time.Duration))
	Sent(bytes int) // in gRPC messages, as Received
	Received(bytes int)
	KeyV3(key string) // is called for each call about keys, with the first of them
	Slow()            // is called for each call that is logged for its time, or would be
	// Messages returns the functions to call for each message of a stream. It is called once for
	// each method, after Method.
	Messages(method string) (received, sent func())
	// Called is told of each call, with the version of the API that its client names, if any.
	Called(stream bool, version string)
	// LeaseExpired is called when this member has ended a lease whose time was up.
	LeaseExpired()
}

// ownServices begins the names of the methods whose time is the server's. Locks and elections wait as long as others have them.
const ownServices = "/etcdserverpb."

// observer counts, times and traces calls.
type observer struct {
	*core
	callers *callers
	methods map[string]method // complete before the first call
	slow    *logging.SlowLog
}

// method is what is called for each call of it.
type method struct {
	name           string
	began          func()
	ended          func(codes.Code, time.Duration)
	received, sent func() // for each message of a stream
}

// observeMethods prepares for the calls of all methods that are registered.
func (o *observer) observeMethods(services map[string]grpc.ServiceInfo) {
	for service, info := range services {
		for _, m := range info.Methods {
			kind := "unary"
			switch {
			case m.IsClientStream:
				kind = "bidi_stream" // nobody sends a stream and gets one answer
			case m.IsServerStream:
				kind = "server_stream"
			}
			name := "/" + service + "/" + m.Name
			began, ended := o.options.Observer.Method(name, kind)
			received, sent := o.options.Observer.Messages(name)
			o.methods[name] = method{name, began, ended, received, sent}
		}
	}
}

// timedContext is the context of a call, with the Timing of its last write.
type timedContext struct {
	context.Context
	timing   raft.Timing
	client   *traffic.Client // nil if clients are not counted
	password time.Duration   // that the check of one took
}

type timedKey struct{}

// Value finds the client, and the timedContext itself.
func (t *timedContext) Value(key any) any {
	switch key.(type) {
	case timedKey:
		return t
	case traffic.ContextKey:
		return t.client
	}
	return t.Context.Value(key)
}

// observeUnary is the interceptor around all others.
func (o *observer) observeUnary(ctx context.Context, request any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	m, began := o.methods[info.FullMethod], time.Now()
	m.began()
	o.options.Observer.Called(false, clientVersion(ctx))
	probe := isProbe(ctx, request)
	if key := keyOf(request); key != nil && !probe {
		o.options.Observer.KeyV3(string(key))
	}
	timed := &timedContext{Context: ctx, client: o.callers.count(ctx, info.FullMethod, request, probe)}
	answer, err := next(timed, request)
	took := time.Since(began)
	m.ended(status.Code(err), took)
	// A probe without a login learns only that the keys need a password.
	anonymousProbe := probe && lacksLogin(timed.client, err)
	if err != nil && !anonymousProbe {
		o.callers.recordRefusal(timed.client, info.FullMethod, request, err)
	}
	if err != nil && !probe && !expectsRefusal(ctx, request, err) {
		o.callers.logRefusal(timed.client, info.FullMethod, request, err)
	}
	if o.slow.Is(took) && strings.HasPrefix(info.FullMethod, ownServices) {
		o.options.Observer.Slow()
		o.slow.Write(func() []zap.Field { return slowCall(timed, info.FullMethod, request, answer, err, took) })
	}
	return answer, err
}

// observeStream is the same for streams, whose time is that of the client.
func (o *observer) observeStream(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	m, began := o.methods[info.FullMethod], time.Now()
	m.began()
	o.options.Observer.Called(true, clientVersion(stream.Context()))
	client := o.callers.count(stream.Context(), info.FullMethod, nil, false)
	err := next(server, countedStream{streamWith{stream, traffic.WithClient(stream.Context(), client)}, m, client})
	o.callers.recordRefusal(client, info.FullMethod, nil, err)
	if stream.Context().Err() == nil { // or else the client has ended the stream
		o.callers.logRefusal(client, info.FullMethod, nil, err)
	}
	m.ended(status.Code(err), time.Since(began))
	return err
}

// countedStream counts its messages.
type countedStream struct {
	grpc.ServerStream
	method method
	client *traffic.Client
}

// RecvMsg implements grpc.ServerStream.
func (s countedStream) RecvMsg(m any) error {
	err := s.ServerStream.RecvMsg(m)
	if err == nil {
		s.method.received()
		countRequest(s.client, s.method.name, m)
	}
	return err
}

// SendMsg implements grpc.ServerStream.
func (s countedStream) SendMsg(m any) error {
	err := s.ServerStream.SendMsg(m)
	if err == nil {
		s.method.sent()
	}
	return err
}

// clientVersion is the version of the API that etcd's Go client names with each call.
func clientVersion(ctx context.Context) string {
	if said := metadata.ValueFromIncomingContext(ctx, rpctypes.MetadataClientAPIVersionKey); len(said) > 0 {
		return said[0]
	}
	return ""
}

// keyOf is the key that a request is about, or the first of a transaction; nil if it is about none.
func keyOf(request any) []byte {
	switch r := request.(type) {
	case keyed:
		return r.GetKey()
	case *pb.TxnRequest:
		for _, c := range r.GetCompare() {
			return c.GetKey()
		}
		if ops := r.GetSuccess(); len(ops) > 0 {
			if nested := ops[0].GetRequestTxn(); nested != nil {
				return keyOf(nested)
			}
			return keyOf(requestOf(ops[0]))
		}
	}
	return nil
}

// isProbe reports whether Pando's client only looks for keys that its command can do without.
// Counting that would show a v3 program in `pando share` and `pando top` where there is none.
func isProbe(ctx context.Context, request any) bool {
	r, ok := request.(*pb.RangeRequest)
	return ok && r.KeysOnly && r.Limit == 1 && hasProbeMark(ctx, request)
}

// hasProbeMark accepts the mark only on the calls that Pando's own clients mark.
func hasProbeMark(ctx context.Context, request any) bool {
	switch request.(type) {
	case *pb.RangeRequest, *pb.TxnRequest, *pb.LeaseTimeToLiveRequest:
		return metadata.ValueFromIncomingContext(ctx, "pando-probe") != nil
	}
	return false
}

// lacksLogin reports whether err refuses a client without a user. A shared directory that only
// v2's passwords protect responds with "permission denied".
func lacksLogin(client *traffic.Client, err error) bool {
	anonymous := client == nil || client.User == ""
	return errors.Is(err, rpctypes.ErrGRPCUserEmpty) || (anonymous && status.Code(err) == codes.PermissionDenied)
}

// expectsRefusal reports whether err is a refusal that does not fail the client's command.
// `etcdctl endpoint health` takes a denial for success. Pando's client then sends a narrower request,
// and the page shows which of a key's earlier values are no longer kept.
func expectsRefusal(ctx context.Context, request any, err error) bool {
	r, ok := request.(*pb.RangeRequest)
	isHealthCheck := ok && string(r.Key) == "health" && len(r.RangeEnd) == 0
	if errors.Is(err, rpctypes.ErrGRPCPermissionDenied) {
		return isHealthCheck || hasProbeMark(ctx, request)
	}
	return errors.Is(err, rpctypes.ErrGRPCCompacted) && hasProbeMark(ctx, request)
}

// slowCall says where the time of a call went.
func slowCall(ctx *timedContext, method string, request, answer any, err error, took time.Duration) []zap.Field {
	fields := []zap.Field{zap.String("method", method)}
	if key := keyOf(request); key != nil {
		fields = append(fields, zap.ByteString("key", key[:min(len(key), logging.MaxText)]))
	}
	fields = append(fields, zap.String("remote", from(ctx)), zap.Stringer("code", status.Code(err)), zap.Duration("took", took))
	if c := ctx.client; c != nil && c.User != "" {
		fields = append(fields, zap.String("user", c.User))
	}
	if ctx.password > 0 {
		fields = append(fields, zap.Duration("password", ctx.password))
	}
	if t := ctx.timing; t != (raft.Timing{}) {
		fields = append(fields, zap.Duration("queue", t.Queue), zap.Duration("fsync+network", t.Commit), zap.Duration("apply", t.Apply))
	} else if code := status.Code(err); code == codes.Unavailable || code == codes.DeadlineExceeded {
		fields = append(fields, logging.Unanswered())
	}
	if refusals.V3(err).Failed && !isProbe(ctx, request) { // the recent warnings list the failure
		fields = append(fields, logging.MarkOmit)
	}
	if m, ok := answer.(proto.Message); ok && err == nil {
		fields = append(fields, zap.Int("bytes", proto.Size(m)+grpcserver.CallOf(ctx).Appended()))
	}
	return fields
}
