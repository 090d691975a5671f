// A node's view of the metadata, in Kafka's classes: its own metadata log, replayed as far as the node says that it has applied it.
package adapter;

import java.io.*;
import java.nio.ByteBuffer;
import java.util.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.metadata.*;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.record.internal.*;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.image.*;
import org.apache.kafka.metadata.*;

class NodeMetadata {
    private static final String APPLIED = "kafka_server_brokermetadatametrics_last_applied_record_offset";

    private final Node node;
    private MetadataImage image = MetadataImage.EMPTY;

    NodeMetadata(Node node) {
        this.node = node;
    }

    /** Of a stopped node, the last one that was read. */
    synchronized MetadataImage image() throws IOException {
        if (node.isAlive()) image = node.standalone ? fromResponses() : fromLog();
        return image;
    }

    /** For more than topics, features and the brokers' ids. */
    MetadataImage wholeImage() throws IOException {
        if (node.standalone) throw node.lane.lacks("the metadata log of a standalone broker");
        return image();
    }

    List<Integer> unfencedBrokers() throws IOException {
        return image().cluster().brokers().values().stream().filter(broker -> !broker.fenced()).map(BrokerRegistration::id).toList();
    }

    /** Null if there is none. */
    PartitionRegistration partition(TopicPartition partition) throws IOException {
        TopicImage topic = image().topics().getTopic(partition.topic());
        return topic == null ? null : topic.partitions().get(partition.partition());
    }

    private MetadataImage fromLog() throws IOException {
        List<RecordBatch> batches = newBatches();
        if (batches.isEmpty()) return image; // most polls end here, and cost the node nothing
        long last = image.offset(), applied = node.client.metricIfAny("/metrics/kafka", APPLIED).orElse(last);
        MetadataDelta delta = new MetadataDelta.Builder().setImage(image).build();
        for (RecordBatch batch : batches) {
            if (batch.lastOffset() > applied) break;
            if (batch.baseOffset() != last + 1) throw node.lane.lacks("the adapter to read a metadata snapshot");
            last = batch.lastOffset();
            if (batch.isControlBatch()) continue;
            for (var record : batch) {
                var message = MetadataRecordSerde.INSTANCE.read(new ByteBufferAccessor(record.value()), record.valueSize()).message();
                if (!message.getClass().getName().endsWith("TransactionRecord")) delta.replay(message);
            }
        }
        return last == image.offset() ? image : delta.apply(new MetadataProvenance(last, 0, 0, true));
    }

    private List<RecordBatch> newBatches() throws IOException {
        List<RecordBatch> batches = new ArrayList<>();
        File[] segments = new File(node.config.metadataLogDir(), "__cluster_metadata-0").listFiles((dir, name) -> name.endsWith(".log"));
        if (segments == null) return batches;
        Arrays.sort(segments);
        for (File segment : segments) {
            try (var in = new DataInputStream(new BufferedInputStream(new FileInputStream(segment)))) {
                readBatches(in, batches);
            } catch (EOFException | FileNotFoundException e) {
                // The segment ends here, or has just been removed.
            }
        }
        return batches;
    }

    /** Stops at zeros, and at a batch that is being written. */
    private void readBatches(DataInputStream in, List<RecordBatch> batches) throws IOException {
        for (;;) {
            long offset = in.readLong();
            int size = in.readInt();
            if (size <= 0) return;
            if (offset <= image.offset()) {
                in.skipNBytes(size);
                continue;
            }
            ByteBuffer bytes = ByteBuffer.allocate(Records.LOG_OVERHEAD + size).putLong(offset).putInt(size).put(in.readNBytes(size));
            RecordBatch batch = MemoryRecords.readableRecords(bytes.rewind()).firstBatch();
            if (!batch.isValid()) return;
            batches.add(batch);
        }
    }

    /** A standalone broker has its newest metadata only in the journal, so it is asked. */
    private MetadataImage fromResponses() throws IOException {
        MetadataDelta delta = new MetadataDelta.Builder().setImage(MetadataImage.EMPTY).build();
        ApiVersionsResponse versions = node.client.askBroker(new ApiVersionsRequest.Builder((short) 4));
        for (var feature : versions.data().finalizedFeatures())
            delta.replay(new FeatureLevelRecord().setName(feature.name()).setFeatureLevel(feature.maxVersionLevel()));
        MetadataResponse response = node.client.askBroker(MetadataRequest.Builder.allTopics());
        for (var broker : response.brokers()) {
            var record = new RegisterBrokerRecord().setBrokerId(broker.id()).setRack(broker.rack()).setFenced(false);
            node.ports.forEach((name, port) ->
                record.endPoints().add(new RegisterBrokerRecord.BrokerEndpoint().setName(name).setHost(broker.host()).setPort(port)));
            delta.replay(record);
        }
        for (var topic : response.data().topics()) {
            delta.replay(new TopicRecord().setName(topic.name()).setTopicId(topic.topicId()));
            for (var p : topic.partitions())
                delta.replay(new PartitionRecord().setTopicId(topic.topicId()).setPartitionId(p.partitionIndex())
                    .setReplicas(p.replicaNodes()).setIsr(p.isrNodes()).setLeader(p.leaderId()).setLeaderEpoch(p.leaderEpoch()));
        }
        return delta.apply(MetadataProvenance.EMPTY);
    }
}
