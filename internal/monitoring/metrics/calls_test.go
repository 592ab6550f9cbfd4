package metrics

import (
	"testing"
	"time"

	"google.golang.org/grpc/codes"
)

// TestCalls: calls of gRPC methods have the names and labels that etcd 3's dashboards ask for.
func TestCalls(t *testing.T) {
	m := New("", func() (uint64, uint64) { return 1, 0 }, func() State { return State{Member: 0xab, Applied: 42, Pending: 5, Quota: 1000, Learner: true} })
	began, ended := m.Method("/etcdserverpb.KV/Range", "unary")
	for _, code := range []codes.Code{codes.OK, codes.OK, codes.Unavailable, 99} {
		began()
		ended(code, 20*time.Microsecond)
	}
	began()
	m.Method("/etcdserverpb.Watch/Watch", "bidi_stream")
	m.Sent(10)
	m.Received(20)
	m.Synced(3 * time.Millisecond)
	const labels = `grpc_method="Range",grpc_service="etcdserverpb.KV",grpc_type="unary"`
	wantLines(t, scrape(t, m),
		"grpc_server_started_total{"+labels+"} 5",
		`grpc_server_handled_total{grpc_code="OK",`+labels+"} 2", `grpc_server_handled_total{grpc_code="Unavailable",`+labels+"} 1",
		`grpc_server_handled_total{grpc_code="Unknown",`+labels+"} 1", "grpc_server_handling_seconds_count{"+labels+"} 4",
		`grpc_server_handled_total{grpc_code="OK",grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"} 0`,
		"etcd_network_client_grpc_sent_bytes_total 10", "etcd_network_client_grpc_received_bytes_total 20",
		"etcd_server_proposals_applied_total 42", "etcd_server_proposals_committed_total 42", "etcd_server_proposals_pending 5",
		"etcd_server_quota_backend_bytes 1000", "etcd_server_is_learner 1", `etcd_server_id{server_id="ab"} 1`,
		"etcd_disk_wal_fsync_duration_seconds_count 1")
}
