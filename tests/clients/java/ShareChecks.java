// KafkaShareConsumer and Admin over share groups. Each check has a topic and a group of its own name.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListGroupsOptions;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.admin.SharePartitionOffsetInfo;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.GroupIdNotFoundException;
import org.apache.kafka.common.errors.GroupNotEmptyException;
import org.apache.kafka.common.errors.InvalidRecordStateException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

final class ShareChecks extends Checks {
    private static final String[] EXPLICIT = {"share.acknowledgement.mode", "explicit"};
    private static final Map<String, KafkaShareConsumer<String, String>> HOLDERS = new HashMap<>(); // by group

    private final String bootstrap;
    private Admin admin;
    private KafkaProducer<String, String> producer;
    private String name;

    private ShareChecks(JsonNode cmd, ArrayNode results) {
        super(results);
        bootstrap = cmd.get("bootstrap").asText();
    }

    /** A member as cases/share_groups.py describes it. */
    static void member(JsonNode cmd, ObjectNode reply) {
        ArrayNode seen = reply.putArray("seen");
        try (var c = new ShareChecks(cmd, null).consumerOf(cmd.get("group").asText(), cmd.get("topic").asText(), EXPLICIT)) {
            take(c, cmd.get("deliveries").asInt(), r -> AcknowledgeType.valueOf(r.value().split(" ")[0].toUpperCase()))
                .forEach(r -> seen.addArray().add(r.value()).add(r.deliveryCount().get()));
            commit(c);
        }
    }

    /** A member takes one record, and sends no further fetch. It waits "backoff" ms before it connects again. */
    static void hold(JsonNode cmd) {
        String group = cmd.get("group").asText(), backoff = cmd.get("backoff").asText();
        var c = new ShareChecks(cmd, null).consumerOf(group, group, "share.acquire.mode", "record_limit",
            "metadata.recovery.strategy", "none", "reconnect.backoff.ms", backoff, "reconnect.backoff.max.ms", backoff);
        HOLDERS.put(group, c);
        same(1, c.poll(Duration.ofSeconds(60)).count(), "records");
    }

    /** That member accepts its record, and leaves. */
    static void acceptHeld(JsonNode cmd, ObjectNode reply) {
        var c = HOLDERS.remove(cmd.get("group").asText());
        reply.put("result", c.commitSync().values().iterator().next().map(e -> e.getClass().getSimpleName()).orElse("accepted"));
        c.close(Duration.ZERO);
    }

    static void run(JsonNode cmd, ObjectNode reply) {
        ShareChecks c = new ShareChecks(cmd, reply.putArray("checks"));
        try (Admin admin = Admin.create(c.settings()); var producer = c.producer("enable.idempotence", "false")) {
            c.admin = admin;
            c.producer = producer;
            c.with("callback", c::callback);
            c.with("close-releases", c::closeReleases);
            c.with("record-limit", c::recordLimit);
            c.with("lock-runs-out", c::lockRunsOut, "share.record.lock.duration.ms", "1000");
            c.with("renew", c::renew);
            c.with("by-duration", c::byDuration, "share.auto.offset.reset", "by_duration:PT1H");
            c.with("read-committed", () -> c.transactions("b", "d"), "share.isolation.level", "read_committed");
            c.with("read-uncommitted", () -> c.transactions("a", "b", "c", "d"));
            if (cmd.path("ours").asBoolean()) {
                c.with("isolation-changed", c::isolationChanged, "share.isolation.level", "read_committed");
                c.with("poll-over-marker", c::pollOverMarker);
            }
            c.with("administration", c::administration);
        }
    }

    private void with(String check, Check body, String... groupSettings) {
        name = check;
        check(check, () -> {
            configure(put(new HashMap<>(Map.of("share.auto.offset.reset", "earliest")), groupSettings));
            admin.createTopics(List.of(new NewTopic(name, 1, (short) 1))).all().get();
            body.run();
        });
    }

