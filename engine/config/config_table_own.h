/* Rows of the configuration table: keys of Sluice alone. Columns: config_table.h. */
#ifndef SLUICE_ENGINE_CONFIG_CONFIG_TABLE_OWN_H
#define SLUICE_ENGINE_CONFIG_CONFIG_TABLE_OWN_H

/* clang-format off */
/* Keys of Sluice alone. */
#define CFG_TABLE_OWN(X) \
    X(WRITE_CACHING_DEFAULT, "write.caching.default", BOOLEAN, "false", ANY, MEDIUM, READ_ONLY, \
      USED, 0, \
      "Default of the topic key write.caching: whether records are acknowledged before they are on disk. A power " \
      "failure or a kernel crash may then lose the newest; a crash of the broker does not. Internal topics are always synced first.") \
    X(RECORD_VALIDATION, "record.validation", STRING, "full", ONE_OF("full|header"), MEDIUM, \
      READ_ONLY, USED, 0, \
      "How a produced batch is validated: full checks every record, also compressed ones; header checks only the " \
      "batch header.") \
    X(SLUICE_REACTORS, "sluice.reactors", INT, "0", RANGE(0, 256), HIGH, READ_ONLY, USED, 0, \
      "Number of reactors (event loop threads); at most 64 start. 0: one for each core that affinity and the CPU " \
      "quota allow, but a machine with 2 to 4 cores leaves one free. Use fewer if busy programs share the machine. " \
      "A memory limit may allow fewer than are asked for: see sluice.memory.plan.") \
    X(SLUICE_IO, "sluice.io", STRING, "auto", ONE_OF("auto|uring|threads"), MEDIUM, READ_ONLY, USED, 0, \
      "I/O interface. uring: io_uring. threads: epoll and threads, which need no permission but use more CPU. auto: " \
      "io_uring, or threads with a warning where io_uring is not permitted.") \
    X(SLUICE_SHARDS, "sluice.shards", INT, "0", RANGE(0, 64), MEDIUM, READ_ONLY, USED, 0, \
      "Number of reactors that store partitions (storage threads), each with a journal in every log directory. 0: the " \
      "largest power of two within a quarter of the reactors and one for every 4,000 IOPS of the slowest data disk, " \
      "and at least 1. It may change at any restart.") \
    X(SLUICE_PLACEMENT, "sluice.placement", STRING, "auto", ONE_OF("auto|fused|split"), MEDIUM, \
      READ_ONLY, USED, 0, \
      "auto: from four reactors on, storage threads take no connections, unless they are more than half of all. " \
      "fused: every reactor handles connections and partitions. split: half of the reactors handle each. With either, " \
      "sluice.shards can set another number of storage threads.") \
    X(SLUICE_PIN_CORES, "sluice.pin.cores", BOOLEAN, "true", ANY, MEDIUM, READ_ONLY, USED, 0, \
      "Whether each reactor is pinned to a core, if there is one for each.") \
    X(SLUICE_POOL_BYTES, "sluice.pool.bytes", LONG, "268435456", RANGE(8388608, INT64_C(1) << 42), \
      HIGH, READ_ONLY, USED, 0, \
      "Memory for requests and cached records across all reactors, reserved at startup and used on demand. Half " \
      "holds the newest records, and a quarter caches records read from disk. A batch larger than a reactor's share " \
      "grows that share for a while. Unless this is set, each part follows the machine: up to a quarter of the memory " \
      "limit for recent records, a sixteenth for the read cache, and 32 MiB per network thread for requests. Under a " \
      "memory limit below about 610 MiB they are smaller: see sluice.memory.plan.") \
    X(SLUICE_MEMORY_PLAN, "sluice.memory.plan", STRING, "", ANY, LOW, READ_ONLY, USED, 0, \
      "Shows how the broker divided its memory limit at startup. A value that is set here is ignored.") \
    X(SLUICE_INDEX_CACHE_BYTES, "sluice.index.cache.bytes", LONG, "0", RANGE(0, INT64_C(1) << 42), LOW, \
      READ_ONLY, USED, 0, \
      "Memory for the offset and time indexes of segments, across all reactors. Other entries are read from the " \
      "index files when needed. 0 means a 32nd of the memory limit.") \
    X(SLUICE_PRODUCER_ENTRIES_MAX, "sluice.producer.entries.max", LONG, "0", RANGE(0, INT32_MAX), MEDIUM, \
      CLUSTER_WIDE, USED, 0, \
      "Pairs of producer id and partition that a broker remembers. At the limit, those that have been idle for five " \
      "minutes are evicted, and if there are none, the partitions with the most entries refuse new producers. " \
      "0: it follows the memory that the process may have.") \
    X(SLUICE_METADATA_MAX_BYTES, "sluice.metadata.max.bytes", LONG, "0", RANGE(0, INT64_C(1) << 42), MEDIUM, \
      CLUSTER_WIDE, USED, 0, \
      "Memory of a node for the cluster's metadata and its own replicas. The controller refuses new topics, partitions, " \
      "ACLs, configs, quotas, users and tokens that would exceed it on any node. 0: it follows the node's memory limit.") \
    X(SLUICE_TOPIC_DELETE_DELAY_MS, "sluice.topic.delete.delay.ms", LONG, "0", AT_LEAST(0), MEDIUM, CLUSTER_WIDE, USED, 0, \
      "Least time for which a deleted topic's files and remote objects stay, for `sluice topic restore` and `sluice tier " \
      "restore`. Expired segments do not wait for it. A restart begins it again. The files go early if disk space is " \
      "short, and at once if the topic itself had file.delete.delay.ms=0.") \
    X(SLUICE_SEGMENTS_MAX, "sluice.segments.max", LONG, "0", RANGE(0, INT64_C(1) << 40), LOW, CLUSTER_WIDE, USED, 0, \
      "Number of closed segments on a broker. Beyond it, partitions with more than an equal share fill their segments " \
      "to 1 GiB, whatever segment.ms and segment.bytes say. 0: one for each 16 KiB of the memory limit.") \
    X(SLUICE_ABORTED_TRANSACTIONS_MAX, "sluice.aborted.transactions.max", LONG, "0", RANGE(0, INT64_C(1) << 40), LOW, \
      CLUSTER_WIDE, USED, 0, \
      "Number of aborted transactions in a broker's partitions. Beyond it, partitions with more than an equal share " \
      "refuse new transactions. 0: it follows the memory that the process may have.") \
    X(SLUICE_PROTECTED_TOPICS, "sluice.protected.topics", LIST, "", ANY, MEDIUM, CLUSTER_WIDE, USED, 0, \
      "Topics that no client can delete. In a name, * stands for any text. The active controller's value applies.") \
    X(SLUICE_MIN_REPLICATION_FACTOR, "sluice.min.replication.factor", INT, "1", RANGE(1, 32767), MEDIUM, CLUSTER_WIDE, \
      USED, 0, \
      "Lowest replication factor of new topics and partitions, and to which a reassignment may reduce a partition. " \
      "The active controller's value applies.") \
    X(SLUICE_MAX_PARTITIONS_PER_TOPIC, "sluice.max.partitions.per.topic", INT, "0", AT_LEAST(0), MEDIUM, CLUSTER_WIDE, \
      USED, 0, \
      "Most partitions that a topic can be created with or increased to. 0: no limit. The active controller's value applies.") \
    X(SLUICE_GROUPS_MAX_BYTES, "sluice.groups.max.bytes", LONG, "0", RANGE(0, INT64_C(1) << 42), MEDIUM, \
      CLUSTER_WIDE, USED, 0, \
      "Memory of a broker for groups, their offsets and share state. Beyond it new groups are refused, and a " \
      "seventh later offsets of further partitions. 0: it follows the memory that the process may have.") \
    X(SLUICE_TRANSACTIONAL_IDS_MAX_BYTES, "sluice.transactional.ids.max.bytes", LONG, "0", \
      RANGE(0, INT64_C(1) << 42), MEDIUM, CLUSTER_WIDE, USED, 0, \
      "Memory of a broker for transactional ids. Beyond it a new id replaces the one that has been idle longest. " \
      "0: it follows the memory that the process may have.") \
    X(SLUICE_TRANSACTIONAL_ID_MIN_IDLE_MS, "sluice.transactional.id.min.idle.ms", INT, "3600000", AT_LEAST(0), \
      LOW, CLUSTER_WIDE, USED, 0, \
      "How long a transactional id must have been idle before a new one may replace it. If none has, new ids are refused.") \
    X(SLUICE_READ_AHEAD_BYTES, "sluice.read.ahead.bytes", INT, "4194304", RANGE(0, 1073741824), MEDIUM, \
      READ_ONLY, USED, 0, \
      "Maximum read-ahead for a consumer that reads old records sequentially. All consumers of a shard together " \
      "use at most half of its cache. 0 turns read-ahead off.") \
    X(SLUICE_JOURNAL_FILE_BYTES, "sluice.journal.file.bytes", LONG, "33554432", \
      RANGE(65536, 1073741824), MEDIUM, READ_ONLY, USED, 0, \
      "Size of one journal file; a multiple of 4096. Files grow by themselves for larger batches. Unless this is set, " \
      "it is 32 MiB, or less where the journals would take more than an eighth of the volume.") \
    X(SLUICE_JOURNAL_FILES, "sluice.journal.files", INT, "4", RANGE(3, 64), MEDIUM, READ_ONLY, USED, \
      0, "Journal files per shard and log directory. Unless this is set, there are 4, and more while many " \
      "partitions are written to, within an eighth of the volume.") \
    X(SLUICE_JOURNAL_SLOTS, "sluice.journal.slots", INT, "0", RANGE(0, 4), MEDIUM, READ_ONLY, USED, \
      0, "Commit groups that may be in flight at a time per shard and log directory. 0: one, and more on a disk with " \
      "a long round trip, as long as that does not slow them down.") \
    X(SLUICE_COMMIT_INTERVAL_US, "sluice.commit.interval.us", INT, "-1", RANGE(-1, 100000), MEDIUM, READ_ONLY, USED, \
      0, "Least time between the fsyncs of small commit groups whose producers send further requests meanwhile. " \
      "A producer that waits for each response is never delayed. -1: 600. 0: none.") \
    X(SLUICE_COALESCE_US, "sluice.coalesce.us", INT, "1000", RANGE(0, 100000), LOW, READ_ONLY, USED, 0, \
      "Longest time for which a busy broker delays small requests and fetch responses, to handle several together " \
      "with less CPU. Nothing is delayed under a light load. 0: never.") \
    X(SLUICE_DISK_LATENCY_BUDGET_US, "sluice.disk.latency.budget.us", INT, "2000", RANGE(1, 10000000), MEDIUM, \
      CLUSTER_WIDE, USED, 0, \
      "How much reads of old records, replicas that catch up, compaction and other background I/O may add to the median " \
      "produce latency, in microseconds. They take all of the disk that fits within it. A replica is not " \
      "removed from the ISR as slow while its writes take less than five times this, or 2 s if that is less.") \
    X(SLUICE_DISK_BYTES_PER_SECOND, "sluice.disk.bytes.per.second", LONG, "0", RANGE(0, INT64_C(1) << 40), MEDIUM, \
      READ_ONLY, USED, 0, \
      "Throughput limit of each data volume, reads and writes together, as its provider states it. Background work " \
      "stays below it. 0: only the latency budget holds.") \
    X(SLUICE_DISK_REQUESTS_PER_SECOND, "sluice.disk.requests.per.second", INT, "0", RANGE(0, INT32_MAX), MEDIUM, \
      READ_ONLY, USED, 0, "IOPS limit of each data volume, in the same way. The default of sluice.shards follows it. " \
      "0: none, and a broker with eight or more reactors probes each disk at startup.") \
    X(SLUICE_SLOW_REPLICA_REMOVAL, "sluice.slow.replica.removal", BOOLEAN, "true", ANY, MEDIUM, CLUSTER_WIDE, USED, 0, \
      "Whether a replica that is far slower than the others leaves the ISR, a leader with such a disk hands over after 3 s, " \
      "and the active controller and coordinators avoid slow disks and dead links. " \
      "For partitions it needs eligible leader replicas (ELR) and min.insync.replicas of 2 or more. A topic can override it.") \
    X(SLUICE_SLOW_REQUEST_MS, "sluice.slow.request.ms", INT, "1000", RANGE(0, INT32_MAX), LOW, CLUSTER_WIDE, USED, 0, \
      "A request that takes this long is logged with its client, correlation id and stages, at most once in 10 s for each API. " \
      "A wait that the client asked for does not count. 0 turns this off.") \
    X(SLUICE_SCRUB_INTERVAL_MS, "sluice.scrub.interval.ms", LONG, "1209600000", RANGE(0, INT64_C(1) << 40), MEDIUM, \
      CLUSTER_WIDE, USED, 0, \
      "The scrubber reads and checks all local data within this time, and has corrupt files repaired. 0: it is off.") \
    X(SLUICE_CLOCK_TOLERANCE_MS, "sluice.clock.tolerance.ms", LONG, "60000", RANGE(5000, INT64_C(1) << 50), LOW, \
      CLUSTER_WIDE, USED, 0, \
      "The wall clock may jump, or differ from the other nodes' clocks, by this much before expiry stops following it.") \
    X(SLUICE_CLOCK_LEAP_MAX_WAIT_MS, "sluice.clock.leap.max.wait.ms", LONG, "86400000", RANGE(0, INT64_C(1) << 50), LOW, \
      CLUSTER_WIDE, USED, 0, \
      "A jump of the wall clock takes effect on expiry when it has lasted for a tenth of its size, or for this long.") \
    X(SLUICE_CLOCK_ACCEPTED_MS, "sluice.clock.accepted.ms", LONG, "-1", RANGE(-1, INT64_C(1) << 50), LOW, \
      CLUSTER_WIDE, USED, 0, \
      "A jump to this time, in ms since 1970, takes effect at once. sluice clock accept sets and removes it.") \
    X(SLUICE_COMMIT_MAX_BYTES, "sluice.commit.max.bytes", INT, "4194304", RANGE(65536, 67108864), \
      MEDIUM, READ_ONLY, USED, 0, "Maximum size of a commit group.") \
    X(SLUICE_DIRECT_MIN_BYTES, "sluice.direct.min.bytes", INT, "65536", RANGE(0, 1073741824), MEDIUM, \
      READ_ONLY, USED, 0, \
      "When this many bytes of a partition are waiting for the disk, its batches are written directly to the " \
      "segment, bypassing the journal; 0: never. Unless this is set, the broker measures both ways for 64 KiB " \
      "or more, and takes the faster.") \
    X(SLUICE_WRITEBACK_DIRTY_BYTES, "sluice.writeback.dirty.bytes", LONG, "67108864", \
      RANGE(65536, INT64_C(1) << 40), MEDIUM, READ_ONLY, USED, 0, \
      "Limit of the bytes that are only in the journal, and await write-back to the segments; and, apart from " \
      "those, of the bytes that wait in memory with write caching. Unless this is set, the limit follows the broker's memory, " \
      "up to 512 MiB.") \
    X(SLUICE_CACHE_RING_BYTES, "sluice.cache.ring.bytes", LONG, "-1", RANGE(-1, INT64_C(1) << 40), MEDIUM, \
      READ_ONLY, USED, 0, \
      "Size of all cache rings together, which keep records of topics with write.caching in the page cache until they are durable. " \
      "Each shard of each log directory has one, of at most 96 MiB. -1: it follows the broker's memory and the kernel's " \
      "threshold for dirty pages. 0: those topics sync.") \
    X(SLUICE_WRITEBACK_AGE_MS, "sluice.writeback.age.ms", INT, "1000", RANGE(1, 3600000), MEDIUM, \
      READ_ONLY, USED, 0, "Age of such bytes after which segments are written. Unless this is set, it is 1 s, but " \
      "a busy shard writes at most 50 partitions a second for their age alone.") \
    X(SLUICE_SEGMENT_REUSE_BYTES, "sluice.segment.reuse.bytes", LONG, "0", RANGE(0, INT64_MAX), MEDIUM, \
      READ_ONLY, USED, 0, \
      "Limit for each disk of the segment files that retention has deleted, and that stay to be overwritten by their partition's next " \
      "segments. That lowers the latency of a busy disk with ext4 or XFS, " \
      "but deleted records stay on it for longer. 0: no file is reused.") \
    X(SLUICE_SEGMENT_REUSE_MS, "sluice.segment.reuse.ms", LONG, "3600000", RANGE(1, INT64_C(31536000000)), MEDIUM, \
      READ_ONLY, USED, 0, \
      "With sluice.segment.reuse.bytes: the time from a segment's deletion after which its bytes are removed from the disk, " \
      "unless they were overwritten. To be of use it must cover the delete delay, a retention check and two segment rolls.") \
    X(SLUICE_OPEN_SEGMENTS_MAX, "sluice.open.segments.max", INT, "0", RANGE(0, INT32_MAX), MEDIUM, \
      READ_ONLY, USED, 0, \
      "File descriptors for segments: three quarters for open segment files, the rest for indexes and " \
      "directories. 0: three eighths of `ulimit -n`, less 64 and 28 per reactor.") \
    X(SLUICE_UNREADABLE_IS_TORN, "sluice.unreadable.is.torn", BOOLEAN, "false", ANY, LOW, READ_ONLY, USED, 0, \
      "For one startup after disk corruption: unreadable data counts as a torn write that was never acknowledged, " \
      "and logs are truncated there. Otherwise such a startup fails.") \
    X(SLUICE_CLUSTER_ENABLE, "sluice.cluster.enable", BOOLEAN, "false", ANY, MEDIUM, READ_ONLY, USED, 0, \
      "Lets other nodes join a node that has both roles and is the only voter. Any other quorum is a cluster " \
      "without this key. With zookeeper.connect, the first broker does not run standalone until a second arrives.") \
    X(SLUICE_AUDIT, "sluice.audit", STRING, "denied", ONE_OF("denied|all|off"), LOW, READ_ONLY, USED, 0, \
      "Which authorization decisions are logged. It needs an authorizer; changes of ACLs, users and configs are " \
      "then logged with any value.") \
    X(SLUICE_TLS_THREADS, "sluice.tls.threads", INT, "0", RANGE(0, 64), LOW, READ_ONLY, USED, 0, \
      "The most threads for the TLS handshakes of each listener. 0: half of the reactors, rounded up, and at most 16.") \
    X(SLUICE_TLS_RELOAD_MS, "sluice.tls.reload.ms", INT, "10000", RANGE(0, INT32_MAX), LOW, READ_ONLY, USED, 0, \
      "How often keystore and truststore files are checked for changes, at most once a second; 0: never.") \
    X(SLUICE_CLUSTER_ID, "sluice.cluster.id", STRING, "", ANY, LOW, READ_ONLY, USED, 0, \
      "cluster.id with which an empty directory is formatted at startup; empty: a random one. A formatted directory " \
      "keeps its id.") \
    X(SLUICE_USERS, "sluice.users", PASSWORD, NULL, ANY, MEDIUM, READ_ONLY, USED, 0, \
      "Static users for PLAIN and SCRAM, such as the first administrator: `admin=\"secret\" app=\"other\"`. An " \
      "entry is ignored if that user has SCRAM credentials in the metadata log.") \
    X(SLUICE_JAAS_FILE, "sluice.jaas.file", STRING, "", ANY, MEDIUM, READ_ONLY, USED, 0, \
      "JAAS file with a section `KafkaServer` or `listener.KafkaServer`, which Java takes as java.security.auth.login.config.") \
    X(SLUICE_OAUTHBEARER_REQUIRE_AUDIENCE, "sluice.oauthbearer.require.audience", BOOLEAN, "true", ANY, LOW, READ_ONLY, \
      USED, 0, \
      "false accepts tokens that have no `aud` claim, such as Amazon Cognito's access tokens; it requires " \
      "`sasl.oauthbearer.expected.issuer`. A token that has the claim must still name an expected audience.") \
    X(SLUICE_LOGIN_TIMEOUT_MS, "sluice.login.timeout.ms", INT, "10000", AT_LEAST(100), LOW, READ_ONLY, USED, 0, \
      "Timeout for a new connection's TLS handshake, and again for its authentication.") \
    X(SLUICE_LOGIN_FAILURES_PER_IP, "sluice.login.failures.per.ip", INT, "10", RANGE(0, 1000000), LOW, READ_ONLY, USED, 0, \
      "Failed authentications a second, of one user name from one address on one listener, beyond which its attempts wait. " \
      "An address that fails more often in all waits as a whole only while the listener is crowded. 0: no limit.") \
    X(SLUICE_CORE_DUMPS, "sluice.core.dumps", BOOLEAN, "false", ANY, LOW, READ_ONLY, USED, 0, \
      "Whether a broker with TLS or SASL, which has keys and passwords in memory, may dump core and be traced by its user.") \
    X(SLUICE_ZERO_COPY_MIN_BYTES, "sluice.zero.copy.min.bytes", INT, "32768", RANGE(0, INT32_MAX), \
      LOW, READ_ONLY, USED, 0, "Minimum size of a zero-copy send; 0 turns zero-copy off.") \
    X(ZOOKEEPER_CONNECT, "zookeeper.connect", STRING, "", ANY, LOW, READ_ONLY, USED, 0, \
      "host:port,.../chroot of ZooKeeper. Brokers that name the same one form a cluster, and a directory that Kafka left in " \
      "ZooKeeper mode is taken over. Not used beside controller.quorum.voters or bootstrap servers.") \
    X(ZOOKEEPER_SESSION_TIMEOUT_MS, "zookeeper.session.timeout.ms", INT, "18000", ANY, LOW, READ_ONLY, USED, 0, \
      "ZooKeeper session timeout, after which a broker's registration expires.") \
    X(ZOOKEEPER_CONNECTION_TIMEOUT_MS, "zookeeper.connection.timeout.ms", INT, NULL, ANY, LOW, READ_ONLY, ACCEPTED, 0, \
      "The first startup waits for ZooKeeper indefinitely.") \
    X(ZOOKEEPER_SET_ACL, "zookeeper.set.acl", STRING, "false", ANY, LOW, READ_ONLY, USED, 0, \
      "Not supported: if true, a new broker refuses to start, and one with data runs standalone.") \
    X(ZOOKEEPER_SSL_CLIENT_ENABLE, "zookeeper.ssl.client.enable", STRING, "false", ANY, LOW, READ_ONLY, USED, 0, \
      "Not supported: if true, a new broker refuses to start, and one with data runs standalone.") \
    X(SLUICE_CONSOLE_LISTENER, "sluice.console.listener", STRING, "", ANY, MEDIUM, READ_ONLY, USED, 0, \
      "host:port of the web console, :port for every address; empty: none.") \
    X(SLUICE_CONSOLE_ANONYMOUS, "sluice.console.anonymous", STRING, "auto", ONE_OF("auto|none|read|write"), MEDIUM, \
      READ_ONLY, USED, 0, \
      "Console access without signing in. auto: read if the console listens on loopback, reaches the broker " \
      "without TLS or SASL, and there is no authorizer; otherwise none.") \
    X(SLUICE_CONSOLE_CLIENT_CONFIG, "sluice.console.client.config", STRING, "", ANY, LOW, READ_ONLY, USED, 0, \
      "Client properties file for the console's connections: its own credentials, TLS stores, or another listener " \
      "(bootstrap.servers with security.protocol).") \
    X(SLUICE_CONSOLE_HOSTS, "sluice.console.hosts", STRING, "", ANY, LOW, READ_ONLY, USED, 0, \
      "Host names by which browsers may reach the console, separated by commas. localhost, IP addresses and " \
      "the broker's advertised names are always allowed.") \
    X(SLUICE_CONSOLE_SCHEMA_REGISTRY_URL, "sluice.console.schema.registry.url", PASSWORD, NULL, ANY, LOW, READ_ONLY, USED, 0, \
      "URL of the schema registry by which the console decodes Avro, Protobuf and JSON Schema records. It may hold " \
      "user:password@, and is therefore hidden. TLS settings and schema files go into sluice.console.client.config.") \
    X(SLUICE_CONSOLE_SSL_ENABLE, "sluice.console.ssl.enable", BOOLEAN, "false", ANY, MEDIUM, READ_ONLY, USED, 0, \
      "Serve the console over HTTPS, with the broker's `ssl.keystore.*` or with `listener.name.console.ssl.*`.") \
    X(SLUICE_CONSOLE_PLAINTEXT_PASSWORDS, "sluice.console.plaintext.passwords", BOOLEAN, "false", ANY, LOW, READ_ONLY, \
      USED, 0, \
      "Whether the console accepts passwords, and a secured cluster's token, from other machines without HTTPS, as behind a " \
      "proxy that terminates TLS.") \
    X(SLUICE_REGISTRY_LISTENER, "sluice.registry.listener", STRING, "", ANY, MEDIUM, READ_ONLY, USED, 0, \
      "host:port of the schema registry's REST API, :port for every address; empty: none.") \
    X(SLUICE_REGISTRY_TOPIC, "sluice.registry.topic", STRING, "_schemas", NOT_EMPTY, LOW, READ_ONLY, USED, 0, \
      "Topic in which the schema registry keeps its data. The first change creates it.") \
    X(SLUICE_REGISTRY_COMPATIBILITY, "sluice.registry.compatibility", STRING, "BACKWARD", \
      ONE_OF("NONE|BACKWARD|BACKWARD_TRANSITIVE|FORWARD|FORWARD_TRANSITIVE|FULL|FULL_TRANSITIVE"), LOW, READ_ONLY, USED, 0, \
      "Compatibility level of schemas while none is set through the registry's API. Use the same on all nodes.") \
    X(SLUICE_REGISTRY_ANONYMOUS, "sluice.registry.anonymous", STRING, "auto", ONE_OF("auto|none|read|write"), MEDIUM, \
      READ_ONLY, USED, 0, \
      "Schema registry access without credentials. auto: none if there is an authorizer, or a listener with SASL or " \
      "client certificates; otherwise write. With an authorizer, changes also need ACLs for User:ANONYMOUS.") \
    X(SLUICE_REGISTRY_CLIENT_CONFIG, "sluice.registry.client.config", STRING, "", ANY, LOW, READ_ONLY, USED, 0, \
      "Client properties file for the schema registry's connections: its own credentials, TLS stores, or another " \
      "listener (bootstrap.servers with security.protocol). Empty: it connects as brokers connect to each other.") \
    X(SLUICE_REGISTRY_SSL_ENABLE, "sluice.registry.ssl.enable", BOOLEAN, "false", ANY, MEDIUM, READ_ONLY, USED, 0, \
      "Serve the schema registry over HTTPS, with the broker's `ssl.keystore.*` or with `listener.name.registry.ssl.*`.") \
    X(SLUICE_REGISTRY_PLAINTEXT_PASSWORDS, "sluice.registry.plaintext.passwords", BOOLEAN, "false", ANY, LOW, READ_ONLY, \
      USED, 0, "Whether the schema registry accepts passwords from other machines without HTTPS.") \
    X(SLUICE_REGISTRY_MEMORY_BYTES, "sluice.registry.memory.bytes", LONG, "268435456", RANGE(1048576, INT64_C(1) << 36), LOW, \
      READ_ONLY, USED, 0, \
      "Memory for the schema registry's schemas and requests, used on demand. Unless this is set, it is 256 MiB, " \
      "or less to fit the broker's memory: see sluice.memory.plan.") \
    X(SLUICE_METRICS_LISTENER, "sluice.metrics.listener", STRING, "", ANY, MEDIUM, READ_ONLY, USED, 0, \
      "host:port of an HTTP endpoint with metrics for Prometheus (/metrics; /metrics/kafka by Kafka's names), the slowest " \
      "requests (/slow) and health (/healthz, /readyz, /insyncz); empty: none.") \
    X(SLUICE_METRICS_SSL_ENABLE, "sluice.metrics.ssl.enable", BOOLEAN, "false", ANY, MEDIUM, READ_ONLY, USED, 0, \
      "Serve the metrics endpoint over HTTPS, with the broker's `ssl.keystore.*` or with `listener.name.metrics.ssl.*`.") \
    X(SLUICE_METRICS_PARTITIONS_MAX, "sluice.metrics.partitions.max", INT, "10000", RANGE(0, INT32_MAX), LOW, \
      READ_ONLY, USED, 0, "Above this number of partitions, /metrics/kafka reports only sums by topic and group.") \
    X(SLUICE_STALL_WARN_MS, "sluice.stall.warn.ms", INT, "100", RANGE(1, 60000), LOW, READ_ONLY, \
      USED, 0, "An event loop iteration that takes longer is logged, with the phase that took the time.") \
    X(SLUICE_TLS_KEY_UPDATE_BYTES, "sluice.tls.key.update.bytes", LONG, "137438953472", RANGE(1024, 274877906944), \
      LOW, READ_ONLY, USED, 0, "A TLS 1.3 connection updates its key after the node has sent this much with it.")

/* clang-format on */

#endif
