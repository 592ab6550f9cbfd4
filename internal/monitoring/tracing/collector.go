package tracing

import (
	"context"
	"fmt"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	service "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"go.uber.org/zap"
	"golang.org/x/time/rate"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

// collector is the connection to the collector (otlptrace.Client).
//
// OpenTelemetry's package otlptracegrpc is not used, because importing it registers gzip with gRPC
// for the whole process. The v3 API would then inflate messages, although a client's budget is
// charged only for the bytes that it sends.
type collector struct {
	conn    *grpc.ClientConn
	life    context.Context
	giveUp  context.CancelFunc // fails the call under way, and all later ones
	log     *zap.Logger
	failure rate.Sometimes
}

const (
	sendTimeout = 10 * time.Second
	// maxReconnect is the longest pause between two attempts to connect.
	maxReconnect = 5 * time.Second
)

func newCollector(o Options) (*collector, *otlptrace.Exporter, error) {
	security := insecure.NewCredentials()
	if o.TLS {
		security = credentials.NewTLS(nil)
	}
	pauses := backoff.DefaultConfig
	pauses.MaxDelay = maxReconnect
	conn, err := grpc.NewClient(o.Address, grpc.WithTransportCredentials(security), grpc.WithDisableServiceConfig(),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: pauses, MinConnectTimeout: sendTimeout}))
	if err != nil {
		return nil, nil, err
	}
	c := &collector{conn: conn, log: o.Logger, failure: rate.Sometimes{Interval: time.Minute}}
	c.life, c.giveUp = context.WithCancel(context.Background())
	exporter, err := otlptrace.New(c.life, c)
	return c, exporter, err
}

// Start implements otlptrace.Client.
func (c *collector) Start(context.Context) error { return nil }

// Stop implements otlptrace.Client.
func (c *collector) Stop(context.Context) error {
	c.giveUp()
	return c.conn.Close()
}

// UploadTraces implements otlptrace.Client. It returns no error, which the SDK would write to
// standard error for each batch.
func (c *collector) UploadTraces(_ context.Context, spans []*otlp.ResourceSpans) error {
	ctx, cancel := context.WithTimeout(c.life, sendTimeout)
	defer cancel()
	resp, err := service.NewTraceServiceClient(c.conn).Export(ctx, &service.ExportTraceServiceRequest{ResourceSpans: spans})
	if partly := resp.GetPartialSuccess(); partly.GetRejectedSpans() > 0 {
		err = fmt.Errorf("the collector has rejected %d spans: %.200q", partly.RejectedSpans, partly.ErrorMessage)
	}
	if err != nil {
		c.failure.Do(func() {
			c.log.Warn("cannot send spans, so they are dropped", zap.String("collector", c.conn.Target()), zap.Error(err))
		})
	}
	return nil
}
