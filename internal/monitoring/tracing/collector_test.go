package tracing

import (
	"context"
	"net"
	"testing"

	service "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"google.golang.org/grpc"

	"pando/test/harness/must"
)

// rejecting is a collector that responds with success, and keeps no span.
type rejecting struct {
	service.UnimplementedTraceServiceServer
}

func (rejecting) Export(context.Context, *service.ExportTraceServiceRequest) (*service.ExportTraceServiceResponse, error) {
	return &service.ExportTraceServiceResponse{PartialSuccess: &service.ExportTracePartialSuccess{RejectedSpans: 1}}, nil
}

func TestRejectedSpansAreReported(t *testing.T) {
	port, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	s := grpc.NewServer()
	service.RegisterTraceServiceServer(s, rejecting{})
	go func() { _ = s.Serve(port) }() // ends with Stop
	defer s.Stop()
	core, lines := observer.New(zap.WarnLevel)
	c, _, err := newCollector(Options{Address: port.Addr().String(), Logger: zap.New(core)})
	must.Succeed(t, err)
	must.Succeed(t, c.UploadTraces(t.Context(), nil))
	must.Succeed(t, c.Stop(t.Context()))
	if lines.FilterMessageSnippet("cannot send spans").Len() != 1 {
		t.Errorf("the log has %v, want one warning of dropped spans", lines.All())
	}
}
