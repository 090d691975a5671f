/* Rows of the configuration table: keys of topics, replication and logs on disk. Columns: config_table.h. */
#ifndef SLUICE_ENGINE_CONFIG_CONFIG_TABLE_LOG_H
#define SLUICE_ENGINE_CONFIG_CONFIG_TABLE_LOG_H

/* clang-format off */
/* Topics and replication. */
#define CFG_TABLE_TOPICS(X) \
    X(AUTO_CREATE_TOPICS_ENABLE, "auto.create.topics.enable", BOOLEAN, "true", ANY, HIGH, READ_ONLY, \
      USED, 0, \
      "Whether a Metadata request creates a missing topic.") \
    X(DELETE_TOPIC_ENABLE, "delete.topic.enable", BOOLEAN, "true", ANY, HIGH, READ_ONLY, USED, 0, \
      "Whether topics can be deleted.") \
    X(NUM_PARTITIONS, "num.partitions", INT, "1", AT_LEAST(1), MEDIUM, READ_ONLY, USED, 0, \
      "Default number of partitions of a new topic.") \
    X(DEFAULT_REPLICATION_FACTOR, "default.replication.factor", INT, "1", ANY, MEDIUM, READ_ONLY, \
      USED, 0, "Default replication factor of a new topic.") \
    X(MIN_INSYNC_REPLICAS, "min.insync.replicas", INT, "1", AT_LEAST(1), HIGH, CLUSTER_WIDE, USED, \
      0, "Minimum number of in-sync replicas for a produce with acks=all.") \
    X(UNCLEAN_LEADER_ELECTION_ENABLE, "unclean.leader.election.enable", BOOLEAN, "false", ANY, HIGH, \
      CLUSTER_WIDE, USED, 0, \
      "Whether an out-of-sync replica may become leader as a last resort, which can lose records.") \
    X(UNCLEAN_LEADER_ELECTION_INTERVAL_MS, "unclean.leader.election.interval.ms", LONG, "300000", \
      AT_LEAST(1), MEDIUM, READ_ONLY, USED, INTERNAL, "Interval of the unclean election check.") \
    X(AUTO_LEADER_REBALANCE_ENABLE, "auto.leader.rebalance.enable", BOOLEAN, "true", ANY, HIGH, \
      READ_ONLY, USED, 0, \
      "Whether leadership returns to preferred replicas.") \
    X(LEADER_IMBALANCE_CHECK_INTERVAL_SECONDS, "leader.imbalance.check.interval.seconds", LONG, \
      "300", AT_LEAST(1), HIGH, READ_ONLY, USED, 0, "Interval of the leader balance check.") \
    X(CREATE_TOPIC_POLICY_CLASS_NAME, "create.topic.policy.class.name", CLASS, NULL, ANY, LOW, \
      READ_ONLY, ACCEPTED, 0, \
      "Java class that validates new topics. Not supported: a controller does not start with it.") \
    X(ALTER_CONFIG_POLICY_CLASS_NAME, "alter.config.policy.class.name", CLASS, NULL, ANY, LOW, \
      READ_ONLY, ACCEPTED, 0, \
      "Java class that validates configuration changes. Not supported: a controller does not start with it.") \
    X(COMPRESSION_TYPE, "compression.type", STRING, "producer", \
      ONE_OF("uncompressed|zstd|lz4|snappy|gzip|producer"), HIGH, CLUSTER_WIDE, USED, 0, \
      "Compression codec of stored batches; producer keeps the producer's.") \
    X(COMPRESSION_GZIP_LEVEL, "compression.gzip.level", INT, "-1", GZIP_LEVEL, MEDIUM, CLUSTER_WIDE, \
      USED, 0, "Level when compression.type is gzip; -1 is the library's default.") \
    X(COMPRESSION_LZ4_LEVEL, "compression.lz4.level", INT, "9", RANGE(1, 17), MEDIUM, CLUSTER_WIDE, \
      USED, 0, "Level when compression.type is lz4.") \
    X(COMPRESSION_ZSTD_LEVEL, "compression.zstd.level", INT, "3", RANGE(-131072, 22), MEDIUM, \
      CLUSTER_WIDE, USED, 0, "Level when compression.type is zstd.") \
    X(MAX_DECOMPRESSED_MESSAGE_BYTES, "max.decompressed.message.bytes", \
      INT, "2147483639", RANGE(1, 2147483639), MEDIUM, CLUSTER_WIDE, USED, 0, \
      "Maximum size of one record of a compressed batch, after decompression. A topic can override it.") \
    X(MESSAGE_MAX_BYTES, "message.max.bytes", INT, "1048588", AT_LEAST(0), HIGH, CLUSTER_WIDE, USED, \
      0, \
      "Maximum size of a record batch after compression; a topic's max.message.bytes overrides it. A value above " \
      "134213120 counts as that.") \
    X(REPLICA_LAG_TIME_MAX_MS, "replica.lag.time.max.ms", LONG, "30000", ANY, HIGH, READ_ONLY, \
      USED, 0, "How long a follower may lag before it is removed from the in-sync replicas (ISR).") \
    X(REPLICA_FETCH_BACKOFF_MS, "replica.fetch.backoff.ms", INT, "1000", AT_LEAST(0), MEDIUM, \
      READ_ONLY, USED, 0, "Maximum backoff of a follower after a failed fetch.") \
    X(REPLICA_FETCH_MAX_BYTES, "replica.fetch.max.bytes", INT, "1048576", AT_LEAST(0), MEDIUM, \
      READ_ONLY, USED, 0, "Maximum bytes that a follower fetches per partition.") \
    X(REPLICA_FETCH_MIN_BYTES, "replica.fetch.min.bytes", INT, "1", ANY, HIGH, READ_ONLY, ACCEPTED, \
      0, "Kafka's minimum for a follower's fetch. Sluice's followers take any bytes, and batch them while they sync.") \
    X(REPLICA_FETCH_RESPONSE_MAX_BYTES, "replica.fetch.response.max.bytes", INT, "10485760", \
      AT_LEAST(0), MEDIUM, READ_ONLY, USED, 0, "Maximum bytes in the response to a follower's fetch.") \
    X(REPLICA_FETCH_WAIT_MAX_MS, "replica.fetch.wait.max.ms", INT, "500", ANY, HIGH, READ_ONLY, \
      USED, 0, "Maximum time that a follower's fetch waits for records.") \
    X(REPLICA_HIGH_WATERMARK_CHECKPOINT_INTERVAL_MS, \
      "replica.high.watermark.checkpoint.interval.ms", LONG, "5000", ANY, HIGH, READ_ONLY, USED, \
      0, "In a cluster, how often high watermarks are written to the journal.") \
    X(REPLICA_SELECTOR_CLASS, "replica.selector.class", STRING, NULL, ANY, MEDIUM, READ_ONLY, \
      USED, 0, \
      "org.apache.kafka.common.replica.RackAwareReplicaSelector lets consumers fetch from a follower in their rack.") \
    X(REPLICA_SOCKET_RECEIVE_BUFFER_BYTES, "replica.socket.receive.buffer.bytes", INT, "65536", ANY, \
      HIGH, READ_ONLY, ACCEPTED, 0, \
      "Kafka's SO_RCVBUF for replication. Sluice lets the kernel size the buffer (net.ipv4.tcp_rmem).") \
    X(REPLICA_SOCKET_TIMEOUT_MS, "replica.socket.timeout.ms", INT, "30000", ANY, HIGH, READ_ONLY, \
      USED, 0, "Timeout of replication requests.") \
    X(NUM_REPLICA_FETCHERS, "num.replica.fetchers", INT, "1", AT_LEAST(1), HIGH, CLUSTER_WIDE, \
      USED, 0, "Replication connections from each shard to each leader.") \
    X(NUM_REPLICA_ALTER_LOG_DIRS_THREADS, "num.replica.alter.log.dirs.threads", INT, NULL, ANY, \
      HIGH, READ_ONLY, ACCEPTED, 0, "Kafka's threads for moving replicas between log directories.") \
    X(LEADER_REPLICATION_THROTTLED_RATE, "leader.replication.throttled.rate", LONG, "9223372036854775807", \
      AT_LEAST(0), MEDIUM, CLUSTER_WIDE, USED, OPTIONAL, \
      "Bytes per second that this broker sends to followers for the replicas in leader.replication.throttled.replicas.") \
    X(FOLLOWER_REPLICATION_THROTTLED_RATE, "follower.replication.throttled.rate", LONG, "9223372036854775807", \
      AT_LEAST(0), MEDIUM, CLUSTER_WIDE, USED, OPTIONAL, \
      "Bytes per second that this broker fetches for the replicas in follower.replication.throttled.replicas.") \
    X(REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND, "replica.alter.log.dirs.io.max.bytes.per.second", LONG, \
      "9223372036854775807", AT_LEAST(0), MEDIUM, CLUSTER_WIDE, USED, OPTIONAL, \
      "Bytes per second that this broker copies for all moves between its log directories; 0 pauses them.") \
    X(REPLICATION_QUOTA_WINDOW_NUM, "replication.quota.window.num", INT, "11", AT_LEAST(1), LOW, \
      READ_ONLY, ACCEPTED, 0, "Samples kept for replication quotas.") \
    X(REPLICATION_QUOTA_WINDOW_SIZE_SECONDS, "replication.quota.window.size.seconds", INT, "1", \
      AT_LEAST(1), LOW, READ_ONLY, ACCEPTED, 0, "Length of one replication quota sample.") \
    X(ALTER_LOG_DIRS_REPLICATION_QUOTA_WINDOW_NUM, "alter.log.dirs.replication.quota.window.num", \
      INT, "11", AT_LEAST(1), LOW, READ_ONLY, ACCEPTED, 0, \
      "Samples kept for the quota on moves between directories.") \
    X(ALTER_LOG_DIRS_REPLICATION_QUOTA_WINDOW_SIZE_SECONDS, \
      "alter.log.dirs.replication.quota.window.size.seconds", INT, "1", AT_LEAST(1), LOW, READ_ONLY, \
      ACCEPTED, 0, "Length of one sample of the quota on moves between directories.") \
    X(FOLLOWER_FETCH_LAST_TIERED_OFFSET_ENABLE, "follower.fetch.last.tiered.offset.enable", BOOLEAN, \
      "false", ANY, MEDIUM, CLUSTER_WIDE, USED, 0, \
      "Whether a new follower starts at the last tiered offset.")

