/* The one table of metrics. A row is X(ID, "name", "labels", KIND, "unit", "prose"): ID becomes METRIC_ID;
 * KIND is COUNTER, GAUGE, PEAK, OPTIONAL or HISTOGRAM; labels is "" or label="value" pairs, and rows that differ only in
 * labels stand together. Rooms add rows here; docs/METRICS.md is printed from it. Names follow Prometheus:
 * counters end in _total, and a unit is part of the name. */
#ifndef SLUICE_BASE_METRICS_TABLE_H
#define SLUICE_BASE_METRICS_TABLE_H

/* clang-format off */
#define METRICS_TABLE(X) \
    X(COMMIT_GROUPS, "sluice_commit_groups_total", "", COUNTER, "groups", \
      "Group commits completed, each one synced write to the journal") \
    X(COMMIT_GROUP_BYTES, "sluice_commit_group_bytes", "", HISTOGRAM, "bytes", \
      "Size of a commit group's journal write") \
    X(COMMIT_GROUP_ENTRIES, "sluice_commit_group_entries", "", HISTOGRAM, "entries", \
      "Journal entries in one commit group, most of them a record batch each") \
    X(COMMIT_NS, "sluice_commit_ns", "", HISTOGRAM, "ns", \
      "Latency of a commit group's synced write, the equivalent of fsync time") \
    X(JOURNAL_BYTES, "sluice_journal_bytes_total", "", COUNTER, "bytes", \
      "Bytes written to the journal, padding included") \
    X(JOURNAL_INLINE_BYTES, "sluice_journal_inline_bytes_total", "", COUNTER, "bytes", \
      "Batch bytes written inline to the journal") \
    X(JOURNAL_DIRECT_BYTES, "sluice_journal_direct_bytes_total", "", COUNTER, "bytes", \
      "Batch bytes written to segments only, with an entry in the journal that refers to them") \
    X(DISK_BYTES_COMMIT, "sluice_disk_bytes_total", "class=\"commit\"", COUNTER, "bytes", \
      "Bytes that the I/O scheduler passed to the disks, by class") \
    X(DISK_BYTES_WRITEBACK, "sluice_disk_bytes_total", "class=\"writeback\"", COUNTER, "bytes", \
      "Bytes that the I/O scheduler passed to the disks, by class") \
    X(DISK_BYTES_READ, "sluice_disk_bytes_total", "class=\"read\"", COUNTER, "bytes", \
      "Bytes that the I/O scheduler passed to the disks, by class") \
    X(DISK_BYTES_CATCH_UP, "sluice_disk_bytes_total", "class=\"catch_up\"", COUNTER, "bytes", \
      "Bytes that the I/O scheduler passed to the disks, by class") \
    X(DISK_BYTES_COMPACTION, "sluice_disk_bytes_total", "class=\"compaction\"", COUNTER, "bytes", \
      "Bytes that the I/O scheduler passed to the disks, by class") \
    X(DISK_BYTES_DELETION, "sluice_disk_bytes_total", "class=\"deletion\"", COUNTER, "bytes", \
      "Bytes that the I/O scheduler passed to the disks, by class") \
    X(DISK_BYTES_PREPARATION, "sluice_disk_bytes_total", "class=\"preparation\"", COUNTER, "bytes", \
      "Bytes that the I/O scheduler passed to the disks, by class") \
    X(DISK_BYTES_UPLOAD, "sluice_disk_bytes_total", "class=\"upload\"", COUNTER, "bytes", \
      "Bytes that the I/O scheduler passed to the disks, by class") \
    X(DISK_BYTES_MOVE, "sluice_disk_bytes_total", "class=\"move\"", COUNTER, "bytes", \
      "Bytes that the I/O scheduler passed to the disks, by class") \
    X(DISK_BYTES_SCRUB, "sluice_disk_bytes_total", "class=\"scrub\"", COUNTER, "bytes", \
      "Bytes that the I/O scheduler passed to the disks, by class") \
    X(DISK_REQUESTS_COMMIT, "sluice_disk_requests_total", "class=\"commit\"", COUNTER, "requests", \
      "Requests that the I/O scheduler passed to the disks, by class; 256 KiB count as one") \
    X(DISK_REQUESTS_WRITEBACK, "sluice_disk_requests_total", "class=\"writeback\"", COUNTER, "requests", \
      "Requests that the I/O scheduler passed to the disks, by class; 256 KiB count as one") \
    X(DISK_REQUESTS_READ, "sluice_disk_requests_total", "class=\"read\"", COUNTER, "requests", \
      "Requests that the I/O scheduler passed to the disks, by class; 256 KiB count as one") \
    X(DISK_REQUESTS_CATCH_UP, "sluice_disk_requests_total", "class=\"catch_up\"", COUNTER, "requests", \
      "Requests that the I/O scheduler passed to the disks, by class; 256 KiB count as one") \
    X(DISK_REQUESTS_COMPACTION, "sluice_disk_requests_total", "class=\"compaction\"", COUNTER, "requests", \
      "Requests that the I/O scheduler passed to the disks, by class; 256 KiB count as one") \
    X(DISK_REQUESTS_DELETION, "sluice_disk_requests_total", "class=\"deletion\"", COUNTER, "requests", \
      "Requests that the I/O scheduler passed to the disks, by class; 256 KiB count as one") \
    X(DISK_REQUESTS_PREPARATION, "sluice_disk_requests_total", "class=\"preparation\"", COUNTER, "requests", \
      "Requests that the I/O scheduler passed to the disks, by class; 256 KiB count as one") \
    X(DISK_REQUESTS_UPLOAD, "sluice_disk_requests_total", "class=\"upload\"", COUNTER, "requests", \
      "Requests that the I/O scheduler passed to the disks, by class; 256 KiB count as one") \
    X(DISK_REQUESTS_MOVE, "sluice_disk_requests_total", "class=\"move\"", COUNTER, "requests", \
      "Requests that the I/O scheduler passed to the disks, by class; 256 KiB count as one") \
    X(DISK_REQUESTS_SCRUB, "sluice_disk_requests_total", "class=\"scrub\"", COUNTER, "requests", \
      "Requests that the I/O scheduler passed to the disks, by class; 256 KiB count as one") \
    X(DISK_AT_BYTES, "sluice_disks_at_limit", "limit=\"throughput\"", GAUGE, "disks", \
      "Disks that were at a limit for most of the last second") \
    X(DISK_AT_REQUESTS, "sluice_disks_at_limit", "limit=\"iops\"", GAUGE, "disks", \
      "Disks that were at a limit for most of the last second") \
    X(DISK_LIMIT_BYTES, "sluice_disk_limit_bytes_per_second", "", GAUGE, "bytes/s", \
      "Stated or measured throughput limit, summed over the disks that have one; absent if none has") \
    X(DISK_LIMIT_REQUESTS, "sluice_disk_limit_requests_per_second", "", GAUGE, "requests/s", \
      "Stated or measured IOPS limit, summed over the disks that have one; absent if none has") \
    X(DISK_DEPTH, "sluice_disk_background_depth_bytes", "", GAUGE, "bytes", \
      "Background I/O that may be in flight beside commits, summed over the disks") \
    X(DISK_ROUND_TRIP, "sluice_disk_round_trip_microseconds", "", GAUGE, "microseconds", \
      "Usual time of a small commit, summed over the disks") \
    X(DISK_OVERLAP, "sluice_disk_commit_overlap", "", GAUGE, "commits", \
      "Commits of one journal that may be in flight, summed over the disks") \
    X(DISK_DIRECT, "sluice_disks_writing_direct", "", GAUGE, "disks", \
      "Disks whose latest records went straight to their segments, to be written only once") \
    X(DISK_USED_BYTES, "sluice_disk_limit_used_percent", "limit=\"throughput\"", OPTIONAL, "percent", \
      "The busiest disk's share of its stated or measured limit in the last few seconds; absent while no disk has that limit") \
    X(DISK_USED_REQUESTS, "sluice_disk_limit_used_percent", "limit=\"iops\"", OPTIONAL, "percent", \
      "The busiest disk's share of its stated or measured limit in the last few seconds; absent while no disk has that limit") \
    X(DIRTY_BYTES, "sluice_dirty_bytes", "", GAUGE, "bytes", \
      "Appended bytes that are not yet written to their segments") \
    X(DEFERRED_BYTES, "sluice_deferred_bytes", "", GAUGE, "bytes", \
      "Bytes of topics with `write.caching` that wait in memory for their flush; their write has not begun") \
    X(CACHE_RING_BYTES, "sluice_cache_ring_bytes", "", GAUGE, "bytes", \
      "Size of the cache rings, which keep records of topics with `write.caching` in the page cache until they are durable") \
    X(CACHE_RING_USED_BYTES, "sluice_cache_ring_used_bytes", "", GAUGE, "bytes", \
      "Part of the cache rings that is in use") \
    X(CACHE_RING_WRITES, "sluice_cache_ring_writes_total", "", COUNTER, "writes", \
      "Writes to a cache ring") \
    X(CACHE_RING_WAITS, "sluice_cache_ring_waits_total", "", COUNTER, "appends", \
      "Times that an append waited for room in a cache ring") \
    X(CACHE_RING_BYPASSED, "sluice_cache_ring_bypassed_total", "", COUNTER, "batches", \
      "Batches of topics with `write.caching` that were synced because no cache ring could take them") \
    X(SEGMENT_WAITS, "sluice_segment_waits_total", "", COUNTER, "appends", \
      "Times that an append waited for a new segment, for space in the active one, or for memory") \
    X(JOURNAL_FILE_BYTES, "sluice_journal_file_bytes", "", GAUGE, "bytes", \
      "Disk space of the journal files") \
    X(JOURNAL_WAITS, "sluice_journal_waits_total", "", COUNTER, "appends", \
      "Times that an append waited for room in the journal") \
    X(APPENDS_SLOWED, "sluice_appends_slowed_total", "", COUNTER, "appends", \
      "Times that an append waited for write-back, or for the flush of deferred records, to catch up") \
    X(CHECKPOINTS, "sluice_checkpoints_total", "", COUNTER, "checkpoints", \
      "Checkpoints finished") \
    X(CHECKPOINT_NS, "sluice_checkpoint_ns", "", HISTOGRAM, "ns", \
      "Time that a checkpoint took") \
    X(REPLICATION_IN_BYTES, "sluice_replication_in_bytes_total", "", COUNTER, "bytes", \
      "Batch bytes that this broker appended as a follower") \
    X(REPLICATION_OUT_BYTES, "sluice_replication_out_bytes_total", "", COUNTER, "bytes", \
      "Batch bytes sent to followers") \
    X(REPLICA_FETCHES, "sluice_replica_fetches_total", "", COUNTER, "requests", \
      "Replica fetch requests that this broker sent to leaders") \
    X(LOG_CUTS, "sluice_log_cuts_total", "", COUNTER, "cuts", \
      "Logs that were truncated, partly or fully, to match their leaders") \
    X(ISR_SHRINKS, "sluice_isr_shrinks_total", "", COUNTER, "replicas", \
      "Replicas removed from the ISR of partitions that this broker leads") \
    X(ISR_EXPANDS, "sluice_isr_expands_total", "", COUNTER, "replicas", \
      "Replicas added to the ISR of partitions that this broker leads") \
    X(SLOW_FOLLOWER_WAITS, "sluice_slow_follower_waits_total", "", COUNTER, "batches", \
      "Batches that waited 500 ms or longer for a follower, after this leader had stored them") \
    X(SLOW_REMOVALS, "sluice_slow_replica_removals_total", "", COUNTER, "replicas", \
      "Replicas that this leader removed from the ISR because they were far slower than the others") \
    X(SLOW_HAND_OVERS, "sluice_slow_leader_handovers_total", "", COUNTER, "partitions", \
      "Leaderships that this broker handed over because its disk was far slower than its followers'") \
    X(SLOW_CONTROLLER_HAND_OVERS, "sluice_slow_controller_handovers_total", "", COUNTER, "times", \
      "Times that this controller resigned because its metadata disk was far slower than the other voters'") \
    X(SILENT_FENCINGS, "sluice_broker_unreachable_fencings_total", "", COUNTER, "brokers", \
      "Brokers that this controller fenced before their session ended, because their listeners refused connections") \
    X(ISR_REFUSED, "sluice_isr_refused_total", "", COUNTER, "proposals", \
      "ISR changes (AlterPartition) that the controller rejected") \
    X(UNCLEAN_ELECTIONS, "sluice_unclean_elections_total", "", COUNTER, "partitions", \
      "Unclean leader elections that this node made as the active controller; records may have been lost") \
    X(RESIGNATIONS, "sluice_isr_resignations_total", "", COUNTER, "replicas", \
      "Times that this broker left an ISR at its own request, handing over the leadership if it had that") \
    X(SUSPENDED, "sluice_broker_suspended", "", GAUGE, "brokers", \
      "1 while this broker is fenced or isolated, with stale metadata. It serves only reads of its sole replicas") \
    X(SEGMENTS_ROLLED, "sluice_segments_rolled_total", "", COUNTER, "segments", \
      "Segment rolls") \
    X(SEGMENTS_AHEAD, "sluice_segments_ahead_total", "", COUNTER, "segments", \
      "Segment rolls that used a preallocated file, so that no append waited") \
    X(SEGMENTS_REUSED, "sluice_segments_reused_total", "", COUNTER, "segments", \
      "Segment rolls that reused the file of a deleted segment; divide by sluice_segments_rolled_total for their share") \
    X(SEGMENTS_REMOVED, "sluice_segments_removed_total", "", COUNTER, "segments", \
      "Segments that retention or DeleteRecords removed") \
    X(INDEX_CACHE_BYTES, "sluice_index_cache_bytes", "", GAUGE, "bytes", \
      "Memory that holds entries of offset and time indexes") \
    X(INDEX_READ_BYTES, "sluice_index_read_bytes_total", "", COUNTER, "bytes", \
      "Bytes read from the files of offset and time indexes") \
    X(INDEX_EVICTED_BYTES, "sluice_index_cache_evicted_bytes_total", "", COUNTER, "bytes", \
      "Bytes evicted from the index cache") \
    X(COMPACTION_MAP_BYTES, "sluice_compaction_map_bytes", "", GAUGE, "bytes", \
      "The part of log.cleaner.dedupe.buffer.size that compaction passes hold") \
    X(COMPACTIONS_WAITING, "sluice_compactions_waiting", "", GAUGE, "passes", \
      "Log compaction passes that wait for their part of log.cleaner.dedupe.buffer.size") \
    X(COMPACTIONS, "sluice_compactions_total", "", COUNTER, "passes", \
      "Log compaction passes that completed") \
    X(COMPACTION_DUE_BYTES, "sluice_compaction_due_bytes", "", GAUGE, "bytes", \
      "Uncompacted bytes of the partitions that are due for compaction") \
    X(COMPACTION_BEHIND, "sluice_compaction_behind_partitions", "", GAUGE, "partitions", \
      "Partitions that have been due for compaction for an hour, and still wait or have doubled their uncompacted bytes") \
    X(COMPACTION_FAILED, "sluice_compaction_failed_partitions", "", GAUGE, "partitions", \
      "Partitions that compaction has given up, or whose last pass ended with an error") \
    X(TOMBSTONES_HELD, "sluice_tombstones_held_partitions", "", GAUGE, "partitions", \
      "Compacted partitions that keep tombstones past delete.retention.ms, because a replica has been out of sync for longer") \
    X(LOGS_INCOMPLETE, "sluice_logs_incomplete", "", GAUGE, "logs", \
      "Logs in which the last startup found records missing") \
    X(SEGMENTS_DAMAGED, "sluice_segments_damaged_total", "", COUNTER, "segments", \
      "Segments in which a corrupt batch was found while the broker ran") \
    X(SEGMENTS_REPAIRED, "sluice_segments_repaired_total", "", COUNTER, "segments", \
      "Corrupt segments that were repaired") \
    X(SEGMENTS_UNREPAIRED, "sluice_segments_unrepaired", "", GAUGE, "segments", \
      "Corrupt segments that are not repaired yet") \
    X(SEGMENT_READ_ERRORS, "sluice_segment_read_errors_total", "", COUNTER, "reads", \
      "Reads of segments that failed, or found the file too short or missing") \
    X(INDEXES_REBUILT, "sluice_indexes_rebuilt_total", "", COUNTER, "indexes", \
      "Offset, time and transaction indexes that turned out to be wrong, and were rebuilt from the batches") \
    X(SCRUB_PASSES, "sluice_scrub_passes_total", "", COUNTER, "passes", \
      "Completed passes of the scrubber; each shard of each log directory makes its own") \
    X(SCRUB_PASS_BYTES, "sluice_scrub_pass_bytes", "", GAUGE, "bytes", \
      "Size of the scrubber's current or last pass; the small files of a segment count as 64 KiB") \
    X(SCRUB_REMAINING, "sluice_scrub_remaining_bytes", "", GAUGE, "bytes", \
      "The part of sluice_scrub_pass_bytes that is still to be checked") \
    X(SCRUB_AGE, "sluice_scrub_age_seconds", "", PEAK, "seconds", \
      "Time since the scrubber's last complete pass began, or its first pass if none is complete") \
    X(SCRUB_OVERDUE, "sluice_scrub_overdue", "", PEAK, "boolean", \
      "1 while some local data has not been checked within sluice.scrub.interval.ms") \
    X(SCRUB_FOUND_SEGMENT, "sluice_scrub_findings_total", "file=\"segment\"", COUNTER, "files", \
      "Corrupt files that the scrubber found: segments, auxiliary files such as indexes, and files of the metadata log") \
    X(SCRUB_FOUND_AUXILIARY, "sluice_scrub_findings_total", "file=\"auxiliary\"", COUNTER, "files", \
      "Corrupt files that the scrubber found: segments, auxiliary files such as indexes, and files of the metadata log") \
    X(SCRUB_FOUND_METADATA, "sluice_scrub_findings_total", "file=\"metadata\"", COUNTER, "files", \
      "Corrupt files that the scrubber found: segments, auxiliary files such as indexes, and files of the metadata log") \
    X(FSYNCS, "sluice_fsyncs_total", "", COUNTER, "calls", \
      "fsync and fdatasync calls") \
    X(DSYNC_WRITES, "sluice_dsync_writes_total", "", COUNTER, "writes", \
      "Synced writes: the data is durable when the write completes") \
    X(LINKED_SYNCS, "sluice_linked_syncs_total", "", COUNTER, "writes", \
      "Synced writes made as a write plus fdatasync, because other programs' I/O delayed O_DSYNC writes") \
    X(IO_URING, "sluice_io_info", "name=\"io_uring\"", GAUGE, "flag", \
      "1 if the broker does its I/O through io_uring") \
    X(IO_THREADS, "sluice_io_info", "name=\"threads\"", GAUGE, "flag", \
      "1 if the broker uses epoll and threads instead of io_uring") \
    X(RING_OPERATIONS, "sluice_ring_operations_total", "", COUNTER, "operations", \
      "I/O operations submitted to the kernel") \
    X(RING_ENTERS, "sluice_ring_enters_total", "", COUNTER, "calls", \
      "System calls that submitted I/O operations or waited for them") \
    X(RING_COMPLETIONS, "sluice_ring_completions_total", "", COUNTER, "completions", \
      "I/O completions received from the kernel") \
    X(PRODUCE_REQUESTS, "sluice_produce_requests_total", "", COUNTER, "requests", \
      "Produce requests handled") \
    X(PREVALIDATED_USED, "sluice_prevalidated_batches_total", "result=\"used\"", COUNTER, "batches", \
      "Batches that a network thread validated: the shard used the result") \
    X(PREVALIDATED_RECOMPRESSED, "sluice_prevalidated_batches_total", "result=\"recompressed\"", COUNTER, "batches", \
      "Batches that a network thread validated: the shard used the result, and a copy in the topic's compression.type") \
    X(PREVALIDATED_REPEATED, "sluice_prevalidated_batches_total", "result=\"repeated\"", COUNTER, "batches", \
      "Batches that a network thread validated: the shard validated again, since the topic's configuration had changed") \
    X(FETCH_REQUESTS, "sluice_fetch_requests_total", "", COUNTER, "requests", \
      "Fetch requests handled") \
    X(FETCH_NETWORK_VISITS, "sluice_fetch_partition_visits_total", "thread=\"network\"", COUNTER, "partitions", \
      "Partitions that fetches looked at: to make a response") \
    X(FETCH_STORAGE_VISITS, "sluice_fetch_partition_visits_total", "thread=\"storage\"", COUNTER, "partitions", \
      "Partitions that fetches looked at: to find records") \
    X(FETCHES_COALESCED, "sluice_fetches_coalesced_total", "", COUNTER, "responses", \
      "Fetches that were delayed after a small response, to save CPU (sluice.coalesce.us)") \
    X(APPEND_BATCHES, "sluice_append_batches_total", "", COUNTER, "batches", \
      "Record batches appended to logs") \
    X(APPEND_RECORDS, "sluice_append_records_total", "", COUNTER, "records", \
      "Records appended to logs") \
    X(APPEND_EXPIRED, "sluice_append_expired_records_total", "", COUNTER, "records", \
      "Records that were older than their topic's retention.ms when they were appended") \
    X(APPEND_BYTES, "sluice_append_bytes_total", "", COUNTER, "bytes", \
      "Bytes of record batches appended to logs") \
    X(FETCH_BYTES, "sluice_fetch_bytes_total", "", COUNTER, "bytes", \
      "Bytes of record batches sent to consumers") \
    X(LOGINS, "sluice_logins_total", "result=\"ok\"", COUNTER, "logins", \
      "SASL authentications, including re-authentications, by result") \
    X(LOGINS_FAILED, "sluice_logins_total", "result=\"failed\"", COUNTER, "logins", \
      "SASL authentications, including re-authentications, by result") \
    X(OAUTH_WITHOUT_KEYS, "sluice_oauth_listeners_without_keys", "", GAUGE, "listeners", \
      "Listeners that have no signing key from their OAuth provider, and so reject every token") \
    X(OAUTH_REFRESH_FAILURES, "sluice_oauth_key_refresh_failures_total", "", COUNTER, "requests", \
      "Failed attempts to fetch an OAuth provider's signing keys") \
    X(SESSIONS_EXPIRED, "sluice_sessions_expired_total", "", COUNTER, "connections", \
      "Connections closed because their SASL session or token expired") \
    X(NET_BYTES_IN, "sluice_net_received_bytes_total", "", COUNTER, "bytes", \
      "Bytes received from clients") \
    X(NET_BYTES_OUT, "sluice_net_sent_bytes_total", "", COUNTER, "bytes", \
      "Bytes sent to clients") \
    X(OFFLINE_DIRS, "sluice_offline_log_dirs", "", GAUGE, "directories", \
      "Log directories that could not be opened, or failed since") \
    X(UNSYNCED_DIRS, "sluice_log_dirs_without_sync", "", GAUGE, "directories", \
      "Log directories whose file system or drive was found at startup to ignore syncs") \
    X(UNCACHED_DIRS, "sluice_log_dirs_without_write_caching", "", GAUGE, "directories", \
      "Log directories in which topics with `write.caching` sync: they are not on ext4 or XFS, or `sluice.cache.ring.bytes` is 0") \
    X(STRAY_LOGS, "sluice_log_dir_stray_partitions", "", GAUGE, "directories", \
      "Directories named *-stray on a cluster node, which stay until they are removed by hand") \
    X(KEPT_BYTES, "sluice_deleted_topic_bytes", "", GAUGE, "bytes", \
      "Segments of deleted topics that stay on disk until their delete delay ends") \
    X(PREALLOCATED_BYTES, "sluice_log_preallocated_bytes", "", GAUGE, "bytes", \
      "Space that partitions have allocated ahead of their records, and that their reported sizes leave out") \
    X(REUSE_WAITING_BYTES, "sluice_segment_reuse_waiting_bytes", "", GAUGE, "bytes", \
      "Files of deleted segments that stay on disk for reuse, after their delete delay") \
    X(WAITING_REPLICAS, "sluice_replicas_waiting_for_log_dir", "", GAUGE, "replicas", \
      "Replicas on a cluster's broker that are offline until a log directory returns, or `sluice log give-up` is run") \
    X(FULL_DIRS, "sluice_full_log_dirs", "", GAUGE, "directories", \
      "Log directories of a cluster's broker that ran out of space, and have not recovered yet") \
    X(REFUSING_PARTITIONS, "sluice_refusing_partitions", "", GAUGE, "partitions", \
      "Partitions that this broker leads and whose writes it refuses for a reason of its own, such as a full disk") \
    X(STALLED_DIRS, "sluice_stalled_log_dirs", "", GAUGE, "directories", \
      "Log directories in which writes stopped completing, and that have not recovered yet") \
    X(OLDEST_WRITE, "sluice_oldest_write_age_ms", "", GAUGE, "ms", \
      "Age of the oldest outstanding write to any log directory or to the metadata log") \
    X(BUILD_INFO, "sluice_build_info", "", GAUGE, "flag", \
      "1, with the release in the label `version`") \
    X(PROCESS_CPU_NS, "process_cpu_seconds_total", "", COUNTER, "seconds", \
      "User and system CPU time of all threads") \
    X(PROCESS_RESIDENT, "process_resident_memory_bytes", "", GAUGE, "bytes", \
      "Resident memory (RSS), including sluice_retained_bytes") \
    X(PROCESS_THREADS, "process_threads", "", GAUGE, "threads", \
      "Threads of the process, including the kernel's io_uring workers") \
    X(PROCESS_START, "process_start_time_seconds", "", GAUGE, "seconds", \
      "When the process started, as a Unix timestamp") \
    X(SCRAPES, "sluice_metrics_scrapes_total", "", COUNTER, "requests", \
      "Requests for /metrics") \
    X(PROCESS_OPEN_FDS, "process_open_fds", "", GAUGE, "descriptors", \
      "File descriptors that the broker has open") \
    X(PROCESS_MAX_FDS, "process_max_fds", "", GAUGE, "descriptors", \
      "File descriptors that the broker may have open (ulimit -n)") \
    X(OPEN_SEGMENTS, "sluice_open_segments", "", GAUGE, "files", \
      "Segment files that are open") \
    X(OPEN_SEGMENTS_MAX, "sluice_open_segments_max", "", GAUGE, "files", \
      "Segment files that may be open (sluice.open.segments.max)") \
    X(SEGMENT_OPEN_WAITS, "sluice_segment_open_waits_total", "", COUNTER, "waits", \
      "Times that an append or a read waited because too many segment files were open") \
    X(SHORTAGES, "sluice_file_shortages_total", "", COUNTER, "calls", \
      "File operations that the kernel refused for lack of descriptors, memory or threads") \
    X(NET_CONNECTIONS, "sluice_net_connections", "", GAUGE, "connections", \
      "Open client connections") \
    X(RESPONSE_MEMORY, "sluice_response_memory_bytes", "", GAUGE, "bytes", \
      "Memory used by decoded requests, their handlers and unsent responses") \
    X(RESPONSE_MEMORY_LIMIT, "sluice_response_memory_limit_bytes", "", GAUGE, "bytes", \
      "Limit of sluice_response_memory_bytes") \
    X(PINNED_BYTES, "sluice_fetch_pinned_bytes", "", GAUGE, "bytes", \
      "Cache memory that fetch responses keep from being reused until they are sent") \
    X(RESPONSES_UNPINNED, "sluice_fetch_unpinned_responses_total", "", COUNTER, "responses", \
      "Fetch responses that gave their cache memory back because their client was paused or slow") \
    X(REREAD_BYTES, "sluice_fetch_reread_bytes_total", "", COUNTER, "bytes", \
      "Records that were read a second time for such responses") \
    X(PAUSED_CLOSED, "sluice_fetch_unread_closed_connections_total", "", COUNTER, "connections", \
      "Connections closed because the records of an unread response were gone, or the peer had stopped acknowledging") \
    X(RESPONSE_MEMORY_CLOSED, "sluice_response_memory_closed_connections_total", "", COUNTER, "connections", \
      "Connections closed because a request or its unread response exceeded the response memory limit") \
    X(RESOURCE_USED_REQUEST_MEMORY, "sluice_resource_used", "resource=\"request_memory\"", GAUGE, "bytes", \
      "Use of a resource that requests wait for: requests that are being received or await their append") \
    X(RESOURCE_USED_RESPONSE_MEMORY, "sluice_resource_used", "resource=\"response_memory\"", GAUGE, "bytes", \
      "Use of a resource that requests wait for: decoded requests and unsent responses") \
    X(RESOURCE_USED_RECEIVE_BUFFERS, "sluice_resource_used", "resource=\"receive_buffers\"", GAUGE, "buffers", \
      "Use of a resource that requests wait for: receive buffers that connections hold") \
    X(RESOURCE_USED_APPEND_MEMORY, "sluice_resource_used", "resource=\"append_memory\"", GAUGE, "bytes", \
      "Use of a resource that requests wait for: recent records") \
    X(RESOURCE_USED_JOURNAL, "sluice_resource_used", "resource=\"journal\"", GAUGE, "bytes", \
      "Use of a resource that requests wait for: journal files that await a checkpoint") \
    X(RESOURCE_USED_READ_CACHE, "sluice_resource_used", "resource=\"read_cache\"", GAUGE, "bytes", \
      "Use of a resource that requests wait for: the read cache") \
    X(RESOURCE_USED_SEGMENT_FILES, "sluice_resource_used", "resource=\"segment_files\"", GAUGE, "files", \
      "Use of a resource that requests wait for: open segment files") \
    X(RESOURCE_USED_INTERNAL_REQUESTS, "sluice_resource_used", "resource=\"internal_requests\"", GAUGE, "requests", \
      "Use of a resource that requests wait for: requests to shards, coordinators and the controller") \
    X(RESOURCE_WAIT_REQUEST_MEMORY, "sluice_resource_wait_ms", "resource=\"request_memory\"", PEAK, "ms", \
      "The longest current wait for the resource") \
    X(RESOURCE_WAIT_RESPONSE_MEMORY, "sluice_resource_wait_ms", "resource=\"response_memory\"", PEAK, "ms", \
      "The longest current wait for the resource") \
    X(RESOURCE_WAIT_RECEIVE_BUFFERS, "sluice_resource_wait_ms", "resource=\"receive_buffers\"", PEAK, "ms", \
      "The longest current wait for the resource") \
    X(RESOURCE_WAIT_APPEND_MEMORY, "sluice_resource_wait_ms", "resource=\"append_memory\"", PEAK, "ms", \
      "The longest current wait for the resource") \
    X(RESOURCE_WAIT_JOURNAL, "sluice_resource_wait_ms", "resource=\"journal\"", PEAK, "ms", \
      "The longest current wait for the resource") \
    X(RESOURCE_WAIT_READ_CACHE, "sluice_resource_wait_ms", "resource=\"read_cache\"", PEAK, "ms", \
      "The longest current wait for the resource") \
    X(RESOURCE_WAIT_SEGMENT_FILES, "sluice_resource_wait_ms", "resource=\"segment_files\"", PEAK, "ms", \
      "The longest current wait for the resource") \
    X(RESOURCE_WAIT_INTERNAL_REQUESTS, "sluice_resource_wait_ms", "resource=\"internal_requests\"", PEAK, "ms", \
      "The longest current wait for the resource") \
    X(STUCK, "sluice_stuck", "", PEAK, "boolean", \
      "1 while requests wait for a resource without any progress; /readyz then fails") \
    X(CLOCK_SUSPECT, "sluice_clock_suspect", "", PEAK, "boolean", \
      "1 while the wall clock has jumped, disagrees with the other nodes or cannot be checked; expiry by time is then delayed") \
    X(CLOCK_DIFFERENCE, "sluice_clock_difference_ms", "", PEAK, "ms", \
      "How far the wall clock is ahead of or behind the expected time; 0 within sluice.clock.tolerance.ms") \
    X(UNSUPPORTED_REQUESTS, "sluice_unsupported_requests_total", "", COUNTER, "requests", \
      "Requests refused for their API or its version; the log names the client") \
    X(PRODUCE_CONVERSIONS, "sluice_message_conversions_total", "request=\"produce\"", COUNTER, "records", \
      "Records converted from or to message formats 0 and 1, for old clients") \
    X(FETCH_CONVERSIONS, "sluice_message_conversions_total", "request=\"fetch\"", COUNTER, "records", \
      "Records converted from or to message formats 0 and 1, for old clients") \
    X(DENIED_REQUESTS, "sluice_denied_requests_total", "", COUNTER, "requests", \
      "Requests that the authorizer denied, fully or in part") \
    X(TLS_HANDSHAKES, "sluice_tls_handshakes_total", "result=\"ok\"", COUNTER, "handshakes", \
      "TLS handshakes with clients, by result") \
    X(TLS_HANDSHAKES_FAILED, "sluice_tls_handshakes_total", "result=\"failed\"", COUNTER, "handshakes", \
      "TLS handshakes with clients, by result") \
    X(TLS_EXPIRY, "sluice_tls_certificate_expiry_seconds", "", GAUGE, "seconds", \
      "Earliest expiry of the listeners' certificates, as a Unix timestamp; 0 without TLS") \
    X(TLS_RENEWALS, "sluice_tls_renewals_total", "result=\"ok\"", COUNTER, "renewals", \
      "Reloads of a listener's keystore or truststore (certificate rotations), by result") \
    X(TLS_RENEWALS_REJECTED, "sluice_tls_renewals_total", "result=\"rejected\"", COUNTER, "renewals", \
      "Reloads of a listener's keystore or truststore (certificate rotations), by result") \
    X(TLS_REJECTED, "sluice_tls_rejected_stores", "", GAUGE, "listeners", \
      "Listeners that keep their previous stores because the present ones were rejected; correct them before a restart") \
    X(THROTTLED_REQUESTS, "sluice_throttled_requests_total", "", COUNTER, "requests", \
      "Requests throttled by a client quota") \
    X(PRODUCE_THROTTLED, "sluice_produce_stage_ns", "stage=\"throttled\"", HISTOGRAM, "ns", \
      "Produce request latency, by stage: delayed by a client quota") \
    X(PRODUCE_COORDINATOR, "sluice_produce_stage_ns", "stage=\"coordinator\"", HISTOGRAM, "ns", \
      "Produce request latency, by stage: waiting for its transaction's coordinator") \
    X(PRODUCE_PARSED, "sluice_produce_stage_ns", "stage=\"parsed\"", HISTOGRAM, "ns", \
      "Produce request latency, by stage: decoding, planning and validation in a network thread") \
    X(PRODUCE_QUEUED, "sluice_produce_stage_ns", "stage=\"queued\"", HISTOGRAM, "ns", \
      "Produce request latency, by stage: queued for the partition's shard") \
    X(PRODUCE_APPENDED, "sluice_produce_stage_ns", "stage=\"appended\"", HISTOGRAM, "ns", \
      "Produce request latency, by stage: validation, checks and the append in memory") \
    X(PRODUCE_WRITTEN, "sluice_produce_stage_ns", "stage=\"written\"", HISTOGRAM, "ns", \
      "Produce request latency, by stage: waiting for its commit group to be closed") \
    X(PRODUCE_DURABLE, "sluice_produce_stage_ns", "stage=\"durable\"", HISTOGRAM, "ns", \
      "Produce request latency, by stage: the write of its commit group") \
    X(PRODUCE_REPLICATED, "sluice_produce_stage_ns", "stage=\"replicated\"", HISTOGRAM, "ns", \
      "Produce request latency, by stage: waiting for followers (acks=all)") \
    X(PRODUCE_ANSWERED, "sluice_produce_stage_ns", "stage=\"answered\"", HISTOGRAM, "ns", \
      "Produce request latency, by stage: returning from the shard, and waiting for earlier responses") \
    X(PRODUCE_SENT, "sluice_produce_stage_ns", "stage=\"sent\"", HISTOGRAM, "ns", \
      "Produce request latency, by stage: sending the response") \
    X(PRODUCE_TOTAL, "sluice_produce_stage_ns", "stage=\"total\"", HISTOGRAM, "ns", \
      "Produce request latency, by stage: total, from request received to response sent") \
    X(FETCH_THROTTLED, "sluice_fetch_stage_ns", "stage=\"throttled\"", HISTOGRAM, "ns", \
      "Fetch request latency, by stage: delayed by a client quota") \
    X(FETCH_PARSED, "sluice_fetch_stage_ns", "stage=\"parsed\"", HISTOGRAM, "ns", \
      "Fetch request latency, by stage: decoding and planning") \
    X(FETCH_WAITED, "sluice_fetch_stage_ns", "stage=\"waited\"", HISTOGRAM, "ns", \
      "Fetch request latency, by stage: waiting for records (min.bytes, max.wait.ms)") \
    X(FETCH_READ, "sluice_fetch_stage_ns", "stage=\"read\"", HISTOGRAM, "ns", \
      "Fetch request latency, by stage: reading the records, from memory or disk") \
    X(FETCH_ANSWERED, "sluice_fetch_stage_ns", "stage=\"answered\"", HISTOGRAM, "ns", \
      "Fetch request latency, by stage: gathering and encoding") \
    X(FETCH_SENT, "sluice_fetch_stage_ns", "stage=\"sent\"", HISTOGRAM, "ns", \
      "Fetch request latency, by stage: sending the response") \
    X(FETCH_TOTAL, "sluice_fetch_stage_ns", "stage=\"total\"", HISTOGRAM, "ns", \
      "Fetch request latency, by stage: total, from request received to response sent") \
    X(USED_GROUPS, "sluice_limit_used", "limit=\"groups_bytes\"", GAUGE, "bytes", \
      "Use of a limit: groups, their offsets and share state") \
    X(USED_TXN_IDS, "sluice_limit_used", "limit=\"transactional_ids_bytes\"", GAUGE, "bytes", \
      "Use of a limit: transactional ids") \
    X(USED_PRODUCERS, "sluice_limit_used", "limit=\"producer_entries\"", PEAK, "entries", \
      "Use of a limit: pairs of producer id and partition") \
    X(USED_METADATA, "sluice_limit_used", "limit=\"metadata_bytes\"", PEAK, "bytes", \
      "Use of a limit: the cluster's metadata and this node's replicas, as the controller estimates them") \
    X(USED_SEGMENTS, "sluice_limit_used", "limit=\"segments\"", PEAK, "segments", \
      "Use of a limit: closed segments") \
    X(USED_ABORTED, "sluice_limit_used", "limit=\"aborted_transactions\"", PEAK, "transactions", \
      "Use of a limit: aborted transactions, once for each partition that still has their records") \
    X(USED_GROUP_RECORD, "sluice_limit_used", "limit=\"group_record_bytes\"", PEAK, "bytes", \
      "Use of a limit: the largest write of a group in the last one to two hours") \
    X(USED_CONNECTIONS, "sluice_limit_used", "limit=\"connections\"", GAUGE, "connections", \
      "Use of a limit: connections") \
    X(USED_UNAUTHENTICATED, "sluice_limit_used", "limit=\"unauthenticated_connections\"", PEAK, "connections", \
      "Use of a limit: connections that are authenticating, on the fullest listener and reactor") \
    X(USED_WAITING_FETCHES, "sluice_limit_used", "limit=\"waiting_fetches\"", PEAK, "requests", \
      "Use of a limit: fetches that wait for records, on the fullest reactor") \
    X(USED_FETCH_SESSIONS, "sluice_limit_used", "limit=\"fetch_sessions\"", PEAK, "sessions", \
      "Use of a limit: incremental fetch sessions, on the fullest reactor") \
    X(USED_SHARE_SESSIONS, "sluice_limit_used", "limit=\"share_sessions\"", PEAK, "sessions", \
      "Use of a limit: share sessions, on the fullest reactor") \
    X(USED_SHARE_PARTITIONS, "sluice_limit_used", "limit=\"share_partitions\"", PEAK, "partitions", \
      "Use of a limit: pairs of share group and partition, on the fullest reactor") \
    X(USED_SHARE_LINKS, "sluice_limit_used", "limit=\"share_session_partitions\"", PEAK, "partitions", \
      "Use of a limit: partitions in share sessions, on the fullest reactor") \
    X(USED_QUOTA_ENTITIES, "sluice_limit_used", "limit=\"quota_entities\"", PEAK, "entities", \
      "Use of a limit: users and client ids whose quota is tracked, on the fullest reactor") \
    X(USED_CLIENT_METRICS, "sluice_limit_used", "limit=\"client_metrics_bytes\"", PEAK, "bytes", \
      "Use of a limit: metrics that clients have pushed") \
    X(MAX_GROUPS, "sluice_limit_max", "limit=\"groups_bytes\"", PEAK, "bytes", \
      "Current value of the limit") \
    X(MAX_TXN_IDS, "sluice_limit_max", "limit=\"transactional_ids_bytes\"", PEAK, "bytes", \
      "Current value of the limit") \
    X(MAX_PRODUCERS, "sluice_limit_max", "limit=\"producer_entries\"", PEAK, "entries", \
      "Current value of the limit") \
    X(MAX_METADATA, "sluice_limit_max", "limit=\"metadata_bytes\"", PEAK, "bytes", \
      "Current value of the limit") \
    X(MAX_SEGMENTS, "sluice_limit_max", "limit=\"segments\"", PEAK, "segments", \
      "Current value of the limit") \
    X(MAX_ABORTED, "sluice_limit_max", "limit=\"aborted_transactions\"", PEAK, "transactions", \
      "Current value of the limit") \
    X(MAX_GROUP_RECORD, "sluice_limit_max", "limit=\"group_record_bytes\"", PEAK, "bytes", \
      "Current value of the limit") \
    X(MAX_CONNECTIONS, "sluice_limit_max", "limit=\"connections\"", PEAK, "connections", \
      "Current value of the limit") \
    X(MAX_UNAUTHENTICATED, "sluice_limit_max", "limit=\"unauthenticated_connections\"", PEAK, "connections", \
      "Current value of the limit") \
    X(MAX_WAITING_FETCHES, "sluice_limit_max", "limit=\"waiting_fetches\"", PEAK, "requests", \
      "Current value of the limit") \
    X(MAX_FETCH_SESSIONS, "sluice_limit_max", "limit=\"fetch_sessions\"", PEAK, "sessions", \
      "Current value of the limit") \
    X(MAX_SHARE_SESSIONS, "sluice_limit_max", "limit=\"share_sessions\"", PEAK, "sessions", \
      "Current value of the limit") \
    X(MAX_SHARE_PARTITIONS, "sluice_limit_max", "limit=\"share_partitions\"", PEAK, "partitions", \
      "Current value of the limit") \
    X(MAX_SHARE_LINKS, "sluice_limit_max", "limit=\"share_session_partitions\"", PEAK, "partitions", \
      "Current value of the limit") \
    X(MAX_QUOTA_ENTITIES, "sluice_limit_max", "limit=\"quota_entities\"", PEAK, "entities", \
      "Current value of the limit") \
    X(MAX_CLIENT_METRICS, "sluice_limit_max", "limit=\"client_metrics_bytes\"", PEAK, "bytes", \
      "Current value of the limit") \
    X(GROUPS, "sluice_groups", "", GAUGE, "groups", \
      "Groups of all types that this broker coordinates") \
    X(TXN_IDS, "sluice_transactional_ids", "", GAUGE, "ids", \
      "Transactional ids that this broker coordinates") \
    X(TXN_IDS_EVICTED, "sluice_transactional_ids_evicted_total", "", COUNTER, "ids", \
      "Idle transactional ids evicted before their expiration, to free memory for new ones") \
    X(PRODUCERS_EVICTED, "sluice_producer_entries_evicted_total", "", COUNTER, "entries", \
      "Producer entries evicted before their expiration, to free memory for new ones") \
    X(PRODUCERS_REFUSED, "sluice_new_producer_refusals_total", "", COUNTER, "batches", \
      "Batches of new producers that were refused, or whose replication was delayed, at the limit of producer entries") \
    X(REFUSED_GROUPS, "sluice_coordinator_refusals_total", "limit=\"groups_bytes\"", COUNTER, "refusals", \
      "Requests that the group and transaction coordinators rejected, by the limit reached") \
    X(REFUSED_TXN_IDS, "sluice_coordinator_refusals_total", "limit=\"transactional_ids_bytes\"", COUNTER, "refusals", \
      "Requests that the group and transaction coordinators rejected, by the limit reached") \
    X(REFUSED_RECORD, "sluice_coordinator_refusals_total", "limit=\"record_bytes\"", COUNTER, "refusals", \
      "Requests that the group and transaction coordinators rejected, by the limit reached") \
    X(SHARE_SESSIONS, "sluice_share_sessions", "", GAUGE, "sessions", \
      "Open share sessions") \
    X(SHARE_ACQUIRED, "sluice_share_records_total", "event=\"acquired\"", COUNTER, "records", \
      "Records of share groups, by event; given_up: the delivery count limit was reached") \
    X(SHARE_ACCEPTED, "sluice_share_records_total", "event=\"accepted\"", COUNTER, "records", \
      "Records of share groups, by event; given_up: the delivery count limit was reached") \
    X(SHARE_RELEASED, "sluice_share_records_total", "event=\"released\"", COUNTER, "records", \
      "Records of share groups, by event; given_up: the delivery count limit was reached") \
    X(SHARE_REJECTED, "sluice_share_records_total", "event=\"rejected\"", COUNTER, "records", \
      "Records of share groups, by event; given_up: the delivery count limit was reached") \
    X(SHARE_GIVEN_UP, "sluice_share_records_total", "event=\"given_up\"", COUNTER, "records", \
      "Records of share groups, by event; given_up: the delivery count limit was reached") \
    X(SHARE_LETTERS, "sluice_share_dead_letters_total", "", COUNTER, "records", \
      "Records written to dead-letter topics") \
    X(SHARE_LETTERS_UNCOPIED, "sluice_share_dead_letters_uncopied_total", "", COUNTER, "records", \
      "Dead letters that lack the requested copy of key and value: the record was gone, unreadable or too large") \
    X(SHARE_LETTERS_DROPPED, "sluice_share_dead_letters_dropped_total", "", COUNTER, "records", \
      "Records archived without a dead letter, because the topic refused that letter or was unset, or share.version is below 2") \
    X(SHARE_LETTER_WRITES, "sluice_share_dead_letter_writes_total", "", COUNTER, "requests", \
      "Writes to dead-letter topics") \
    X(SHARE_LETTER_WRITES_FAILED, "sluice_share_dead_letter_writes_failed_total", "", COUNTER, "requests", \
      "Writes to dead-letter topics that failed") \
    X(RETAINED_BYTES, "sluice_retained_bytes", "", GAUGE, "bytes", \
      "Memory of recent records beyond the newest, which the broker gives back when memory is short") \
    X(RECLAIMED_BYTES, "sluice_cache_reclaimed_bytes_total", "", COUNTER, "bytes", \
      "Cached records that were dropped because the machine or a control group was short of memory") \
    X(COLD_HITS, "sluice_cold_hits_total", "", COUNTER, "extents", \
      "Read cache hits: segment extents that a fetch of older records found in memory") \
    X(COLD_JOINED, "sluice_cold_joined_total", "", COUNTER, "extents", \
      "Read cache lookups that joined a disk read already in progress") \
    X(COLD_MISSES, "sluice_cold_misses_total", "", COUNTER, "extents", \
      "Read cache misses: extents for which a fetch waited on the disk") \
    X(COLD_READ_BYTES, "sluice_cold_read_bytes_total", "", COUNTER, "bytes", \
      "Bytes of segments read from disk for consumers and followers, read-ahead included") \
    X(COLD_EVICTIONS, "sluice_cold_evictions_total", "", COUNTER, "extents", \
      "Extents evicted from the read cache") \
    X(COLD_WASTED, "sluice_cold_wasted_bytes_total", "", COUNTER, "bytes", \
      "Read-ahead bytes that no fetch used") \
    X(COLD_WAITS, "sluice_cold_memory_waits_total", "", COUNTER, "reads", \
      "Reads from disk that had to wait for memory of the read cache") \
    X(COLD_BORROWED, "sluice_cold_borrowed_bytes", "", GAUGE, "bytes", \
      "Memory that read caches have borrowed beyond their shards' reserves") \
    X(COLD_HELD, "sluice_cold_bytes", "", GAUGE, "bytes", \
      "Bytes in the read cache") \
    X(TIER_REQUESTS_PUT, "sluice_tier_requests_total", "op=\"put\"", COUNTER, "requests", \
      "Requests to the remote store, by operation") \
    X(TIER_REQUESTS_GET, "sluice_tier_requests_total", "op=\"get\"", COUNTER, "requests", \
      "Requests to the remote store, by operation") \
    X(TIER_REQUESTS_LIST, "sluice_tier_requests_total", "op=\"list\"", COUNTER, "requests", \
      "Requests to the remote store, by operation") \
    X(TIER_REQUESTS_DELETE, "sluice_tier_requests_total", "op=\"delete\"", COUNTER, "requests", \
      "Requests to the remote store, by operation") \
    X(TIER_ERRORS_PUT, "sluice_tier_errors_total", "op=\"put\"", COUNTER, "requests", \
      "Requests to the remote store that failed, by operation") \
    X(TIER_ERRORS_GET, "sluice_tier_errors_total", "op=\"get\"", COUNTER, "requests", \
      "Requests to the remote store that failed, by operation") \
    X(TIER_ERRORS_LIST, "sluice_tier_errors_total", "op=\"list\"", COUNTER, "requests", \
      "Requests to the remote store that failed, by operation") \
    X(TIER_ERRORS_DELETE, "sluice_tier_errors_total", "op=\"delete\"", COUNTER, "requests", \
      "Requests to the remote store that failed, by operation") \
    X(TIER_UPLOADED, "sluice_tier_uploaded_bytes_total", "", COUNTER, "bytes", \
      "Bytes of objects that were uploaded to the remote store") \
    X(TIER_DOWNLOADED, "sluice_tier_downloaded_bytes_total", "", COUNTER, "bytes", \
      "Bytes downloaded from the remote store, read-ahead and indexes included") \
    X(TIER_SERVED, "sluice_tier_served_bytes_total", "", COUNTER, "bytes", \
      "Bytes of remote records that were sent to consumers") \
    X(TIER_HOLES, "sluice_tier_holes_total", "", COUNTER, "reads", \
      "Reads of remote records that found their object missing or corrupt") \
    X(TIER_LAG_BYTES, "sluice_tier_upload_lag_bytes", "", GAUGE, "bytes", \
      "Bytes of closed segments that are due for upload, in partitions that this broker leads") \
    X(TIER_DELAYED_BYTES, "sluice_tier_upload_delayed_bytes", "", GAUGE, "bytes", \
      "Bytes of closed segments whose upload remote.copy.lag.ms and .bytes delay, in partitions that this broker leads") \
    X(TIER_REMOTE_BYTES, "sluice_tier_remote_bytes", "", GAUGE, "bytes", \
      "Bytes of records in the remote store, of partitions that this broker leads") \
    X(TIER_HALTED, "sluice_tier_halted_partitions", "", GAUGE, "partitions", \
      "Partitions whose tiering has stopped because the store holds objects that another history of them wrote, " \
      "plus 1 while a copy of the broker keeps it from deleting objects") \
    X(TIER_STORE_CHANGED, "sluice_tier_store_unusable", "reason=\"changed\"", GAUGE, "flag", \
      "1 while the remote store lacks this broker's remote records (changed), belongs to another cluster (foreign), or fails requests") \
    X(TIER_STORE_FOREIGN, "sluice_tier_store_unusable", "reason=\"foreign\"", GAUGE, "flag", \
      "1 while the remote store lacks this broker's remote records (changed), belongs to another cluster (foreign), or fails requests") \
    X(TIER_STORE_FAILING, "sluice_tier_store_unusable", "reason=\"failing\"", GAUGE, "flag", \
      "1 while the remote store lacks this broker's remote records (changed), belongs to another cluster (foreign), or fails requests") \
    X(TIER_CACHE_BYTES, "sluice_tier_cache_bytes", "", GAUGE, "bytes", \
      "Memory that holds remote records and their indexes") \
    X(TIER_TOMBSTONES, "sluice_tier_pending_deletions", "", GAUGE, "topics", \
      "Deleted topics whose deletion has not reached the remote store yet") \
    X(DIR_MOVES, "sluice_log_dir_moves", "", GAUGE, "partitions", \
      "Partitions that are being moved to another log directory") \
    X(DIR_MOVED_BYTES, "sluice_log_dir_moved_bytes_total", "", COUNTER, "bytes", \
      "Bytes copied between log directories") \
    X(CQ_OVERFLOWS, "sluice_cq_overflows_total", "", COUNTER, "events", \
      "Completion queue overflows; must stay 0") \
    X(TURNS, "sluice_reactor_turns_total", "", COUNTER, "turns", \
      "Event loop iterations (reactor turns)") \
    X(REACTOR_CPU, "sluice_reactor_cpu_ns_total", "", COUNTER, "ns", \
      "CPU time of each reactor's thread, whose number is in the label `reactor`") \
    X(BUSIEST_STORAGE, "sluice_busiest_reactor_cpu_percent", "role=\"storage\"", PEAK, "percent", \
      "CPU use of the busiest thread in the last few seconds: among those with a shard") \
    X(BUSIEST_NETWORK, "sluice_busiest_reactor_cpu_percent", "role=\"network\"", PEAK, "percent", \
      "CPU use of the busiest thread in the last few seconds: among those with connections") \
    X(STALLS_MESSAGES, "sluice_reactor_stalls_total", "phase=\"messages\"", COUNTER, "turns", \
      "Reactor turns longer than sluice.stall.warn.ms, by the phase that took longest") \
    X(STALLS_COMPLETIONS, "sluice_reactor_stalls_total", "phase=\"completions\"", COUNTER, "turns", \
      "Reactor turns longer than sluice.stall.warn.ms, by the phase that took longest") \
    X(STALLS_READY, "sluice_reactor_stalls_total", "phase=\"ready\"", COUNTER, "turns", \
      "Reactor turns longer than sluice.stall.warn.ms, by the phase that took longest") \
    X(STALLS_FLUSH, "sluice_reactor_stalls_total", "phase=\"flush\"", COUNTER, "turns", \
      "Reactor turns longer than sluice.stall.warn.ms, by the phase that took longest") \
    X(STALLS_PUBLISH, "sluice_reactor_stalls_total", "phase=\"publish\"", COUNTER, "turns", \
      "Reactor turns longer than sluice.stall.warn.ms, by the phase that took longest") \
    X(STALLS_BUSY, "sluice_reactor_stalls_busy_total", "", COUNTER, "turns", \
      "Reactor turns longer than sluice.stall.warn.ms in which the thread ran that long; in others it waited for a CPU or the kernel") \
    X(DOORBELLS, "sluice_doorbells_total", "", COUNTER, "doorbells", \
      "Wake-ups sent to sleeping reactors") \
    X(MESSAGES, "sluice_messages_total", "", COUNTER, "messages", \
      "Messages sent between reactors")
/* clang-format on */

#endif
