/* This table has the metric names that dashboards and alerts for Kafka use: those of kafka_exporter, and
 * those that the JMX exporter's usual rules give a broker's beans. GET /metrics/kafka has them
 * (net/monitoring/http_kafka.c).
 *
 *   X(id, name, scope, kind, prose)
 *
 * The scope says what there is a value of, and so its labels. Dashboards add up what all nodes report, so each
 * fact comes from one node. */
#ifndef SLUICE_BASE_METRICS_KAFKA_H
#define SLUICE_BASE_METRICS_KAFKA_H

/* clang-format off */

#define KAFKA_SCOPES(X) \
    X(PROCESS, "") /* every node */ \
    X(BROKER, "") /* nodes with that role: dashboards count the series */ \
    X(CLUSTER, "") /* the active controller */ \
    X(QUORUM, "") /* every node of a cluster */ \
    X(QUORUM_STATE, "`current_state`") \
    X(VOTER, "`voter`") \
    X(FOLLOWER, "`follower`") /* only while it is slow */ \
    X(FOLLOWER_CAUSE, "`follower`, `cause`") \
    X(LISTENER, "`listener`") \
    X(REQUEST, "`request`") \
    X(NODE, "`id`, `address`") \
    X(DIR, "`dir`") \
    X(TOPIC, "`topic`") \
    X(TOTAL, "`topic`, and without it over all topics") \
    X(PART, "`topic`, `partition`") \
    X(LED_PART, "`topic`, `partition`") /* of internal topics too */ \
    X(GROUP, "`consumergroup`") \
    X(GROUP_TOPIC, "`consumergroup`, `topic`") \
    X(GROUP_PART, "`consumergroup`, `topic`, `partition`")