/* Logs on disk. */
#define CFG_TABLE_LOG(X) \
    X(LOG_DIRS, "log.dirs", LIST, "./data", SOME, HIGH, READ_ONLY, USED, 0, \
      "Log directories, at most 31; each partition is stored in one of them. If not set, log.dir is used.") \
    X(LOG_DIR, "log.dir", LIST, NULL, SOME, HIGH, READ_ONLY, USED, 0, "Used if log.dirs is not set.") \
    X(METADATA_LOG_DIR, "metadata.log.dir", STRING, NULL, ANY, HIGH, READ_ONLY, USED, 0, \
      "Directory of the metadata log, one of log.dirs or another. Null: the first of log.dirs.") \
    X(CORDONED_LOG_DIRS, "cordoned.log.dirs", LIST, "", ANY, MEDIUM, PER_BROKER, USED, 0, \
      "Entries of log.dirs that get no new partitions, or * for all. A broker with all of them cordoned gets only " \
      "partitions that are assigned to it manually.") \
    X(LOG_DIR_FAILURE_TIMEOUT_MS, "log.dir.failure.timeout.ms", LONG, "30000", AT_LEAST(1), LOW, \
      READ_ONLY, USED, 0, "How long a failed directory may stay unreported before the broker stops.") \
    X(LOG_SEGMENT_BYTES, "log.segment.bytes", INT, "1073741824", AT_LEAST(14), HIGH, \
      CLUSTER_WIDE, USED, 0, "Size at which the active segment is rolled.") \
    X(LOG_ROLL_MS, "log.roll.ms", LONG, NULL, ANY, HIGH, CLUSTER_WIDE, USED, 0, \
      "Age at which the active segment is rolled. Null: log.roll.hours.") \
    X(LOG_ROLL_HOURS, "log.roll.hours", INT, "168", AT_LEAST(1), HIGH, READ_ONLY, USED, 0, "log.roll.ms in hours.") \
    X(LOG_ROLL_JITTER_MS, "log.roll.jitter.ms", LONG, NULL, ANY, HIGH, CLUSTER_WIDE, USED, 0, \
      "Maximum random jitter subtracted from log.roll.ms, so that segments do not all roll at once. Null: " \
      "log.roll.jitter.hours.") \
    X(LOG_ROLL_JITTER_HOURS, "log.roll.jitter.hours", INT, "0", AT_LEAST(0), HIGH, READ_ONLY, USED, \
      0, "log.roll.jitter.ms in hours.") \
    X(LOG_INDEX_INTERVAL_BYTES, "log.index.interval.bytes", INT, "4096", AT_LEAST(0), MEDIUM, \
      CLUSTER_WIDE, USED, 0, "Bytes of records between two index entries.") \
    X(LOG_INDEX_SIZE_MAX_BYTES, "log.index.size.max.bytes", INT, "10485760", AT_LEAST(4), MEDIUM, \
      CLUSTER_WIDE, USED, 0, \
      "Maximum size of a segment's offset or time index. The segment is rolled when one is full.") \
    X(LOG_PREALLOCATE, "log.preallocate", BOOLEAN, "false", ANY, MEDIUM, CLUSTER_WIDE, ACCEPTED, 0, \
      "Whether Kafka preallocates new segments. Sluice always allocates space ahead of the writer.") \
    X(LOG_RETENTION_MS, "log.retention.ms", LONG, NULL, ANY, HIGH, CLUSTER_WIDE, USED, 0, \
      "How long records are retained; -1: forever. Null: log.retention.minutes.") \
    X(LOG_RETENTION_MINUTES, "log.retention.minutes", INT, NULL, ANY, HIGH, READ_ONLY, USED, 0, \
      "log.retention.ms in minutes. Null: log.retention.hours.") \
    X(LOG_RETENTION_HOURS, "log.retention.hours", INT, "168", ANY, HIGH, READ_ONLY, USED, 0, \
      "log.retention.ms in hours.") \
    X(LOG_RETENTION_BYTES, "log.retention.bytes", LONG, "-1", ANY, HIGH, CLUSTER_WIDE, USED, 0, \
      "Bytes retained per partition; -1: unlimited.") \
    X(LOG_RETENTION_CHECK_INTERVAL_MS, "log.retention.check.interval.ms", LONG, "300000", \
      AT_LEAST(1), MEDIUM, READ_ONLY, USED, 0, "How often retention checks for segments to delete.") \
    X(LOG_SEGMENT_DELETE_DELAY_MS, "log.segment.delete.delay.ms", LONG, "60000", AT_LEAST(0), HIGH, \
      CLUSTER_WIDE, USED, 0, "Delay before the files of a deleted segment or topic are removed from disk, " \
      "unless space is short.") \
    X(LOG_CLEANUP_POLICY, "log.cleanup.policy", LIST, "delete", ITEMS("compact|delete"), MEDIUM, \
      CLUSTER_WIDE, USED, 0, "Cleanup policy for old segments: delete, compact or both. Empty retains everything.") \
    X(LOG_CLEANER_ENABLE, "log.cleaner.enable", BOOLEAN, "true", ANY, MEDIUM, READ_ONLY, USED, \
      0, "Whether log compaction runs.") \
    X(LOG_CLEANER_THREADS, "log.cleaner.threads", INT, "1", AT_LEAST(0), MEDIUM, CLUSTER_WIDE, \
      USED, 0, "Threads that decompress, filter and compress records for compaction; 0 counts as 1. Unless this is set, " \
      "there is one for each storage thread.") \
    X(LOG_CLEANER_BACKOFF_MS, "log.cleaner.backoff.ms", LONG, "15000", AT_LEAST(0), MEDIUM, \
      CLUSTER_WIDE, USED, 0, "How long the log cleaner sleeps when there is nothing to compact.") \
    X(LOG_CLEANER_DEDUPE_BUFFER_SIZE, "log.cleaner.dedupe.buffer.size", LONG, "134217728", ANY, \
      MEDIUM, CLUSTER_WIDE, USED, 0, \
      "Memory for the log cleaner's map of keys. Unless this is set, it follows the broker's memory.") \
    X(LOG_CLEANER_IO_BUFFER_LOAD_FACTOR, "log.cleaner.io.buffer.load.factor", DOUBLE, "0.9", ANY, \
      MEDIUM, CLUSTER_WIDE, USED, 0, "Maximum load factor of the log cleaner's map of keys.") \
    X(LOG_CLEANER_IO_BUFFER_SIZE, "log.cleaner.io.buffer.size", INT, "524288", AT_LEAST(0), MEDIUM, \
      CLUSTER_WIDE, ACCEPTED, 0, "Kafka's read and write buffers for compaction.") \
    X(LOG_CLEANER_IO_MAX_BYTES_PER_SECOND, "log.cleaner.io.max.bytes.per.second", DOUBLE, \
      "1.7976931348623157E308", ANY, MEDIUM, CLUSTER_WIDE, USED, 0, \
      "Throttle for the log cleaner's reads and writes, in bytes per second.") \
    X(LOG_CLEANER_DELETE_RETENTION_MS, "log.cleaner.delete.retention.ms", LONG, "86400000", \
      AT_LEAST(0), MEDIUM, CLUSTER_WIDE, USED, 0, "How long tombstones stay in a compacted log.") \
    X(LOG_CLEANER_MIN_CLEANABLE_RATIO, "log.cleaner.min.cleanable.ratio", DOUBLE, "0.5", \
      REALS(0, 1), MEDIUM, CLUSTER_WIDE, USED, 0, \
      "Fraction of a log that must be uncompacted before it is compacted.") \
    X(LOG_CLEANER_MIN_COMPACTION_LAG_MS, "log.cleaner.min.compaction.lag.ms", LONG, "0", \
      AT_LEAST(0), MEDIUM, CLUSTER_WIDE, USED, 0, "Minimum time that a record stays uncompacted.") \
    X(LOG_CLEANER_MAX_COMPACTION_LAG_MS, "log.cleaner.max.compaction.lag.ms", LONG, \
      "9223372036854775807", AT_LEAST(1), MEDIUM, CLUSTER_WIDE, USED, 0, \
      "Maximum time that a record stays ineligible for compaction.") \
    X(LOG_FLUSH_INTERVAL_MESSAGES, "log.flush.interval.messages", LONG, "9223372036854775807", \
      AT_LEAST(1), HIGH, CLUSTER_WIDE, USED, 0, \
      "Default of the topic key flush.messages, which matters only with write caching; 1 turns that off.") \
    X(LOG_FLUSH_INTERVAL_MS, "log.flush.interval.ms", LONG, NULL, ANY, HIGH, CLUSTER_WIDE, USED, 0, \
      "Default of the topic key flush.ms: how long records of topics with write caching may wait in memory; 0 turns " \
      "write caching off. Null: log.flush.scheduler.interval.ms.") \
    X(LOG_FLUSH_SCHEDULER_INTERVAL_MS, "log.flush.scheduler.interval.ms", LONG, \
      "9223372036854775807", ANY, HIGH, READ_ONLY, USED, 0, "Default of log.flush.interval.ms.") \
    X(LOG_FLUSH_OFFSET_CHECKPOINT_INTERVAL_MS, "log.flush.offset.checkpoint.interval.ms", INT, \
      "60000", AT_LEAST(0), HIGH, READ_ONLY, ACCEPTED, 0, \
      "Interval of Kafka's recovery point checkpoint. Sluice uses its journal instead.") \
    X(LOG_FLUSH_START_OFFSET_CHECKPOINT_INTERVAL_MS, \
      "log.flush.start.offset.checkpoint.interval.ms", INT, "60000", AT_LEAST(0), HIGH, READ_ONLY, \
      ACCEPTED, 0, "Interval of Kafka's log start offset checkpoint. Sluice uses its journal instead.") \
    X(LOG_INITIAL_TASK_DELAY_MS, "log.initial.task.delay.ms", LONG, "30000", AT_LEAST(0), LOW, \
      READ_ONLY, ACCEPTED, INTERNAL, "Delay of Kafka's first background tasks.") \
    X(LOG_MESSAGE_TIMESTAMP_TYPE, "log.message.timestamp.type", STRING, "CreateTime", \
      ONE_OF("CreateTime|LogAppendTime"), MEDIUM, CLUSTER_WIDE, USED, 0, \
      "Whether a record keeps the producer's timestamp (CreateTime) or gets the broker's (LogAppendTime).") \
    X(LOG_MESSAGE_TIMESTAMP_BEFORE_MAX_MS, "log.message.timestamp.before.max.ms", LONG, \
      "9223372036854775807", AT_LEAST(0), MEDIUM, CLUSTER_WIDE, USED, 0, \
      "How far a record's timestamp may be behind the broker's clock.") \
    X(LOG_MESSAGE_TIMESTAMP_AFTER_MAX_MS, "log.message.timestamp.after.max.ms", LONG, "3600000", \
      AT_LEAST(0), MEDIUM, CLUSTER_WIDE, USED, 0, "How far a record's timestamp may be ahead of the broker's clock.") \
    X(LOG_MESSAGE_TIMESTAMP_DIFFERENCE_MAX_MS, "log.message.timestamp.difference.max.ms", LONG, NULL, \
      AT_LEAST(0), MEDIUM, CLUSTER_WIDE, USED, OPTIONAL, \
      "Kafka 3 key: the value of log.message.timestamp.before.max.ms and .after.max.ms unless they set a limit.") \
    X(LOG_MESSAGE_FORMAT_VERSION, "log.message.format.version", STRING, NULL, ANY, MEDIUM, CLUSTER_WIDE, \
      ACCEPTED, OPTIONAL, "Kafka 3 key. As in Kafka 3, records are always written in message format 2.") \
    X(LOG_MESSAGE_DOWNCONVERSION_ENABLE, "log.message.downconversion.enable", BOOLEAN, NULL, ANY, LOW, \
      CLUSTER_WIDE, USED, OPTIONAL, \
      "Kafka 3 key. If false, Fetch versions 0 to 3, which need down-conversion, get UNSUPPORTED_VERSION. Unset means true.") \
    X(LOG_LOCAL_RETENTION_BYTES, "log.local.retention.bytes", LONG, "-2", AT_LEAST(-2), MEDIUM, \
      CLUSTER_WIDE, USED, 0, "Local bytes kept when a topic is tiered.") \
    X(LOG_LOCAL_RETENTION_MS, "log.local.retention.ms", LONG, "-2", AT_LEAST(-2), MEDIUM, \
      CLUSTER_WIDE, USED, 0, "Local time kept when a topic is tiered.") \
    X(LOG_REMOTE_COPY_LAG_BYTES, "log.remote.copy.lag.bytes", \
      LONG, "-1", AT_LEAST(-1), MEDIUM, CLUSTER_WIDE, USED, 0, \
      "Default of remote.copy.lag.bytes, which delays the uploads of a tiered topic by size.") \
    X(LOG_REMOTE_COPY_LAG_MS, "log.remote.copy.lag.ms", \
      LONG, "0", AT_LEAST(-1), MEDIUM, CLUSTER_WIDE, USED, 0, \
      "Default of remote.copy.lag.ms, which delays the uploads of a tiered topic by time.") \
    X(NUM_RECOVERY_THREADS_PER_DATA_DIR, "num.recovery.threads.per.data.dir", INT, "2", AT_LEAST(1), \
      HIGH, CLUSTER_WIDE, ACCEPTED, 0, \
      "Kafka's recovery threads. Here the first reactor recovers all logs.") \
    X(PRODUCER_ID_EXPIRATION_MS, "producer.id.expiration.ms", INT, "86400000", AT_LEAST(1), LOW, \
      CLUSTER_WIDE, USED, 0, "How long a partition keeps the state of an idle idempotent producer.") \
    X(PRODUCER_ID_EXPIRATION_CHECK_INTERVAL_MS, "producer.id.expiration.check.interval.ms", INT, \
      "600000", AT_LEAST(1), LOW, READ_ONLY, USED, INTERNAL, "How often expired producer ids are removed.")

/* clang-format on */

#endif
