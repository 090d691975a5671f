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
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.internals.Topic;
import org.apache.kafka.common.message.ListOffsetsRequestData.ListOffsetsPartition;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.metadata.*;
import org.apache.kafka.storage.internals.log.*;

record ReplicaParts(Node node, TopicPartition id) {
    private static final String COMPACTING = "rollAndCompactConsumerOffsets";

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

    /** Null if no log directory has it. */
    Object log() {
        File directory = node.config.logDirs().stream().map(dir -> new File(dir, id.toString()).getAbsoluteFile())
            .filter(File::exists).findFirst().orElse(null);
        if (directory == null) return null;
        String labels = "{topic=\"" + id.topic() + "\",partition=\"" + id.partition() + "\"}";
        return StandIn.of(node, UnifiedLog.class, (method, args) -> switch (method.getName()) {
            case "dir" -> directory;
            case "parentDir" -> directory.getParent();
            case "numberOfSegments" -> directory.list((dir, name) -> name.endsWith(".log")).length;
            case "size" -> node.client.kafkaMetric("kafka_log_log_size" + labels);
            case "logEndOffset" -> Topic.isInternal(id.topic()) ? listOffset(ListOffsetsRequest.LATEST_TIMESTAMP) // they have no series
                : node.client.kafkaMetric("sluice_partition_durable_offset" + labels);
            case "highWatermark" -> highWatermark();
            case "logStartOffset" -> listOffset(ListOffsetsRequest.EARLIEST_TIMESTAMP);
            case "config" -> new LogConfig(node.client.configs(ConfigResource.Type.TOPIC, id.topic()));
            case "roll" -> onlyFor(COMPACTING, this::rollOffsets);
            default -> UNKNOWN;
        });
    }

    private long highWatermark() throws IOException {
        var wanted = Map.of(id, new FetchRequest.PartitionData(Uuid.ZERO_UUID, 0, -1, 1, Optional.empty()));
        FetchResponse response = node.client.askBroker(FetchRequest.Builder.forConsumer((short) 12, 0, 0, wanted));
        return response.data().responses().get(0).partitions().get(0).highWatermark();
    }

    private long listOffset(long timestamp) throws IOException {
        var wanted = new ListOffsetsPartition().setPartitionIndex(id.partition()).setTimestamp(timestamp);
        var request = ListOffsetsRequest.Builder.forReplica((short) 7, ListOffsetsRequest.DEBUGGING_REPLICA_ID)
            .setTargetTimes(ListOffsetsRequest.toListOffsetsTopics(Map.of(id, wanted)));
        return node.client.<ListOffsetsResponse>askBroker(request).topics().get(0).partitions().get(0).offset();
    }

    /** Another group's commit under segment.ms=1 begins a new segment. */
    private Object rollOffsets() throws Exception {
        node.compactions = compactions(node);
        String address = "localhost:" + node.ports.get(node.config.interBrokerListenerName().value());
        var topic = new ConfigResource(ConfigResource.Type.TOPIC, id.topic());
        try (Admin admin = Admin.create(Map.<String, Object>of("bootstrap.servers", address))) {
            for (String[] set : new String[][] {{"min.cleanable.dirty.ratio", "0"}, {"segment.ms", "1"}, {"segment.ms", "604800000"}}) {
                var change = new AlterConfigOp(new ConfigEntry(set[0], set[1]), AlterConfigOp.OpType.SET);
                admin.incrementalAlterConfigs(Map.of(topic, List.of(change))).all().get();
                node.await(set[0], () -> set[1].equals(node.metadata.wholeImage().configs().configProperties(topic).get(set[0])));
                Thread.sleep(10); // more than segment.ms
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
