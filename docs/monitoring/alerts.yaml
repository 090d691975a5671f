# Alerts for Prometheus: a broker that cannot serve, or soon will not, and readers that fall behind.
groups:
  - name: sluice
    rules:
      - alert: SluiceDown
        expr: up{job="sluice"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
      - alert: SluiceLogDirectoryOffline
        expr: sluice_offline_log_dirs > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} log directories of {{ $labels.instance }} are offline: their disk failed, or is not mounted"
      - alert: SluiceDiskStalled
        expr: sluice_oldest_write_age_ms > 10000 or sluice_stalled_log_dirs > 0
        labels: {severity: critical}
        annotations:
          summary: "Writes to a disk of {{ $labels.instance }} do not complete: /readyz names the directory"
      - alert: SluiceRequestsStuck
        expr: sluice_stuck > 0
        labels: {severity: critical}
        annotations:
          summary: "Requests to {{ $labels.instance }} wait without any progress: /readyz names the resource"
      - alert: SluiceClockSuspect
        expr: sluice_clock_suspect > 0
        labels: {severity: critical}
        annotations:
          summary: "The clock of {{ $labels.instance }} may be wrong: correct it before data expires by it"
      - alert: SluiceLogDirectoryFull
        expr: sluice_full_log_dirs > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has run out of disk space, and has left the ISRs until some is freed"
      - alert: SluiceBrokerSuspended
        expr: sluice_broker_suspended > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} serves only reads of its sole replicas: it cannot reach the controller, or cannot apply metadata"
      - alert: SluiceSlowFollower
        expr: increase(sluice_slow_follower_waits_total[3m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Writes with acks=all on {{ $labels.instance }} keep waiting for a follower: `sluice slow` names it"
      - alert: SluiceSlowReplica
        expr: max by (follower, cause) (sluice_slow_replica_seconds) > 120
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.follower }} has been out of ISRs for {{ $value | humanizeDuration }} because it is slow (cause: {{ $labels.cause }})"
          description: '{{ with printf "sum(sluice_slow_replica_lag_records{follower=%q})" $labels.follower | query }}It is {{ . | first | value | humanize }} records behind. {{ end }}Stop no other broker.'
      - alert: SluiceSlowReplicaFarBehind
        expr: sum by (follower) (sluice_slow_replica_lag_records) > 1e6
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "The slow broker {{ $labels.follower }} is {{ $value | humanize }} records behind: if another fails, writes may stop until it has caught up"
      - alert: SluiceDiskFullSoon
        expr: sluice_log_dir_free_bytes < 0.4 * sluice_log_dir_volume_bytes and predict_linear(sluice_log_dir_free_bytes[6h], 24 * 3600) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.dir }} will be full within a day: `sluice topic size` names the largest topics, retention.ms and retention.bytes bound them"
      - alert: SluiceDiskFull
        expr: sluice_log_dir_free_bytes < 0.05 * sluice_log_dir_volume_bytes
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.dir }} has {{ $value | humanize1024 }}B left"
      - alert: SluiceSlowCommits
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(sluice_commit_ns_bucket[5m]))) > 1e8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 of synced writes on {{ $labels.instance }} is above 100 ms: check its disk"
      - alert: SluiceScrubOverdue
        expr: sluice_scrub_overdue > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not checked all its data within sluice.scrub.interval.ms: its disk may be too busy"
      - alert: SluiceScrubFoundDamage
        expr: increase(sluice_scrub_findings_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The scrubber of {{ $labels.instance }} found a damaged {{ $labels.file }} file: its log names it. Check the drive"
      - alert: SluiceSegmentDamaged
        expr: increase(sluice_segments_damaged_total[1h]) > 0 or sluice_segments_unrepaired > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} found a corrupt segment: its log names the file. Check the drive"
      - alert: SluiceTombstonesHeld
        expr: sluice_tombstones_held_partitions > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps tombstones for a replica that is out of sync: start that broker, or reassign its replicas"
      - alert: SluiceCompactionFailed
        expr: sluice_compaction_failed_partitions > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot compact some partitions, which grow meanwhile: its log names them and the cause"
      - alert: SluiceCompactionBehind
        expr: sluice_compaction_behind_partitions > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Compaction on {{ $labels.instance }} is over an hour behind: raise its throttle or its memory, or use a faster disk"
      - alert: SluiceStalls
        expr: rate(sluice_reactor_stalls_busy_total[10m]) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has event loop stalls; its log names the phase"
      - alert: SluiceCompletionsOverflow
        expr: increase(sluice_cq_overflows_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The io_uring completion queue of {{ $labels.instance }} overflowed, which is a bug"
      - alert: SluiceLimitNear
        expr: sluice_limit_used / (sluice_limit_max > 0) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its limit {{ $labels.limit }}: see Limits in SIZING.md"
      - alert: SluiceCoordinatorRefusing
        expr: increase(sluice_coordinator_refusals_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses groups or transactions at its limit {{ $labels.limit }}: its log names the key to raise"
      - alert: SluiceDiskAtLimit
        expr: sluice_disks_at_limit > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A volume of {{ $labels.instance }} is at its {{ $labels.limit }} limit, which holds producers back: provision more, or add disks or brokers"
      - alert: SluiceFileDescriptorsLow
        expr: process_open_fds / process_max_fds > 0.8 and on (job, instance) sluice_open_segments_max
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors: raise ulimit -n (LimitNOFILE= in systemd)"
      - alert: SluiceResourceShortage
        expr: increase(sluice_file_shortages_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "File operations of {{ $labels.instance }} wait for lack of descriptors, memory or threads: see its log"
      - alert: SluiceResponseMemoryLow
        expr: sluice_response_memory_bytes / (sluice_response_memory_limit_bytes > 0) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory for responses: look for clients that do not read"
      - alert: SluiceResponseMemoryExhausted
        expr: increase(sluice_response_memory_closed_connections_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} closed connections for lack of response memory: fix the client that its log names, or add memory"
      - alert: SluiceDeadLettersDropped
        expr: increase(sluice_share_dead_letters_dropped_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} archives rejected records without their dead letters: `sluice doctor` names the setting"
      - alert: SluiceHandshakesFailing
        expr: sum without (result) (increase(sluice_tls_handshakes_total{result="failed"}[5m])) >= 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "TLS handshakes with {{ $labels.instance }} keep failing: `sluice doctor` names a client and the cause"
      - alert: SluiceAuthenticationsFailing
        expr: sum without (result) (increase(sluice_logins_total{result="failed"}[5m])) >= 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Authentications at {{ $labels.instance }} keep failing: search its log for `login failed`"
      - alert: SluiceKeystoreRejected
        expr: sluice_tls_rejected_stores > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejected a renewed keystore or truststore: its log says why. Correct it before a restart"
      - alert: SluiceCertificateExpiresSoon
        expr: (sluice_tls_certificate_expiry_seconds > 0) - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires within 14 days: see Rotating certificates in SECURITY.md"
      - alert: SluiceCertificateExpires
        expr: (sluice_tls_certificate_expiry_seconds > 0) - time() < 2 * 86400
        labels: {severity: critical}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires within 2 days, or has expired: see Rotating certificates in SECURITY.md"
      - alert: SluiceOAuthKeysMissing
        expr: sluice_oauth_listeners_without_keys > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no signing keys from its OAuth provider, and rejects every token"
      - alert: SluiceWithoutUring
        expr: sluice_io_info{name="threads"} == 1
        for: 10m
        labels: {severity: info}
        annotations:
          summary: "io_uring is blocked on {{ $labels.instance }}, so it uses more CPU"
      - alert: SluiceTierUploadsBehind
        expr: >-
          min_over_time(sluice_tier_upload_lag_bytes[5m]) > 16 * 2^30
          or sluice_tier_upload_lag_bytes > 0 and increase(sluice_tier_uploaded_bytes_total[10m]) == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Closed segments of {{ $labels.instance }} wait for upload, and cannot leave its disks: see Tiered storage in RUNBOOKS.md"
      - alert: SluiceTierStoreErrors
        expr: sum without (op) (rate(sluice_tier_errors_total[5m])) > 0.1 * sum without (op) (rate(sluice_tier_requests_total[5m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Requests of {{ $labels.instance }} to the remote store fail: its log names the cause"
      - alert: SluiceTierRecordsMissing
        expr: increase(sluice_tier_holes_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} found a remote object missing or damaged: run sluice tier check"
      - alert: SluiceTierHalted
        expr: sluice_tier_halted_partitions > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Tiering of {{ $value }} partitions of {{ $labels.instance }} has stopped: see Tiering has stopped in TIERED.md"
      - alert: SluiceTierStoreRefused
        expr: sluice_tier_store_unusable{reason!="failing"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses a {{ $labels.reason }} remote store: see Moving or sharing a store in TIERED.md"
      - alert: SluiceTierDeletionsPending
        expr: sluice_tier_pending_deletions > 0
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "Deleted topics remain in the remote store of {{ $labels.instance }}: its log names the cause"
  - name: registry
    rules:
      - alert: SluiceRegistryTopicLost
        expr: sluice_registry_topic_lost == 1
        labels: {severity: critical}
        annotations:
          summary: "The topic of the schema registry {{ $labels.instance }} was deleted or truncated: export its schemas before it restarts"
      - alert: SluiceRegistryCannotRead
        expr: sluice_registry_topic_readable == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The schema registry {{ $labels.instance }} cannot read its topic: its log names the cause"
      - alert: SluiceRegistrySuspectRecords
        expr: sum by (instance) (sluice_registry_suspect_records) > 0
        labels: {severity: warning}
        annotations:
          summary: "The topic of the schema registry {{ $labels.instance }} has unreadable or contradictory records: see sluice registry status"
      - alert: SluiceRegistryNearlyFull
        expr: sluice_registry_memory_bytes > 0.9 * sluice_registry_memory_limit_bytes
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The schema registry {{ $labels.instance }} will soon refuse new schemas: raise sluice.registry.memory.bytes"
  - name: mirror
    rules:
      - alert: SluiceMirrorDown
        expr: up{job="sluice-mirror"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The copier {{ $labels.instance }} is not responding"
      - alert: SluiceMirrorUnreachable
        expr: sluice_mirror_source_up == 0 or sluice_mirror_target_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Mirror {{ $labels.mirror }} cannot reach its source or its target: the copier's log says which"
      - alert: SluiceMirrorBehind
        expr: min by (mirror, topic) (sluice_mirror_lag_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} lags {{ $value | humanizeDuration }} behind on {{ $labels.topic }}"
      - alert: SluiceMirrorStopped
        expr: sluice_mirror_problem{problem=~"stale|damaged|diverged|recreated|source_gone|name_taken"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Mirror {{ $labels.mirror }} does not copy {{ $labels.topic }} ({{ $labels.problem }}): see Monitoring in MIRROR.md"
      - alert: SluiceMirrorFailing
        expr: sluice_mirror_problem{problem=~"failing|settings"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Requests of mirror {{ $labels.mirror }} for {{ $labels.topic }} fail: run sluice mirror status"
      - alert: SluiceMirrorRetentionShortened
        expr: sluice_mirror_problem{problem="retention"}
        labels: {severity: warning}
        annotations:
          summary: "The copy of {{ $labels.topic }} will follow a shorter retention at the source: run sluice mirror status"
      # Not increase(): records are usually missed while the copier is down, and its first sample may already count them.
      - alert: SluiceMirrorMissedRecords
        expr: >-
          max by (mirror, topic) (sluice_mirror_missed_offsets_total) > 0
          unless max by (mirror, topic) (sluice_mirror_missed_offsets_total)
          == max by (mirror, topic) (max_over_time(sluice_mirror_missed_offsets_total[1d] offset 1h))
        labels: {severity: critical}
        annotations:
          summary: "The source of mirror {{ $labels.mirror }} deleted records of {{ $labels.topic }} before they were copied"
      - alert: SluiceMirrorLateWrites
        expr: sluice_mirror_late_offsets > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.topic }} is promoted, but was written to at the source of mirror {{ $labels.mirror }}: move that producer"
      - alert: SluiceMirrorGroupsBehind
        expr: time() - sluice_mirror_groups_saved_timestamp_seconds > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} does not save group offsets, so a failover would repeat records: run sluice mirror status"
  - name: kafka
    rules:
      # The second line is for an active controller that is not scraped here, such as Apache Kafka's during a migration.
      - alert: KafkaNoActiveController
        expr: >-
          sum by (job, namespace, service, cluster) (kafka_controller_kafkacontroller_activecontrollercount) == 0
          unless max by (job, namespace, service, cluster) (kafka_server_raftmetrics_current_leader) >= 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The cluster has no active controller, so no leader can fail over: start a majority of the voters"
      - alert: KafkaVoterBehind
        expr: sluice_quorum_voter_lag_seconds > 30
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Voter {{ $labels.voter }} does not keep up with the metadata log, so the quorum survives one failure fewer"
      - alert: KafkaPartitionsUnderMinIsr
        expr: kafka_server_replicamanager_underminisrpartitioncount > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions are below min.insync.replicas, and reject writes with acks=all"
      - alert: KafkaUncleanLeaderElection
        expr: increase(kafka_controller_controllerstats_uncleanleaderelections_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "An unclean leader election may have lost records: the log of {{ $labels.instance }} names the partitions"
      - alert: KafkaPartitionsOffline
        expr: kafka_controller_kafkacontroller_offlinepartitionscount > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no leader"
      - alert: KafkaPartitionsUnderReplicated
        expr: kafka_server_replicamanager_underreplicatedpartitions > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions are under-replicated"
      - alert: KafkaTransactionHanging
        expr: kafka_server_replicamanager_partitionswithlatetransactionscount > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.instance }} have a hanging transaction: run sluice transaction hanging"
      - alert: KafkaConsumerGroupBehind
        expr: max by (consumergroup, topic) (kafka_consumergroup_lag_seconds) > 600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.consumergroup }} lags {{ $value | humanizeDuration }} behind on {{ $labels.topic }}"
