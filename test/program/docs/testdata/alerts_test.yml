# For `promtool test rules`: what the alerts about the two APIs fire for, and what they stay quiet for.
rule_files: [../../../../docs/alerts.yml]
tests:
  - name: the quota, from far off until it is reached
    interval: 1m
    input_series:
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="pando",instance="grows"}', values: 0+4x250}
      - {series: 'etcd_server_quota_backend_bytes{job="pando",instance="grows"}', values: 1000x250}
      - {series: 'pando_v3_no_space{job="pando",instance="grows"}', values: 0x249 1}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="pando",instance="steady"}', values: 700x250}
      - {series: 'etcd_server_quota_backend_bytes{job="pando",instance="steady"}', values: 1000x250}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="pando",instance="no quota"}', values: 0+4x250}
      - {series: 'etcd_server_quota_backend_bytes{job="pando",instance="no quota"}', values: 0x250}
    promql_expr_test:
      # Most tests have no series `up`, which looks like a cluster that is gone.
      - expr: &firing sum by (alertname, instance) (ALERTS{alertstate="firing",alertname!="PandoClusterDown"})
        eval_time: 60m
        exp_samples:
          - {labels: '{alertname="PandoV3QuotaFillsUp",instance="grows"}', value: 1}
      - expr: *firing
        eval_time: 210m
        exp_samples:
          - {labels: '{alertname="PandoV3QuotaFillsUp",instance="grows"}', value: 1}
          - {labels: '{alertname="PandoV3QuotaNearlyFull",instance="grows"}', value: 1}
      - expr: sum by (instance) (ALERTS{alertname="PandoV3NoSpace"})
        eval_time: 250m
        exp_samples:
          - {labels: '{instance="grows"}', value: 1}

  - name: the memory for keys is nearly full
    interval: 1m
    input_series:
      - {series: 'pando_key_memory_bytes{job="pando",instance="full"}', values: 810x10}
      - {series: 'pando_key_memory_limit_bytes{job="pando",instance="full"}', values: 1000x10}
      - {series: 'pando_key_memory_bytes{job="pando",instance="compacts"}', values: 400+70x5 400+70x4}
      - {series: 'pando_key_memory_limit_bytes{job="pando",instance="compacts"}', values: 1000x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="PandoKeyMemoryNearlyFull",instance="full"}', value: 1}

  - name: the v2 quota is nearly full
    interval: 1m
    input_series:
      - {series: 'pando_v2_bytes{job="pando",instance="full"}', values: 810x10}
      - {series: 'pando_v2_quota_bytes{job="pando",instance="full"}', values: 1000x10}
      - {series: 'pando_v2_bytes{job="pando",instance="no quota"}', values: 810x10}
      - {series: 'pando_v2_quota_bytes{job="pando",instance="no quota"}', values: 0x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="PandoV2QuotaNearlyFull",instance="full"}', value: 1}

  - name: the server's failures count, the clients' mistakes do not
    interval: 1m
    input_series:
      - {series: 'etcd_http_received_total{job="pando",instance="fails"}', values: 0+100x20}
      - {series: 'etcd_http_failed_total{job="pando",instance="fails",code="503"}', values: 0+10x20}
      - {series: 'etcd_http_received_total{job="pando",instance="well"}', values: 0+100x20}
      - {series: 'etcd_http_failed_total{job="pando",instance="well",code="404"}', values: 0+50x20}
      - {series: 'grpc_server_handled_total{job="pando",instance="fails",grpc_type="unary",grpc_code="OK"}', values: 0+90x20}
      - {series: 'grpc_server_handled_total{job="pando",instance="fails",grpc_type="unary",grpc_code="Unavailable"}', values: 0+10x20}
      - {series: 'grpc_server_handled_total{job="pando",instance="well",grpc_type="unary",grpc_code="NotFound"}', values: 0+50x20}
      - {series: 'grpc_server_handled_total{job="pando",instance="well",grpc_type="bidi_stream",grpc_code="Unavailable"}', values: 0+50x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="PandoV2RequestsFail",instance="fails"}', value: 1}
          - {labels: '{alertname="PandoV3RequestsFail",instance="fails"}', value: 1}

  - name: slow requests count, a lock that waits does not
    interval: 1m
    input_series:
      - {series: 'pando_http_request_duration_seconds_bucket{job="pando",instance="slow",route="keys",le="1"}', values: 0+9x20}
      - {series: 'pando_http_request_duration_seconds_bucket{job="pando",instance="slow",route="keys",le="+Inf"}', values: 0+10x20}
      - {series: 'grpc_server_handling_seconds_bucket{job="pando",instance="slow",grpc_type="unary",grpc_service="etcdserverpb.KV",le="1"}', values: 0+9x20}
      - {series: 'grpc_server_handling_seconds_bucket{job="pando",instance="slow",grpc_type="unary",grpc_service="etcdserverpb.KV",le="+Inf"}', values: 0+10x20}
      - {series: 'grpc_server_handling_seconds_bucket{job="pando",instance="well",grpc_type="unary",grpc_service="v3lockpb.Lock",le="1"}', values: 0+9x20}
      - {series: 'grpc_server_handling_seconds_bucket{job="pando",instance="well",grpc_type="unary",grpc_service="v3lockpb.Lock",le="+Inf"}', values: 0+10x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="PandoV2Latency",instance="slow"}', value: 1}
          - {labels: '{alertname="PandoV3Latency",instance="slow"}', value: 1}

  - name: leases expire all at once, a share ends, and a client raises an alarm
    interval: 1m
    input_series:
      - {series: 'pando_v3_leases{job="pando",instance="a"}', values: 1000x19 100x5}
      - {series: 'etcd_debugging_server_lease_expired_total{job="pando",instance="a"}', values: 0+30x19 1470x5}
      - {series: 'pando_shares{job="pando",instance="a"}', values: 1x9 2x9 1x5}
      - {series: 'pando_v3_raised_alarms{job="pando",instance="a"}', values: 0x19 1x5}
    promql_expr_test:
      - expr: *firing
        eval_time: 19m
        exp_samples: []
      - expr: *firing
        eval_time: 21m
        exp_samples:
          - {labels: '{alertname="PandoV3LeasesExpire"}', value: 1}
          - {labels: '{alertname="PandoShareEnded"}', value: 1}
          - {labels: '{alertname="PandoV3AlarmRaised"}', value: 1}

  - name: backups that go on, that have stopped, that never worked, and none
    interval: 1m
    input_series:
      - {series: 'pando_backup_last_success_timestamp_seconds{job="pando",instance="well"}', values: 1x59 3600x59 7200x59}
      - {series: 'pando_backup_interval_seconds{job="pando",instance="well"}', values: 3600x180}
      - {series: 'pando_backup_last_success_timestamp_seconds{job="pando",instance="stopped"}', values: 1x180}
      - {series: 'pando_backup_interval_seconds{job="pando",instance="stopped"}', values: 3600x180}
      - {series: 'pando_backup_last_success_timestamp_seconds{job="pando",instance="never"}', values: 0x180}
      - {series: 'pando_backup_interval_seconds{job="pando",instance="never"}', values: 3600x180}
      - {series: 'pando_backup_last_success_timestamp_seconds{job="pando",instance="off"}', values: 0x180}
      - {series: 'pando_backup_interval_seconds{job="pando",instance="off"}', values: 0x180}
    promql_expr_test:
      - expr: *firing
        eval_time: 170m
        exp_samples:
          - {labels: '{alertname="PandoBackupOld",instance="stopped"}', value: 1}
          - {labels: '{alertname="PandoBackupOld",instance="never"}', value: 1}

  - name: uploads that pass to another leader, and then to one without the flag
    interval: 1m
    input_series:
      - {series: 'pando_offsite_last_success_timestamp_seconds{job="pando",instance="first"}', values: 1x60}
      - {series: 'pando_offsite_last_success_timestamp_seconds{job="pando",instance="second"}', values: 0+60x30 1800x30}
      - {series: 'pando_offsite_interval_seconds{job="pando",instance="second"}', values: 10x60}
      - {series: 'pando_offsite_interval_seconds{job="pando",instance="third"}', values: 0x60}
    promql_expr_test:
      - {expr: *firing, eval_time: 30m, exp_samples: []}
      - expr: *firing
        eval_time: 45m
        exp_samples:
          - {labels: '{alertname="PandoOffsiteOld"}', value: 1}

  - name: a recent repair, one long ago, and none
    interval: 1m
    input_series:
      - {series: 'pando_repairs_total{job="pando",instance="recent"}', values: 0x99 1x30}
      - {series: 'pando_repairs_total{job="pando",instance="old"}', values: 1x130}
      - {series: 'pando_repairs_total{job="pando",instance="never"}', values: 0x130}
    promql_expr_test:
      - expr: *firing
        eval_time: 120m
        exp_samples:
          - {labels: '{alertname="PandoMemberRepaired",instance="recent"}', value: 1}

  - name: a certificate that is renewed, and one that is about to expire
    interval: 1m
    input_series:
      - {series: 'pando_certificate_expiration_timestamp_seconds{job="pando",instance="a",certificate="member"}', values: 7776000x30}
      - {series: 'pando_certificate_expiration_timestamp_seconds{job="pando",instance="b",certificate="client",user="app"}', values: 86400x30}
      - {series: 'pando_certificate_due_timestamp_seconds{job="pando",instance="b",certificate="client",user="app"}', values: 0x30}
      - {series: 'pando_certificate_expiration_timestamp_seconds{job="pando",instance="short-lived"}', values: 86400x30}
      - {series: 'pando_certificate_due_timestamp_seconds{job="pando",instance="short-lived"}', values: 69120x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="PandoCertificateExpires",instance="b"}', value: 1}

  - name: one port refuses connections, and another did so long ago
    interval: 1m
    input_series:
      - {series: 'pando_connections_refused_total{job="pando",instance="a",port="client"}', values: 0+1x20}
      - {series: 'pando_connections_refused_total{job="pando",instance="b",port="client"}', values: 7x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="PandoConnectionsRefused",instance="a"}', value: 1}

  - name: one clock is behind, and only its member is named
    interval: 1m
    input_series:
      - {series: 'pando_clock_difference_seconds{job="pando",instance="a"}', values: 0.01x20}
      - {series: 'pando_clock_difference_seconds{job="pando",instance="b"}', values: -60x20}
      - {series: 'pando_peer_clock_difference_seconds{job="pando",instance="a",peer="b"}', values: -60x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="PandoClockDiffers",instance="b"}', value: 1}

  - name: the clock of an etcd is behind
    interval: 1m
    input_series:
      - {series: 'pando_clock_difference_seconds{job="pando",instance="a"}', values: 0x20}
      - {series: 'pando_peer_clock_difference_seconds{job="pando",instance="a",peer="b"}', values: -60x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="PandoPeerClockDiffers",instance="a"}', value: 1}

  - name: a member refuses its snapshots
    interval: 1m
    input_series:
      - {series: 'etcd_network_snapshot_send_failures{job="pando",instance="always",To="a"}', values: 0+15x20}
      - {series: 'etcd_network_snapshot_send_failures{job="pando",instance="once",To="a"}', values: 0x12 1x7}
    promql_expr_test:
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="PandoSnapshotsFail",instance="always"}', value: 1}

  - name: one member is down, then both, and then their targets vanish
    interval: 1m
    input_series:
      - {series: 'up{job="pando",instance="a"}', values: 0x20 stale}
      - {series: 'up{job="pando",instance="b"}', values: 1x10 0x9 stale}
      - {series: 'up{job="other",instance="c"}', values: 1x30}
    promql_expr_test:
      - expr: &critical sum by (alertname) (ALERTS{alertstate="firing",severity="critical"})
        eval_time: 10m
        exp_samples: []
      - expr: *critical
        eval_time: 13m
        exp_samples: &gone
          - {labels: '{alertname="PandoClusterDown"}', value: 1}
      - expr: *critical
        eval_time: 30m
        exp_samples: *gone

  - name: another cluster writes to the bucket
    interval: 1m
    input_series:
      - {series: 'pando_offsite_failures_total{job="pando",instance="shared",step="conflict"}', values: 0x5 1x5}
      - {series: 'pando_offsite_failures_total{job="pando",instance="slow",step="log"}', values: 0x5 1x5}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="PandoOffsiteConflict",instance="shared"}', value: 1}

  - name: the quorum depends on one site, first only while members join
    interval: 1m
    input_series:
      - {series: 'pando_quorum_depends_on_site{job="pando",instance="a"}', values: 1x10 0x10 1x20}
      - {series: 'pando_quorum_depends_on_site{job="pando",instance="b"}', values: 1x10 0x10 1x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: []
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="PandoQuorumDependsOnSite"}', value: 1}
