// Package tracing sends a span for each sampled request to an OpenTelemetry collector.
//
// A request never waits for the collector: spans go into a bounded queue, and are dropped when it is
// full or when they cannot be sent. A caller's traceparent decides whether its request is sampled.
// Without one, the sampling rate does.
package tracing

import (
	"context"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	"go.uber.org/zap"
)

// Options configure a Tracer.
type Options struct {
	Address    string // host:port of a collector that speaks OTLP over gRPC
	TLS        bool   // it has a certificate that the machine trusts
	PerMillion int    // how many of the requests without a traceparent are sampled

	Service, Instance, Version string // who sends the spans
	Logger                     *zap.Logger
}

// Tracer makes spans and sends them. Any goroutine may call its methods.
type Tracer struct {
	provider  *sdk.TracerProvider
	tracer    trace.Tracer
	collector *collector
	samples   bool // requests without a traceparent, too
}

const (
	maxQueued = 8192 // spans; a write has up to seven
	sendEvery = time.Second
	// flushTimeout is how long a server that stops waits for the collector.
	flushTimeout = time.Second
	// maxText bounds what a client can put into one attribute, and its tracestate, in bytes.
	maxText = 512
)

// New returns a Tracer. It connects when it has something to send.
func New(o Options) (*Tracer, error) {
	c, exporter, err := newCollector(o)
	if err != nil {
		return nil, err
	}
	provider := sdk.NewTracerProvider(
		sdk.WithBatcher(exporter, sdk.WithMaxQueueSize(maxQueued), sdk.WithBatchTimeout(sendEvery)),
		sdk.WithSampler(sdk.ParentBased(sdk.TraceIDRatioBased(float64(o.PerMillion)/1e6))),
		sdk.WithResource(resource.NewSchemaless(
			Text("service.name", o.Service), Text("service.instance.id", o.Instance), Text("service.version", o.Version))),
	)
	return &Tracer{provider, provider.Tracer("pando"), c, o.PerMillion > 0}, nil
}

// Close sends what is queued, if the collector takes it soon, and ends the Tracer's goroutines.
func (t *Tracer) Close() {
	defer time.AfterFunc(flushTimeout, t.collector.giveUp).Stop()
	_ = t.provider.Shutdown(context.Background()) // the collector logs its own failures
}

// Names of the HTTP headers, and of the gRPC metadata, that carry a Parent.
const (
	ParentHeader = "traceparent"
	StateHeader  = "tracestate"
)

// Parent is the caller's span, as the W3C's Trace Context writes it. It may be empty or malformed.
type Parent struct{ Traceparent, Tracestate string }

// Span is the time that the server has spent on a request.
type Span struct {
	tracer trace.Tracer
	ctx    context.Context // has span
	span   trace.Span
	began  time.Time
}

// Start returns the span of a request, which may be over already, or nil if it is not sampled.
func (t *Tracer) Start(name string, p Parent, began time.Time) *Span {
	if p.Traceparent == "" && !t.samples {
		return nil
	}
	headers := propagation.MapCarrier{ParentHeader: p.Traceparent}
	if len(p.Tracestate) <= maxText {
		headers[StateHeader] = strings.Clone(p.Tracestate) // the span outlives the request's memory
	}
	ctx := propagation.TraceContext{}.Extract(context.Background(), headers)
	ctx, span := t.tracer.Start(ctx, name, trace.WithSpanKind(trace.SpanKindServer), trace.WithTimestamp(began))
	if !span.IsRecording() {
		return nil
	}
	return &Span{t.tracer, ctx, span, began}
}

// Traceparent is the header of a call that is made for this request.
func (s *Span) Traceparent() string {
	headers := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(s.ctx, headers)
	return headers[ParentHeader]
}

// Stage adds a child span. Its bounds count from the beginning of the request.
func (s *Span) Stage(name string, from, to time.Duration) {
	from = max(from, 0)
	_, stage := s.tracer.Start(s.ctx, name, trace.WithTimestamp(s.began.Add(from)))
	stage.End(trace.WithTimestamp(s.began.Add(max(from, to))))
}

// WriteStages adds the stages of a write, which follow each other up to end.
func (s *Span) WriteStages(queue, fsync, apply, end time.Duration) {
	s.Stage("queue", end-apply-fsync-queue, end-apply-fsync)
	s.Stage("fsync", end-apply-fsync, end-apply)
	s.Stage("apply", end-apply, end)
}

// Set adds attributes.
func (s *Span) Set(attributes ...attribute.KeyValue) { s.span.SetAttributes(attributes...) }

// End queues the span. failed says that the server is at fault, not the client.
func (s *Span) End(took time.Duration, failed bool) {
	if failed {
		s.span.SetStatus(codes.Error, "")
	}
	s.span.End(trace.WithTimestamp(s.began.Add(took)))
}

// Text is an attribute with a bounded copy of a value. Bytes that are not UTF-8 are replaced, because
// OTLP would refuse the whole batch for them.
func Text(name, value string) attribute.KeyValue {
	return attribute.String(name, strings.Clone(strings.ToValidUTF8(value[:min(len(value), maxText)], "\uFFFD")))
}

// Number is an attribute.
func Number(name string, value int) attribute.KeyValue { return attribute.Int(name, value) }
