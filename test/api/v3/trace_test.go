package v3

import (
	"context"
	"encoding/hex"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// receiver is an OpenTelemetry collector.
type receiver struct {
	collector.UnimplementedTraceServiceServer
	address string
	hangs   bool // it never answers

	mu     sync.Mutex
	spans  []*otlp.Span
	sender string
}

func startReceiver(t *testing.T, hangs bool) *receiver {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r, s := &receiver{address: l.Addr().String(), hangs: hangs}, grpc.NewServer()
	collector.RegisterTraceServiceServer(s, r)
	go s.Serve(l)
	t.Cleanup(s.Stop)
	return r
}

func (r *receiver) Export(ctx context.Context, batch *collector.ExportTraceServiceRequest) (*collector.ExportTraceServiceResponse, error) {
	r.mu.Lock()
	for _, resource := range batch.ResourceSpans {
		r.sender = resource.Resource.String()
		for _, scope := range resource.ScopeSpans {
			r.spans = append(r.spans, scope.Spans...)
		}
	}
	r.mu.Unlock()
	if r.hangs {
		<-ctx.Done()
	}
	return &collector.ExportTraceServiceResponse{}, nil
}

const callerSpan = "00f067aa0ba902b7"

func traceparent(trace int, flags string) string {
	return fmt.Sprintf("00-%032x-%s-%s", trace, callerSpan, flags)
}

// tree draws the spans below a parent in a trace, as name(child child), by name.
func (r *receiver) tree(trace int, parent string) string {
	r.mu.Lock()
	spans := r.spans
	r.mu.Unlock()
	var all []string
	for _, s := range spans {
		if hex.EncodeToString(s.TraceId) == fmt.Sprintf("%032x", trace) && hex.EncodeToString(s.ParentSpanId) == parent {
			all = append(all, strings.TrimSuffix(s.Name+"("+r.tree(trace, hex.EncodeToString(s.SpanId))+")", "()"))
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// sendTraced sends a request that has to succeed.
func sendTraced(t *testing.T, parent, method, url, body string) {
	t.Helper()
	server.Send(t, method, url, body, "Traceparent", parent)
}

// TestTraces: each way in continues its caller's trace, and nothing else is traced.
func TestTraces(t *testing.T) {
	t.Parallel()
	r := startReceiver(t, false)
	s := start(t, "", "--experimental-enable-distributed-tracing", "--distributed-tracing-address", r.address,
		"--distributed-tracing-service-name=store")
	c := connect(t, s)
	lease, err := c.Grant(t.Context(), 3600)
	if err != nil {
		t.Fatal(err)
	}
	sendTraced(t, traceparent(9, "00"), "PUT", s.Endpoint+"/v2/keys/unsampled", "")
	sendTraced(t, "nönsense", "POST", s.Endpoint+"/v3/kv/put", `{"key":"YQ=="}`)
	sendTraced(t, traceparent(1, "01"), "PUT", s.Endpoint+"/v2/keys/%ff?value=secret", "")
	sendTraced(t, traceparent(2, "01"), "GET", s.Endpoint+"/v2/keys/", "")
	sendTraced(t, traceparent(3, "01"), "GET", s.Endpoint+"/v2/members", "")
	sendTraced(t, traceparent(4, "01"), "POST", s.Endpoint+"/v3/kv/put", `{"key":"YQ=="}`)
	sendTraced(t, traceparent(5, "01"), "POST", s.Endpoint+"/v3/lock/lock", fmt.Sprintf(`{"name":"bA==","lease":"%d"}`, lease.ID))
	ctx := metadata.AppendToOutgoingContext(t.Context(), "traceparent", traceparent(6, "01"))
	if _, err := c.Put(ctx, "\xff", "secret"); err != nil {
		t.Fatal(err)
	}
	ctx = metadata.AppendToOutgoingContext(t.Context(), "traceparent", traceparent(7, "01"))
	if _, err := c.KeepAliveOnce(ctx, lease.ID); err != nil {
		t.Fatal(err)
	}
	const put = "etcdserverpb.KV/Put(apply fsync queue)"
	for i, want := range []string{
		"PUT /v2/keys(apply encode fsync log queue request)", "GET /v2/keys(encode request)", "GET /v2/members",
		put, "v3lockpb.Lock/Lock(etcdserverpb.KV/Txn(apply fsync queue)", put, "etcdserverpb.Lease/LeaseKeepAlive",
	} {
		server.Eventually(t, "the trace has "+want, func() error {
			if got := r.tree(i+1, callerSpan); !strings.HasPrefix(got, want) {
				return fmt.Errorf("it has %s", got)
			}
			return nil
		})
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, span := range r.spans {
		if len(span.ParentSpanId) == 0 || span.TraceId[15] > 7 || strings.Contains(span.String(), "secret") {
			t.Errorf("there is the span %v", span)
		}
	}
	if !strings.Contains(r.sender, `"store"`) {
		t.Errorf("the spans come from %s", r.sender)
	}
}

// TestCollectorThatHangs: requests go on after the queue of spans is full, and the server stops.
func TestCollectorThatHangs(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := startReceiver(t, true)
	s := start(t, "", "--enable-distributed-tracing", "--distributed-tracing-address", r.address,
		"--distributed-tracing-sampling-rate=1000000")
	for range 3200 { // three spans each
		server.Get(t, s.Endpoint+"/v2/keys/")
	}
	server.Until(t, "the collector is asked", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return len(r.spans) > 0
	})
	if err := s.Stop(); err != nil {
		t.Error(err)
	}
	s.Said(t, "cannot send spans")
}
