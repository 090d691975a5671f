# promtool test rules: when the alerts of docs/monitoring fire, and when they do not.
rule_files:
  - alerts.yaml
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: 'sluice_share_dead_letters_dropped_total{instance="a"}'
        values: "0x10 5x30"
    alert_rule_test:
      - eval_time: 5m
        alertname: SluiceDeadLettersDropped
      - eval_time: 14m
        alertname: SluiceDeadLettersDropped
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "a archives rejected records without their dead letters: `sluice doctor` names the setting"
  # Instance b has a few failures among many successes.
  - interval: 1m
    input_series:
      - series: 'sluice_tls_handshakes_total{instance="a",result="failed"}'
        values: "0x10 0+60x20"
      - series: 'sluice_tls_handshakes_total{instance="b",result="failed"}'
        values: "0+1x30"
      - series: 'sluice_tls_handshakes_total{instance="b",result="ok"}'
        values: "0+500x30"
      - series: 'sluice_logins_total{instance="a",result="failed"}'
        values: "0x10 0+60x20"
      - series: 'sluice_logins_total{instance="b",result="failed"}'
        values: "0+1x30"
    alert_rule_test:
      - eval_time: 14m
        alertname: SluiceHandshakesFailing
      - eval_time: 20m
        alertname: SluiceHandshakesFailing
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "TLS handshakes with a keep failing: `sluice doctor` names a client and the cause"
      - eval_time: 14m
        alertname: SluiceAuthenticationsFailing
      - eval_time: 20m
        alertname: SluiceAuthenticationsFailing
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "Authentications at a keep failing: search its log for `login failed`"
  - interval: 1m
    input_series:
      - series: 'sluice_scrub_overdue{instance="a"}'
        values: "0x10 1x80"
      - series: 'sluice_scrub_findings_total{instance="a",file="metadata"}'
        values: "0x10 1x80"
    alert_rule_test:
      - eval_time: 30m
        alertname: SluiceScrubOverdue
      - eval_time: 80m
        alertname: SluiceScrubOverdue
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "a has not checked all its data within sluice.scrub.interval.ms: its disk may be too busy"
      - eval_time: 5m
        alertname: SluiceScrubFoundDamage
      - eval_time: 14m
        alertname: SluiceScrubFoundDamage
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, file: metadata}
            exp_annotations:
              summary: "The scrubber of a found a damaged metadata file: its log names it. Check the drive"
  - interval: 1m
    input_series:
      - series: 'kafka_consumergroup_lag_seconds{consumergroup="slow",topic="orders",partition="0"}'
        values: "0+60x30"
      - series: 'kafka_consumergroup_lag_seconds{consumergroup="quick",topic="orders",partition="0"}'
        values: "1x30"
      - series: 'sluice_offline_log_dirs{instance="a"}'
        values: "0x10 1x20"
      - series: 'sluice_oldest_write_age_ms{instance="a"}'
        values: "2500x10 60000x20"
      - series: 'sluice_stuck{instance="a"}'
        values: "0x10 1x20"
      - series: 'sluice_clock_suspect{instance="a"}'
        values: "0x10 1x20"
      - series: 'sluice_full_log_dirs{instance="a"}'
        values: "0x10 1x20"
      - series: 'sluice_broker_suspended{instance="a"}'
        values: "0x10 1x20"
      - series: 'sluice_segments_damaged_total{instance="a"}'
        values: "0x10 1x20"
      - series: 'sluice_compaction_failed_partitions{instance="a"}'
        values: "0x10 1x20"
      - series: 'sluice_compaction_behind_partitions{instance="a"}'
        values: "0x10 1x20"
      - series: 'sluice_tombstones_held_partitions{instance="a"}'
        values: "0x10 1x20"
      - series: 'sluice_log_dir_volume_bytes{dir="/data"}'
        values: "1000x30"
      - series: 'sluice_log_dir_free_bytes{dir="/data"}'
        values: "100x10 30x20"
    alert_rule_test:
      - eval_time: 12m
        alertname: KafkaConsumerGroupBehind
      - eval_time: 20m
        alertname: KafkaConsumerGroupBehind
        exp_alerts:
          - exp_labels: {severity: warning, consumergroup: slow, topic: orders}
            exp_annotations:
              summary: "slow lags 20m 0s behind on orders"
      - eval_time: 5m
        alertname: SluiceSegmentDamaged
      - eval_time: 14m
        alertname: SluiceSegmentDamaged
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "a found a corrupt segment: its log names the file. Check the drive"
      - eval_time: 5m
        alertname: SluiceTombstonesHeld
      - eval_time: 14m
        alertname: SluiceTombstonesHeld
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "a keeps tombstones for a replica that is out of sync: start that broker, or reassign its replicas"
      - eval_time: 12m
        alertname: SluiceCompactionFailed
      - eval_time: 20m
        alertname: SluiceCompactionFailed
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "a cannot compact some partitions, which grow meanwhile: its log names them and the cause"
      - eval_time: 12m
        alertname: SluiceCompactionBehind
      - eval_time: 20m
        alertname: SluiceCompactionBehind
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "Compaction on a is over an hour behind: raise its throttle or its memory, or use a faster disk"
      - eval_time: 5m
        alertname: SluiceLogDirectoryOffline
      - eval_time: 12m
        alertname: SluiceLogDirectoryOffline
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "1 log directories of a are offline: their disk failed, or is not mounted"
      - eval_time: 5m
        alertname: SluiceDiskStalled
      - eval_time: 14m
        alertname: SluiceDiskStalled
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "Writes to a disk of a do not complete: /readyz names the directory"
      - eval_time: 5m
        alertname: SluiceRequestsStuck
      - eval_time: 14m
        alertname: SluiceRequestsStuck
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "Requests to a wait without any progress: /readyz names the resource"
      - eval_time: 5m
        alertname: SluiceClockSuspect
      - eval_time: 14m
        alertname: SluiceClockSuspect
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "The clock of a may be wrong: correct it before data expires by it"
      - eval_time: 5m
        alertname: SluiceLogDirectoryFull
      - eval_time: 14m
        alertname: SluiceLogDirectoryFull
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "a has run out of disk space, and has left the ISRs until some is freed"
      - eval_time: 5m
        alertname: SluiceBrokerSuspended
      - eval_time: 14m
        alertname: SluiceBrokerSuspended
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "a serves only reads of its sole replicas: it cannot reach the controller, or cannot apply metadata"
      - eval_time: 9m
        alertname: SluiceDiskFull
      - eval_time: 25m
        alertname: SluiceDiskFull
        exp_alerts:
          - exp_labels: {severity: critical, dir: /data}
            exp_annotations:
              summary: "/data has 30B left"
  - interval: 1m
    input_series:
      - series: 'up{instance="a",job="sluice"}'
        values: "1x5 0 1x5 0x10"
      - series: 'up{instance="b",job="other"}'
        values: "0x30"
    alert_rule_test:
      - eval_time: 6m
        alertname: SluiceDown
      - eval_time: 20m
        alertname: SluiceDown
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, job: sluice}
            exp_annotations:
              summary: "a is not responding"
  - interval: 1m
    input_series:
      - series: 'sluice_log_dir_volume_bytes{instance="a",dir="/data"}'
        values: "1000x120"
      - series: 'sluice_log_dir_free_bytes{instance="a",dir="/data"}'
        values: "450-1x120"
      - series: 'sluice_log_dir_volume_bytes{instance="a",dir="/steady"}'
        values: "1000x120"
      - series: 'sluice_log_dir_free_bytes{instance="a",dir="/steady"}'
        values: "100x120"
    alert_rule_test:
      - eval_time: 45m
        alertname: SluiceDiskFullSoon
      - eval_time: 90m
        alertname: SluiceDiskFullSoon
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, dir: /data}
            exp_annotations:
              summary: "/data will be full within a day: `sluice topic size` names the largest topics, retention.ms and retention.bytes bound them"
  # 2 % of a's writes take 120 ms, and 0.5 % of b's.
  - interval: 1m
    input_series:
      - series: 'sluice_commit_ns_bucket{instance="a",le="5242879"}'
        values: "0+980x30"
      - series: 'sluice_commit_ns_bucket{instance="a",le="117440511"}'
        values: "0+980x30"
      - series: 'sluice_commit_ns_bucket{instance="a",le="134217727"}'
        values: "0+1000x30"
      - series: 'sluice_commit_ns_bucket{instance="a",le="+Inf"}'
        values: "0+1000x30"
      - series: 'sluice_commit_ns_bucket{instance="b",le="5242879"}'
        values: "0+995x30"
      - series: 'sluice_commit_ns_bucket{instance="b",le="117440511"}'
        values: "0+995x30"
      - series: 'sluice_commit_ns_bucket{instance="b",le="134217727"}'
        values: "0+1000x30"
      - series: 'sluice_commit_ns_bucket{instance="b",le="+Inf"}'
        values: "0+1000x30"
    alert_rule_test:
      - eval_time: 8m
        alertname: SluiceSlowCommits
      - eval_time: 15m
        alertname: SluiceSlowCommits
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "The p99 of synced writes on a is above 100 ms: check its disk"
  - interval: 1m
    input_series:
      - series: 'sluice_reactor_stalls_busy_total{instance="a"}'
        values: "0+1x20 20+30x30"
    alert_rule_test:
      - eval_time: 20m
        alertname: SluiceStalls
      - eval_time: 45m
        alertname: SluiceStalls
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "a has event loop stalls; its log names the phase"
  - interval: 1m
    input_series:
      - series: 'sluice_cq_overflows_total{instance="a"}'
        values: "0x10 1x40"
    alert_rule_test:
      - eval_time: 5m
        alertname: SluiceCompletionsOverflow
      - eval_time: 14m
        alertname: SluiceCompletionsOverflow
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "The io_uring completion queue of a overflowed, which is a bug"
  # A limit of 0 is not in use.
  - interval: 1m
    input_series:
      - series: 'sluice_limit_used{instance="a",limit="connections"}'
        values: "70x15 90x20"
      - series: 'sluice_limit_max{instance="a",limit="connections"}'
        values: "100x35"
      - series: 'sluice_limit_used{instance="a",limit="fetch_sessions"}'
        values: "1x35"
      - series: 'sluice_limit_max{instance="a",limit="fetch_sessions"}'
        values: "0x35"
    alert_rule_test:
      - eval_time: 15m
        alertname: SluiceLimitNear
      - eval_time: 30m
        alertname: SluiceLimitNear
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, limit: connections}
            exp_annotations:
              summary: "a uses 90% of its limit connections: see Limits in SIZING.md"
  - interval: 1m
    input_series:
      - series: 'sluice_coordinator_refusals_total{instance="a",limit="groups_bytes"}'
        values: "3x10 5x20"
    alert_rule_test:
      - eval_time: 9m
        alertname: SluiceCoordinatorRefusing
      - eval_time: 14m
        alertname: SluiceCoordinatorRefusing
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, limit: groups_bytes}
            exp_annotations:
              summary: "a refuses groups or transactions at its limit groups_bytes: its log names the key to raise"
  - interval: 1m
    input_series:
      - series: 'sluice_disks_at_limit{instance="a",limit="iops"}'
        values: "1x10 0 1x30"
      - series: 'sluice_disks_at_limit{instance="a",limit="throughput"}'
        values: "0x40"
    alert_rule_test:
      - eval_time: 25m
        alertname: SluiceDiskAtLimit
      - eval_time: 30m
        alertname: SluiceDiskAtLimit
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, limit: iops}
            exp_annotations:
              summary: "A volume of a is at its iops limit, which holds producers back: provision more, or add disks or brokers"
  # b is some other program.
  - interval: 1m
    input_series:
      - series: 'process_open_fds{instance="a"}'
        values: "700x10 900x20"
      - series: 'process_max_fds{instance="a"}'
        values: "1000x30"
      - series: 'sluice_open_segments_max{instance="a"}'
        values: "500x30"
      - series: 'process_open_fds{instance="b"}'
        values: "999x30"
      - series: 'process_max_fds{instance="b"}'
        values: "1000x30"
    alert_rule_test:
      - eval_time: 10m
        alertname: SluiceFileDescriptorsLow
      - eval_time: 20m
        alertname: SluiceFileDescriptorsLow
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "a uses 90% of its file descriptors: raise ulimit -n (LimitNOFILE= in systemd)"
  - interval: 1m
    input_series:
      - series: 'sluice_file_shortages_total{instance="a"}'
        values: "0x10 1x40"
    alert_rule_test:
      - eval_time: 25m
        alertname: SluiceResourceShortage
      - eval_time: 13m
        alertname: SluiceResourceShortage
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "File operations of a wait for lack of descriptors, memory or threads: see its log"
  - interval: 1m
    input_series:
      - series: 'sluice_response_memory_bytes{instance="a"}'
        values: "70x10 90x20"
      - series: 'sluice_response_memory_limit_bytes{instance="a"}'
        values: "100x30"
    alert_rule_test:
      - eval_time: 10m
        alertname: SluiceResponseMemoryLow
      - eval_time: 20m
        alertname: SluiceResponseMemoryLow
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "a uses 90% of its memory for responses: look for clients that do not read"
  - interval: 1m
    input_series:
      - series: 'sluice_response_memory_closed_connections_total{instance="a"}'
        values: "0x10 1x40"
    alert_rule_test:
      - eval_time: 30m
        alertname: SluiceResponseMemoryExhausted
      - eval_time: 14m
        alertname: SluiceResponseMemoryExhausted
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "a closed connections for lack of response memory: fix the client that its log names, or add memory"
  - interval: 1m
    input_series:
      - series: 'sluice_tls_rejected_stores{instance="a"}'
        values: "0x10 1x40"
    alert_rule_test:
      - eval_time: 15m
        alertname: SluiceKeystoreRejected
      - eval_time: 25m
        alertname: SluiceKeystoreRejected
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "a rejected a renewed keystore or truststore: its log says why. Correct it before a restart"
  # The clock begins at 0. b has no TLS.
  - interval: 1m
    input_series:
      - series: 'sluice_tls_certificate_expiry_seconds{instance="a"}'
        values: "1210200x30"
      - series: 'sluice_tls_certificate_expiry_seconds{instance="b"}'
        values: "0x30"
    alert_rule_test:
      - eval_time: 5m
        alertname: SluiceCertificateExpiresSoon
      - eval_time: 15m
        alertname: SluiceCertificateExpiresSoon
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "A certificate of a expires within 14 days: see Rotating certificates in SECURITY.md"
  - interval: 1m
    input_series:
      - series: 'sluice_tls_certificate_expiry_seconds{instance="a"}'
        values: "173400x30"
      - series: 'sluice_tls_certificate_expiry_seconds{instance="b"}'
        values: "0x30"
    alert_rule_test:
      - eval_time: 5m
        alertname: SluiceCertificateExpires
      - eval_time: 15m
        alertname: SluiceCertificateExpires
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "A certificate of a expires within 2 days, or has expired: see Rotating certificates in SECURITY.md"
  - interval: 1m
    input_series:
      - series: 'sluice_oauth_listeners_without_keys{instance="a"}'
        values: "0x10 1x40"
    alert_rule_test:
      - eval_time: 12m
        alertname: SluiceOAuthKeysMissing
      - eval_time: 15m
        alertname: SluiceOAuthKeysMissing
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "a has no signing keys from its OAuth provider, and rejects every token"
  - interval: 1m
    input_series:
      - series: 'sluice_io_info{instance="a",name="threads"}'
        values: "1x30"
      - series: 'sluice_io_info{instance="b",name="threads"}'
        values: "0x30"
      - series: 'sluice_io_info{instance="b",name="io_uring"}'
        values: "1x30"
    alert_rule_test:
      - eval_time: 5m
        alertname: SluiceWithoutUring
      - eval_time: 15m
        alertname: SluiceWithoutUring
        exp_alerts:
          - exp_labels: {severity: info, instance: a, name: threads}
            exp_annotations:
              summary: "io_uring is blocked on a, so it uses more CPU"
  - interval: 1m
    input_series:
      - series: 'kafka_controller_kafkacontroller_offlinepartitionscount{instance="a"}'
        values: "0x10 1x40"
    alert_rule_test:
      - eval_time: 11m
        alertname: KafkaPartitionsOffline
      - eval_time: 14m
        alertname: KafkaPartitionsOffline
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "1 partitions have no leader"
  - interval: 1m
    input_series:
      - series: 'kafka_server_replicamanager_underreplicatedpartitions{instance="a"}'
        values: "0x10 1x40"
    alert_rule_test:
      - eval_time: 15m
        alertname: KafkaPartitionsUnderReplicated
      - eval_time: 25m
        alertname: KafkaPartitionsUnderReplicated
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "1 partitions are under-replicated"
  - interval: 1m
    input_series:
      - series: 'kafka_server_replicamanager_partitionswithlatetransactionscount{instance="a"}'
        values: "0x10 1x40"
    alert_rule_test:
      - eval_time: 15m
        alertname: KafkaTransactionHanging
      - eval_time: 25m
        alertname: KafkaTransactionHanging
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "1 partitions of a have a hanging transaction: run sluice transaction hanging"
  # Stuck, too slow, and busy but keeping up.
  - interval: 1m
    input_series:
      - series: 'sluice_tier_upload_lag_bytes{instance="a"}'
        values: "0x10 1000x60"
      - series: 'sluice_tier_uploaded_bytes_total{instance="a"}'
        values: "5x70"
      - series: 'sluice_tier_upload_lag_bytes{instance="b"}'
        values: "0x10 20000000000x60"
      - series: 'sluice_tier_uploaded_bytes_total{instance="b"}'
        values: "0+1000x70"
      - series: 'sluice_tier_upload_lag_bytes{instance="c"}'
        values: "2000000000x70"
      - series: 'sluice_tier_uploaded_bytes_total{instance="c"}'
        values: "0+1000x70"
    alert_rule_test:
      - eval_time: 30m
        alertname: SluiceTierUploadsBehind
      - eval_time: 60m
        alertname: SluiceTierUploadsBehind
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "Closed segments of a wait for upload, and cannot leave its disks: see Tiered storage in RUNBOOKS.md"
          - exp_labels: {severity: warning, instance: b}
            exp_annotations:
              summary: "Closed segments of b wait for upload, and cannot leave its disks: see Tiered storage in RUNBOOKS.md"
  - interval: 1m
    input_series:
      - series: 'sluice_tier_errors_total{instance="a",op="put"}'
        values: "0x10 0+50x30"
      - series: 'sluice_tier_requests_total{instance="a",op="put"}'
        values: "0+50x41"
      - series: 'sluice_tier_errors_total{instance="b",op="put"}'
        values: "0+1x41"
      - series: 'sluice_tier_requests_total{instance="b",op="put"}'
        values: "0+50x41"
    alert_rule_test:
      - eval_time: 15m
        alertname: SluiceTierStoreErrors
      - eval_time: 35m
        alertname: SluiceTierStoreErrors
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "Requests of a to the remote store fail: its log names the cause"
  - interval: 1m
    input_series:
      - series: 'sluice_tier_holes_total{instance="a"}'
        values: "0x10 1x30"
    alert_rule_test:
      - eval_time: 5m
        alertname: SluiceTierRecordsMissing
      - eval_time: 15m
        alertname: SluiceTierRecordsMissing
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "a found a remote object missing or damaged: run sluice tier check"
  - interval: 1m
    input_series:
      - series: 'sluice_tier_halted_partitions{instance="a"}'
        values: "0x10 2x30"
    alert_rule_test:
      - eval_time: 12m
        alertname: SluiceTierHalted
      - eval_time: 20m
        alertname: SluiceTierHalted
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "Tiering of 2 partitions of a has stopped: see Tiering has stopped in TIERED.md"
  - interval: 1m
    input_series:
      - series: 'sluice_tier_store_unusable{instance="a",reason="foreign"}'
        values: "0x10 1x30"
      - series: 'sluice_tier_store_unusable{instance="b",reason="failing"}'
        values: "1x40"
    alert_rule_test:
      - eval_time: 12m
        alertname: SluiceTierStoreRefused
      - eval_time: 20m
        alertname: SluiceTierStoreRefused
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, reason: foreign}
            exp_annotations:
              summary: "a refuses a foreign remote store: see Moving or sharing a store in TIERED.md"
  - interval: 1m
    input_series:
      - series: 'sluice_tier_pending_deletions{instance="a"}'
        values: "0x10 1x400"
    alert_rule_test:
      - eval_time: 2h
        alertname: SluiceTierDeletionsPending
      - eval_time: 6h30m
        alertname: SluiceTierDeletionsPending
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "Deleted topics remain in the remote store of a: its log names the cause"
  # One failover delays writes once.
  - interval: 1m
    input_series:
      - series: 'sluice_slow_follower_waits_total{instance="a"}'
        values: "0 40x10 41+1x20"
    alert_rule_test:
      - eval_time: 7m
        alertname: SluiceSlowFollower
      - eval_time: 20m
        alertname: SluiceSlowFollower
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "Writes with acks=all on a keep waiting for a follower: `sluice slow` names it"
  # Two leaders report broker 3, which falls ever further behind. Broker 2 is slow for a minute.
  - interval: 1m
    input_series:
      - series: 'sluice_slow_replica_seconds{instance="a",follower="3",cause="disk"}'
        values: "0+60x20 stale"
      - series: 'sluice_slow_replica_seconds{instance="b",follower="3",cause="disk"}'
        values: "_ 0+60x19 stale"
      - series: 'sluice_slow_replica_lag_records{instance="a",follower="3"}'
        values: "0+100000x20 stale"
      - series: 'sluice_slow_replica_lag_records{instance="b",follower="3"}'
        values: "_ 0+100000x19 stale"
      - series: 'sluice_slow_replica_seconds{instance="a",follower="2",cause="no_fetch"}'
        values: "_ _ 5 65 stale"
      - series: 'sluice_slow_replica_lag_records{instance="a",follower="2"}'
        values: "_ _ 2000000 2000000 stale"
    alert_rule_test:
      - eval_time: 2m
        alertname: SluiceSlowReplica
      - eval_time: 3m
        alertname: SluiceSlowReplica
        exp_alerts:
          - exp_labels: {severity: warning, follower: "3", cause: disk}
            exp_annotations:
              summary: "Broker 3 has been out of ISRs for 3m 0s because it is slow (cause: disk)"
              description: "It is 500k records behind. Stop no other broker."
      - eval_time: 22m
        alertname: SluiceSlowReplica
      - eval_time: 15m
        alertname: SluiceSlowReplicaFarBehind
      - eval_time: 20m
        alertname: SluiceSlowReplicaFarBehind
        exp_alerts:
          - exp_labels: {severity: critical, follower: "3"}
            exp_annotations:
              summary: "The slow broker 3 is 3.9M records behind: if another fails, writes may stop until it has caught up"
  # Above sluice.metrics.partitions.max there is no partition label.
  - interval: 1m
    input_series:
      - series: 'kafka_consumergroup_lag_seconds{consumergroup="slow",topic="orders"}'
        values: "0+60x30"
    alert_rule_test:
      - eval_time: 12m
        alertname: KafkaConsumerGroupBehind
      - eval_time: 20m
        alertname: KafkaConsumerGroupBehind
        exp_alerts:
          - exp_labels: {severity: warning, consumergroup: slow, topic: orders}
            exp_annotations:
              summary: "slow lags 20m 0s behind on orders"
