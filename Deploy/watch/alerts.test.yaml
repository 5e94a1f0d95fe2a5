# promtool test rules alerts.test.yaml
# Each story ends with everything that rings then, so that nobody is woken by two alerts for one cause unless it is written here.
rule_files: [alerts.yaml]
evaluation_interval: 1m

tests:
  - name: a node dies, and a second one twenty minutes later
    interval: 1m
    input_series:
      - {series: 'up{job="conclave", instance="a"}', values: 1x60}
      - {series: 'up{job="conclave", instance="b"}', values: 1x10 0x50}
      - {series: 'up{job="conclave", instance="c"}', values: 1x30 0x30}
      - {series: 'conclave_raft_has_leader{instance="a"}', values: 1x30 0x30}
      - {series: 'conclave_raft_has_leader{instance="b"}', values: 1x10 stale}
      - {series: 'conclave_raft_has_leader{instance="c"}', values: 1x30 stale}
      - {series: 'conclave_raft_voters{instance="a"}', values: 3x60}
      # A link to a node that is down is nobody's fault.
      - {series: 'conclave_peer_up{instance="a", peer="2"}', values: 1x10 0x50}
      - {series: 'conclave_peer_up{instance="c", peer="2"}', values: 1x10 0x20 stale}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 14m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 25m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveNodeDown", alertstate="firing", instance="b", job="conclave", severity="warning"}', value: 1}
          - {labels: 'ALERTS{alertname="ConclaveNoSpareNode", alertstate="firing", severity="warning"}', value: 1}
      - expr: ALERTS{alertstate="firing", severity="critical"}
        eval_time: 33m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveCannotServe", alertstate="firing", severity="critical"}', value: 1}

  - name: the KMS is away, and one node was restarted
    interval: 1m
    input_series:
      - {series: 'conclave_sealed{instance="a"}', values: 1x20}
      - {series: 'conclave_seal_usable{instance="b", seal="kms"}', values: 0x20}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 16m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveNodeSealed", alertstate="firing", instance="a", severity="warning"}', value: 1}
          - {labels: 'ALERTS{alertname="ConclaveSealFails", alertstate="firing", instance="b", seal="kms", severity="warning"}', value: 1}

  - name: a clock is wrong for ten minutes
    interval: 1m
    input_series:
      - {series: 'conclave_clock_wrong{instance="a"}', values: 0x20}
      - {series: 'conclave_clock_wrong{instance="b"}', values: 0x4 1x9 0x5}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 5m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 7m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveClockWrong", alertstate="firing", instance="b", severity="critical"}', value: 1}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 17m}

  - name: a key rotation stands still
    interval: 1m
    input_series:
      - {series: 'conclave_keys_rotating{instance="a"}', values: 1x130}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 110m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 125m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveOldKeysStay", alertstate="firing", severity="warning"}', value: 1}

  - name: of two clusters one is gone as a whole
    interval: 1m
    input_series:
      - {series: 'up{job="conclave", cluster="north", instance="a"}', values: 1x10}
      - {series: 'conclave_raft_has_leader{cluster="north", instance="a"}', values: 1x10}
      - {series: 'up{job="conclave", cluster="south", instance="b"}', values: 0x10}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 3m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveCannotServe", alertstate="firing", cluster="south", severity="critical"}', value: 1}

  - name: the lead changes again and again, and a node that joins comes from term 0
    interval: 1m
    input_series:
      - {series: 'conclave_raft_term{instance="a"}', values: 7x9 8 9 10 11 11x10}
      - {series: 'conclave_raft_term{instance="b"}', values: 0 11x22}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 12m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 14m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveElections", alertstate="firing", severity="warning"}', value: 1}

  - name: the network between two nodes is cut and another link is slow
    interval: 1m
    input_series:
      - {series: 'conclave_peer_up{instance="a", peer="2"}', values: 0x20}
      - {series: 'conclave_peer_up{instance="c", peer="2"}', values: 1x20}
      - {series: 'conclave_peer_round_trip_seconds{instance="a", peer="3"}', values: 0.3x20}
      - {series: 'conclave_peer_round_trip_seconds{instance="c", peer="2"}', values: 0.002x20}
      - {series: 'conclave_peer_lag_entries{instance="a", peer="2"}', values: 0+400x20}
      - {series: 'conclave_peer_lag_entries{instance="a", peer="3"}', values: 0 5000 0x18}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveLinkDown", alertstate="firing", peer="2", severity="warning"}', value: 1}
          - {labels: 'ALERTS{alertname="ConclaveSlowLink", alertstate="firing", instance="a", peer="3", severity="warning"}', value: 1}
          - {labels: 'ALERTS{alertname="ConclaveNodeBehind", alertstate="firing", peer="2", severity="warning"}', value: 1}

  - name: a disk fills up over a day, and another one goes up and down with each snapshot
    interval: 1m
    input_series:
      # 20 GiB, of which 1 GiB goes each hour.
      - {series: 'conclave_disk_free_bytes{instance="a"}', values: 21474836480-17895697x1260}
      - {series: 'conclave_disk_low{instance="a"}', values: 0x1180 1x80}
      - {series: 'conclave_disk_free_bytes{instance="b"}', values: 8e9-2e7x60 8e9-2e7x60 8e9-2e7x60 8e9-2e7x60 8e9-2e7x60 8e9-2e7x60}
      - {series: 'conclave_disk_low{instance="b"}', values: 0x1260}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4h
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveDiskFillsUp", alertstate="firing", instance="a", severity="warning"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20h
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveDiskLow", alertstate="firing", instance="a", severity="critical"}', value: 1}

  - name: the link to one region is cut for ten minutes, and another is never more than some seconds behind
    interval: 1m
    input_series:
      - {series: 'conclave_region_lag_seconds{instance="a", region="eu-west-1"}', values: 0x5 30+60x9 0x20}
      - {series: 'conclave_region_lag_seconds{instance="b", region="eu-west-1"}', values: 0x5 30+60x9 0x20}
      - {series: 'conclave_region_lag_seconds{instance="a", region="ap-south-1"}', values: 0x5 12x30}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 8m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveRegionBehind", alertstate="firing", region="eu-west-1", severity="warning"}', value: 1}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 20m}
    alert_rule_test:
      - alertname: ConclaveRegionBehind
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, region: eu-west-1}
            exp_annotations:
              summary: Changes of secrets have waited for region eu-west-1 for 4m 30s.
              runbook: docs/troubleshooting.md#conclaveregionbehind

  - name: one disk is slow, and one hangs
    interval: 1m
    input_series:
      - {series: 'conclave_log_sync_duration_seconds_bucket{instance="a", le="0.5"}', values: 0+90x20}
      - {series: 'conclave_log_sync_duration_seconds_bucket{instance="a", le="1.0"}', values: 0+100x20}
      - {series: 'conclave_log_sync_duration_seconds_bucket{instance="a", le="+Inf"}', values: 0+100x20}
      - {series: 'conclave_log_busy_seconds{instance="a"}', values: 0.4x20}
      - {series: 'conclave_log_busy_seconds{instance="b"}', values: 0x10 5+60x10}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveSlowDisk", alertstate="firing", instance="a", severity="warning"}', value: 1}
          - {labels: 'ALERTS{alertname="ConclaveDiskHangs", alertstate="firing", instance="b", severity="critical"}', value: 1}

  - name: clients see errors, wait, and are turned away
    interval: 1m
    input_series:
      - {series: 'conclave_requests_total{instance="a", service="secretsmanager", operation="GetSecretValue", outcome="ok"}', values: 0+5880x30}
      - {series: 'conclave_requests_total{instance="a", service="secretsmanager", operation="GetSecretValue", outcome="client_error"}', values: 0+3000x30}
      - {series: 'conclave_requests_total{instance="a", service="secretsmanager", operation="GetSecretValue", outcome="server_error"}', values: 0+120x15 1800+1200x15}
      - {series: 'conclave_requests_total{instance="a", service="secretsmanager", operation="GetSecretValue", outcome="throttled"}', values: 0+600x30}
      - {series: 'conclave_request_duration_seconds_bucket{instance="a", operation="GetSecretValue", le="0.25"}', values: 0+9000x30}
      - {series: 'conclave_request_duration_seconds_bucket{instance="a", operation="GetSecretValue", le="0.5"}', values: 0+9600x30}
      - {series: 'conclave_request_duration_seconds_bucket{instance="a", operation="GetSecretValue", le="+Inf"}', values: 0+9600x30}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 14m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveErrors", alertstate="firing", severity="warning"}', value: 1}
          - {labels: 'ALERTS{alertname="ConclaveSlowRequests", alertstate="firing", severity="warning"}', value: 1}
          - {labels: 'ALERTS{alertname="ConclaveThrottling", alertstate="firing", instance="a", severity="warning"}', value: 1}
      - expr: ALERTS{alertstate="firing", severity="critical"}
        eval_time: 29m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveErrors", alertstate="firing", severity="critical"}', value: 1}
    alert_rule_test:
      - alertname: ConclaveErrors
        eval_time: 14m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: 1.25% of all requests fail by the cluster's fault.
              runbook: docs/troubleshooting.md#conclaveerrors

  - name: nobody renews a certificate, and an upgrade stays in the middle
    interval: 1m
    input_series:
      - {series: 'conclave_certificate_expiry_seconds{instance="a", certificate="api"}', values: 345600-60x1640}
      - {series: 'conclave_certificate_expiry_seconds{instance="a", certificate="node"}', values: 864000-60x1640}
      - {series: 'conclave_build_info{instance="a", version="0.1.0"}', values: 1x1640}
      - {series: 'conclave_build_info{instance="b", version="0.2.0"}', values: 1x1640}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 23h}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 27h
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveCertificateExpires", alertstate="firing", certificate="api", instance="a", severity="critical"}', value: 1}
          - {labels: 'ALERTS{alertname="ConclaveMixedVersions", alertstate="firing", severity="warning"}', value: 1}

  - name: the authority enters its last year
    interval: 1m
    input_series:
      - {series: 'conclave_authority_expiry_seconds{instance="a"}', values: 31539600-60x120}
      - {series: 'conclave_authority_expiry_seconds{instance="b"}', values: 31539600-60x120}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1h}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 2h
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveAuthorityExpires", alertstate="firing", severity="warning"}', value: 1}

  - name: snapshots are saved every six hours until the directory is full, and the last of them cannot be restored
    interval: 1m
    input_series:
      # Saved at 0:00, 6:00 and 12:00, restored at 0:00.
      - {series: 'conclave_snapshot_age_seconds{instance="a"}', values: 0+60x359 0+60x359 0+60x1500}
      - {series: 'conclave_snapshot_interval_seconds{instance="a"}', values: 21600x2220}
      - {series: 'conclave_snapshot_proof_age_seconds{instance="a"}', values: 0+60x2220}
      # This one has been away, and comes back with what it knew.
      - {series: 'conclave_snapshot_age_seconds{instance="b"}', values: 90000x100 stale}
      - {series: 'conclave_snapshot_interval_seconds{instance="b"}', values: 21600x100 stale}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 18h50m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 19h20m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveSnapshotOld", alertstate="firing", severity="warning"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 36h20m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveSnapshotOld", alertstate="firing", severity="warning"}', value: 1}
          - {labels: 'ALERTS{alertname="ConclaveSnapshotUnproved", alertstate="firing", severity="warning"}', value: 1}

  - name: the backup's store is away for three minutes, and later for ten
    interval: 1m
    input_series:
      - {series: 'conclave_backup_lag_seconds{instance="a"}', values: 3x9 60+60x2 3x16 60+60x9 0x10}
      # This node keeps an old report of the leader.
      - {series: 'conclave_backup_lag_seconds{instance="b"}', values: 600+60x50}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 12m}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 29m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 38m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveBackupLagging", alertstate="firing", severity="warning"}', value: 1}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 42m}

  - name: a cluster without a schedule has no age of snapshots
    interval: 1m
    input_series:
      - {series: 'conclave_snapshot_interval_seconds{instance="a"}', values: 0x200}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 3h}

  - name: a rotation fails for a moment, and then until its window has closed
    interval: 1m
    input_series:
      - {series: 'conclave_rotations_failing{instance="a"}', values: 1x5 0x20 1x60}
      - {series: 'conclave_rotations_overdue{instance="a"}', values: 0x50 1x35}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 30m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 70m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveRotationFails", alertstate="firing", severity="critical"}', value: 1}
          - {labels: 'ALERTS{alertname="ConclaveRotationOverdue", alertstate="firing", severity="warning"}', value: 1}

  - name: a runner waits for work, and a function takes its time
    interval: 1m
    input_series:
      - {series: 'conclave_request_duration_seconds_bucket{instance="a", operation="ReceiveInvocations", le="0.5"}', values: 0x30}
      - {series: 'conclave_request_duration_seconds_bucket{instance="a", operation="ReceiveInvocations", le="+Inf"}', values: 0+60x30}
      - {series: 'conclave_request_duration_seconds_bucket{instance="a", operation="Invoke", le="0.5"}', values: 0x30}
      - {series: 'conclave_request_duration_seconds_bucket{instance="a", operation="Invoke", le="+Inf"}', values: 0+6x30}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 29m}

  - name: one node's syslog server is away, and a busy node is always some records behind
    interval: 1m
    input_series:
      - {series: 'conclave_audit_records_total{instance="a"}', values: 0+10x50}
      - {series: 'conclave_audit_unforwarded_records{instance="a", to="syslog"}', values: 0x20 10+10x29}
      - {series: 'conclave_audit_records_total{instance="b"}', values: 0+60000x50}
      - {series: 'conclave_audit_unforwarded_records{instance="b", to="syslog"}', values: 900x50}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 38m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 45m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveAuditNotForwarded", alertstate="firing", instance="a", to="syslog", severity="warning"}', value: 1}

  - name: findings ring once for the cluster, and advice never does
    interval: 1m
    input_series:
      - {series: 'conclave_findings{instance="a", code="disk-low", severity="critical"}', values: 1x20}
      - {series: 'conclave_findings{instance="b", code="disk-low", severity="critical"}', values: 1x20}
      - {series: 'conclave_findings{instance="a", code="node-lagging", severity="warning"}', values: 1x20}
      - {series: 'conclave_findings{instance="a", code="upgrade-held", severity="warning"}', values: 1x1500}
      - {series: 'conclave_findings{instance="a", code="no-spare-node", severity="advice"}', values: 1x1500}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 16m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveNeedsAttention", alertstate="firing", code="disk-low", severity="critical"}', value: 1}
          - {labels: 'ALERTS{alertname="ConclaveNeedsAttention", alertstate="firing", code="node-lagging", severity="warning"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 1450m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveNeedsAttention", alertstate="firing", code="upgrade-held", severity="warning"}', value: 1}

  - name: a secret reaches its last week
    interval: 1m
    input_series:
      - {series: 'conclave_findings{instance="a", code="secret-expiring", severity="advice"}', values: 1x60}
      - {series: 'conclave_findings{instance="a", code="secret-expiring", severity="warning"}', values: _x30 1x30}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 29m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 46m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveNeedsAttention", alertstate="firing", code="secret-expiring", severity="warning"}', value: 1}

  - name: a node cannot write its audit trail
    interval: 1m
    input_series:
      - {series: 'conclave_audit_failing{instance="a"}', values: 0x5 1x5}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 5m}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 9m
        exp_samples:
          - {labels: 'ALERTS{alertname="ConclaveAuditFails", alertstate="firing", instance="a", severity="critical"}', value: 1}
