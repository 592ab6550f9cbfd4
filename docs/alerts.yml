# Alert rules for Prometheus. They expect the members of one cluster to be scraped under job "pando".
# Each description says what to do. Every member serves the pages of docs/ at /ui/manual/.
groups:
  - name: pando
    rules:
      - alert: PandoMemberDown
        expr: up{job="pando"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer scrapes."
          description: "If the member does not run, read the last lines of its log. Otherwise check the firewall, and Prometheus's certificate (docs/monitoring.md#metrics)."
      # The other alerts need a living member, or at least its target.
      - alert: PandoClusterDown
        expr: absent(up{job="pando"} == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No member answers scrapes, or Prometheus finds none: the whole cluster may be down."
          description: "If `pando health` succeeds on a member's machine, check the name of Prometheus's job, its certificate and the network. Otherwise start the members."
      - alert: PandoNoLeader
        expr: etcd_server_has_leader{job="pando"} == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows no leader: writes and quorum reads fail there."
          description: "See docs/reference/troubleshooting.md#pandonoleader."
      - alert: PandoLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total{job="pando"}[15m]) > 4
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has seen {{ $value | printf "%.0f" }} elections in 15 minutes: look at the network, the disks and the load.'
          description: "This is normal while you restart the members. Otherwise see docs/reference/troubleshooting.md#the-leader-keeps-changing."
      - alert: PandoQuorumDependsOnSite
        expr: max by (job) (pando_quorum_depends_on_site{job="pando"}) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The loss of one site would cost the quorum. The leader's log names the site, and says what helps."
          description: "`pando status` names the site. Start the members at the other sites, or add some (docs/clustering.md#sites)."
      - alert: PandoDiskFull
        expr: pando_disk_full{job="pando"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes because its disk is full or its data directory was moved. Writes resume when you have fixed that."
          description: "See docs/reference/troubleshooting.md#the-disk-is-full, or docs/reference/data.md#removed-and-moved-files."
      - alert: PandoQuarantined
        expr: pando_quarantined{job="pando"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} serves no keys because its data differs or is damaged. Its log says what to do: look for CORRUPT."
          description: "If the log says 'serves no v3 keys', see docs/reference/data.md#a-damaged-v3-database. Otherwise see docs/reference/troubleshooting.md#members-differ."
      - alert: PandoDamaged
        expr: pando_damaged{job="pando"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.part }} of {{ $labels.instance }} is damaged. Do not restart it before you have read its log: look for 'damaged'."
          description: "The member cannot rewrite the file, and its memory may hold the only good copy. Try to take a backup, which works unless the member cannot read its own v3 data. See docs/reference/troubleshooting.md#damaged-files."
      - alert: PandoDamageHealed
        expr: increase(pando_scrub_healed_total{job="pando"}[1d]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has replaced damaged files of its {{ $labels.part }}. Check its disk."
          description: "No key was lost. Check the machine's disk and memory, for example with dmesg and smartctl."
      - alert: PandoMembersDiffer
        expr: pando_members_differing{job="pando"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found that the members' data differs. Its log says what to do: look for CORRUPT."
          description: "See docs/reference/troubleshooting.md#members-differ."
      # A round that finds nothing changed is a success too, so an idle cluster does not fire this.
      - alert: PandoBackupOld
        expr: time() - pando_backup_last_success_timestamp_seconds{job="pando"} > 2 * (pando_backup_interval_seconds{job="pando"} > 0) + 300
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no recent backup. Its log says why: look for 'scheduled backup'."
          description: "Check that the backup directory is writable and has room (docs/backup.md#scheduled-backups)."
      # Only the leader uploads, so the newest time among all members counts.
      - alert: PandoOffsiteOld
        expr: time() - max by (job) (pando_offsite_last_success_timestamp_seconds{job="pando"}) > 2 * max by (job) (pando_offsite_interval_seconds{job="pando"} > 0) + 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The bucket lacks recent writes. Check that the leader has --backup-url, and look for 'offsite backup' in its log."
          description: "Only the leader uploads, so give every member --backup-url. See docs/reference/offsite.md#failures."
      - alert: PandoOffsiteConflict
        expr: increase(pando_offsite_failures_total{job="pando",step="conflict"}[2h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Another cluster writes its backups to this cluster's URL. Stop it, and see docs/reference/offsite.md."
          description: "See docs/reference/offsite.md#two-clusters-on-one-prefix."
      # The second half is for a member that comes back as a new instance, as a pod does.
      - alert: PandoMemberRepaired
        expr: increase(pando_repairs_total{job="pando"}[1h]) > 0 or (pando_repairs_total{job="pando"} > 0 unless pando_repairs_total{job="pando"} offset 1h)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has replaced its data with the cluster's ({{ $labels.cause }}). Check its disk and memory."
          description: "The cluster needs no action. Also check that the data directory is on a persistent disk. See docs/reference/troubleshooting.md#members-that-repair-themselves."
      # The second line spares short-lived certificates that are renewed on time.
      - alert: PandoCertificateExpires
        expr: |
          pando_certificate_expiration_timestamp_seconds{job="pando"} - time() < 14 * 86400
            unless pando_certificate_due_timestamp_seconds{job="pando"} > time()
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.certificate }} certificate {{ $labels.user }} is overdue for renewal. Look for 'must be renewed' in the log of {{ $labels.instance }}."
          description: "See docs/reference/troubleshooting.md#pandocertificateexpires."
      - alert: PandoSlowDisk
        expr: histogram_quantile(0.99, sum by (le, instance) (rate(pando_wal_fsync_duration_seconds_bucket{job="pando"}[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Syncs of the log on {{ $labels.instance }} take {{ $value | humanizeDuration }}: every write waits for them."
          description: "See docs/reference/troubleshooting.md#the-disk-is-slow."
      - alert: PandoProposalsPending
        expr: etcd_server_pending_proposal_total{job="pando"} > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} writes wait on {{ $labels.instance }}."
          description: "Writes arrive faster than the cluster completes them. `pando top` shows the busiest client. If the load is normal, see docs/reference/troubleshooting.md#the-disk-is-slow."
      - alert: PandoProposalsFail
        expr: rate(etcd_server_proposal_failed_total{job="pando"}[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Writes fail on {{ $labels.instance }}; their outcome is unknown."
          description: "Usually there is no leader, or most disks are too slow. Look at the other alerts, and at the slow requests (docs/reference/log.md#slow-requests)."
      - alert: PandoSlowRequests
        expr: rate(pando_http_slow_requests_total{job="pando"}[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} logs slow requests; its log says where their time goes."
          description: "See docs/reference/log.md#slow-requests."
      - alert: PandoPeerAway
        expr: pando_peer_active{job="pando"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not connected to member {{ $labels.peer }}."
          description: "See docs/reference/troubleshooting.md#pandopeeraway."
      - alert: PandoSnapshotsFail
        expr: rate(etcd_network_snapshot_send_failures{job="pando"}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.To }} cannot catch up: the snapshots from {{ $labels.instance }} fail. Check its log and its free disk space."
          description: "See docs/reference/troubleshooting.md#a-member-does-not-catch-up."
      - alert: PandoHistoryShort
        expr: pando_history_window_seconds{job="pando"} < 10 and pando_watchers{job="pando"} > 0 and pando_history_events{job="pando"} >= 1000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The event history on {{ $labels.instance }} reaches back {{ $value | humanizeDuration }}: clients that are away longer read everything again. Raise --event-history."
          description: "Those clients get error code 401. If the values are large, raise --event-history-bytes too. See docs/reference/limits.md#limits-with-a-flag."
      - alert: PandoFileDescriptors
        expr: process_open_fds{job="pando"} / process_max_fds{job="pando"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses more than 80 % of its file descriptors."
          description: "The member will soon refuse connections. See docs/reference/troubleshooting.md#too-many-connections."
      - alert: PandoConnectionsRefused
        expr: increase(pando_connections_refused_total{job="pando"}[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.port }} port of {{ $labels.instance }} has too many connections, and refuses new ones."
          description: "See docs/reference/troubleshooting.md#too-many-connections."
      - alert: PandoV2RequestsFail
        expr: |
          sum by (instance) (rate(etcd_http_failed_total{job="pando",code=~"5.."}[5m]))
            / sum by (instance) (rate(etcd_http_received_total{job="pando"}[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} fails {{ $value | humanizePercentage }} of the v2 requests."
          description: "If no other alert shows a cause, clients may be hitting a limit (docs/reference/limits.md). Their responses name the reason."
      # The other codes are a client's own mistakes, such as a wrong password or a compacted revision.
      - alert: PandoV3RequestsFail
        expr: |
          sum by (instance) (rate(grpc_server_handled_total{job="pando",grpc_type="unary",grpc_code=~"Unknown|Internal|Unavailable|DataLoss|DeadlineExceeded|ResourceExhausted"}[5m]))
            / sum by (instance) (rate(grpc_server_handled_total{job="pando",grpc_type="unary"}[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} fails {{ $value | humanizePercentage }} of the v3 requests."
          description: "The label grpc_code of grpc_server_handled_total shows the error. Unavailable usually means that there is no leader. If the error says 'has not read the responses to its cancelled calls', that client's connection is overloaded. ResourceExhausted means that a limit (docs/reference/limits.md#one-budget-for-all-clients) or the v3 quota was reached."
      - alert: PandoClockDiffers
        expr: abs(pando_clock_difference_seconds{job="pando"}) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off the cluster's time. Run NTP on all members."
          description: "See docs/reference/troubleshooting.md#a-clock-is-wrong."
      # The alert above cannot see the clock of an etcd or an older release.
      - alert: PandoPeerClockDiffers
        expr: abs(pando_peer_clock_difference_seconds{job="pando"}) > 1 unless on () abs(pando_clock_difference_seconds{job="pando"}) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clocks of {{ $labels.instance }} and member {{ $labels.peer }} are {{ $value | humanizeDuration }} apart, so keys may expire early. Run NTP on all members."
          description: "A member that runs etcd counts TTLs by its own clock."
      - alert: PandoV2Latency
        expr: histogram_quantile(0.99, sum by (le, instance) (rate(pando_http_request_duration_seconds_bucket{job="pando",route="keys"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One v2 request in a hundred takes {{ $value | humanizeDuration }} or more on {{ $labels.instance }}."
          description: "Set --slow-request 500, so that the log shows where the time goes (docs/reference/log.md#slow-requests)."
      - alert: PandoV3Latency
        expr: histogram_quantile(0.99, sum by (le, instance) (rate(grpc_server_handling_seconds_bucket{job="pando",grpc_type="unary",grpc_service="etcdserverpb.KV"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One v3 request in a hundred takes {{ $value | humanizeDuration }} or more on {{ $labels.instance }}."
          description: "If writes are slow, check the disks. If reads are slow, use `pando top` to find a client that reads large ranges."
      - alert: PandoKeyMemoryNearlyFull
        expr: pando_key_memory_bytes{job="pando"} / pando_key_memory_limit_bytes{job="pando"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of the memory for keys. Delete keys of either API, or give it more memory."
          description: "Give all members the same memory. If you have set --auto-compaction-retention, shorten it. See docs/reference/limits.md#the-memory-of-the-v3-keys."
      # A quota of 0 means that there is none.
      - alert: PandoV2QuotaNearlyFull
        expr: pando_v2_bytes{job="pando"} / (pando_v2_quota_bytes{job="pando"} > 0) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of the v2 quota. Delete keys, remove empty directories with `pando prune`, give it more memory, or raise --quota-v2-bytes."
          description: "Raise the quota on all members. See docs/reference/limits.md#the-quota-of-the-v2-keys."
      - alert: PandoV3QuotaNearlyFull
        expr: etcd_mvcc_db_total_size_in_use_in_bytes{job="pando"} / (etcd_server_quota_backend_bytes{job="pando"} > 0) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of the v3 quota. Delete keys and compact, or raise --quota-backend-bytes."
          description: "Raise the quota on all members. If you have set --auto-compaction-retention, shorten it. See docs/reference/v3.md#space."
      - alert: PandoV3QuotaFillsUp
        expr: predict_linear(etcd_mvcc_db_total_size_in_use_in_bytes{job="pando"}[2h], 4 * 3600) > (etcd_server_quota_backend_bytes{job="pando"} > 0)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "At this rate {{ $labels.instance }} reaches the v3 quota within four hours."
          description: "Use `pando top` to find the client that makes the database grow. If the growth is expected, raise the quota (docs/reference/v3.md#space)."
      - alert: PandoV3NoSpace
        expr: pando_v3_no_space{job="pando"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses v3 puts and puts into shared directories. Its log says whether the quota, the memory or the disk is full."
          description: "See docs/reference/v3.md#space."
      - alert: PandoV3AlarmRaised
        expr: max(pando_v3_raised_alarms{job="pando"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "A client or an etcd has raised an alarm. The v3 API takes no keys until `ETCDCTL_API=3 etcdctl alarm disarm`."
          description: "Look at the alarm with `ETCDCTL_API=3 etcdctl alarm list`, and fix its cause first. See docs/reference/v3.md#alarms."
      - alert: PandoV3LeasesExpire
        expr: sum(increase(etcd_debugging_server_lease_expired_total{job="pando"}[5m])) > clamp_min(max(pando_v3_leases{job="pando"} offset 5m) / 2, 100)
        labels: {severity: warning}
        annotations:
          summary: "Most leases have expired within five minutes: their clients may be cut off."
          description: "The keys of those leases were deleted. Check whether their clients are running, and can still connect and log in."
      - alert: PandoShareEnded
        expr: max(pando_shares{job="pando"}) < max(max_over_time(pando_shares{job="pando"}[15m]))
        labels: {severity: info}
        annotations:
          summary: "A directory is no longer shared: v2 and v3 clients now see separate copies."
          description: "This is expected when you finish moving a program from v2 to v3. Otherwise, run `pando history` to see who ended the sharing."
