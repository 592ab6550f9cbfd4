package v3

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"pando/internal/logging"
	"pando/internal/monitoring/tracing"
	"pando/raft"
)

type spanKey struct{}

// traceUnary sends the span of a call, with the stages of the line about a slow one.
func (o *observer) traceUnary(ctx context.Context, request any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	began := time.Now()
	span := o.options.Tracer.Start(info.FullMethod[1:], parentOf(ctx), began)
	if span == nil {
		return next(ctx, request)
	}
	answer, err := next(context.WithValue(ctx, spanKey{}, span), request)
	took := time.Since(began)
	if t, ok := ctx.Value(timedKey{}).(*timedContext); ok && t.timing != (raft.Timing{}) {
		span.WriteStages(t.timing.Queue, t.timing.Commit, t.timing.Apply, took)
	}
	if key := keyOf(request); key != nil {
		span.Set(tracing.Text("etcd.key", string(key[:min(len(key), logging.MaxText)])))
	}
	endSpan(ctx, span, info.FullMethod, took, err)
	return answer, err
}

// traceStream sends the span of a stream when it ends.
func (o *observer) traceStream(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	began := time.Now()
	span := o.options.Tracer.Start(info.FullMethod[1:], parentOf(stream.Context()), began)
	err := next(server, stream)
	if span != nil {
		endSpan(stream.Context(), span, info.FullMethod, time.Since(began), err)
	}
	return err
}

// endSpan ends a span with the attributes that OpenTelemetry's conventions have for gRPC.
func endSpan(ctx context.Context, span *tracing.Span, fullMethod string, took time.Duration, err error) {
	service, method, _ := strings.Cut(fullMethod[1:], "/")
	code, failed := status.Code(err), false
	switch code {
	case codes.Unknown, codes.DeadlineExceeded, codes.Unimplemented, codes.Internal, codes.Unavailable, codes.DataLoss:
		failed = ctx.Err() != context.Canceled
	}
	span.Set(tracing.Text("rpc.system", "grpc"), tracing.Text("rpc.service", service), tracing.Text("rpc.method", method),
		tracing.Text("client.address", from(ctx)), tracing.Number("rpc.grpc.status_code", int(code)))
	span.End(took, failed)
}

// parentOf is the span that a caller has named in its metadata.
func parentOf(ctx context.Context) (p tracing.Parent) {
	if said := metadata.ValueFromIncomingContext(ctx, tracing.ParentHeader); len(said) > 0 {
		p.Traceparent = said[0]
		p.Tracestate = strings.Join(metadata.ValueFromIncomingContext(ctx, tracing.StateHeader), ",")
	}
	return p
}

// passSpanOn makes the calls of a lock or an election children of its span.
func passSpanOn(ctx context.Context, out metadata.MD) {
	if span, ok := ctx.Value(spanKey{}).(*tracing.Span); ok {
		out.Set(tracing.ParentHeader, span.Traceparent())
	}
}

// traceGateway lets the caller's span through the gateway, which drops headers that it does not know.
func (o *observer) traceGateway(mux *runtime.ServeMux) {
	if o.options.Tracer == nil {
		return
	}
	runtime.WithMetadata(func(_ context.Context, r *http.Request) metadata.MD {
		out := metadata.MD{}
		for _, name := range []string{tracing.ParentHeader, tracing.StateHeader} {
			if value := r.Header.Get(name); value != "" && !isUnprintable(value) {
				out.Set(name, value)
			}
		}
		return out
	})(mux)
}
