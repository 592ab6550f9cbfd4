# Alert rules for Prometheus. They expect the members of one cluster to be scraped under job "pando".
# reference/troubleshooting.md has a section for each alert.
groups:
  - name: pando
    rules:
      - alert: PandoMemberDown
        expr: up{job="pando"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer scrapes."
      # The other alerts need a living member, or at least its target.
      - alert: PandoClusterDown
        expr: absent(up{job="pando"} == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No member answers scrapes, or Prometheus finds none: the whole cluster may be down."
      - alert: PandoNoLeader
        expr: etcd_server_has_leader{job="pando"} == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows no leader: writes and quorum reads fail there."
      - alert: PandoLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total{job="pando"}[15m]) > 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has seen {{ $value }} elections in 15 minutes: look at the network, the disks and the load."
      - alert: PandoQuorumDependsOnSite
        expr: max by (job) (pando_quorum_depends_on_site{job="pando"}) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The loss of one site would cost the quorum. The leader's log names the site, and says what helps."
      - alert: PandoDiskFull
        expr: pando_disk_full{job="pando"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes because its disk is full or its data directory was moved. Writes resume when you have fixed that."
      - alert: PandoQuarantined
        expr: pando_quarantined{job="pando"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} serves no keys because its data differs or is damaged. Its log says what to do: look for CORRUPT."
      - alert: PandoDamaged
        expr: pando_damaged{job="pando"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.part }} of {{ $labels.instance }} is damaged. Do not restart it before you have read its log: look for 'damaged'."
      - alert: PandoDamageHealed
        expr: increase(pando_scrub_healed_total{job="pando"}[1d]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has replaced damaged files of its {{ $labels.part }}. Check its disk."
      - alert: PandoMembersDiffer
        expr: pando_members_differing{job="pando"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found that the members' data differs. Its log says what to do: look for CORRUPT."
      # A round that finds nothing changed is a success too, so an idle cluster does not fire this.
      - alert: PandoBackupOld
        expr: time() - pando_backup_last_success_timestamp_seconds{job="pando"} > 2 * (pando_backup_interval_seconds{job="pando"} > 0) + 300
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no recent backup. Its log says why: look for 'scheduled backup'."
      # Only the leader uploads, so the newest time among all members counts.
      - alert: PandoOffsiteOld
        expr: time() - max by (job) (pando_offsite_last_success_timestamp_seconds{job="pando"}) > 2 * max by (job) (pando_offsite_interval_seconds{job="pando"} > 0) + 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The bucket lacks recent writes. Check that the leader has --backup-url, and look for 'offsite backup' in its log."
      - alert: PandoOffsiteConflict
        expr: increase(pando_offsite_failures_total{job="pando",step="conflict"}[2h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Another cluster writes its backups to this cluster's URL. Stop it, and see docs/reference/offsite.md."
      # The second half is for a member that comes back as a new instance, as a pod does.
      - alert: PandoMemberRepaired
        expr: increase(pando_repairs_total{job="pando"}[1h]) > 0 or (pando_repairs_total{job="pando"} > 0 unless pando_repairs_total{job="pando"} offset 1h)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has replaced its data with the cluster's ({{ $labels.cause }}). Check its disk and memory."
      # The second line spares short-lived certificates that are renewed on time.
      - alert: PandoCertificateExpires
        expr: |
          pando_certificate_expiration_timestamp_seconds{job="pando"} - time() < 14 * 86400
            unless pando_certificate_due_timestamp_seconds{job="pando"} > time()
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.certificate }} certificate {{ $labels.user }} is overdue for renewal. Look for 'must be renewed' in the log of {{ $labels.instance }}."
      - alert: PandoSlowDisk
        expr: histogram_quantile(0.99, sum by (le, instance) (rate(pando_wal_fsync_duration_seconds_bucket{job="pando"}[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Syncs of the log on {{ $labels.instance }} take {{ $value }} s: every write waits for them."
      - alert: PandoProposalsPending
        expr: etcd_server_pending_proposal_total{job="pando"} > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} writes wait on {{ $labels.instance }}."
      - alert: PandoProposalsFail
        expr: rate(etcd_server_proposal_failed_total{job="pando"}[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Writes fail on {{ $labels.instance }}; their outcome is unknown."
      - alert: PandoSlowRequests
        expr: rate(pando_http_slow_requests_total{job="pando"}[5m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} logs slow requests; its log says where their time goes."
      - alert: PandoPeerAway
        expr: pando_peer_active{job="pando"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not connected to member {{ $labels.peer }}."
      - alert: PandoSnapshotsFail
        expr: rate(etcd_network_snapshot_send_failures{job="pando"}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Member {{ $labels.To }} cannot catch up: the snapshots from {{ $labels.instance }} fail. Check its log and its free disk space."
      - alert: PandoHistoryShort
        expr: pando_history_window_seconds{job="pando"} < 10 and pando_watchers{job="pando"} > 0 and pando_history_events{job="pando"} >= 1000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The event history on {{ $labels.instance }} reaches back {{ $value }} s: clients that are away longer read everything again. Raise --event-history."
      - alert: PandoFileDescriptors
        expr: process_open_fds{job="pando"} / process_max_fds{job="pando"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses more than 80 % of its file descriptors."
      - alert: PandoConnectionsRefused
        expr: increase(pando_connections_refused_total{job="pando"}[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.port }} port of {{ $labels.instance }} has too many connections, and refuses new ones."
      - alert: PandoV2RequestsFail
        expr: |
          sum by (instance) (rate(etcd_http_failed_total{job="pando",code=~"5.."}[5m]))
            / sum by (instance) (rate(etcd_http_received_total{job="pando"}[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} fails {{ $value | humanizePercentage }} of the v2 requests."
      # The other codes are a client's own mistakes, such as a wrong password or a compacted revision.
      - alert: PandoV3RequestsFail
        expr: |
          sum by (instance) (rate(grpc_server_handled_total{job="pando",grpc_type="unary",grpc_code=~"Unknown|Internal|Unavailable|DataLoss|DeadlineExceeded|ResourceExhausted"}[5m]))
            / sum by (instance) (rate(grpc_server_handled_total{job="pando",grpc_type="unary"}[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} fails {{ $value | humanizePercentage }} of the v3 requests."
      - alert: PandoClockDiffers
        expr: abs(pando_clock_difference_seconds{job="pando"}) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off the cluster's time. Run NTP on all members."
      # The alert above cannot see the clock of an etcd or an older release.
      - alert: PandoPeerClockDiffers
        expr: abs(pando_peer_clock_difference_seconds{job="pando"}) > 1 unless on () abs(pando_clock_difference_seconds{job="pando"}) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clocks of {{ $labels.instance }} and member {{ $labels.peer }} are {{ $value | humanizeDuration }} apart, so keys may expire early. Run NTP on all members."
      - alert: PandoV2Latency
        expr: histogram_quantile(0.99, sum by (le, instance) (rate(pando_http_request_duration_seconds_bucket{job="pando",route="keys"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One v2 request in a hundred takes {{ $value | humanizeDuration }} or more on {{ $labels.instance }}."
      - alert: PandoV3Latency
        expr: histogram_quantile(0.99, sum by (le, instance) (rate(grpc_server_handling_seconds_bucket{job="pando",grpc_type="unary",grpc_service="etcdserverpb.KV"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One v3 request in a hundred takes {{ $value | humanizeDuration }} or more on {{ $labels.instance }}."
      - alert: PandoKeyMemoryNearlyFull
        expr: pando_key_memory_bytes{job="pando"} / pando_key_memory_limit_bytes{job="pando"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of the memory for keys. Delete keys of either API, or give it more memory."
      # A quota of 0 means that there is none.
      - alert: PandoV2QuotaNearlyFull
        expr: pando_v2_bytes{job="pando"} / (pando_v2_quota_bytes{job="pando"} > 0) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of the v2 quota. Delete keys, remove empty directories with `pando prune`, give it more memory, or raise --quota-v2-bytes."
      - alert: PandoV3QuotaNearlyFull
        expr: etcd_mvcc_db_total_size_in_use_in_bytes{job="pando"} / (etcd_server_quota_backend_bytes{job="pando"} > 0) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of the v3 quota. Delete keys and compact, or raise --quota-backend-bytes."
      - alert: PandoV3QuotaFillsUp
        expr: predict_linear(etcd_mvcc_db_total_size_in_use_in_bytes{job="pando"}[2h], 4 * 3600) > (etcd_server_quota_backend_bytes{job="pando"} > 0)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "At this rate {{ $labels.instance }} reaches the v3 quota within four hours."
      - alert: PandoV3NoSpace
        expr: pando_v3_no_space{job="pando"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses v3 puts and puts into shared directories. Its log says whether the quota, the memory or the disk is full."
      - alert: PandoV3AlarmRaised
        expr: max(pando_v3_raised_alarms{job="pando"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "A client or an etcd has raised an alarm. The v3 API takes no keys until `ETCDCTL_API=3 etcdctl alarm disarm`."
      - alert: PandoV3LeasesExpire
        expr: sum(increase(etcd_debugging_server_lease_expired_total{job="pando"}[5m])) > clamp_min(max(pando_v3_leases{job="pando"} offset 5m) / 2, 100)
        labels: {severity: warning}
        annotations:
          summary: "Most leases have expired within five minutes: their clients may be cut off."
      - alert: PandoShareEnded
        expr: max(pando_shares{job="pando"}) < max(max_over_time(pando_shares{job="pando"}[15m]))
        labels: {severity: info}
        annotations:
          summary: "A directory is no longer shared: v2 and v3 clients now see separate copies."
