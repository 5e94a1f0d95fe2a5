# Alerts for Prometheus 2.20 and later. They want the nodes scraped by a job named `conclave`: docs/run/watch.md.
# Who watches several clusters gives the targets of each a label `cluster`. Without that label all nodes count as one cluster.
groups:
  - name: conclave
    rules:
      - alert: ConclaveCannotServe
        expr: group by (cluster) (up{job="conclave"}) unless on (cluster) sum by (cluster) (conclave_raft_has_leader) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No node of the cluster answers and knows a leader, so clients get no secrets.
          runbook: docs/troubleshooting.md#conclavecannotserve

      - alert: ConclaveNeedsAttention
        expr: max by (cluster, code) (conclave_findings{severity="critical"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations: &findings_text
          summary: "The cluster reports {{ $labels.code }}; 'conclave status' says how to fix it."
          runbook: docs/troubleshooting.md#conclaveneedsattention

      - alert: ConclaveNeedsAttention
        expr: max by (cluster, code) (conclave_findings{severity="warning", code!~"upgrade-.*"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations: *findings_text

      # An upgrade may take its time.
      - alert: ConclaveNeedsAttention
        expr: max by (cluster, code) (conclave_findings{severity="warning", code=~"upgrade-.*"}) > 0
        for: 1d
        labels: {severity: warning}
        annotations: *findings_text

      - alert: ConclaveNodeDown
        expr: up{job="conclave"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          runbook: docs/troubleshooting.md#conclavenodedown

      - alert: ConclaveNodeSealed
        expr: conclave_sealed == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} waits for its keys."
          runbook: docs/troubleshooting.md#conclavenodesealed

      - alert: ConclaveSealFails
        expr: conclave_seal_usable == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The seal {{ $labels.seal }} would not open {{ $labels.instance }}."
          runbook: docs/troubleshooting.md#conclavesealfails

      - alert: ConclaveOldKeysStay
        expr: max by (cluster) (conclave_keys_rotating) == 1
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: A rotation of the cluster's keys does not end.
          runbook: docs/troubleshooting.md#conclaveoldkeysstay

      - alert: ConclaveNoSpareNode
        expr: >-
          sum by (cluster) (conclave_raft_has_leader) <= floor(max by (cluster) (conclave_raft_voters) / 2) + 1
          and max by (cluster) (conclave_raft_voters) > 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The cluster stops serving if it loses one more node.
          runbook: docs/troubleshooting.md#conclavenosparenode

      - alert: ConclaveElections
        expr: max by (cluster) (changes(conclave_raft_term[15m])) >= 4
        labels: {severity: warning}
        annotations:
          summary: The lead changed {{ $value }} times within 15 minutes.
          runbook: docs/troubleshooting.md#conclaveelections

      - alert: ConclaveNodeBehind
        expr: max by (cluster, peer) (conclave_peer_lag_entries) > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.peer }} is {{ $value }} entries behind.
          runbook: docs/troubleshooting.md#conclavenodebehind

      # A node that is down has no link to anybody: that is another alert's.
      - alert: ConclaveLinkDown
        expr: min by (cluster, peer) (conclave_peer_up) < max by (cluster, peer) (conclave_peer_up)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Some nodes reach node {{ $labels.peer }}, and others do not.
          runbook: docs/troubleshooting.md#conclavelinkdown

      - alert: ConclaveSlowLink
        expr: conclave_peer_round_trip_seconds > 0.15
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A message from {{ $labels.instance }} to node {{ $labels.peer }} and back takes {{ $value | humanizeDuration }}.
          runbook: docs/troubleshooting.md#conclaveslowlink

      - alert: ConclaveRegionBehind
        expr: max by (cluster, region) (conclave_region_lag_seconds) > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Changes of secrets have waited for region {{ $labels.region }} for {{ $value | humanizeDuration }}.
          runbook: docs/troubleshooting.md#conclaveregionbehind

      - alert: ConclaveDiskLow
        expr: conclave_disk_low == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has too little free disk space, so all nodes refuse writes."
          runbook: docs/troubleshooting.md#conclavedisklow

      # 256 MiB is the default of `reserve-free-bytes`.
      - alert: ConclaveDiskFillsUp
        expr: predict_linear(conclave_disk_free_bytes[6h], 24 * 3600) < 256 * 1024 * 1024 and conclave_disk_low == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will have too little free disk space within a day."
          runbook: docs/troubleshooting.md#conclavediskfillsup

      - alert: ConclaveDiskHangs
        expr: conclave_log_busy_seconds > 5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has waited for its disk for {{ $value | humanizeDuration }}."
          runbook: docs/troubleshooting.md#conclavediskhangs

      - alert: ConclaveSlowDisk
        expr: histogram_quantile(0.99, sum by (cluster, instance, le) (rate(conclave_log_sync_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} to make a write durable.
          runbook: docs/troubleshooting.md#conclaveslowdisk

      - alert: ConclaveErrors
        expr: >-
          sum by (cluster) (rate(conclave_requests_total{outcome="server_error"}[5m])) / sum by (cluster) (rate(conclave_requests_total[5m])) > 0.01
        for: 10m
        labels: {severity: warning}
        annotations: &errors_text
          summary: "{{ $value | humanizePercentage }} of all requests fail by the cluster's fault."
          runbook: docs/troubleshooting.md#conclaveerrors

      - alert: ConclaveErrors
        expr: >-
          sum by (cluster) (rate(conclave_requests_total{outcome="server_error"}[5m])) / sum by (cluster) (rate(conclave_requests_total[5m])) > 0.05
        for: 5m
        labels: {severity: critical}
        annotations: *errors_text

      # Invoke waits for a function, and ReceiveInvocations for work.
      - alert: ConclaveSlowRequests
        expr: >-
          histogram_quantile(0.99, sum by (cluster, le) (rate(conclave_request_duration_seconds_bucket{operation!~"Invoke|ReceiveInvocations"}[5m])))
          > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One request of a hundred takes longer than {{ $value | humanizeDuration }}.
          runbook: docs/troubleshooting.md#conclaveslowrequests

      - alert: ConclaveThrottling
        expr: sum by (cluster, instance) (rate(conclave_requests_total{outcome="throttled"}[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} turns away {{ $value | humanize }} requests a second."
          runbook: docs/troubleshooting.md#conclavethrottling

      - alert: ConclaveClockWrong
        expr: conclave_clock_wrong == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} takes no writes: its clock is more than five minutes from those of other nodes."
          runbook: docs/troubleshooting.md#conclaveclockwrong

      - alert: ConclaveCertificateExpires
        expr: conclave_certificate_expiry_seconds < 3 * 86400
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: The {{ $labels.certificate }} certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}.
          runbook: docs/troubleshooting.md#conclavecertificateexpires

      - alert: ConclaveAuthorityExpires
        expr: min by (cluster) (conclave_authority_expiry_seconds) < 365 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The certificate authority of {{ $labels.cluster }} ends in {{ $value | humanizeDuration }}.
          runbook: docs/troubleshooting.md#conclaveauthorityexpires

      # A node that has been away may not have heard of the last one yet.
      - alert: ConclaveSnapshotOld
        expr: min by (cluster) (conclave_snapshot_age_seconds) > max by (cluster) (conclave_snapshot_interval_seconds) + 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The newest scheduled snapshot is {{ $value | humanizeDuration }} old.
          runbook: docs/troubleshooting.md#conclavesnapshotold

      # Changes are shipped within ten seconds. Each node reports what it last heard from the leader.
      - alert: ConclaveBackupLagging
        expr: min by (cluster) (conclave_backup_lag_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The backup lacks the changes of the last {{ $value | humanizeDuration }}.
          runbook: docs/troubleshooting.md#conclavebackuplagging

      # One is restored each day.
      - alert: ConclaveSnapshotUnproved
        expr: min by (cluster) (conclave_snapshot_proof_age_seconds) > 36 * 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No scheduled snapshot could be restored for {{ $value | humanizeDuration }}.
          runbook: docs/troubleshooting.md#conclavesnapshotunproved

      - alert: ConclaveAuditFails
        expr: conclave_audit_failing == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write its audit trail."
          runbook: docs/troubleshooting.md#conclaveauditfails

      # More records wait than were written in 15 minutes, so the oldest has waited longer.
      - alert: ConclaveAuditNotForwarded
        expr: conclave_audit_unforwarded_records > ignoring (to) group_left conclave_audit_records_total - conclave_audit_records_total offset 15m
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} audit records of {{ $labels.instance }} wait to be forwarded ({{ $labels.to }})."
          runbook: docs/troubleshooting.md#conclaveauditnotforwarded

      - alert: ConclaveRotationFails
        expr: max by (cluster) (conclave_rotations_failing) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: The rotation of {{ $value }} secrets fails.
          runbook: docs/troubleshooting.md#conclaverotationfails

      - alert: ConclaveRotationOverdue
        expr: max by (cluster) (conclave_rotations_overdue) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The rotation of {{ $value }} secrets is overdue.
          runbook: docs/troubleshooting.md#conclaverotationoverdue

      - alert: ConclaveMixedVersions
        expr: count by (cluster) (group by (cluster, version) (conclave_build_info)) > 1
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: The nodes have run {{ $value }} releases side by side for a day.
          runbook: docs/troubleshooting.md#conclavemixedversions
