package metrics

import (
	"os"
	"runtime"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"pando/internal/monitoring/peerstats"
	"pando/store"
)

// State is what a scrape reads of a server.
type State struct {
	Member, Leader    uint64 // IDs; Leader is 0 if none is known
	Term              uint64
	Applied           uint64 // index of the last log entry that was applied
	Committed         uint64 // and of the last that is known to be committed
	Pending           int    // proposals that wait for their outcome
	DiskFull          bool   // writes are refused because the log cannot grow
	Learner           bool   // this member does not vote
	Quota             int64  // of the database of the v3 API, in bytes; 0: there is none
	Operations        map[string]store.Count
	Watches           uint64 // that were asked for
	Watchers          int    // that wait now
	HistoryEvents     int    // in the window of past events
	KeyNodes, KeyData int64  // of the key space: files and directories; bytes of names and values
	Peers             []Peer

	V2Bytes, V2Quota int64 // what counts against the quota of the v2 keys, and that; 0: there is none
	QuotaRefused     uint64

	KeyMemory, KeyMemoryLimit int64 // of both APIs; see quota.Account

	ClockAhead time.Duration // of the cluster's time

	Version, ClusterVersion string // as /version says; the second is empty until it is decided

	DependsOnOneSite bool // there are several sites, and the loss of one would cost the quorum

	Quarantined bool      // this member serves no keys, because its data differs
	Differing   int       // members with the alarm CORRUPT
	Agreed      time.Time // when this member last found its data equal to a majority's

	Leases  int64 // of the v3 API
	Alarms  int   // kinds of v3 alarms that wait to be disarmed
	NoSpace bool  // v3 writes are refused, for the quota or for the disk
	Shares  int   // directories that belong to both APIs

	BackupEvery, OffsiteEvery     time.Duration // 0 without scheduled backups, or without --backup-url
	BackupSuccess, OffsiteSuccess time.Time
	BackupFailures                uint64
	OffsiteFailures               map[string]uint64 // by step

	HistoryDropped, AuditLogDropped uint64 // records that the history and --audit-log have lost
}

// Peer is another member.
type Peer struct {
	ID      uint64
	Active  bool // the streams with it are up
	Appends peerstats.Follower
	// Sent and Received are the bytes of messages that rafthttp has not counted.
	Sent, Received uint64
	ClockAhead     time.Duration // of this member's clock
}

func describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, labels, nil)
}

