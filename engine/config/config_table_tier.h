/* These rows of the configuration table are the keys of tiered storage. Columns: config_table.h. */
#ifndef SLUICE_ENGINE_CONFIG_CONFIG_TABLE_TIER_H
#define SLUICE_ENGINE_CONFIG_CONFIG_TABLE_TIER_H

/* clang-format off */
#define CFG_TABLE_REMOTE(X) \
    X(REMOTE_LOG_STORAGE_SYSTEM_ENABLE, "remote.log.storage.system.enable", BOOLEAN, "false", ANY, \
      MEDIUM, READ_ONLY, USED, 0, \
      "Turns tiered storage on for the broker. Topics opt in with remote.storage.enable.") \
    X(REMOTE_FETCH_MAX_WAIT_MS, "remote.fetch.max.wait.ms", INT, "500", AT_LEAST(1), MEDIUM, \
      CLUSTER_WIDE, USED, 0, "How long a fetch that has nothing else to return waits for records from the remote store.") \
    X(REMOTE_LIST_OFFSETS_REQUEST_TIMEOUT_MS, "remote.list.offsets.request.timeout.ms", LONG, \
      "30000", AT_LEAST(1), MEDIUM, CLUSTER_WIDE, USED, 0, \
      "How long an offset lookup waits for remote data.") \
    X(REMOTE_LOG_INDEX_FILE_CACHE_TOTAL_SIZE_BYTES, "remote.log.index.file.cache.total.size.bytes", \
      LONG, "1073741824", AT_LEAST(1), LOW, CLUSTER_WIDE, ACCEPTED, 0, "Space for cached remote indexes.") \
    X(REMOTE_LOG_INDEX_FILE_CACHE_TTL_MS, "remote.log.index.file.cache.ttl.ms", LONG, "900000", \
      AT_LEAST(-1), LOW, READ_ONLY, ACCEPTED, INTERNAL, "How long a cached remote index is kept.") \
    X(REMOTE_LOG_MANAGER_COPIER_THREAD_POOL_SIZE, "remote.log.manager.copier.thread.pool.size", INT, \
      "10", AT_LEAST(1), MEDIUM, CLUSTER_WIDE, ACCEPTED, 0, "Threads that copy segments out.") \
    X(REMOTE_LOG_MANAGER_COPY_MAX_BYTES_PER_SECOND, "remote.log.manager.copy.max.bytes.per.second", \
      LONG, "9223372036854775807", AT_LEAST(1), MEDIUM, CLUSTER_WIDE, USED, 0, \
      "Throttle for copying segments to remote storage, in bytes per second.") \
    X(REMOTE_LOG_MANAGER_COPY_QUOTA_WINDOW_NUM, "remote.log.manager.copy.quota.window.num", INT, \
      "11", AT_LEAST(1), MEDIUM, READ_ONLY, ACCEPTED, 0, "Samples kept for the copy quota.") \
    X(REMOTE_LOG_MANAGER_COPY_QUOTA_WINDOW_SIZE_SECONDS, \
      "remote.log.manager.copy.quota.window.size.seconds", INT, "1", AT_LEAST(1), MEDIUM, READ_ONLY, \
      ACCEPTED, 0, "Length of one copy quota sample.") \
    X(REMOTE_LOG_MANAGER_EXPIRATION_THREAD_POOL_SIZE, \
      "remote.log.manager.expiration.thread.pool.size", INT, "10", AT_LEAST(1), MEDIUM, \
      CLUSTER_WIDE, ACCEPTED, 0, "Threads that remove expired remote segments.") \
    X(REMOTE_LOG_MANAGER_FETCH_MAX_BYTES_PER_SECOND, \
      "remote.log.manager.fetch.max.bytes.per.second", LONG, "9223372036854775807", AT_LEAST(1), \
      MEDIUM, CLUSTER_WIDE, USED, 0, "Throttle for reading from remote storage, in bytes per second.") \
    X(REMOTE_LOG_MANAGER_FETCH_QUOTA_WINDOW_NUM, "remote.log.manager.fetch.quota.window.num", INT, \
      "11", AT_LEAST(1), MEDIUM, READ_ONLY, ACCEPTED, 0, "Samples kept for the remote read quota.") \
    X(REMOTE_LOG_MANAGER_FETCH_QUOTA_WINDOW_SIZE_SECONDS, \
      "remote.log.manager.fetch.quota.window.size.seconds", INT, "1", AT_LEAST(1), MEDIUM, \
      READ_ONLY, ACCEPTED, 0, "Length of one remote read quota sample.") \
    X(REMOTE_LOG_MANAGER_FOLLOWER_THREAD_POOL_SIZE, "remote.log.manager.follower.thread.pool.size", \
      INT, "2", AT_LEAST(1), MEDIUM, CLUSTER_WIDE, ACCEPTED, 0, "Threads that follow remote metadata.") \
    X(REMOTE_LOG_MANAGER_TASK_INTERVAL_MS, "remote.log.manager.task.interval.ms", LONG, "30000", \
      AT_LEAST(1), LOW, READ_ONLY, USED, 0, \
      "How often tiered partitions are checked for segments to upload, to remove locally, or to expire.") \
    X(REMOTE_LOG_MANAGER_TASK_RETRY_BACKOFF_MS, "remote.log.manager.task.retry.backoff.ms", LONG, \
      "500", AT_LEAST(1), LOW, READ_ONLY, ACCEPTED, INTERNAL, "Initial backoff before a remote log task is retried.") \
    X(REMOTE_LOG_MANAGER_TASK_RETRY_BACKOFF_MAX_MS, "remote.log.manager.task.retry.backoff.max.ms", \
      LONG, "30000", AT_LEAST(1), LOW, READ_ONLY, ACCEPTED, INTERNAL, \
      "Maximum backoff before a remote log task is retried.") \
    X(REMOTE_LOG_MANAGER_TASK_RETRY_JITTER, "remote.log.manager.task.retry.jitter", DOUBLE, "0.2", \
      REALS(0, 0.5), LOW, READ_ONLY, ACCEPTED, INTERNAL, "Random jitter of that backoff.") \
    X(REMOTE_LOG_MANAGER_THREAD_POOL_SIZE, "remote.log.manager.thread.pool.size", INT, "2", \
      AT_LEAST(1), MEDIUM, READ_ONLY, ACCEPTED, 0, "Threads of the remote log manager.") \
    X(REMOTE_LOG_METADATA_CUSTOM_METADATA_MAX_BYTES, \
      "remote.log.metadata.custom.metadata.max.bytes", INT, "128", AT_LEAST(0), LOW, READ_ONLY, \
      ACCEPTED, 0, "Maximum size of the custom metadata of a remote segment.") \
    X(REMOTE_LOG_METADATA_MANAGER_CLASS_NAME, "remote.log.metadata.manager.class.name", STRING, \
      "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager", \
      NOT_EMPTY, MEDIUM, READ_ONLY, ACCEPTED, 0, "Java class that keeps remote metadata.") \
    X(REMOTE_LOG_METADATA_MANAGER_CLASS_PATH, "remote.log.metadata.manager.class.path", STRING, \
      NULL, ANY, MEDIUM, READ_ONLY, ACCEPTED, 0, "Where that class is loaded from.") \
    X(REMOTE_LOG_METADATA_MANAGER_IMPL_PREFIX, "remote.log.metadata.manager.impl.prefix", STRING, \
      "rlmm.config.", NOT_EMPTY, MEDIUM, READ_ONLY, ACCEPTED, 0, "Prefix of that class's own keys.") \
    X(REMOTE_LOG_METADATA_MANAGER_LISTENER_NAME, "remote.log.metadata.manager.listener.name", \
      STRING, NULL, NOT_EMPTY, MEDIUM, READ_ONLY, ACCEPTED, 0, "Listener that it connects to.") \
    X(REMOTE_LOG_READER_MAX_PENDING_TASKS, "remote.log.reader.max.pending.tasks", INT, "100", \
      AT_LEAST(1), MEDIUM, READ_ONLY, ACCEPTED, 0, "Remote reads that may wait.") \
    X(REMOTE_LOG_READER_THREADS, "remote.log.reader.threads", INT, "10", AT_LEAST(1), MEDIUM, \
      CLUSTER_WIDE, ACCEPTED, 0, "Threads that read remote segments.") \
    X(REMOTE_LOG_STORAGE_MANAGER_CLASS_NAME, "remote.log.storage.manager.class.name", STRING, NULL, \
      NOT_EMPTY, MEDIUM, READ_ONLY, USED, 0, "Java class that stores remote segments.") \
    X(REMOTE_LOG_STORAGE_MANAGER_CLASS_PATH, "remote.log.storage.manager.class.path", STRING, NULL, \
      ANY, MEDIUM, READ_ONLY, ACCEPTED, 0, "Where that class is loaded from.") \
    X(REMOTE_LOG_STORAGE_MANAGER_IMPL_PREFIX, "remote.log.storage.manager.impl.prefix", STRING, \
      "rsm.config.", NOT_EMPTY, MEDIUM, READ_ONLY, ACCEPTED, 0, "Prefix of that class's own keys.") \
    X(SLUICE_TIER_URL, "sluice.tier.url", STRING, "", ANY, \
      HIGH, READ_ONLY, USED, 0, \
      "The remote store: file:///path or s3://bucket/prefix. The directory or bucket must exist. Empty: a standalone " \
      "broker uses sluice.tier.d/store in one of its log directories, and a cluster node tiers nothing.") \
    X(SLUICE_TIER_MEMORY_BYTES, "sluice.tier.memory.bytes", LONG, "0", RANGE(0, INT64_C(1) << 42), \
      MEDIUM, READ_ONLY, USED, 0, \
      "Memory for records that are read from the remote store, taken as needed. 0: half of sluice.pool.bytes, or less " \
      "under a small memory limit.") \
    X(SLUICE_TIER_CONNECTIONS, "sluice.tier.connections", INT, "48", RANGE(2, 1024), \
      MEDIUM, READ_ONLY, USED, 0, \
      "Requests to the remote store in flight at a time. Uploads take a quarter of them at most. " \
      "Unless this is set, there are 48, or fewer with less than about 1 GiB of memory.") \
    X(SLUICE_TIER_READ_ONLY, "sluice.tier.read.only", BOOLEAN, "false", ANY, \
      MEDIUM, READ_ONLY, USED, 0, \
      "The broker reads from the remote store, but uploads and deletes nothing there.") \
    X(SLUICE_TIER_S3_ENDPOINT, "sluice.tier.s3.endpoint", STRING, "", ANY, \
      MEDIUM, READ_ONLY, USED, 0, \
      "URL of an S3-compatible server. Empty: AWS S3 in sluice.tier.s3.region.") \
    X(SLUICE_TIER_S3_REGION, "sluice.tier.s3.region", STRING, "", ANY, \
      MEDIUM, READ_ONLY, USED, 0, \
      "Region of the bucket. Empty: the variable AWS_REGION, else us-east-1.") \
    X(SLUICE_TIER_S3_PATH_STYLE, "sluice.tier.s3.path.style", BOOLEAN, "false", ANY, \
      MEDIUM, READ_ONLY, USED, 0, \
      "Whether the bucket is named in the path of a request, not in its host name. Unless this is set, it is if an " \
      "endpoint is given.") \
    X(SLUICE_TIER_S3_CA_FILE, "sluice.tier.s3.ca.file", STRING, "", ANY, \
      MEDIUM, READ_ONLY, USED, 0, \
      "PEM file with the certificate authorities that are trusted for the store. Empty: the system's.") \
    X(SLUICE_TIER_S3_PROXY, "sluice.tier.s3.proxy", PASSWORD, NULL, ANY, \
      MEDIUM, READ_ONLY, USED, 0, \
      "URL of a proxy for the store, which may contain a user and a password. Proxy variables in the environment do not apply.") \
    X(SLUICE_TIER_S3_LIST_TIMEOUT_SECONDS, "sluice.tier.s3.list.timeout.seconds", INT, "4", RANGE(1, 600), \
      LOW, READ_ONLY, USED, 0, \
      "How long a listing waits for the store's response. It doubles for the second and third attempt. Raise it for a bucket " \
      "that lists slowly, as one with many deleted versions does. Recovery from an outage of the store then takes longer.") \
    X(SLUICE_TIER_S3_SSE, "sluice.tier.s3.sse", STRING, "default", ONE_OF("default|AES256|aws:kms|aws:kms:dsse"), \
      MEDIUM, READ_ONLY, USED, 0, \
      "Server-side encryption that uploads request, in the header x-amz-server-side-encryption. default: no header, " \
      "so the bucket's default encryption applies.") \
    X(SLUICE_TIER_S3_SSE_KMS_KEY_ID, "sluice.tier.s3.sse.kms.key.id", STRING, "", ANY, \
      MEDIUM, READ_ONLY, USED, 0, \
      "Id or ARN of the KMS key for sluice.tier.s3.sse=aws:kms or aws:kms:dsse. Empty: the key that AWS manages.") \
    X(SLUICE_TIER_S3_CREDENTIALS, "sluice.tier.s3.credentials", STRING, "static", \
      ONE_OF("static|profile|web-identity|container|instance"), MEDIUM, READ_ONLY, USED, 0, \
      "Where credentials come from. static: the keys below, else the variables AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY " \
      "and AWS_SESSION_TOKEN. profile: the keys of AWS_PROFILE in ~/.aws/credentials. " \
      "No metadata service is asked unless its mode is named here.") \
    X(SLUICE_TIER_S3_CREDENTIALS_ENDPOINT, "sluice.tier.s3.credentials.endpoint", STRING, "", ANY, \
      LOW, READ_ONLY, USED, 0, \
      "URL of the service that issues temporary credentials. Empty: AWS's default for the mode.") \
    X(SLUICE_TIER_S3_ACCESS_KEY, "sluice.tier.s3.access.key", STRING, "", ANY, \
      MEDIUM, READ_ONLY, USED, 0, \
      "Access key id of static credentials.") \
    X(SLUICE_TIER_S3_SECRET_KEY, "sluice.tier.s3.secret.key", PASSWORD, NULL, ANY, \
      MEDIUM, READ_ONLY, USED, 0, \
      "Secret access key of static credentials.") \
    X(SLUICE_TIER_S3_SESSION_TOKEN, "sluice.tier.s3.session.token", PASSWORD, NULL, ANY, \
      MEDIUM, READ_ONLY, USED, 0, \
      "Session token of static credentials, if they have one.")
/* clang-format on */

#endif
