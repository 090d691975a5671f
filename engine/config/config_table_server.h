/* Rows of the configuration table: keys of brokers, listeners, the controller and quotas. Columns: config_table.h. */
#ifndef SLUICE_ENGINE_CONFIG_CONFIG_TABLE_SERVER_H
#define SLUICE_ENGINE_CONFIG_CONFIG_TABLE_SERVER_H

/* clang-format off */
/* Broker, listeners and connections. */
#define CFG_TABLE_SERVER(X) \
    X(PROCESS_ROLES, "process.roles", LIST, "broker,controller", SOME_ITEMS("broker|controller"), \
      HIGH, READ_ONLY, USED, 0, \
      "Roles of this process. With both, and no other node in its quorum, it is a standalone broker.") \
    X(NODE_ID, "node.id", INT, "1", AT_LEAST(0), HIGH, READ_ONLY, USED, 0, \
      "Id of this node in the cluster. Defaults to broker.id if only that is set.") \
    X(BROKER_ID, "broker.id", INT, "-1", ANY, HIGH, READ_ONLY, USED, 0, \
      "Older name of node.id; -1 means not set. If both are set they must be equal.") \
    X(BROKER_RACK, "broker.rack", STRING, NULL, ANY, MEDIUM, READ_ONLY, USED, 0, \
      "Rack of this broker, for rack-aware replica placement. Reported to clients in metadata.") \
    X(LISTENERS, "listeners", LIST, "PLAINTEXT://127.0.0.1:9092", SOME, HIGH, PER_BROKER, USED, 0, \
      "Addresses to listen on, as NAME://host:port. An empty host listens on every address, port 0 lets the kernel " \
      "choose. The protocols are PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL.") \
    X(ADVERTISED_LISTENERS, "advertised.listeners", LIST, NULL, SOME, HIGH, READ_ONLY, USED, 0, \
      "Addresses advertised to clients. Null: those in listeners, with the machine's host name for an empty host.") \
    X(LISTENER_SECURITY_PROTOCOL_MAP, "listener.security.protocol.map", STRING, \
      "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT", ANY, LOW, \
      PER_BROKER, USED, 0, "Security protocol of each listener name, as NAME:PROTOCOL.") \
    X(CONTROLLER_LISTENER_NAMES, "controller.listener.names", LIST, "", ANY, HIGH, READ_ONLY, USED, \
      0, \
      "Names of the controller listeners. Every node of a KRaft cluster needs one; a standalone broker does not.") \
    X(INTER_BROKER_LISTENER_NAME, "inter.broker.listener.name", STRING, NULL, ANY, MEDIUM, \
      READ_ONLY, USED, 0, "Listener for traffic between brokers. Null: chosen by security.inter.broker.protocol.") \
    X(SECURITY_INTER_BROKER_PROTOCOL, "security.inter.broker.protocol", STRING, "PLAINTEXT", \
      ONE_OF("PLAINTEXT|SSL|SASL_PLAINTEXT|SASL_SSL"), MEDIUM, READ_ONLY, USED, 0, \
      "Security protocol between brokers when inter.broker.listener.name is not set.") \
    X(INTER_BROKER_PROTOCOL_VERSION, "inter.broker.protocol.version", STRING, "4.3-IV0", ANY, MEDIUM, \
      READ_ONLY, ACCEPTED, 0, \
      "Kafka 3 key from which some tools read the broker's version. The feature metadata.version replaces it.") \
    X(EARLY_START_LISTENERS, "early.start.listeners", LIST, NULL, ANY, HIGH, READ_ONLY, ACCEPTED, 0, \
      "Listeners that Kafka opens before its authorizer is ready. Sluice has no such phase.") \
    X(NUM_NETWORK_THREADS, "num.network.threads", INT, "3", AT_LEAST(1), HIGH, CLUSTER_WIDE, \
      ACCEPTED, 0, "Kafka's network threads. Use sluice.reactors instead.") \
    X(NUM_IO_THREADS, "num.io.threads", INT, "8", AT_LEAST(1), HIGH, CLUSTER_WIDE, ACCEPTED, 0, \
      "Kafka's request handler threads. Use sluice.reactors instead.") \
    X(BACKGROUND_THREADS, "background.threads", INT, "10", AT_LEAST(1), HIGH, CLUSTER_WIDE, \
      ACCEPTED, 0, "Kafka's background threads. Sluice does background work on its reactors.") \
    X(QUEUED_MAX_REQUESTS, "queued.max.requests", INT, "500", AT_LEAST(1), HIGH, READ_ONLY, \
      ACCEPTED, 0, "Kafka's limit on queued requests. Sluice applies backpressure by not reading the socket.") \
    X(QUEUED_MAX_REQUEST_BYTES, "queued.max.request.bytes", LONG, "-1", ANY, MEDIUM, READ_ONLY, \
      ACCEPTED, 0, "Kafka's limit on queued request bytes. Use sluice.pool.bytes instead.") \
    X(SOCKET_REQUEST_MAX_BYTES, "socket.request.max.bytes", INT, "104857600", AT_LEAST(1), HIGH, \
      READ_ONLY, USED, 0, "Maximum size of a request. A larger one closes the connection. " \
      "Unless this is set, it is 100 MiB, or a quarter of the memory limit if that is less.") \
    X(SOCKET_SEND_BUFFER_BYTES, "socket.send.buffer.bytes", INT, "102400", ANY, HIGH, READ_ONLY, USED, 0, \
      "SO_SNDBUF of accepted connections. With the default, -1 or a value above net.core.wmem_max, the kernel " \
      "sizes the buffer automatically (net.ipv4.tcp_wmem).") \
    X(SOCKET_RECEIVE_BUFFER_BYTES, "socket.receive.buffer.bytes", INT, "102400", ANY, HIGH, READ_ONLY, USED, 0, \
      "SO_RCVBUF of accepted connections. With the default, -1 or a value above net.core.rmem_max, the kernel " \
      "sizes the buffer automatically (net.ipv4.tcp_rmem).") \
    X(SOCKET_LISTEN_BACKLOG_SIZE, "socket.listen.backlog.size", INT, "50", AT_LEAST(1), MEDIUM, \
      READ_ONLY, USED, 0, "Connections that may wait to be accepted, for each listener. Sluice uses at least " \
      "1024, and the kernel at most net.core.somaxconn.") \
    X(SOCKET_CONNECTION_SETUP_TIMEOUT_MS, "socket.connection.setup.timeout.ms", LONG, "10000", ANY, \
      MEDIUM, READ_ONLY, ACCEPTED, 0, \
      "Kafka's timeout for opening a connection to another node.") \
    X(SOCKET_CONNECTION_SETUP_TIMEOUT_MAX_MS, "socket.connection.setup.timeout.max.ms", LONG, \
      "30000", ANY, MEDIUM, READ_ONLY, ACCEPTED, 0, \
      "Kafka's maximum for that timeout, which grows with each failure.") \
    X(CONNECTIONS_MAX_IDLE_MS, "connections.max.idle.ms", LONG, "600000", ANY, MEDIUM, READ_ONLY, \
      USED, 0, "Idle connections are closed after this time; a negative value keeps them open.") \
    X(CONNECTION_FAILED_AUTHENTICATION_DELAY_MS, "connection.failed.authentication.delay.ms", INT, \
      "100", AT_LEAST(0), LOW, READ_ONLY, USED, 0, \
      "Delay before a connection is closed after a failed authentication.") \
    X(CONNECTIONS_MAX_REAUTH_MS, "connections.max.reauth.ms", LONG, "0", ANY, MEDIUM, READ_ONLY, \
      USED, 0, "Maximum SASL session lifetime before re-authentication; 0: until the token expires, or unlimited.") \
    X(MAX_CONNECTIONS, "max.connections", INT, "2147483647", AT_LEAST(0), MEDIUM, CLUSTER_WIDE, \
      USED, 0, "Maximum number of client connections. Unless this is set, it follows `ulimit -n` and the broker's memory.") \
    X(MAX_CONNECTIONS_PER_IP, "max.connections.per.ip", INT, "2147483647", AT_LEAST(0), MEDIUM, \
      CLUSTER_WIDE, USED, 0, "Maximum number of client connections from one IP address.") \
    X(MAX_CONNECTIONS_PER_IP_OVERRIDES, "max.connections.per.ip.overrides", STRING, "", ANY, MEDIUM, \
      CLUSTER_WIDE, USED, 0, "Exceptions to max.connections.per.ip, as host:count,host:count.") \
    X(MAX_CONNECTION_CREATION_RATE, "max.connection.creation.rate", INT, "2147483647", AT_LEAST(0), \
      MEDIUM, CLUSTER_WIDE, USED, 0, "Maximum number of new connections per second.") \
    X(REQUEST_TIMEOUT_MS, "request.timeout.ms", INT, "30000", ANY, HIGH, READ_ONLY, ACCEPTED, 0, \
      "Kafka's timeout for requests that a broker sends to other nodes.") \
    X(MAX_REQUEST_PARTITION_SIZE_LIMIT, "max.request.partition.size.limit", INT, "2000", \
      AT_LEAST(1), MEDIUM, READ_ONLY, USED, 0, \
      "Maximum number of partitions in one DescribeTopicPartitions response.") \
    X(MAX_INCREMENTAL_FETCH_SESSION_CACHE_SLOTS, "max.incremental.fetch.session.cache.slots", INT, \
      "1000", AT_LEAST(0), MEDIUM, READ_ONLY, USED, 0, "Maximum number of incremental fetch sessions.") \
    X(FETCH_MAX_BYTES, "fetch.max.bytes", INT, "57671680", AT_LEAST(1024), MEDIUM, READ_ONLY, USED, \
      0, "Maximum size of a fetch response, whatever the consumer requests.") \
    X(FETCH_PURGATORY_PURGE_INTERVAL_REQUESTS, "fetch.purgatory.purge.interval.requests", INT, \
      "1000", ANY, MEDIUM, READ_ONLY, ACCEPTED, 0, \
      "Kafka's purge interval for delayed fetches. Sluice has no purgatory.") \
    X(PRODUCER_PURGATORY_PURGE_INTERVAL_REQUESTS, "producer.purgatory.purge.interval.requests", INT, \
      "1000", ANY, MEDIUM, READ_ONLY, ACCEPTED, 0, "Kafka's purge interval for delayed produce requests.") \
    X(DELETE_RECORDS_PURGATORY_PURGE_INTERVAL_REQUESTS, \
      "delete.records.purgatory.purge.interval.requests", INT, "1", ANY, MEDIUM, READ_ONLY, \
      ACCEPTED, 0, "Kafka's purge interval for delayed DeleteRecords requests.") \
    X(SHARE_FETCH_PURGATORY_PURGE_INTERVAL_REQUESTS, \
      "share.fetch.purgatory.purge.interval.requests", INT, "1000", ANY, MEDIUM, READ_ONLY, \
      ACCEPTED, 0, "Kafka's purge interval for delayed share fetches.") \
    X(CONTROLLED_SHUTDOWN_ENABLE, "controlled.shutdown.enable", BOOLEAN, "true", ANY, MEDIUM, \
      READ_ONLY, USED, 0, "Whether leadership moves to other brokers before a shutdown.") \
    X(SERVER_MAX_STARTUP_TIME_MS, "server.max.startup.time.ms", LONG, "9223372036854775807", \
      AT_LEAST(0), MEDIUM, READ_ONLY, ACCEPTED, INTERNAL, "Kafka's limit on the startup time.") \
    X(CONFIG_PROVIDERS, "config.providers", LIST, "", ANY, LOW, CLUSTER_WIDE, USED, 0, \
      "Config providers that resolve placeholders at startup: env, file and dir (see above).") \
    X(SECURITY_PROVIDERS, "security.providers", STRING, NULL, ANY, LOW, READ_ONLY, ACCEPTED, 0, \
      "Java security providers. Not supported: setting this causes a warning.") \
    X(METRIC_REPORTERS, "metric.reporters", LIST, "", ANY, LOW, CLUSTER_WIDE, ACCEPTED, 0, \
      "Java metric reporters. Not supported: setting this causes a warning. Use sluice.metrics.listener.") \
    X(METRICS_NUM_SAMPLES, "metrics.num.samples", INT, "2", AT_LEAST(1), LOW, READ_ONLY, ACCEPTED, \
      0, "Samples kept per Java metric.") \
    X(METRICS_RECORDING_LEVEL, "metrics.recording.level", STRING, "INFO", ANY, LOW, READ_ONLY, \
      ACCEPTED, 0, "Level of Java metrics recorded.") \
    X(METRICS_SAMPLE_WINDOW_MS, "metrics.sample.window.ms", LONG, "30000", AT_LEAST(1), LOW, \
      READ_ONLY, ACCEPTED, 0, "Window of one Java metrics sample.") \
    X(KAFKA_METRICS_POLLING_INTERVAL_SECS, "kafka.metrics.polling.interval.secs", INT, "10", \
      AT_LEAST(1), LOW, READ_ONLY, ACCEPTED, 0, "Polling interval of Java metrics reporters.") \
    X(KAFKA_METRICS_REPORTERS, "kafka.metrics.reporters", LIST, "", ANY, LOW, READ_ONLY, ACCEPTED, \
      0, "Java metric reporters of the older kind. Not supported: setting this causes a warning.") \
    X(TELEMETRY_MAX_BYTES, "telemetry.max.bytes", INT, "1048576", AT_LEAST(1), LOW, READ_ONLY, \
      USED, 0, "Maximum size of a client metrics push, before and after decompression.") \
    X(UNSTABLE_API_VERSIONS_ENABLE, "unstable.api.versions.enable", BOOLEAN, "false", ANY, HIGH, \
      READ_ONLY, ACCEPTED, INTERNAL, \
      "Whether Kafka supports unreleased API versions. Sluice supports only released ones.") \
    X(UNSTABLE_FEATURE_VERSIONS_ENABLE, "unstable.feature.versions.enable", BOOLEAN, "false", ANY, \
      HIGH, READ_ONLY, ACCEPTED, INTERNAL, \
      "Whether Kafka may finalize unreleased feature levels. Sluice supports only released ones.")