    private void configure(Map<String, Object> groupSettings) throws Exception {
        List<AlterConfigOp> ops = new ArrayList<>();
        groupSettings.forEach((k, v) -> ops.add(new AlterConfigOp(new ConfigEntry(k, (String) v), AlterConfigOp.OpType.SET)));
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, name), ops)).all().get();
    }

    private static Map<String, Object> put(Map<String, Object> to, String... pairs) {
        for (int i = 0; i < pairs.length; i += 2) {
            to.put(pairs[i], pairs[i + 1]);
        }
        return to;
    }

    private Map<String, Object> settings(String... pairs) {
        return put(new HashMap<>(Map.of("bootstrap.servers", bootstrap)), pairs);
    }

    private KafkaProducer<String, String> producer(String... pairs) {
        return new KafkaProducer<>(put(settings(pairs), "linger.ms", "10000"), new StringSerializer(), new StringSerializer());
    }

    private KafkaShareConsumer<String, String> consumerOf(String group, String topic, String... pairs) {
        var all = put(settings(pairs), "group.id", group, "fetch.max.wait.ms", "50");
        var c = new KafkaShareConsumer<>(all, new StringDeserializer(), new StringDeserializer());
        c.subscribe(List.of(topic));
        return c;
    }

    private KafkaShareConsumer<String, String> consumer(String... pairs) {
        return consumerOf(name, name, pairs);
    }

    private void send(String... values) {
        for (String v : values) {
            producer.send(new ProducerRecord<>(name, v));
        }
        producer.flush();
    }

    /** Polls until n records have come, each acknowledged as `verdict` says, if it is not null. */
    private static List<ConsumerRecord<String, String>> take(
            KafkaShareConsumer<String, String> c, int n, Function<ConsumerRecord<String, String>, AcknowledgeType> verdict) {
        List<ConsumerRecord<String, String>> got = new ArrayList<>();
        for (long end = System.nanoTime() + 60_000_000_000L; got.size() < n;) {
            that(System.nanoTime() < end, "only %d of %d records came", got.size(), n);
            for (var r : c.poll(Duration.ofMillis(200))) {
                got.add(r);
                if (verdict != null) {
                    c.acknowledge(r, verdict.apply(r));
                }
            }
        }
        return got;
    }

    /** The next records are these, at this delivery. */
    private static List<ConsumerRecord<String, String>> expect(KafkaShareConsumer<String, String> c, int delivery, String... values) {
        return delivered(take(c, values.length, null), delivery, values);
    }

    private static List<ConsumerRecord<String, String>> delivered(
            List<ConsumerRecord<String, String>> got, int delivery, String... values) {
        same(List.of(values), got.stream().map(ConsumerRecord::value).toList(), "records");
        got.forEach(r -> same((short) delivery, r.deliveryCount().get(), "delivery count of " + r.value()));
        return got;
    }

    private static void commit(KafkaShareConsumer<String, String> c) {
        c.commitSync().forEach((p, error) -> that(error.isEmpty(), "commit of %s: %s", p, error));
    }

    private void callback() {
        Set<Long> done = new TreeSet<>();
        send("a", "b");
        try (var c = consumer()) {
            c.setAcknowledgementCommitCallback((offsets, e) -> offsets.values().stream().filter(o -> e == null).forEach(done::addAll));
            expect(c, 1, "a", "b");
            send("c");
            expect(c, 1, "c");
            c.commitAsync();
            for (int i = 0; i < 1000 && done.size() < 3; i++) {
                same(0, c.poll(Duration.ofMillis(50)).count(), "further records");
            }
        }
        same(Set.of(0L, 1L, 2L), done, "acknowledged offsets");
    }

    private void closeReleases() {
        send("a", "b", "c");
        try (var c = consumer(EXPLICIT)) {
            c.acknowledge(expect(c, 1, "a", "b", "c").get(1));
        }
        try (var c = consumer()) {
            expect(c, 2, "a", "c");
        }
    }

    private void recordLimit() {
        send("a", "b", "c", "d", "e");
        try (var c = consumer("share.acquire.mode", "record_limit", "max.poll.records", "2")) {
            expect(c, 1, "a", "b");
            expect(c, 1, "c", "d");
            expect(c, 1, "e");
        }
    }

    // The other member leaves the record open, so that it is still in flight. The slow one polls only once: a poll that begins just as
    // records arrive makes the client fetch on in the background, and it would take the second delivery itself.
    private void lockRunsOut() {
        send("a");
        try (var slow = consumer("share.acquire.mode", "record_limit")) {
            var first = slow.poll(Duration.ofSeconds(60)).records(new TopicPartition(name, 0));
            delivered(first, 1, "a");
            try (var other = consumer("share.acquire.mode", "record_limit")) {
                expect(other, 2, "a");
                var error = slow.commitSync().values().iterator().next();
                that(error.orElse(null) instanceof InvalidRecordStateException, "a late commit gives %s", error);
            }
        }
    }

    private void renew() {
        send("a");
        try (var c = consumer(EXPLICIT)) {
            c.acknowledge(expect(c, 1, "a").get(0), AcknowledgeType.RENEW);
            commit(c);
            same(30000, c.acquisitionLockTimeoutMs().get(), "the lock's duration");
            c.acknowledge(expect(c, 1, "a").get(0));
            commit(c);
        }
    }

    private void byDuration() {
        producer.send(new ProducerRecord<>(name, 0, System.currentTimeMillis() - 7_200_000, null, "old"));
        send("young");
        try (var c = consumer()) {
            expect(c, 1, "young");
        }
    }

    private void transactions(String... visible) {
        try (var p = producer("transactional.id", name); var c = consumer()) {
            p.initTransactions();
            for (String v : List.of("a", "b", "c", "d")) {
                transact(p, v, v.equals("b") || v.equals("d"));
            }
            expect(c, 1, visible);
            commit(c);
        }
    }

    private void transact(KafkaProducer<String, String> p, String value, boolean commits) {
        p.beginTransaction();
        p.send(new ProducerRecord<>(name, value));
        p.flush();
        if (commits) {
            p.commitTransaction();
        } else {
            p.abortTransaction();
        }
    }

    // What read_committed has skipped stays skipped, although it lies after a record that is delivered again. Kafka delivers it here.
    private void isolationChanged() throws Exception {
        try (var p = producer("transactional.id", name)) {
            p.initTransactions();
            try (var holder = consumer("share.acquire.mode", "record_limit", EXPLICIT[0], EXPLICIT[1])) {
                transact(p, "held", true);
                delivered(holder.poll(Duration.ofSeconds(60)).records(new TopicPartition(name, 0)), 1, "held");
                transact(p, "skipped", false);
                transact(p, "accepted", true);
                try (var other = consumer()) {
                    expect(other, 1, "accepted");
                    commit(other);
                }
                configure(Map.of("share.isolation.level", "read_uncommitted"));
            }
            transact(p, "aborted", false);
            try (var c = consumer()) {
                same(List.of("held", "aborted"), take(c, 2, null).stream().map(ConsumerRecord::value).toList(), "records");
            }
        }
    }

    // Kafka hands a marker to the member, and Java's poll then waits for its whole timeout although the next record is there.
    private void pollOverMarker() {
        try (var p = producer("transactional.id", name); var c = consumer("share.acquire.mode", "record_limit", "max.poll.records", "1")) {
            p.initTransactions();
            transact(p, "a", true);
            transact(p, "b", true);
            for (String v : List.of("a", "b")) {
                delivered(c.poll(Duration.ofSeconds(30)).records(new TopicPartition(name, 0)), 1, v);
            }
        }
    }

    private Map<TopicPartition, SharePartitionOffsetInfo> offsets() throws Exception {
        return admin.listShareGroupOffsets(Map.of(name, new ListShareGroupOffsetsSpec())).all().get().get(name);
    }

    private void administration() throws Exception {
        TopicPartition p = new TopicPartition(name, 0);
        send("a", "b", "c", "d");
        try (var c = consumer()) {
            expect(c, 1, "a", "b", "c", "d");
            commit(c);
            var group = admin.describeShareGroups(List.of(name)).all().get().get(name);
            same(GroupState.STABLE, group.groupState(), "state");
            same(Set.of(p), group.members().iterator().next().assignment().topicPartitions(), "assignment");
            same(0L, offsets().get(p).lag().get(), "lag");
            fails(GroupNotEmptyException.class, () -> admin.alterShareGroupOffsets(name, Map.of(p, 1L)).all().get());
            fails(GroupNotEmptyException.class, () -> admin.deleteShareGroups(List.of(name)).all().get());
        }
        admin.alterShareGroupOffsets(name, Map.of(p, 1L)).all().get();
        same(List.of(1L, 3L), List.of(offsets().get(p).startOffset(), offsets().get(p).lag().get()), "start and lag");
        admin.deleteRecords(Map.of(p, RecordsToDelete.beforeOffset(2))).all().get();
        try (var c = consumer()) {
            expect(c, 1, "c", "d");
        }
        admin.deleteShareGroupOffsets(name, Set.of(name)).all().get();
        same(Map.of(), offsets(), "offsets after their deletion");
        that(admin.listGroups(ListGroupsOptions.forShareGroups()).all().get().stream().anyMatch(g -> g.groupId().equals(name)), "listed");
        admin.deleteShareGroups(List.of(name)).all().get();
        fails(GroupIdNotFoundException.class, () -> admin.describeShareGroups(List.of(name)).all().get());
    }
}
