// The stand-ins for log directories and their failure. A directory is broken as Kafka's tests break one: a file takes its place.
package adapter;

import static adapter.StandIn.*;

import java.io.*;
import java.nio.file.Files;
import java.util.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.internals.Topic;
import org.apache.kafka.common.message.DescribeLogDirsRequestData;
import org.apache.kafka.common.message.DescribeLogDirsResponseData.DescribeLogDirsResult;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.utils.Utils;

record LogDirParts(Node node) {
    static final String BREAKING = "causeLogDirFailure";

    private List<DescribeLogDirsResult> described() throws IOException {
        var request = new DescribeLogDirsRequest.Builder(new DescribeLogDirsRequestData().setTopics(null));
        return node.client.<DescribeLogDirsResponse>askBroker(request).data().results();
    }

    private DescribeLogDirsResult described(String directory) throws IOException {
        return described().stream().filter(result -> result.logDir().equals(directory)).findFirst().orElseThrow();
    }

    private static List<TopicPartition> logsIn(DescribeLogDirsResult directory) {
        return directory.topics().stream().flatMap(topic -> topic.partitions().stream().filter(partition -> !partition.isFutureKey())
            .map(partition -> new TopicPartition(topic.name(), partition.partitionIndex()))).toList();
    }

    private List<File> all() {
        return node.config.logDirs().stream().map(directory -> new File(directory).getAbsoluteFile()).toList();
    }

    boolean isOnline(String directory) throws IOException {
        return described(directory).errorCode() == 0;
    }

    boolean holds(TopicPartition id) throws IOException {
        return described().stream().anyMatch(result -> logsIn(result).contains(id));
    }

    /** Null if there is none. Once the test has broken a directory, the files do not show what the node holds. */
    File directoryOf(TopicPartition id) throws IOException {
        if (node.isAlive() && all().stream().anyMatch(File::isFile))
            return described().stream().filter(result -> logsIn(result).contains(id))
                .map(result -> new File(result.logDir(), id.toString())).findFirst().orElse(null);
        return all().stream().map(directory -> new File(directory, id.toString())).filter(File::exists).findFirst().orElse(null);
    }

    /** For a test that only tells Kafka's broker of a failure. The node has to meet a real one. */
    Object fail(String directory) throws Exception {
        Utils.delete(new File(directory));
        Files.createFile(new File(directory).toPath());
        if (createSegmentIn(directory)) return null;
        node.stop();
        node.startBroker();
        return null;
    }

    /** Kafka's broker finds a broken directory when it writes a checkpoint file there. This node has to create another file. */
    Object touchBroken() throws Exception {
        for (File directory : all())
            if (directory.isFile() && !createSegmentIn(directory.getPath())) return UNKNOWN;
        return null;
    }

    /** False if the node leads no partition of a test there. The caller's test checks what became of the directory. */
    private boolean createSegmentIn(String directory) throws Exception {
        for (TopicPartition id : logsIn(described(directory))) {
            if (Topic.isInternal(id.topic()) || node.metadata.partition(id).leader != node.id) continue;
            new ReplicaParts(node, id).appendToNewSegment();
            return true;
        }
        return false;
    }
}