var (
	hasLeader     = describe("etcd_server_has_leader", "1 if a leader is known, else 0.")
	isLeader      = describe("etcd_server_is_leader", "1 if this member leads, else 0.")
	pending       = describe("etcd_server_pending_proposal_total", "Proposals that wait for their outcome.")
	descriptors   = describe("etcd_server_file_descriptors_used_total", "Open file descriptors.")
	reads         = describe("etcd_store_reads_total", "Reads, successful or not.", "action")
	readsFailed   = describe("etcd_store_reads_failed_total", "Reads that failed.", "action")
	writes        = describe("etcd_store_writes_total", "Writes that were applied here, successful or not.", "action")
	writesFailed  = describe("etcd_store_writes_failed_total", "Writes that were applied here and failed.", "action")
	expires       = describe("etcd_store_expires_total", "Keys that expired.")
	watchRequests = describe("etcd_store_watch_requests_total", "Watches that were asked for.")
	etcdWatchers  = describe("etcd_store_watchers", "Number of v2 watches that are waiting for events.")

	watchers = describe("pando_watchers", "Number of v2 watches that are waiting for events.")
	term     = describe("pando_raft_term", "Current Raft term.")
	applied  = describe("pando_raft_applied_index", "Index of the last log entry that was applied.")
	diskFull = describe("pando_disk_full",
		"1 while writes are refused because the disk has no room for the write-ahead log, else 0.")
	quarantined = describe("pando_quarantined",
		"1 while this member serves no keys because its data differs from the other members' data, else 0.")
	differing = describe("pando_members_differing",
		"Number of members, possibly including this member, whose data was found to differ from the others' "+
			"data. This member reports a CORRUPT alarm for each.")
	agreed = describe("pando_members_agreed_timestamp_seconds",
		"Time when this member last confirmed that its data matches a majority of the members, or 0 if it has "+
			"not done so since it started.")
	oneSite = describe("pando_quorum_depends_on_site",
		"1 if the members are in several sites (see --site) and losing a single site could cost the quorum, else 0.")
	historyEvents = describe("pando_history_events", "Number of past events that are kept for v2 watches.")
	historyWindow = describe("pando_history_window_seconds",
		"Time span that the event history for v2 watches covers. Events from before this process started do not count.")
	treeKeys  = describe("pando_tree_keys", "Number of v2 keys and directories, including hidden ones.")
	treeBytes = describe("pando_tree_bytes",
		"Total size of the names and values of the v2 keys, not counting overhead in memory.")
	v2Bytes = describe("pando_v2_bytes",
		"Size of the v2 keys as counted against their quota, including overhead.")
	v2Quota      = describe("pando_v2_quota_bytes", "The quota of the v2 keys, or 0 if there is no quota. Many v3 keys lower it.")
	quotaRefused = describe("pando_quota_refused_total",
		"Requests that were refused because they would exceed the quota of the v2 keys (--quota-v2-bytes).")
	keyMemory = describe("pando_key_memory_bytes",
		"Memory that is counted for the keys of both APIs, with v3's history and leases.")
	keyMemoryLimit = describe("pando_key_memory_limit_bytes",
		"The value of pando_key_memory_bytes at which v3 puts are refused. It is about half of the memory, and grows "+
			"with the v2 keys, usually up to five eighths.")
	ownClock = describe("pando_clock_difference_seconds",
		"How far this member's clock is ahead of the cluster's time, negative if it is behind. The members "+
			"agree on the cluster's time, and use it to expire keys.")
	peerClock = describe("pando_peer_clock_difference_seconds",
		"How far the peer's clock is ahead of this member's clock, or 0 if that is not known.", "peer")
	peerActive  = describe("pando_peer_active", "1 if the Raft streams to the peer are connected, else 0.", "peer")
	peerLatency = describe("pando_peer_append_seconds",
		"Time from sending log entries to the peer until the peer acknowledged them, in the latest sample. It "+
			"is 0 before the first sample.", "peer")
	peerAppends = describe("pando_peer_appends_total", "Raft append messages sent to the peer, by result.", "peer", "result")
	build       = describe("pando_build_info", "Always 1. The labels give the versions of Pando and Go.", "version", "go")

	v3Leases  = describe("pando_v3_leases", "Number of v3 leases.")
	v3NoSpace = describe("pando_v3_no_space",
		"1 while v3 writes are refused because the quota, the memory for keys or the disk is full, else 0.")
	v3Alarms = describe("pando_v3_raised_alarms",
		"Number of alarm types (NOSPACE and CORRUPT) that are active, from 0 to 2. Only alarms that a client "+
			"or etcd has raised are counted, not those that Pando raises itself.")
	shares = describe("pando_shares",
		"Number of v2 directories that are shared with the v3 API, so that both APIs see the same keys.")

	offsiteSuccess = describe("pando_offsite_last_success_timestamp_seconds",
		"Time when the backup at --backup-url was last confirmed to contain all committed writes. Only the "+
			"leader updates this value. It is 0 if this member has never done so.")
	offsiteInterval = describe("pando_offsite_interval_seconds",
		"Time between two uploads to --backup-url, or 0 if that flag is not set.")
	offsiteFailures = describe("pando_offsite_failures_total",
		"Failures of the continuous backup to --backup-url, by the step that failed.", "step")

	backupSuccess = describe("pando_backup_last_success_timestamp_seconds",
		"Time of the last scheduled backup that succeeded, or 0 if none has. If the data is unchanged, "+
			"verifying the previous backup file counts as a success.")
	backupInterval = describe("pando_backup_interval_seconds",
		"Time between scheduled backups, or 0 if they are turned off.")
	backupFailures = describe("pando_backup_failures_total", "Scheduled backups that failed.")

	auditDropped = describe("pando_audit_dropped_records_total",
		"Audit records that were lost because their destination was full or too slow.", "destination")
)

