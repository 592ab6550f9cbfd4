package metrics

import (
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/proto"
)

// etcd3 are the beginnings of the names under which etcd's own packages count, for the whole process.
var etcd3 = []string{
	"etcd_mvcc_", "etcd_debugging_mvcc_", "etcd_debugging_lease_", "etcd_debugging_auth_",
	"etcd_disk_backend_", "etcd_debugging_disk_backend_", "etcd_disk_defrag_",
	"etcd_server_apply_duration_seconds", "etcd_server_slow_apply_total",
	"etcd_network_active_peers", "etcd_network_disconnected_peers_total",
	"etcd_network_peer_sent_", "etcd_network_peer_received_",
}

// aliases are the names that other versions of etcd have for a family.
var aliases = map[string]string{
	"etcd_mvcc_range_total":                      "etcd_debugging_mvcc_range_total",
	"etcd_mvcc_put_total":                        "etcd_debugging_mvcc_put_total",
	"etcd_mvcc_delete_total":                     "etcd_debugging_mvcc_delete_total",
	"etcd_mvcc_txn_total":                        "etcd_debugging_mvcc_txn_total",
	"etcd_mvcc_db_total_size_in_bytes":           "etcd_debugging_mvcc_db_total_size_in_bytes",
	"etcd_store_reads_total":                     "etcd_debugging_store_reads_total",
	"etcd_store_reads_failed_total":              "etcd_debugging_store_reads_failed_total",
	"etcd_store_writes_total":                    "etcd_debugging_store_writes_total",
	"etcd_store_writes_failed_total":             "etcd_debugging_store_writes_failed_total",
	"etcd_store_expires_total":                   "etcd_debugging_store_expires_total",
	"etcd_store_watch_requests_total":            "etcd_debugging_store_watch_requests_total",
	"etcd_store_watchers":                        "etcd_debugging_store_watchers",
	"etcd_snapshot_save_total_durations_seconds": "etcd_debugging_snap_save_total_duration_seconds",
	"etcd_server_proposal_failed_total":          "etcd_server_proposals_failed_total",
	"etcd_server_pending_proposal_total":         "etcd_server_proposals_pending",
	"etcd_server_file_descriptors_used_total":    "os_fd_used",
	"etcd_wal_fsync_durations_seconds":           "etcd_disk_wal_fsync_duration_seconds",
}

// gather returns our families and those of etcd's packages, each under all of its names.
func (m *Metrics) gather() ([]*dto.MetricFamily, error) {
	all, err := m.registry.Gather()
	if err != nil {
		return nil, err
	}
	theirs, err := prometheus.DefaultGatherer.Gather()
	for _, f := range theirs {
		if slices.ContainsFunc(etcd3, func(p string) bool { return strings.HasPrefix(f.GetName(), p) }) {
			all = merge(all, f)
		}
	}
	for _, f := range all {
		if name, ok := aliases[f.GetName()]; ok {
			twin := proto.CloneOf(f)
			twin.Name = &name
			all = append(all, twin)
		}
	}
	slices.SortFunc(all, func(a, b *dto.MetricFamily) int { return strings.Compare(a.GetName(), b.GetName()) })
	return all, err
}

// merge adds a family. If both count it, as the bytes between members, the counters are summed.
func merge(all []*dto.MetricFamily, more *dto.MetricFamily) []*dto.MetricFamily {
	i := slices.IndexFunc(all, func(f *dto.MetricFamily) bool { return f.GetName() == more.GetName() })
	if i < 0 {
		return append(all, more)
	}
	ours := all[i]
	for _, sample := range more.Metric {
		j := slices.IndexFunc(ours.Metric, func(m *dto.Metric) bool {
			return slices.EqualFunc(m.Label, sample.Label, func(a, b *dto.LabelPair) bool { return proto.Equal(a, b) })
		})
		if j < 0 {
			ours.Metric = append(ours.Metric, sample)
			continue
		}
		*ours.Metric[j].Counter.Value += sample.GetCounter().GetValue()
	}
	return all
}

// What etcd 3 says of a server, for its dashboards and alerts.
var (
	committed      = describe("etcd_server_proposals_committed_total", "Index of the last log entry that is known to be committed.")
	appliedTotal   = describe("etcd_server_proposals_applied_total", "Index of the last log entry that was applied.")
	isLearner      = describe("etcd_server_is_learner", "1 if this member does not vote, else 0.")
	quota          = describe("etcd_server_quota_backend_bytes", "How much of the database of the v3 API may be in use; 0: there is no limit.")
	serverID       = describe("etcd_server_id", "Always 1.", "server_id")
	serverVersion  = describe("etcd_server_version", "Always 1. The label is the etcd that this server stands in for.", "server_version")
	clusterVersion = describe("etcd_cluster_version", "Always 1. The label is the etcd that this cluster stands in for.", "cluster_version")
	goVersion      = describe("etcd_server_go_version", "Always 1.", "server_go_version")
	filesLimit     = describe("os_fd_limit", "How many file descriptors may be open.")
	knownPeers     = describe("etcd_network_known_peers", "1 for each other member.", "Local", "Remote")
	peerSent       = describe("etcd_network_peer_sent_bytes_total", "Bytes of messages to a member.", "To")
	peerReceived   = describe("etcd_network_peer_received_bytes_total", "Bytes of messages from a member.", "From")
)

// collectEtcd3 gives what a State has of them.
func collectEtcd3(to samples, now State) {
	self := hex(now.Member)
	to.gauge(committed, float64(max(now.Committed, now.Applied)))
	to.gauge(appliedTotal, float64(now.Applied))
	to.gauge(isLearner, number(now.Learner))
	to.gauge(quota, float64(now.Quota))
	to.gauge(serverID, 1, self)
	to.gauge(serverVersion, 1, now.Version)
	if series, _, known := strings.CutLast(now.ClusterVersion, "."); known {
		to.gauge(clusterVersion, 1, series)
	}
	to.gauge(goVersion, 1, runtime.Version())
	var files syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) == nil {
		to.gauge(filesLimit, float64(files.Cur))
	}
	for _, p := range now.Peers {
		to.gauge(knownPeers, 1, self, hex(p.ID))
		to.counter(peerSent, p.Sent, hex(p.ID))
		to.counter(peerReceived, p.Received, hex(p.ID))
	}
}

func hex(id uint64) string { return strconv.FormatUint(id, 16) }
