/* The one table of metrics. A row is X(ID, "name", "labels", KIND, "unit", "prose"): ID becomes METRIC_ID;
 * KIND is COUNTER, GAUGE, PEAK or HISTOGRAM; labels is "" or label="value" pairs, and rows that differ only in
 * labels stand together. Rooms add rows here; docs/METRICS.md is printed from it. Names follow Prometheus:
 * counters end in _total, and a unit is part of the name. */
#ifndef SLUICE_BASE_METRICS_TABLE_H
#define SLUICE_BASE_METRICS_TABLE_H

/* clang-format off */
#define METRICS_TABLE(X) \
    X(COMMIT_GROUPS, "sluice_commit_groups_total", "", COUNTER, "groups", \
      "Commit groups made durable, one journal write each") \
    X(COMMIT_GROUP_BYTES, "sluice_commit_group_bytes", "", HISTOGRAM, "bytes", \
      "Size of a commit group's journal write") \
    X(COMMIT_GROUP_ENTRIES, "sluice_commit_group_entries", "", HISTOGRAM, "entries", \
      "Journal entries in one commit group, most of them a record batch each") \
    X(COMMIT_NS, "sluice_commit_ns", "", HISTOGRAM, "ns", \
      "Time from closing a commit group to its being durable") \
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
    X(DISK_BYTES_COMPACTION, "sluice_disk_bytes_total", "class=\"compaction\"", COUNTER, "bytes", \
      "Bytes that the I/O scheduler passed to the disks, by class") \
    X(DISK_BYTES_DELETION, "sluice_disk_bytes_total", "class=\"deletion\"", COUNTER, "bytes", \
      "Bytes that the I/O scheduler passed to the disks, by class") \
    X(DISK_BYTES_PREPARATION, "sluice_disk_bytes_total", "class=\"preparation\"", COUNTER, "bytes", \
      "Bytes that the I/O scheduler passed to the disks, by class") \
    X(DISK_REQUESTS_COMMIT, "sluice_disk_requests_total", "class=\"commit\"", COUNTER, "requests", \
      "Requests that the I/O scheduler passed to the disks, by class; 256 KiB count as one") \
    X(DISK_REQUESTS_WRITEBACK, "sluice_disk_requests_total", "class=\"writeback\"", COUNTER, "requests", \
      "Requests that the I/O scheduler passed to the disks, by class; 256 KiB count as one") \
    X(DISK_REQUESTS_READ, "sluice_disk_requests_total", "class=\"read\"", COUNTER, "requests", \
      "Requests that the I/O scheduler passed to the disks, by class; 256 KiB count as one") \
    X(DISK_REQUESTS_COMPACTION, "sluice_disk_requests_total", "class=\"compaction\"", COUNTER, "requests", \
      "Requests that the I/O scheduler passed to the disks, by class; 256 KiB count as one") \
    X(DISK_REQUESTS_DELETION, "sluice_disk_requests_total", "class=\"deletion\"", COUNTER, "requests", \
      "Requests that the I/O scheduler passed to the disks, by class; 256 KiB count as one") \
    X(DISK_REQUESTS_PREPARATION, "sluice_disk_requests_total", "class=\"preparation\"", COUNTER, "requests", \
      "Requests that the I/O scheduler passed to the disks, by class; 256 KiB count as one") \
    X(DISK_AT_BYTES, "sluice_disks_at_limit", "limit=\"throughput\"", GAUGE, "disks", \
      "Disks that were at a limit for most of the last second") \
    X(DISK_AT_REQUESTS, "sluice_disks_at_limit", "limit=\"iops\"", GAUGE, "disks", \
      "Disks that were at a limit for most of the last second") \
    X(DISK_LIMIT_BYTES, "sluice_disk_limit_bytes_per_second", "", GAUGE, "bytes/s", \
      "Configured or learned throughput limit, summed over the disks; 0: never reached") \
    X(DISK_LIMIT_REQUESTS, "sluice_disk_limit_requests_per_second", "", GAUGE, "requests/s", \
      "Configured or learned IOPS limit, summed over the disks; 0: never reached") \
    X(DIRTY_BYTES, "sluice_dirty_bytes", "", GAUGE, "bytes", \
      "Appended bytes that are not yet written to their segments") \
    X(JOURNAL_FILE_BYTES, "sluice_journal_file_bytes", "", GAUGE, "bytes", \
      "Disk space of the journal files") \
    X(APPENDS_SLOWED, "sluice_appends_slowed_total", "", COUNTER, "appends", \
      "Times that an append waited for write-back to catch up") \
    X(CHECKPOINTS, "sluice_checkpoints_total", "", COUNTER, "checkpoints", \
      "Checkpoints finished") \
    X(CHECKPOINT_NS, "sluice_checkpoint_ns", "", HISTOGRAM, "ns", \
      "Time that a checkpoint took") \
    X(REPLICATION_IN_BYTES, "sluice_replication_in_bytes_total", "", COUNTER, "bytes", \
      "Batch bytes that this broker appended as a follower") \
    X(REPLICATION_OUT_BYTES, "sluice_replication_out_bytes_total", "", COUNTER, "bytes", \
      "Batch bytes read for followers") \
    X(REPLICA_FETCHES, "sluice_replica_fetches_total", "", COUNTER, "requests", \
      "Fetches that this broker sent to leaders") \
    X(LOG_CUTS, "sluice_log_cuts_total", "", COUNTER, "cuts", \
      "Logs that were cut, or began anew, to fit their leaders") \
    X(ISR_SHRINKS, "sluice_isr_shrinks_total", "", COUNTER, "replicas", \
      "Followers that fell out of sync, of partitions that this broker leads") \
    X(ISR_EXPANDS, "sluice_isr_expands_total", "", COUNTER, "replicas", \
      "Followers that came into sync") \
    X(ISR_REFUSED, "sluice_isr_refused_total", "", COUNTER, "proposals", \
      "Changes of the replicas in sync that the controller refused") \
    X(RESIGNATIONS, "sluice_isr_resignations_total", "", COUNTER, "replicas", \
      "Times that this broker left an ISR at its own request, handing over the leadership if it had that") \
    X(SUSPENDED, "sluice_broker_suspended", "", GAUGE, "brokers", \
      "1 while this broker serves no partition because it is fenced or isolated, and its metadata is stale") \
    X(SEGMENTS_ROLLED, "sluice_segments_rolled_total", "", COUNTER, "segments", \
      "Segments that logs began") \
    X(SEGMENTS_AHEAD, "sluice_segments_ahead_total", "", COUNTER, "segments", \
      "Segments that logs began in a file made ahead, so that no append waited for it") \
    X(SEGMENTS_REMOVED, "sluice_segments_removed_total", "", COUNTER, "segments", \
      "Segments that retention or DeleteRecords removed") \
    X(COMPACTIONS, "sluice_compactions_total", "", COUNTER, "passes", \
      "Passes of compaction over a log that ended well") \
    X(TOMBSTONES_HELD, "sluice_tombstones_held_partitions", "", GAUGE, "partitions", \
      "Compacted partitions that keep tombstones past delete.retention.ms, because a replica has been out of sync for longer") \
    X(SEGMENTS_DAMAGED, "sluice_segments_damaged_total", "", COUNTER, "segments", \
      "Segments in which a damaged batch was found while the broker ran") \
    X(SEGMENTS_REPAIRED, "sluice_segments_repaired_total", "", COUNTER, "segments", \
      "Damaged segments that were repaired from the partition's leader") \
    X(FSYNCS, "sluice_fsyncs_total", "", COUNTER, "calls", \
      "fsync and fdatasync calls") \
    X(DSYNC_WRITES, "sluice_dsync_writes_total", "", COUNTER, "writes", \
      "Writes that were durable when they ended") \
    X(LINKED_SYNCS, "sluice_linked_syncs_total", "", COUNTER, "writes", \
      "Of these, writes that were followed by an fdatasync, as other programs kept the disk's own way waiting") \
    X(IO_URING, "sluice_io_info", "name=\"io_uring\"", GAUGE, "flag", \
      "1 if the broker does its I/O through io_uring") \
    X(IO_THREADS, "sluice_io_info", "name=\"threads\"", GAUGE, "flag", \
      "1 if it does without: epoll, and threads for files") \
    X(RING_OPERATIONS, "sluice_ring_operations_total", "", COUNTER, "operations", \
      "Operations handed to the kernel") \
    X(RING_ENTERS, "sluice_ring_enters_total", "", COUNTER, "calls", \
      "System calls that handed them over or waited") \
    X(RING_COMPLETIONS, "sluice_ring_completions_total", "", COUNTER, "completions", \
      "Completions taken from the kernel") \
    X(PRODUCE_REQUESTS, "sluice_produce_requests_total", "", COUNTER, "requests", \
      "Produce requests handled") \
    X(FETCH_REQUESTS, "sluice_fetch_requests_total", "", COUNTER, "requests", \
      "Fetch requests handled") \
    X(APPEND_BATCHES, "sluice_append_batches_total", "", COUNTER, "batches", \
      "Record batches appended to logs") \
    X(APPEND_RECORDS, "sluice_append_records_total", "", COUNTER, "records", \
      "Records appended to logs") \
    X(APPEND_BYTES, "sluice_append_bytes_total", "", COUNTER, "bytes", \
      "Bytes of record batches appended to logs") \
    X(FETCH_BYTES, "sluice_fetch_bytes_total", "", COUNTER, "bytes", \
      "Bytes of record batches read for consumers") \
    X(LOGINS, "sluice_logins_total", "result=\"ok\"", COUNTER, "logins", \
      "SASL logins, re-authentications among them, by their result") \
    X(LOGINS_FAILED, "sluice_logins_total", "result=\"failed\"", COUNTER, "logins", \
      "SASL logins, re-authentications among them, by their result") \
    X(OAUTH_WITHOUT_KEYS, "sluice_oauth_listeners_without_keys", "", GAUGE, "listeners", \
      "Listeners that have no signing key from their OAuth provider, and so reject every token") \
    X(OAUTH_REFRESH_FAILURES, "sluice_oauth_key_refresh_failures_total", "", COUNTER, "requests", \
      "Failed attempts to fetch an OAuth provider's signing keys") \
    X(SESSIONS_EXPIRED, "sluice_sessions_expired_total", "", COUNTER, "connections", \
      "Connections closed because their session or their token had ended") \
    X(NET_BYTES_IN, "sluice_net_received_bytes_total", "", COUNTER, "bytes", \
      "Bytes received from clients") \
    X(NET_BYTES_OUT, "sluice_net_sent_bytes_total", "", COUNTER, "bytes", \
      "Bytes sent to clients") \
    X(OFFLINE_DIRS, "sluice_offline_log_dirs", "", GAUGE, "directories", \
      "Log directories that could not be opened, or failed since") \
    X(FULL_DIRS, "sluice_full_log_dirs", "", GAUGE, "directories", \
      "Log directories of a cluster's broker that ran out of space, and have not recovered yet") \
    X(STALLED_DIRS, "sluice_stalled_log_dirs", "", GAUGE, "directories", \
      "Log directories in which writes stopped completing, and that have not recovered yet") \
    X(OLDEST_WRITE, "sluice_oldest_write_age_ms", "", GAUGE, "ms", \
      "Age of the oldest outstanding write to any log directory or to the metadata log") \
    X(PROCESS_OPEN_FDS, "process_open_fds", "", GAUGE, "descriptors", \
      "File descriptors that the broker has open") \
    X(PROCESS_MAX_FDS, "process_max_fds", "", GAUGE, "descriptors", \
      "File descriptors that the broker may have open (ulimit -n)") \
    X(OPEN_SEGMENTS, "sluice_open_segments", "", GAUGE, "files", \
      "Segment files that are open") \
    X(OPEN_SEGMENTS_MAX, "sluice_open_segments_max", "", GAUGE, "files", \
      "Segment files that may be open (sluice.open.segments.max)") \
    X(SEGMENT_OPEN_WAITS, "sluice_segment_open_waits_total", "", COUNTER, "waits", \
      "Times that an append or a read waited for its turn at the segment files") \
    X(SHORTAGES, "sluice_file_shortages_total", "", COUNTER, "calls", \
      "File operations that the kernel refused for lack of descriptors, memory or threads") \
    X(NET_CONNECTIONS, "sluice_net_connections", "", GAUGE, "connections", \
      "Open client connections") \
    X(RESPONSE_MEMORY, "sluice_response_memory_bytes", "", GAUGE, "bytes", \
      "Memory of decoded requests, of what is built for them, and of responses that are not sent yet") \
    X(RESPONSE_MEMORY_LIMIT, "sluice_response_memory_limit_bytes", "", GAUGE, "bytes", \
      "The limit of that memory") \
    X(RESPONSE_MEMORY_CLOSED, "sluice_response_memory_closed_connections_total", "", COUNTER, "connections", \
      "Connections closed because a request or its unread response did not fit in that limit") \
    X(UNSUPPORTED_REQUESTS, "sluice_unsupported_requests_total", "", COUNTER, "requests", \
      "Requests refused for their API or its version; the log names the client") \
    X(PRODUCE_CONVERSIONS, "sluice_message_conversions_total", "request=\"produce\"", COUNTER, "records", \
      "Records converted from or to message formats 0 and 1, for old clients") \
    X(FETCH_CONVERSIONS, "sluice_message_conversions_total", "request=\"fetch\"", COUNTER, "records", \
      "Records converted from or to message formats 0 and 1, for old clients") \
    X(DENIED_REQUESTS, "sluice_denied_requests_total", "", COUNTER, "requests", \
      "Requests of which the authorizer refused all or a part") \
    X(TLS_HANDSHAKES, "sluice_tls_handshakes_total", "result=\"ok\"", COUNTER, "handshakes", \
      "TLS handshakes with clients, by their result") \
    X(TLS_HANDSHAKES_FAILED, "sluice_tls_handshakes_total", "result=\"failed\"", COUNTER, "handshakes", \
      "TLS handshakes with clients, by their result") \
    X(TLS_EXPIRY, "sluice_tls_certificate_expiry_seconds", "", GAUGE, "seconds", \
      "When the first of the listeners' certificates expires, since 1970; 0 without TLS") \
    X(TLS_RENEWALS, "sluice_tls_renewals_total", "result=\"ok\"", COUNTER, "renewals", \
      "Changes of a listener's keystore or truststore, by their result") \
    X(TLS_RENEWALS_REJECTED, "sluice_tls_renewals_total", "result=\"rejected\"", COUNTER, "renewals", \
      "Changes of a listener's keystore or truststore, by their result") \
    X(TLS_REJECTED, "sluice_tls_rejected_stores", "", GAUGE, "listeners", \
      "Listeners that keep their previous stores because the present ones were rejected; correct them before a restart") \
    X(THROTTLED_REQUESTS, "sluice_throttled_requests_total", "", COUNTER, "requests", \
      "Requests whose answers named a throttle time, by a client quota") \
    X(PRODUCE_PARSED, "sluice_produce_stage_ns", "stage=\"parsed\"", HISTOGRAM, "ns", \
      "Time of Produce requests, by stage: decoding and planning") \
    X(PRODUCE_QUEUED, "sluice_produce_stage_ns", "stage=\"queued\"", HISTOGRAM, "ns", \
      "Time of Produce requests, by stage: the way to the shard") \
    X(PRODUCE_APPENDED, "sluice_produce_stage_ns", "stage=\"appended\"", HISTOGRAM, "ns", \
      "Time of Produce requests, by stage: validation, checks and the append in memory") \
    X(PRODUCE_WRITTEN, "sluice_produce_stage_ns", "stage=\"written\"", HISTOGRAM, "ns", \
      "Time of Produce requests, by stage: waiting for its commit group to be closed") \
    X(PRODUCE_DURABLE, "sluice_produce_stage_ns", "stage=\"durable\"", HISTOGRAM, "ns", \
      "Time of Produce requests, by stage: the write of its commit group") \
    X(PRODUCE_ANSWERED, "sluice_produce_stage_ns", "stage=\"answered\"", HISTOGRAM, "ns", \
      "Time of Produce requests, by stage: the way back, and answers before it") \
    X(PRODUCE_SENT, "sluice_produce_stage_ns", "stage=\"sent\"", HISTOGRAM, "ns", \
      "Time of Produce requests, by stage: until the socket took the answer") \
    X(PRODUCE_TOTAL, "sluice_produce_stage_ns", "stage=\"total\"", HISTOGRAM, "ns", \
      "Time of Produce requests, by stage: from the whole frame to the answer sent") \
    X(FETCH_PARSED, "sluice_fetch_stage_ns", "stage=\"parsed\"", HISTOGRAM, "ns", \
      "Time of Fetch requests, by stage: decoding and planning") \
    X(FETCH_WAITED, "sluice_fetch_stage_ns", "stage=\"waited\"", HISTOGRAM, "ns", \
      "Time of Fetch requests, by stage: waiting for records (min.bytes, max.wait.ms)") \
    X(FETCH_READ, "sluice_fetch_stage_ns", "stage=\"read\"", HISTOGRAM, "ns", \
      "Time of Fetch requests, by stage: the shards' look-up, cold reads too") \
    X(FETCH_ANSWERED, "sluice_fetch_stage_ns", "stage=\"answered\"", HISTOGRAM, "ns", \
      "Time of Fetch requests, by stage: gathering and encoding") \
    X(FETCH_SENT, "sluice_fetch_stage_ns", "stage=\"sent\"", HISTOGRAM, "ns", \
      "Time of Fetch requests, by stage: until the socket took the answer") \
    X(FETCH_TOTAL, "sluice_fetch_stage_ns", "stage=\"total\"", HISTOGRAM, "ns", \
      "Time of Fetch requests, by stage: from the whole frame to the answer sent") \
    X(USED_GROUPS, "sluice_limit_used", "limit=\"groups_bytes\"", GAUGE, "bytes", \
      "Use of a limit: groups, their offsets and share state") \
    X(USED_TXN_IDS, "sluice_limit_used", "limit=\"transactional_ids_bytes\"", GAUGE, "bytes", \
      "Use of a limit: transactional ids") \
    X(USED_GROUP_RECORD, "sluice_limit_used", "limit=\"group_record_bytes\"", PEAK, "bytes", \
      "Use of a limit: the largest write of a group within the last hour or two") \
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
      "The limit in force") \
    X(MAX_TXN_IDS, "sluice_limit_max", "limit=\"transactional_ids_bytes\"", PEAK, "bytes", \
      "The limit in force") \
    X(MAX_GROUP_RECORD, "sluice_limit_max", "limit=\"group_record_bytes\"", PEAK, "bytes", \
      "The limit in force") \
    X(MAX_CONNECTIONS, "sluice_limit_max", "limit=\"connections\"", PEAK, "connections", \
      "The limit in force") \
    X(MAX_UNAUTHENTICATED, "sluice_limit_max", "limit=\"unauthenticated_connections\"", PEAK, "connections", \
      "The limit in force") \
    X(MAX_WAITING_FETCHES, "sluice_limit_max", "limit=\"waiting_fetches\"", PEAK, "requests", \
      "The limit in force") \
    X(MAX_FETCH_SESSIONS, "sluice_limit_max", "limit=\"fetch_sessions\"", PEAK, "sessions", \
      "The limit in force") \
    X(MAX_SHARE_SESSIONS, "sluice_limit_max", "limit=\"share_sessions\"", PEAK, "sessions", \
      "The limit in force") \
    X(MAX_SHARE_PARTITIONS, "sluice_limit_max", "limit=\"share_partitions\"", PEAK, "partitions", \
      "The limit in force") \
    X(MAX_SHARE_LINKS, "sluice_limit_max", "limit=\"share_session_partitions\"", PEAK, "partitions", \
      "The limit in force") \
    X(MAX_QUOTA_ENTITIES, "sluice_limit_max", "limit=\"quota_entities\"", PEAK, "entities", \
      "The limit in force") \
    X(MAX_CLIENT_METRICS, "sluice_limit_max", "limit=\"client_metrics_bytes\"", PEAK, "bytes", \
      "The limit in force") \
    X(GROUPS, "sluice_groups", "", GAUGE, "groups", \
      "Groups of all types that this broker coordinates") \
    X(TXN_IDS, "sluice_transactional_ids", "", GAUGE, "ids", \
      "Transactional ids that this broker coordinates") \
    X(TXN_IDS_EVICTED, "sluice_transactional_ids_evicted_total", "", COUNTER, "ids", \
      "Idle transactional ids that were forgotten before their expiration, to make room for new ones") \
    X(REFUSED_GROUPS, "sluice_coordinator_refusals_total", "limit=\"groups_bytes\"", COUNTER, "refusals", \
      "Refusals of the group and transaction coordinators, by the limit that was reached") \
    X(REFUSED_TXN_IDS, "sluice_coordinator_refusals_total", "limit=\"transactional_ids_bytes\"", COUNTER, "refusals", \
      "Refusals of the group and transaction coordinators, by the limit that was reached") \
    X(REFUSED_RECORD, "sluice_coordinator_refusals_total", "limit=\"record_bytes\"", COUNTER, "refusals", \
      "Refusals of the group and transaction coordinators, by the limit that was reached") \
    X(SHARE_SESSIONS, "sluice_share_sessions", "", GAUGE, "sessions", \
      "Sessions of members of share groups") \
    X(SHARE_ACQUIRED, "sluice_share_records_total", "event=\"acquired\"", COUNTER, "records", \
      "Records of share groups, by what happened to them; given_up: at the delivery limit") \
    X(SHARE_ACCEPTED, "sluice_share_records_total", "event=\"accepted\"", COUNTER, "records", \
      "Records of share groups, by what happened to them; given_up: at the delivery limit") \
    X(SHARE_RELEASED, "sluice_share_records_total", "event=\"released\"", COUNTER, "records", \
      "Records of share groups, by what happened to them; given_up: at the delivery limit") \
    X(SHARE_REJECTED, "sluice_share_records_total", "event=\"rejected\"", COUNTER, "records", \
      "Records of share groups, by what happened to them; given_up: at the delivery limit") \
    X(SHARE_GIVEN_UP, "sluice_share_records_total", "event=\"given_up\"", COUNTER, "records", \
      "Records of share groups, by what happened to them; given_up: at the delivery limit") \
    X(COLD_HITS, "sluice_cold_hits_total", "", COUNTER, "extents", \
      "Extents of segments that a reader of old records found in the cache") \
    X(COLD_JOINED, "sluice_cold_joined_total", "", COUNTER, "extents", \
      "Extents that were being read already when a reader wanted them") \
    X(COLD_MISSES, "sluice_cold_misses_total", "", COUNTER, "extents", \
      "Extents that were read because a reader waited for them") \
    X(COLD_READ_BYTES, "sluice_cold_read_bytes_total", "", COUNTER, "bytes", \
      "Bytes of segments read from disk for readers, read-ahead included") \
    X(COLD_EVICTIONS, "sluice_cold_evictions_total", "", COUNTER, "extents", \
      "Extents that left the cache for others") \
    X(COLD_WASTED, "sluice_cold_wasted_bytes_total", "", COUNTER, "bytes", \
      "Bytes read ahead for a reader that did not come") \
    X(COLD_HELD, "sluice_cold_bytes", "", GAUGE, "bytes", \
      "Bytes in the cache of old records") \
    X(CQ_OVERFLOWS, "sluice_cq_overflows_total", "", COUNTER, "events", \
      "Completion queue overflows; must stay 0") \
    X(TURNS, "sluice_reactor_turns_total", "", COUNTER, "turns", \
      "Reactor turns") \
    X(STALLS_MESSAGES, "sluice_reactor_stalls_total", "phase=\"messages\"", COUNTER, "turns", \
      "Turns over the stall threshold, by the phase that took longest") \
    X(STALLS_COMPLETIONS, "sluice_reactor_stalls_total", "phase=\"completions\"", COUNTER, "turns", \
      "Turns over the stall threshold, by the phase that took longest") \
    X(STALLS_READY, "sluice_reactor_stalls_total", "phase=\"ready\"", COUNTER, "turns", \
      "Turns over the stall threshold, by the phase that took longest") \
    X(STALLS_FLUSH, "sluice_reactor_stalls_total", "phase=\"flush\"", COUNTER, "turns", \
      "Turns over the stall threshold, by the phase that took longest") \
    X(STALLS_PUBLISH, "sluice_reactor_stalls_total", "phase=\"publish\"", COUNTER, "turns", \
      "Turns over the stall threshold, by the phase that took longest") \
    X(STALLS_BUSY, "sluice_reactor_stalls_busy_total", "", COUNTER, "turns", \
      "Turns over the stall threshold in which the thread itself ran that long; in others it waited for a CPU or the kernel") \
    X(DOORBELLS, "sluice_doorbells_total", "", COUNTER, "doorbells", \
      "Wake-ups sent to sleeping reactors") \
    X(MESSAGES, "sluice_messages_total", "", COUNTER, "messages", \
      "Messages sent between reactors")
/* clang-format on */

#endif
