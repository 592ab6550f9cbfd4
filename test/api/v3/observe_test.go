package v3

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/health/grpc_health_v1"

	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// TestObserved: what clients of the v3 API do is counted under etcd 3's names, and what is slow is logged with where the time went.
func TestObserved(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--slow-request", "1ms"}})
	client := content.Connect(t, s.Endpoint)
	if _, err := client.Put(t.Context(), "observed", strings.Repeat("x", 1<<20)); err != nil {
		t.Fatal(err)
	}
	s.AwaitLog(t, `"method": "/etcdserverpb.KV/Put", "key": "observed"`, `"fsync+network": `)
	text := server.Get(t, s.Endpoint+"/metrics")
	for _, line := range []string{
		`grpc_server_handled_total{grpc_code="OK",grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 1`,
		"etcd_mvcc_put_total 1", "etcd_debugging_mvcc_keys_total 1", "etcd_server_quota_backend_bytes 2.147483648e+09",
	} {
		if !strings.Contains(text, "\n"+line+"\n") {
			t.Errorf("missing: %s", line)
		}
	}
}

// TestHealthCheck: gRPC's own health check says what /health says.
func TestHealthCheck(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	health := grpc_health_v1.NewHealthClient(content.Connect(t, s.Endpoint).ActiveConnection())
	for service, want := range map[string]string{
		"": "SERVING", "etcdserverpb.KV": "SERVING", "other": "rpc error: code = NotFound desc = unknown service",
	} {
		r, err := health.Check(t.Context(), &grpc_health_v1.HealthCheckRequest{Service: service})
		if got := fmt.Sprint(err); err == nil && r.Status.String() != want || err != nil && got != want {
			t.Errorf("%q: %v, %v", service, r, err)
		}
	}
	stream, err := health.Watch(t.Context(), &grpc_health_v1.HealthCheckRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if r, err := stream.Recv(); err != nil || r.Status != grpc_health_v1.HealthCheckResponse_SERVING {
		t.Errorf("%v, %v", r, err)
	}
}
