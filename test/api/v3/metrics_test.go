package v3

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// awaitMetrics waits until the samples that begin with each name add up to its value at least.
func awaitMetrics(t *testing.T, endpoint string, least map[string]float64) {
	t.Helper()
	server.Eventually(t, "the metrics of "+endpoint, func() error {
		page := server.Get(t, endpoint+"/metrics")
		for name, want := range least {
			sum, found := 0.0, false
			for line := range strings.Lines(page) {
				if strings.HasPrefix(line, name) {
					n, _ := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]), 64)
					sum, found = sum+n, true
				}
			}
			if !found || sum < want {
				return fmt.Errorf("%s: %v (found: %v), want %v", name, sum, found, want)
			}
		}
		return nil
	})
}

// TestMetricsOfEtcd3: what etcd's alerts, its dashboard and Zabbix ask for counts what happens.
func TestMetricsOfEtcd3(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := steadyThree(t)
	leader := c.AwaitLeader(c.Members()...)
	client := content.Connect(t, leader.Endpoint)
	events := client.Watch(t.Context(), "k", clientCreated)
	<-events
	if _, err := client.Put(t.Context(), "k", strings.Repeat("x", 100_000)); err != nil {
		t.Fatal(err)
	}
	if _, err := client.Get(t.Context(), "k"); err != nil {
		t.Fatal(err)
	}
	leader.MustPut("/k", "v")
	leader.Value("/k")
	server.Get(t, leader.Endpoint+"/health")
	server.Get(t, leader.Endpoint+"/livez")
	var version struct{ EtcdServer string }
	server.GetJSON(t, leader.Endpoint+"/version", &version)
	awaitMetrics(t, leader.Endpoint, map[string]float64{
		`etcd_server_version{server_version="` + version.EtcdServer + `"}`:                       1,
		`etcd_cluster_version{cluster_version="3.5"}`:                                            1,
		`etcd_network_peer_round_trip_time_seconds_count{To=`:                                    2,
		`etcd_network_peer_sent_bytes_total{To=`:                                                 200_000,
		`grpc_server_msg_received_total{grpc_method="Watch"`:                                     1,
		`grpc_server_msg_sent_total{grpc_method="Watch"`:                                         2,
		`grpc_server_msg_sent_total{grpc_method="Put"`:                                           1,
		`etcd_server_client_requests_total{client_api_version="3.`:                               3,
		`etcd_server_healthchecks_total{name="serializable_read",status="success",type="livez"}`: 1,
		"etcd_debugging_store_reads_total":                                                       1,
		"etcd_debugging_store_writes_total":                                                      1,
		"etcd_debugging_store_expires_total":                                                     0,
		"etcd_debugging_mvcc_range_total":                                                        1,
		"etcd_server_apply_duration_seconds_count":                                               1,
		"etcd_server_health_success":                                                             1,
		"etcd_network_known_peers":                                                               2,
	})
	awaitMetrics(t, c.Without(leader)[0].Endpoint, map[string]float64{"etcd_network_peer_received_bytes_total": 100_000})
}

// TestExpiredLeasesAreCounted: one that runs out counts.
func TestExpiredLeasesAreCounted(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--heartbeat-interval=20", "--election-timeout=100"}})
	grantFor(t, content.Connect(t, s.Endpoint), 1)
	awaitMetrics(t, s.Endpoint, map[string]float64{"etcd_debugging_server_lease_expired_total": 1})
}