#define KAFKA_METRICS(X) \
    X(BROKERS, "kafka_brokers", CLUSTER, GAUGE, "Brokers of the cluster") \
    X(NODE_INFO, "kafka_broker_info", NODE, GAUGE, "1 for this broker, unless it is fenced") \
    X(TOPIC_PARTITIONS, "kafka_topic_partitions", TOPIC, GAUGE, "Partitions of the topic") \
    X(PART_END, "kafka_topic_partition_current_offset", PART, GAUGE, "High watermark of the partition") \
    X(PART_BEGIN, "kafka_topic_partition_oldest_offset", PART, GAUGE, "Log start offset of the partition") \
    X(PART_LEADER, "kafka_topic_partition_leader", PART, GAUGE, "Node id of the leader; -1: none") \
    X(PART_PREFERRED, "kafka_topic_partition_leader_is_preferred", PART, GAUGE, "1 if the preferred replica is the leader") \
    X(PART_REPLICAS, "kafka_topic_partition_replicas", PART, GAUGE, "Replicas") \
    X(PART_ISR, "kafka_topic_partition_in_sync_replica", PART, GAUGE, "In-sync replicas (ISR)") \
    X(PART_UNDER, "kafka_topic_partition_under_replicated_partition", PART, GAUGE, "1 if the partition is under-replicated") \
    X(PART_SIZE, "kafka_log_log_size", PART, GAUGE, "Bytes on disk") \
    X(PART_DURABLE, "sluice_partition_durable_offset", PART, GAUGE, "Records below it are synced on this broker") \
    X(PART_AT_RISK, "sluice_partition_at_risk_bytes", PART, GAUGE, \
      "Bytes that were acknowledged and are not synced here yet; 0 without `write.caching`") \
    X(PART_STABLE_LAG, "kafka_cluster_partition_laststableoffsetlag", PART, GAUGE, \
      "Records that `read_committed` consumers cannot read yet, because a transaction is open") \
    X(PART_FACTOR, "kafka_cluster_partition_replicascount", LED_PART, GAUGE, "Replicas, without those that a reassignment adds") \
    X(PART_UNDER_MIN_ISR, "kafka_cluster_partition_underminisr", LED_PART, GAUGE, \
      "1 with fewer in-sync replicas than min.insync.replicas") \
    X(PART_AT_MIN_ISR, "kafka_cluster_partition_atminisr", LED_PART, GAUGE, \
      "1 with exactly min.insync.replicas in-sync replicas") \
    X(GROUP_MEMBERS, "kafka_consumergroup_members", GROUP, GAUGE, "Members of the group") \
    X(GROUP_OFFSET, "kafka_consumergroup_current_offset", GROUP_PART, GAUGE, "The offset that the group committed") \
    X(GROUP_LAG, "kafka_consumergroup_lag", GROUP_PART, GAUGE, "Consumer lag in records") \
    X(GROUP_LAG_S, "kafka_consumergroup_lag_seconds", GROUP_PART, GAUGE, \
      "Consumer lag in seconds: the age of the oldest unread record; kafka_exporter has no such metric") \
    X(GROUP_OFFSET_SUM, "kafka_consumergroup_current_offset_sum", GROUP_TOPIC, GAUGE, \
      "Sum of the offsets that the group committed") \
    X(GROUP_LAG_SUM, "kafka_consumergroup_lag_sum", GROUP_TOPIC, GAUGE, "Consumer lag in records, summed over the partitions") \
    X(IN_BYTES, "kafka_server_brokertopicmetrics_bytesin_total", TOTAL, COUNTER, "Bytes appended") \
    X(OUT_BYTES, "kafka_server_brokertopicmetrics_bytesout_total", TOTAL, COUNTER, "Bytes read by consumers") \
    X(IN_RECORDS, "kafka_server_brokertopicmetrics_messagesin_total", TOTAL, COUNTER, "Records appended") \
    X(PRODUCES, "kafka_server_brokertopicmetrics_totalproducerequests_total", TOPIC, COUNTER, \
      "Batches received for the topic's partitions") \
    X(FETCHES, "kafka_server_brokertopicmetrics_totalfetchrequests_total", TOPIC, COUNTER, \
      "Fetches of the topic's partitions, by consumers and followers, that found something new or stopped waiting") \
    X(PRODUCES_FAILED, "kafka_server_brokertopicmetrics_failedproducerequests_total", TOPIC, COUNTER, \
      "Rejected batches, except those that were too large or had a wrong CRC") \
    X(REJECTED_BYTES, "kafka_server_brokertopicmetrics_bytesrejected_total", TOPIC, COUNTER, \
      "Bytes of batches that were larger than `max.message.bytes`") \
    X(FETCHES_FAILED, "kafka_server_brokertopicmetrics_failedfetchrequests_total", TOPIC, COUNTER, \
      "Reads that failed in the broker") \
    X(PARTITIONS, "kafka_server_replicamanager_partitioncount", BROKER, GAUGE, "Partitions on this broker") \
    X(LEADERS, "kafka_server_replicamanager_leadercount", BROKER, GAUGE, "Partitions that this broker leads") \
    X(UNDER_REPLICATED, "kafka_server_replicamanager_underreplicatedpartitions", BROKER, GAUGE, \
      "Under-replicated partitions that this broker leads; replicas that a reassignment adds are not missing (KIP-352)") \
    X(UNDER_MIN_ISR, "kafka_server_replicamanager_underminisrpartitioncount", BROKER, GAUGE, \
      "Partitions that this broker leads with fewer in-sync replicas than min.insync.replicas") \
    X(AT_MIN_ISR, "kafka_server_replicamanager_atminisrpartitioncount", BROKER, GAUGE, \
      "Partitions that this broker leads with exactly min.insync.replicas in-sync replicas") \
    X(REASSIGNING, "kafka_server_replicamanager_reassigningpartitions", BROKER, GAUGE, \
      "Partitions that this broker leads and that are being reassigned") \
    X(LATE_TRANSACTIONS, "kafka_server_replicamanager_partitionswithlatetransactionscount", BROKER, GAUGE, \
      "Partitions that this broker leads with a hanging transaction: no record for `transaction.max.timeout.ms` and five minutes") \
    X(ISR_SHRINKS, "kafka_server_replicamanager_isrshrinks_total", BROKER, COUNTER, \
      "Replicas removed from the ISR of partitions that this broker leads") \
    X(ISR_EXPANDS, "kafka_server_replicamanager_isrexpands_total", BROKER, COUNTER, \
      "Replicas added to the ISR of partitions that this broker leads") \
    X(ISR_REFUSED, "kafka_server_replicamanager_failedisrupdates_total", BROKER, COUNTER, \
      "ISR changes that the controller rejected") \
    X(SLOW_SECONDS, "sluice_slow_replica_seconds", FOLLOWER_CAUSE, GAUGE, \
      "Time since this leader found the follower slow, while it is out of an ISR for that; " \
      "the cause is `disk`, `replication`, `no_fetch` or `recovering`") \
    X(SLOW_PARTITIONS, "sluice_slow_replica_partitions", FOLLOWER, GAUGE, \
      "Partitions that this broker leads without the follower in the ISR, because it is slow") \
    X(SLOW_LAG, "sluice_slow_replica_lag_records", FOLLOWER, GAUGE, "Records that a slow follower lacks, summed over those partitions") \
    X(REPLICATED_IN, "kafka_server_brokertopicmetrics_replicationbytesin_total", BROKER, COUNTER, \
      "Bytes appended as a follower") \
    X(REPLICATED_OUT, "kafka_server_brokertopicmetrics_replicationbytesout_total", BROKER, COUNTER, \
      "Bytes read by followers") \
    X(MAX_LAG, "kafka_server_replicafetchermanager_maxlag", BROKER, GAUGE, \
      "Highest lag of the replicas that this broker has as a follower, in records") \
    X(CONTROLLERS, "kafka_controller_kafkacontroller_activecontrollercount", PROCESS, GAUGE, \
      "1 if this node is the active controller") \
    X(OFFLINE_PARTITIONS, "kafka_controller_kafkacontroller_offlinepartitionscount", PROCESS, GAUGE, \
      "Offline partitions: those without a leader; 0 except on the active controller") \
    X(TOPICS, "kafka_controller_kafkacontroller_globaltopiccount", CLUSTER, GAUGE, "Topics of the cluster") \
    X(ALL_PARTITIONS, "kafka_controller_kafkacontroller_globalpartitioncount", CLUSTER, GAUGE, \
      "Partitions of the cluster") \
    X(ACTIVE_BROKERS, "kafka_controller_kafkacontroller_activebrokercount", CLUSTER, GAUGE, "Brokers that are not fenced") \
    X(FENCED_BROKERS, "kafka_controller_kafkacontroller_fencedbrokercount", CLUSTER, GAUGE, \
      "Registered brokers that are fenced: stopped, dead or starting") \
    X(NOT_PREFERRED, "kafka_controller_kafkacontroller_preferredreplicaimbalancecount", CLUSTER, GAUGE, \
      "Partitions that their preferred replica does not lead") \
    X(UNCLEAN_ELECTIONS, "kafka_controller_controllerstats_uncleanleaderelections_total", PROCESS, COUNTER, \
      "Unclean leader elections that this node made as the active controller") \
    X(RAFT_STATE, "kafka_server_raftmetrics_current_state", QUORUM_STATE, GAUGE, \
      "1 for this node's role in the quorum: leader, follower, observer, prospective, candidate, resigned or unattached") \
    X(RAFT_LEADER, "kafka_server_raftmetrics_current_leader", QUORUM, GAUGE, \
      "Node id of the quorum's leader; -1: none responds") \
    X(RAFT_VOTE, "kafka_server_raftmetrics_current_vote", QUORUM, GAUGE, \
      "The node that this one voted for in this epoch; -1: none") \
    X(RAFT_EPOCH, "kafka_server_raftmetrics_current_epoch", QUORUM, GAUGE, \
      "Epoch of the quorum, which rises with each election") \
    X(RAFT_VOTERS, "kafka_server_raftmetrics_number_of_voters", QUORUM, GAUGE, "Voters of the quorum") \
    X(RAFT_COMMITTED, "kafka_server_raftmetrics_high_watermark", QUORUM, GAUGE, "High watermark of this node's metadata log") \
    X(RAFT_END, "kafka_server_raftmetrics_log_end_offset", QUORUM, GAUGE, "End offset of this node's metadata log") \
    X(RAFT_APPLIED, "kafka_server_brokermetadatametrics_last_applied_record_offset", QUORUM, GAUGE, \
      "Offset of the last metadata record that this node has applied") \
    X(RAFT_APPEND_RATE, "kafka_server_raftmetrics_append_records_rate", QUORUM, GAUGE, \
      "Metadata records appended a second as the leader, over the last 30 to 60 s") \
    X(RAFT_FETCH_RATE, "kafka_server_raftmetrics_fetch_records_rate", QUORUM, GAUGE, \
      "Metadata records fetched a second from the leader, over the last 30 to 60 s") \
    X(RAFT_COMMIT_MS, "kafka_server_raftmetrics_commit_latency_avg", QUORUM, GAUGE, \
      "Mean milliseconds from the leader's append to its commit, over the last 30 to 60 s; 0 without one") \
    X(RAFT_REQUESTS, "kafka_server_raftchannelmetrics_request_total", QUORUM, COUNTER, "Quorum requests that this node sent") \
    X(RAFT_RESPONSES, "kafka_server_raftchannelmetrics_response_total", QUORUM, COUNTER, \
      "Responses to this node's quorum requests") \
    X(RAFT_OUT_BYTES, "kafka_server_raftchannelmetrics_outgoing_byte_total", QUORUM, COUNTER, \
      "Bytes of this node's quorum requests") \
    X(RAFT_IN_BYTES, "kafka_server_raftchannelmetrics_incoming_byte_total", QUORUM, COUNTER, \
      "Bytes of the responses to this node's quorum requests") \
    X(VOTER_LAG, "sluice_quorum_voter_lag_records", VOTER, GAUGE, \
      "Metadata records that a voter lacks, as far as the leader knows") \
    X(VOTER_LAG_S, "sluice_quorum_voter_lag_seconds", VOTER, GAUGE, \
      "Time since a voter last confirmed that it has the whole metadata log, or since the election; normally below 1") \
    X(OFFLINE_DIRS, "kafka_log_logmanager_offlinelogdirectorycount", PROCESS, GAUGE, "Log directories that are offline") \
    X(DIR_FREE, "sluice_log_dir_free_bytes", DIR, GAUGE, \
      "Free space on a log directory's volume; Kafka has no such metric") \
    X(DIR_SIZE, "sluice_log_dir_volume_bytes", DIR, GAUGE, "Size of a log directory's volume") \
    X(DISK_READ, "kafka_server_kafkaserver_linux_disk_read_bytes", PROCESS, GAUGE, "Bytes that the process has read from disks") \
    X(DISK_WRITTEN, "kafka_server_kafkaserver_linux_disk_write_bytes", PROCESS, GAUGE, \
      "Bytes that the process has written to disks") \
    X(NETWORK_IDLE, "kafka_network_socketserver_networkprocessoravgidle_percent", PROCESS, GAUGE, \
      "Mean idle share of the threads with connections in the last few seconds, from 0 to 1") \
    X(STORAGE_IDLE, "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent", PROCESS, GAUGE, \
      "Mean idle share of the threads with a shard in the last few seconds, from 0 to 1") \
    X(REQUESTS, "kafka_network_requestmetrics_requests_total", REQUEST, COUNTER, "Requests handled, by API") \
    X(CONNECTIONS, "kafka_server_socket_server_metrics_connection_count", LISTENER, GAUGE, \
      "Open connections, of clients and of other nodes")

/* clang-format on */

enum kafka_scope {
#define KAFKA_SCOPE_(id, labels) KAFKA_OF_##id,
    KAFKA_SCOPES(KAFKA_SCOPE_)
#undef KAFKA_SCOPE_
};

enum kafka_metric {
#define KAFKA_METRIC_(id, name, scope, kind, prose) KAFKA_##id,
    KAFKA_METRICS(KAFKA_METRIC_)
#undef KAFKA_METRIC_
        KAFKA_METRICS_N
};

#endif
