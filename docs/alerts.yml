# Alert rules for Prometheus. They expect the members of one cluster to be scraped under job "pando".
groups:
  - name: pando
    rules:
      - alert: PandoMemberDown
        expr: up{job="pando"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer scrapes."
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
      - alert: PandoDiskFull
        expr: pando_disk_full{job="pando"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses writes because its log cannot grow. Make room; it goes on by itself."
      - alert: PandoQuarantined
        expr: pando_quarantined{job="pando"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} serves no keys because its data differs from the others'. Replace the member."
      - alert: PandoMembersDiffer
        expr: pando_members_differing{job="pando"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found that the members' data differs. Its log says what to do: look for CORRUPT."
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
