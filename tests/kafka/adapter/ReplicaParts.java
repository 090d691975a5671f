// The stand-ins for one replica: Kafka's Partition and UnifiedLog.
package adapter;

import static adapter.StandIn.*;

import java.io.*;
import java.util.*;
import kafka.cluster.Partition;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.internals.Topic;
import org.apache.kafka.common.message.FetchResponseData;
import org.apache.kafka.common.message.ListOffsetsRequestData.ListOffsetsPartition;
import org.apache.kafka.common.message.ListOffsetsResponseData.ListOffsetsPartitionResponse;
import org.apache.kafka.common.message.ProduceRequestData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.record.internal.*;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.metadata.*;
import org.apache.kafka.server.HostedPartition;
import org.apache.kafka.storage.internals.log.*;

record ReplicaParts(Node node, TopicPartition id) {
    private static final String COMPACTING = "rollAndCompactConsumerOffsets";
    /** They write to the log directly, and ignore what those calls return. */
    private static final String FILLING = "testGetOffsets(After|Before)|testFetchOffsetByTimestamp";
    private static final short LEADER = 1, ALL_REPLICAS = -1;
    private static final int TIMEOUT_MS = 30_000;

    /** Null if the node has no such replica. */
    Object partition() throws IOException {
        PartitionRegistration first = node.metadata.partition(id);
        if (first == null || !Replicas.contains(first.replicas, node.id)) return null;
        return StandIn.of(node, Partition.class, (method, args) -> {
            PartitionRegistration state = Objects.requireNonNullElse(node.metadata.partition(id), first);
            boolean leads = node.isAlive() && state.leader == node.id;
            return switch (method.getName()) {
                case "leaderLogIfLocal" -> leads ? log() : null;
                case "leaderIdIfLocal" -> leads ? node.id : null;
                case "leaderReplicaIdOpt" -> state.leader;
                case "getLeaderEpoch" -> state.leaderEpoch;
                case "inSyncReplicaIds" -> Set.copyOf(Replicas.toList(state.isr));
                default -> UNKNOWN;
            };
        });
    }

    Object hosted() throws IOException {
        return new LogDirParts(node).holds(id) ? new HostedPartition.Online<>(partition()) : new HostedPartition.None<>();
    }

    /** Null if no log directory has it. */
    Object log() throws IOException {
        File directory = new LogDirParts(node).directoryOf(id);
        if (directory == null) return null;
        return StandIn.of(node, UnifiedLog.class, (method, args) -> switch (method.getName()) {
            case "dir" -> directory;
            case "parentDir" -> directory.getParent();
            case "numberOfSegments" -> segments(directory);
            case "size" -> metric("kafka_log_log_size");
            case "logSegments" -> segments(directory) == 1 ? List.of(soleSegment()) : UNKNOWN;
            case "logEndOffset" -> Topic.isInternal(id.topic()) ? listOffset(ListOffsetsRequest.LATEST_TIMESTAMP).offset() // no series
                : metric("sluice_partition_durable_offset");
            case "highWatermark" -> highWatermark();
            case "logStartOffset" -> listOffset(ListOffsetsRequest.EARLIEST_TIMESTAMP).offset();
            case "config" -> new ConfigParts(node).topic(id.topic());
            case "roll" -> Topic.isInternal(id.topic()) ? onlyFor(COMPACTING, this::rollOffsets)
                : onlyFor(LogDirParts.BREAKING, () -> succeeded(appendToNewSegment()));
            case "fetchOffsetByTimestamp" -> offsetResult(listOffset((long) args[0]));
            case "appendAsLeader" -> onlyFor(FILLING, () -> succeeded(append((MemoryRecords) args[0], ALL_REPLICAS)));
            case "maybeIncrementLogStartOffset" -> onlyFor(FILLING, () -> deleteRecords((long) args[0]));
            // The requests above have done that.
            case "flush" -> onlyFor(FILLING, () -> null);
            case "updateHighWatermark" -> onlyFor(FILLING, this::highWatermark);
            case "deleteOldSegments" -> onlyFor(FILLING, () -> 0);
            default -> UNKNOWN;
        });
    }

    /** A node opens a new partition some time after its metadata has it. */
    void awaitOpen() throws Exception {
        PartitionRegistration state = node.metadata.partition(id);
        if (state != null && state.leader == node.id)
            node.await(id + " to be open", () -> fetch(0, 1).errorCode() != Errors.NOT_LEADER_OR_FOLLOWER.code());
    }

    /** The node is asked, because the file is preallocated and the newest records are only in the journal. */
    private Object soleSegment() {
        return StandIn.of(node, LogSegment.class, (method, args) -> switch (method.getName()) {
            case "size" -> (int) metric("kafka_log_log_size");
            case "read" -> {
                Records records = FetchResponse.recordsOrFail(fetch((long) args[0], (int) args[1]));
                yield records.sizeInBytes() == 0 ? null : new FetchDataInfo(new LogOffsetMetadata((long) args[0]), records);
            }
            default -> UNKNOWN;
        });
    }