func (m *Metrics) collectState(to samples, now State, version string) {
	to.gauge(hasLeader, number(now.Leader != 0))
	to.gauge(isLeader, number(now.Leader != 0 && now.Leader == now.Member))
	to.gauge(pending, float64(now.Pending))
	to.gauge(descriptors, float64(openFiles()))
	to.gauge(watchers, float64(now.Watchers))
	to.gauge(etcdWatchers, float64(now.Watchers))
	to.gauge(term, float64(now.Term))
	to.gauge(applied, float64(now.Applied))
	to.gauge(diskFull, number(now.DiskFull))
	to.gauge(quarantined, number(now.Quarantined))
	to.gauge(differing, float64(now.Differing))
	to.gauge(agreed, timestamp(now.Agreed))
	to.gauge(oneSite, number(now.DependsOnOneSite))
	to.gauge(historyEvents, float64(now.HistoryEvents))
	to.gauge(historyWindow, m.history.window(time.Now()).Seconds())
	to.gauge(treeKeys, float64(now.KeyNodes))
	to.gauge(treeBytes, float64(now.KeyData))
	to.gauge(v2Bytes, float64(now.V2Bytes))
	to.gauge(v2Quota, float64(now.V2Quota))
	to.gauge(keyMemory, float64(now.KeyMemory))
	to.gauge(keyMemoryLimit, float64(now.KeyMemoryLimit))
	to.counter(quotaRefused, now.QuotaRefused)
	to.gauge(ownClock, now.ClockAhead.Seconds())
	to.gauge(build, 1, version, runtime.Version())
	to.gauge(v3Leases, float64(now.Leases))
	to.gauge(v3NoSpace, number(now.NoSpace))
	to.gauge(v3Alarms, float64(now.Alarms))
	to.gauge(shares, float64(now.Shares))
	to.gauge(backupSuccess, timestamp(now.BackupSuccess))
	to.gauge(backupInterval, now.BackupEvery.Seconds())
	to.counter(backupFailures, now.BackupFailures)
	to.gauge(offsiteSuccess, timestamp(now.OffsiteSuccess))
	to.gauge(offsiteInterval, now.OffsiteEvery.Seconds())
	to.counters(offsiteFailures, now.OffsiteFailures)
	to.counter(auditDropped, now.HistoryDropped, "history")
	to.counter(auditDropped, now.AuditLogDropped, "audit-log")
	collectEtcd3(to, now)
	to.counter(watchRequests, now.Watches)
	for action, n := range now.Operations {
		all, failed := writes, writesFailed
		switch action {
		case "expire":
			to.counter(expires, n.Success)
			continue
		case "get", "getRecursive":
			all, failed = reads, readsFailed
		}
		to.counter(all, n.Success+n.Fail, action)
		to.counter(failed, n.Fail, action)
	}
	for _, p := range now.Peers {
		id := hex(p.ID)
		to.gauge(peerActive, number(p.Active), id)
		to.gauge(peerClock, p.ClockAhead.Seconds(), id)
		to.gauge(peerLatency, p.Appends.Current/1000, id)
		to.counter(peerAppends, p.Appends.Success, id, "success")
		to.counter(peerAppends, p.Appends.Fail, id, "failure")
	}
}

// timestamp returns the seconds since 1970, and 0 for the zero time.
func timestamp(t time.Time) float64 { return float64(max(t.UnixMilli(), 0)) / 1000 }

func number(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

// openFiles counts the file descriptors of this process, where the system tells.
func openFiles() int {
	dir, err := os.Open("/proc/self/fd")
	if err != nil {
		return 0
	}
	defer dir.Close()
	names, err := dir.Readdirnames(-1)
	if err != nil {
		return 0
	}
	return len(names) - 1 // without dir itself
}
