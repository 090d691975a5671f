// Admin.alterReplicaLogDirs and describeReplicaLogDirs against broker 1, which has three log directories.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.DescribeReplicaLogDirsResult.ReplicaLogDirInfo;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartitionReplica;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.InvalidReplicaAssignmentException;
import org.apache.kafka.common.errors.LogDirNotFoundException;
import org.apache.kafka.common.serialization.ByteArraySerializer;

final class MoveChecks extends Checks {
    private static final String RATE = "replica.alter.log.dirs.io.max.bytes.per.second";
    private static final TopicPartitionReplica REPLICA = new TopicPartitionReplica("moved", 0, 1);
    private final Admin admin;
    private final KafkaProducer<byte[], byte[]> producer;
    private final List<String> others = new ArrayList<>();
    private String home;
    private long end;

    private MoveChecks(Admin admin, KafkaProducer<byte[], byte[]> producer, ArrayNode results) {
        super(results);
        this.admin = admin;
        this.producer = producer;
    }

    static void run(JsonNode cmd, ObjectNode reply) {
        Map<String, Object> conf = Map.of("bootstrap.servers", cmd.get("bootstrap").asText());
        try (Admin admin = Admin.create(conf);
                var producer = new KafkaProducer<>(conf, new ByteArraySerializer(), new ByteArraySerializer())) {
            MoveChecks c = new MoveChecks(admin, producer, reply.putArray("checks"));
            c.check("future-replica", c::future);
            c.check("refused", c::refused);
            c.check("cancel", c::cancel);
            c.check("move-while-producing", c::whileProducing);
        }
    }

    private void produce() throws Exception {
        same(end++, producer.send(new ProducerRecord<>("moved", new byte[500_000])).get().offset(), "offset");
    }

    private void set(String key, String value) throws Exception {
        var op = new AlterConfigOp(new ConfigEntry(key, value), value == null ? AlterConfigOp.OpType.DELETE : AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.BROKER, "1"), List.of(op))).all().get();
    }

    private ReplicaLogDirInfo where() throws Exception {
        return admin.describeReplicaLogDirs(List.of(REPLICA)).all().get().get(REPLICA);
    }

    private Void move(String dir) throws Exception {
        return admin.alterReplicaLogDirs(Map.of(REPLICA, dir)).all().get();
    }

    private void future() throws Exception {
        admin.createTopics(List.of(new NewTopic("moved", 1, (short) 1))).all().get();
        while (end < 20) {
            produce();
        }
        home = where().getCurrentReplicaLogDir();
        others.addAll(admin.describeLogDirs(List.of(1)).allDescriptions().get().get(1).keySet());
        others.remove(home);
        set(RATE, "1000");
        for (String dir : others) {
            move(dir);
            ReplicaLogDirInfo at = where();
            same(home, at.getCurrentReplicaLogDir(), "current directory");
            same(dir, at.getFutureReplicaLogDir(), "future directory");
            that(at.getFutureReplicaOffsetLag() > 0 && at.getFutureReplicaOffsetLag() <= end, "lag of %s", at);
        }
    }

    private void refused() throws Exception {
        fails(LogDirNotFoundException.class, () -> move("/nowhere"));
        set("cordoned.log.dirs", others.get(0));
        fails(InvalidReplicaAssignmentException.class, () -> move(others.get(0)));
        set("cordoned.log.dirs", null);
        same(others.get(1), where().getFutureReplicaLogDir(), "future directory");
    }

    private void cancel() throws Exception {
        move(home);
        same(null, where().getFutureReplicaLogDir(), "future directory");
        same(home, where().getCurrentReplicaLogDir(), "current directory");
    }

    private int leaderEpoch() throws Exception {
        var partition = new org.apache.kafka.common.TopicPartition("moved", 0);
        var latest = org.apache.kafka.clients.admin.OffsetSpec.latest();
        return admin.listOffsets(Map.of(partition, latest)).partitionResult(partition).get().leaderEpoch().orElseThrow();
    }

    private void whileProducing() throws Exception {
        int epoch = leaderEpoch();
        set(RATE, null);
        for (String dir : List.of(others.get(0), home, others.get(0))) {
            move(dir);
            long deadline = System.nanoTime() + 120_000_000_000L;
            do {
                produce();
                that(System.nanoTime() < deadline, "the move to %s does not end", dir);
            } while (!dir.equals(where().getCurrentReplicaLogDir()));
        }
        produce();
        same(epoch, leaderEpoch(), "leader epoch");
    }
}