    private static int segments(File directory) {
        return directory.list((dir, name) -> name.endsWith(".log")).length;
    }

    private long metric(String name) throws Exception {
        return node.client.kafkaMetric(name + "{topic=\"" + id.topic() + "\",partition=\"" + id.partition() + "\"}");
    }

    long highWatermark() throws IOException {
        return fetch(0, 1).highWatermark();
    }

    private FetchResponseData.PartitionData fetch(long offset, int maxBytes) throws IOException {
        var wanted = Map.of(id, new FetchRequest.PartitionData(Uuid.ZERO_UUID, offset, -1, maxBytes, Optional.empty()));
        FetchResponse response = node.client.askBroker(FetchRequest.Builder.forConsumer((short) 12, 0, 0, wanted));
        return response.data().responses().get(0).partitions().get(0);
    }

    private ListOffsetsPartitionResponse listOffset(long timestamp) throws IOException {
        var wanted = new ListOffsetsPartition().setPartitionIndex(id.partition()).setTimestamp(timestamp);
        var request = ListOffsetsRequest.Builder.forReplica((short) 7, ListOffsetsRequest.DEBUGGING_REPLICA_ID)
            .setTargetTimes(ListOffsetsRequest.toListOffsetsTopics(Map.of(id, wanted)));
        return node.client.<ListOffsetsResponse>askBroker(request).topics().get(0).partitions().get(0);
    }

    private static OffsetResultHolder offsetResult(ListOffsetsPartitionResponse found) {
        succeeded(Errors.forCode(found.errorCode()));
        if (found.offset() < 0) return new OffsetResultHolder();
        var epoch = Optional.of(found.leaderEpoch());
        return new OffsetResultHolder(new FileRecords.TimestampAndOffset(found.timestamp(), found.offset(), epoch));
    }

    private static Object succeeded(Errors error) {
        error.maybeThrow();
        return null;
    }

    private Errors append(MemoryRecords records, short acks) throws IOException {
        var data = new ProduceRequestData().setAcks(acks).setTimeoutMs(TIMEOUT_MS);
        data.topicData().add(new ProduceRequestData.TopicProduceData().setName(id.topic())
            .setPartitionData(List.of(new ProduceRequestData.PartitionProduceData().setIndex(id.partition()).setRecords(records))));
        ProduceResponse response = node.client.askBroker(new ProduceRequest.Builder((short) 12, (short) 12, data));
        return Errors.forCode(response.data().responses().iterator().next().partitionResponses().get(0).errorCode());
    }

    /** In a broken directory. An empty log has no open segment; another is made to roll by its age. */
    Errors appendToNewSegment() throws Exception {
        if (metric("kafka_log_log_size") > 0) {
            try (Admin admin = admin()) {
                set(admin, "segment.ms", "1");
            }
        }
        Errors[] error = new Errors[1];
        // A leader that has not yet opened a new partition rejects the record, and writes nothing.
        node.await(id + " to be written", () -> {
            error[0] = append(MemoryRecords.withRecords(Compression.NONE, new SimpleRecord(System.currentTimeMillis(), null)), LEADER);
            return error[0] != Errors.NOT_LEADER_OR_FOLLOWER || node.metadata.partition(id).leader != node.id;
        });
        if (error[0] == Errors.NONE) throw node.lane.lacks("a log without the adapter's record");
        return error[0];
    }

    private boolean deleteRecords(long before) throws Exception {
        try (Admin admin = admin()) {
            admin.deleteRecords(Map.of(id, RecordsToDelete.beforeOffset(before))).all().get();
        }
        return true;
    }

    private Admin admin() {
        String address = "localhost:" + node.ports.get(node.config.interBrokerListenerName().value());
        return Admin.create(Map.<String, Object>of("bootstrap.servers", address));
    }

    private void set(Admin admin, String key, String value) throws Exception {
        var topic = new ConfigResource(ConfigResource.Type.TOPIC, id.topic());
        var change = new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(topic, List.of(change))).all().get();
        node.await(key, () -> value.equals(node.metadata.wholeImage().configs().configProperties(topic).get(key)));
        Thread.sleep(10); // more than a segment.ms of 1
    }

    /** Another group's commit under segment.ms=1 begins a new segment. */
    private Object rollOffsets() throws Exception {
        node.compactions = compactions(node);
        try (Admin admin = admin()) {
            for (String[] set : new String[][] {{"min.cleanable.dirty.ratio", "0"}, {"segment.ms", "1"}, {"segment.ms", "604800000"}}) {
                set(admin, set[0], set[1]);
                admin.alterConsumerGroupOffsets("adapter", Map.of(id, new OffsetAndMetadata(0))).all().get();
            }
        }
        return null;
    }

    static Object awaitCompaction(Node node) throws Exception {
        return onlyFor(COMPACTING, () -> {
            node.await("a compaction", () -> compactions(node) > node.compactions);
            return true;
        });
    }

    private static long compactions(Node node) throws Exception {
        return node.client.metric("/metrics", "sluice_compactions_total");
    }
}