/* Controller and metadata log. */
#define CFG_TABLE_KRAFT(X) \
    X(CONTROLLER_QUORUM_VOTERS, "controller.quorum.voters", LIST, "", ANY, HIGH, READ_ONLY, USED, 0, \
      "Voters of the KRaft controller quorum, as id@host:port.") \
    X(CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, "controller.quorum.bootstrap.servers", LIST, "", ANY, \
      HIGH, READ_ONLY, USED, 0, "Addresses for discovering the KRaft controller quorum, as host:port.") \
    X(CONTROLLER_QUORUM_APPEND_LINGER_MS, "controller.quorum.append.linger.ms", INT, "25", \
      AT_LEAST(0), MEDIUM, READ_ONLY, ACCEPTED, 0, \
      "How long Kafka's controller batches writes. Sluice uses group commit.") \
    X(CONTROLLER_QUORUM_AUTO_JOIN_ENABLE, "controller.quorum.auto.join.enable", BOOLEAN, "false", \
      ANY, LOW, READ_ONLY, USED, 0, "Whether a new controller joins the quorum by itself.") \
    X(CONTROLLER_QUORUM_ELECTION_BACKOFF_MAX_MS, "controller.quorum.election.backoff.max.ms", INT, \
      "1000", AT_LEAST(0), HIGH, READ_ONLY, USED, 0, "Maximum backoff between two elections.") \
    X(CONTROLLER_QUORUM_ELECTION_TIMEOUT_MS, "controller.quorum.election.timeout.ms", INT, "1000", \
      AT_LEAST(0), HIGH, READ_ONLY, USED, 0, \
      "How long a candidate waits for votes.") \
    X(CONTROLLER_QUORUM_FETCH_MAX_BYTES, "controller.quorum.fetch.max.bytes", INT, "1048576", \
      AT_LEAST(1), LOW, READ_ONLY, USED, 0, "Maximum size of a fetch between controllers.") \
    X(CONTROLLER_QUORUM_FETCH_SNAPSHOT_MAX_BYTES, "controller.quorum.fetch.snapshot.max.bytes", INT, \
      "1048576", AT_LEAST(1), LOW, READ_ONLY, USED, 0, "Maximum size of a snapshot fetch between controllers.") \
    X(CONTROLLER_QUORUM_FETCH_TIMEOUT_MS, "controller.quorum.fetch.timeout.ms", INT, "2000", \
      AT_LEAST(0), HIGH, READ_ONLY, USED, 0, \
      "Time without a successful fetch from the leader after which a controller starts an election.") \
    X(CONTROLLER_QUORUM_REQUEST_TIMEOUT_MS, "controller.quorum.request.timeout.ms", INT, "2000", \
      AT_LEAST(0), MEDIUM, READ_ONLY, USED, 0, "Timeout of requests between controllers.") \
    X(CONTROLLER_QUORUM_RETRY_BACKOFF_MS, "controller.quorum.retry.backoff.ms", INT, "20", \
      AT_LEAST(0), LOW, READ_ONLY, USED, 0, "Backoff before a request between controllers is retried.") \
    X(CONTROLLER_SOCKET_TIMEOUT_MS, "controller.socket.timeout.ms", INT, "30000", ANY, MEDIUM, \
      READ_ONLY, ACCEPTED, 0, "Kafka's socket timeout for requests to the controller.") \
    X(CONTROLLER_QUOTA_WINDOW_NUM, "controller.quota.window.num", INT, "11", AT_LEAST(1), LOW, \
      READ_ONLY, USED, 0, "Samples kept for the controller mutation quota.") \
    X(CONTROLLER_QUOTA_WINDOW_SIZE_SECONDS, "controller.quota.window.size.seconds", INT, "1", \
      AT_LEAST(1), LOW, READ_ONLY, USED, 0, "Length of one sample of the controller mutation quota.") \
    X(CONTROLLER_PERFORMANCE_ALWAYS_LOG_THRESHOLD_MS, \
      "controller.performance.always.log.threshold.ms", LONG, "2000", AT_LEAST(0), MEDIUM, \
      READ_ONLY, ACCEPTED, INTERNAL, "Kafka logs controller events that take longer than this.") \
    X(CONTROLLER_PERFORMANCE_SAMPLE_PERIOD_MS, "controller.performance.sample.period.ms", LONG, \
      "60000", AT_LEAST(100), MEDIUM, READ_ONLY, ACCEPTED, INTERNAL, \
      "Interval of Kafka's controller performance lines.") \
    X(BROKER_HEARTBEAT_INTERVAL_MS, "broker.heartbeat.interval.ms", INT, "2000", ANY, MEDIUM, \
      READ_ONLY, USED, 0, "Interval of heartbeats to the controller.") \
    X(BROKER_SESSION_TIMEOUT_MS, "broker.session.timeout.ms", INT, "9000", ANY, MEDIUM, READ_ONLY, \
      USED, 0, "Time without a heartbeat after which the controller fences a broker.") \
    X(INITIAL_BROKER_REGISTRATION_TIMEOUT_MS, "initial.broker.registration.timeout.ms", INT, \
      "60000", ANY, MEDIUM, READ_ONLY, USED, 0, "How long registration with the controller may take.") \
    X(METADATA_LOG_MAX_RECORD_BYTES_BETWEEN_SNAPSHOTS, \
      "metadata.log.max.record.bytes.between.snapshots", LONG, "20971520", AT_LEAST(1), HIGH, \
      READ_ONLY, USED, 0, "Bytes of metadata records after which a snapshot is written.") \
    X(METADATA_LOG_MAX_SNAPSHOT_INTERVAL_MS, "metadata.log.max.snapshot.interval.ms", LONG, \
      "3600000", AT_LEAST(0), HIGH, READ_ONLY, USED, 0, "Time after which a snapshot is written.") \
    X(METADATA_LOG_SEGMENT_BYTES, "metadata.log.segment.bytes", INT, "1073741824", \
      AT_LEAST(8388608), HIGH, READ_ONLY, USED, 0, \
      "Segment size of the metadata log. Unless this is set, it rolls at 8 MiB, so that retention can remove it.") \
    X(METADATA_LOG_SEGMENT_MS, "metadata.log.segment.ms", LONG, "604800000", ANY, HIGH, READ_ONLY, \
      USED, 0, "Age at which a segment of the metadata log is rolled.") \
    X(METADATA_MAX_IDLE_INTERVAL_MS, "metadata.max.idle.interval.ms", INT, "500", AT_LEAST(0), LOW, \
      READ_ONLY, ACCEPTED, 0, "Interval of Kafka's no-op records on an idle metadata log. Sluice writes none.") \
    X(METADATA_MAX_RETENTION_BYTES, "metadata.max.retention.bytes", LONG, "104857600", ANY, HIGH, \
      READ_ONLY, USED, 0, "Maximum size of the metadata log and its snapshots. The newest snapshot is always kept.") \
    X(METADATA_MAX_RETENTION_MS, "metadata.max.retention.ms", LONG, "604800000", ANY, HIGH, \
      READ_ONLY, USED, 0, "How long metadata log and snapshots are kept.") \
    X(INTERNAL_METADATA_DELETE_DELAY_MILLIS, "internal.metadata.delete.delay.millis", LONG, "60000", \
      ANY, LOW, READ_ONLY, USED, INTERNAL, "Delay before metadata segments are unlinked.") \
    X(INTERNAL_METADATA_LOG_SEGMENT_BYTES, "internal.metadata.log.segment.bytes", INT, NULL, ANY, \
      LOW, READ_ONLY, USED, INTERNAL, "Segment size of the metadata log, however small; for tests.") \
    X(INTERNAL_METADATA_MAX_BATCH_SIZE_IN_BYTES, "internal.metadata.max.batch.size.in.bytes", INT, \
      "8388608", ANY, LOW, READ_ONLY, ACCEPTED, INTERNAL, "Kafka's maximum size of a batch of metadata records.")

/* Quotas. */
#define CFG_TABLE_QUOTA(X) \
    X(CLIENT_QUOTA_CALLBACK_CLASS, "client.quota.callback.class", CLASS, NULL, ANY, LOW, READ_ONLY, \
      ACCEPTED, 0, "Java class that computes quotas. Not supported: setting this causes a warning.") \
    X(QUOTA_WINDOW_NUM, "quota.window.num", INT, "11", AT_LEAST(1), LOW, READ_ONLY, USED, 0, \
      "Samples kept for client quotas.") \
    X(QUOTA_WINDOW_SIZE_SECONDS, "quota.window.size.seconds", INT, "1", AT_LEAST(1), LOW, READ_ONLY, \
      USED, 0, "Length of one client quota sample.")

/* clang-format on */

#endif
