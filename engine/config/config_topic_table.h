/* Rows of the topic configuration: X(id, name, type, default, allowed, meaning, flags, field, synonyms,
 * prose).
 *
 * Names, types, defaults, allowed values and synonyms are facts of Kafka 4.4 (LogConfig,
 * ServerTopicConfigSynonyms); the words are ours. field: where the value goes in struct topic_config.
 * synonyms: the broker keys that supply the value when the topic has none, the first that is not null; a
 * number beside one is its unit in milliseconds. The row's own default counts only when there is no synonym.
 */
#ifndef SLUICE_ENGINE_CONFIG_CONFIG_TOPIC_TABLE_H
#define SLUICE_ENGINE_CONFIG_CONFIG_TOPIC_TABLE_H

/* clang-format off */
#define TOPIC_TABLE(X) \
    X(CLEANUP_POLICY, "cleanup.policy", LIST, "delete", ITEMS("compact|delete"), USED, 0, \
      POLICY(cleanup_policy), SYNONYM(LOG_CLEANUP_POLICY), \
      "Cleanup policy for old segments: delete, compact or both. Empty retains everything.") \
    X(COMPRESSION_GZIP_LEVEL, "compression.gzip.level", INT, "-1", GZIP_LEVEL, USED, 0, \
      NUMBER(gzip_level), SYNONYM(COMPRESSION_GZIP_LEVEL), \
      "Level when compression.type is gzip; -1 is the library's default.") \
    X(COMPRESSION_LZ4_LEVEL, "compression.lz4.level", INT, "9", RANGE(1, 17), USED, 0, \
      NUMBER(lz4_level), SYNONYM(COMPRESSION_LZ4_LEVEL), "Level when compression.type is lz4.") \
    X(COMPRESSION_TYPE, "compression.type", STRING, "producer", \
      ONE_OF("uncompressed|zstd|lz4|snappy|gzip|producer"), USED, 0, CODEC(compression_type), \
      SYNONYM(COMPRESSION_TYPE), "Compression codec of stored batches; producer keeps the producer's.") \
    X(COMPRESSION_ZSTD_LEVEL, "compression.zstd.level", INT, "3", RANGE(-131072, 22), USED, 0, \
      NUMBER(zstd_level), SYNONYM(COMPRESSION_ZSTD_LEVEL), "Level when compression.type is zstd.") \
    X(DELETE_RETENTION_MS, "delete.retention.ms", LONG, "86400000", AT_LEAST(0), USED, 0, \
      NUMBER(delete_retention_ms), SYNONYM(LOG_CLEANER_DELETE_RETENTION_MS), \
      "How long tombstones stay in a compacted log.") \
    X(ERRORS_DEADLETTERQUEUE_GROUP_ENABLE, "errors.deadletterqueue.group.enable", \
      BOOLEAN, "false", ANY, USED, 0, FLAG(dead_letters), NO_SYNONYM, \
      "Whether share groups may use the topic as their dead-letter topic.") \
    X(FILE_DELETE_DELAY_MS, "file.delete.delay.ms", LONG, "60000", AT_LEAST(0), USED, 0, \
      NUMBER(file_delete_delay_ms), SYNONYM(LOG_SEGMENT_DELETE_DELAY_MS), \
      "Delay before the files of a deleted segment or topic are removed from disk, unless space is short.") \
    X(FLUSH_MESSAGES, "flush.messages", LONG, "9223372036854775807", AT_LEAST(1), USED, 0, \
      NUMBER(flush_messages), SYNONYM(LOG_FLUSH_INTERVAL_MESSAGES), \
      "With write.caching, a partition's records are written when so many wait in memory. 1 turns write " \
      "caching off. Without write.caching every record is synced before it is acknowledged.") \
    X(FLUSH_MS, "flush.ms", LONG, "9223372036854775807", AT_LEAST(0), USED, 0, NUMBER(flush_ms), \
      SYNONYMS({CFG_LOG_FLUSH_INTERVAL_MS, 1}, {CFG_LOG_FLUSH_SCHEDULER_INTERVAL_MS, 1}), \
      "With write.caching, records wait in memory for up to this long (a day at most), and are then written once. A " \
      "power failure or a kernel crash loses them. The default stands for about 200 ms; 0 turns write caching off.") \
    X(FOLLOWER_REPLICATION_THROTTLED_REPLICAS, "follower.replication.throttled.replicas", LIST, "", \
      THROTTLED, USED, 0, NONE, NO_SYNONYM, \
      "Follower replicas whose replication is throttled.") \
    X(INDEX_INTERVAL_BYTES, "index.interval.bytes", INT, "4096", AT_LEAST(0), USED, 0, \
      NUMBER(index_interval_bytes), SYNONYM(LOG_INDEX_INTERVAL_BYTES), \
      "Bytes of records between two index entries.") \
    X(INTERNAL_SEGMENT_BYTES, "internal.segment.bytes", INT, NULL, ANY, ACCEPTED, INTERNAL, \
      NUMBER(internal_segment_bytes), NO_SYNONYM, \
      "Overrides segment.bytes. A segment.bytes below 1 MiB is stored here, where Kafka 4 accepts it.") \
    X(LEADER_REPLICATION_THROTTLED_REPLICAS, "leader.replication.throttled.replicas", LIST, "", \
      THROTTLED, USED, 0, NONE, NO_SYNONYM, \
      "Leader replicas whose replication is throttled.") \
    X(LOCAL_RETENTION_BYTES, "local.retention.bytes", LONG, "-2", AT_LEAST(-2), USED, 0, \
      NUMBER(local_retention_bytes), SYNONYM(LOG_LOCAL_RETENTION_BYTES), \
      "Local bytes kept when the topic is tiered.") \
    X(LOCAL_RETENTION_MS, "local.retention.ms", LONG, "-2", AT_LEAST(-2), USED, 0, \
      NUMBER(local_retention_ms), SYNONYM(LOG_LOCAL_RETENTION_MS), \
      "Local time kept when the topic is tiered.") \
    X(MAX_COMPACTION_LAG_MS, "max.compaction.lag.ms", LONG, "9223372036854775807", AT_LEAST(1), \
      USED, 0, NUMBER(max_compaction_lag_ms), SYNONYM(LOG_CLEANER_MAX_COMPACTION_LAG_MS), \
      "Maximum time that a record stays ineligible for compaction.") \
    X(MAX_DECOMPRESSED_MESSAGE_BYTES, "max.decompressed.message.bytes", \
      INT, "2147483639", RANGE(1, 2147483639), USED, 0, NUMBER(max_record_bytes), SYNONYM(MAX_DECOMPRESSED_MESSAGE_BYTES), \
      "Maximum size of one record of a compressed batch, after decompression. A producer gets INVALID_RECORD for a larger " \
      "one. A larger one that is stored already stops compaction and fails lookups by timestamp until the limit is raised.") \
    X(MAX_MESSAGE_BYTES, "max.message.bytes", INT, "1048588", AT_LEAST(0), USED, 0, \
      NUMBER(max_message_bytes), SYNONYM(MESSAGE_MAX_BYTES), "Maximum size of a record batch after compression.") \
    X(MESSAGE_DOWNCONVERSION_ENABLE, "message.downconversion.enable", BOOLEAN, NULL, ANY, USED, OPTIONAL, \
      FLAG(downconversion), SYNONYM(LOG_MESSAGE_DOWNCONVERSION_ENABLE), \
      "Kafka 3 key. If false, Fetch versions 0 to 3, which need down-conversion, get UNSUPPORTED_VERSION. Unset means true.") \
    X(MESSAGE_FORMAT_VERSION, "message.format.version", STRING, NULL, NOT_EMPTY, ACCEPTED, OPTIONAL, NONE, \
      SYNONYM(LOG_MESSAGE_FORMAT_VERSION), \
      "Kafka 3 key. As in Kafka 3, records are always written in message format 2.") \
    X(MESSAGE_TIMESTAMP_AFTER_MAX_MS, "message.timestamp.after.max.ms", LONG, "3600000", \
      AT_LEAST(0), USED, 0, NUMBER(timestamp_after_max_ms), \
      SYNONYM(LOG_MESSAGE_TIMESTAMP_AFTER_MAX_MS), "How far a record's timestamp may be ahead of the broker's clock.") \
    X(MESSAGE_TIMESTAMP_BEFORE_MAX_MS, "message.timestamp.before.max.ms", LONG, \
      "9223372036854775807", AT_LEAST(0), USED, 0, NUMBER(timestamp_before_max_ms), \
      SYNONYM(LOG_MESSAGE_TIMESTAMP_BEFORE_MAX_MS), "How far a record's timestamp may be behind the broker's clock.") \
    X(MESSAGE_TIMESTAMP_DIFFERENCE_MAX_MS, "message.timestamp.difference.max.ms", LONG, NULL, AT_LEAST(0), \
      USED, OPTIONAL, NUMBER(timestamp_difference_max_ms), SYNONYM(LOG_MESSAGE_TIMESTAMP_DIFFERENCE_MAX_MS), \
      "Kafka 3 key: the value of message.timestamp.before.max.ms and .after.max.ms unless they set a limit.") \
    X(MESSAGE_TIMESTAMP_TYPE, "message.timestamp.type", STRING, "CreateTime", \
      ONE_OF("CreateTime|LogAppendTime"), USED, 0, STAMP(timestamp_type), \
      SYNONYM(LOG_MESSAGE_TIMESTAMP_TYPE), \
      "Whether a record keeps the producer's timestamp (CreateTime) or gets the broker's (LogAppendTime).") \
    X(MIN_CLEANABLE_DIRTY_RATIO, "min.cleanable.dirty.ratio", DOUBLE, "0.5", REALS(0, 1), USED, \
      0, REAL(min_cleanable_dirty_ratio), SYNONYM(LOG_CLEANER_MIN_CLEANABLE_RATIO), \
      "Fraction of a log that must be uncompacted before it is compacted.") \
    X(MIN_COMPACTION_LAG_MS, "min.compaction.lag.ms", LONG, "0", AT_LEAST(0), USED, 0, \
      NUMBER(min_compaction_lag_ms), SYNONYM(LOG_CLEANER_MIN_COMPACTION_LAG_MS), \
      "Minimum time that a record stays uncompacted.") \
    X(MIN_INSYNC_REPLICAS, "min.insync.replicas", INT, "1", AT_LEAST(1), USED, 0, \
      NUMBER(min_insync_replicas), SYNONYM(MIN_INSYNC_REPLICAS), \
      "Minimum number of in-sync replicas for a produce with acks=all.") \
    X(PREALLOCATE, "preallocate", BOOLEAN, "false", ANY, ACCEPTED, 0, FLAG(preallocate), \
      SYNONYM(LOG_PREALLOCATE), \
      "Whether Kafka preallocates new segments. Sluice always allocates space ahead of the writer.") \
    X(REMOTE_COPY_LAG_BYTES, "remote.copy.lag.bytes", \
      LONG, "-1", AT_LEAST(-1), USED, 0, NUMBER(remote_copy_lag_bytes), SYNONYM(LOG_REMOTE_COPY_LAG_BYTES), \
      "A closed segment is uploaded once this many bytes follow it, or remote.copy.lag.ms has passed. 0: at once; -1: as " \
      "local.retention.bytes.") \
    X(REMOTE_COPY_LAG_MS, "remote.copy.lag.ms", \
      LONG, "0", AT_LEAST(-1), USED, 0, NUMBER(remote_copy_lag_ms), SYNONYM(LOG_REMOTE_COPY_LAG_MS), \
      "A closed segment is uploaded once its newest record is this old, or remote.copy.lag.bytes is reached. 0: at once; -1: " \
      "as local.retention.ms.") \
    X(REMOTE_LOG_COPY_DISABLE, "remote.log.copy.disable", BOOLEAN, "false", ANY, USED, 0, \
      FLAG(remote_log_copy_disable), NO_SYNONYM, \
      "Whether tiering of the topic is paused.") \
    X(REMOTE_LOG_DELETE_ON_DISABLE, "remote.log.delete.on.disable", BOOLEAN, "false", ANY, USED, \
      0, FLAG(remote_log_delete_on_disable), NO_SYNONYM, \
      "Whether tiered data is deleted when tiering ends.") \
    X(REMOTE_STORAGE_ENABLE, "remote.storage.enable", BOOLEAN, "false", ANY, USED, 0, \
      FLAG(remote_storage_enable), NO_SYNONYM, \
      "Whether the topic uses tiered storage. The broker needs remote.log.storage.system.enable.") \
    X(RETENTION_BYTES, "retention.bytes", LONG, "-1", ANY, USED, 0, NUMBER(retention_bytes), \
      SYNONYM(LOG_RETENTION_BYTES), "Bytes retained per partition; -1: unlimited.") \
    X(RETENTION_MS, "retention.ms", LONG, "604800000", AT_LEAST(-1), USED, 0, NUMBER(retention_ms), \
      SYNONYMS({CFG_LOG_RETENTION_MS, 1}, {CFG_LOG_RETENTION_MINUTES, 60000}, {CFG_LOG_RETENTION_HOURS, 3600000}), \
      "How long records are retained; -1: forever.") \
    X(SEGMENT_BYTES, "segment.bytes", INT, "1073741824", AT_LEAST(14), USED, 0, \
      NUMBER(segment_bytes), SYNONYM(LOG_SEGMENT_BYTES), "Size at which the active segment is rolled.") \
    X(SEGMENT_INDEX_BYTES, "segment.index.bytes", INT, "10485760", AT_LEAST(4), USED, 0, \
      NUMBER(segment_index_bytes), SYNONYM(LOG_INDEX_SIZE_MAX_BYTES), \
      "Maximum size of a segment's offset or time index. The segment is rolled when one is full.") \
    X(SEGMENT_JITTER_MS, "segment.jitter.ms", LONG, "0", AT_LEAST(0), USED, 0, \
      NUMBER(segment_jitter_ms), \
      SYNONYMS({CFG_LOG_ROLL_JITTER_MS, 1}, {CFG_LOG_ROLL_JITTER_HOURS, 3600000}), \
      "Maximum random jitter subtracted from segment.ms, so that segments do not all roll at once.") \
    X(SEGMENT_MS, "segment.ms", LONG, "604800000", AT_LEAST(1), USED, 0, NUMBER(segment_ms), \
      SYNONYMS({CFG_LOG_ROLL_MS, 1}, {CFG_LOG_ROLL_HOURS, 3600000}), "Age at which the active segment is rolled.") \
    X(SLUICE_DAMAGE_GIVE_UP, "sluice.damage.give.up", STRING, NULL, NOT_EMPTY, USED, OPTIONAL, OFFSETS(give_up), NO_SYNONYM, \
      "PARTITION:FIRST-LAST. Corrupt batches within these offsets are dropped if no replica has a copy, so that consumers " \
      "can continue. Valid batches stay. The broker's log names the value, and says when it needs :commit or :abort at its end.") \
    X(SLUICE_MIRROR, "sluice.mirror", STRING, NULL, NOT_EMPTY, USED, OPTIONAL, PRESENT(mirror), NO_SYNONYM, \
      "Name of the mirror that copies this topic from another cluster. Producers are refused. `sluice mirror run` sets " \
      "it when it creates the topic, and only `sluice mirror promote` removes it.") \
    X(SLUICE_REGISTRY, "sluice.registry", STRING, NULL, ONE_OF("true"), USED, OPTIONAL, PRESENT(registry), NO_SYNONYM, \
      "The topic holds the schema registry's data: producers and deletion are refused. The registry or `sluice registry " \
      "take-over` sets it, and only `sluice registry release` removes it.") \
    X(SLUICE_SLOW_REPLICA_REMOVAL, "sluice.slow.replica.removal", BOOLEAN, "true", ANY, USED, OPTIONAL, \
      FLAG(slow_replica_removal), SYNONYM(SLUICE_SLOW_REPLICA_REMOVAL), \
      "Whether a replica that is far slower than the others leaves the ISR at once. It applies only with eligible leader " \
      "replicas (ELR) and min.insync.replicas of 2 or more.") \
    X(SLUICE_UNCLEAN_LEADER, "sluice.unclean.leader", STRING, NULL, NOT_EMPTY, USED, OPTIONAL, LEADER(unclean_leader), NO_SYNONYM, \
      "PARTITION:LEADER_EPOCH:BROKER. Elects this broker if the partition has no in-sync or eligible replica in that epoch. " \
      "Records that only other replicas have are lost. The controller's log names the epoch.") \
    X(UNCLEAN_LEADER_ELECTION_ENABLE, "unclean.leader.election.enable", BOOLEAN, "false", ANY, \
      USED, 0, FLAG(unclean_leader_election_enable), SYNONYM(UNCLEAN_LEADER_ELECTION_ENABLE), \
      "Whether an out-of-sync replica may become leader as a last resort, which can lose records.") \
    X(WRITE_CACHING, "write.caching", BOOLEAN, "false", ANY, USED, 0, FLAG(write_caching), \
      SYNONYM(WRITE_CACHING_DEFAULT), \
      "Whether records are acknowledged before they are on disk. A power failure or a kernel crash may then lose the newest; a " \
      "crash of the broker does not. It needs ext4 or XFS. Internal topics ignore it.")

/* clang-format on */

#endif
