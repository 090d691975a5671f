import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

/**
 * One caller that uses one feature again and again, for perf/features. It ends with an exception at the first wrong response.
 *
 * A line of KEY=VALUE words names the feature and its input; keys with a dot are settings of the clients. It prints "ready" after the
 * warm-up. After an empty line it measures, and prints calls a second, their median in ms and their number, and then an empty line.
 * After another empty line it closes its clients, and prints "closed".
 */
public final class Features {
    private interface Call {
        void run() throws Exception;
    }

    private static final Duration POLL = Duration.ofMillis(5);
    private static final int TEXT_BYTES = 4 << 20;
    private static long serial = System.currentTimeMillis(); // for names and values that no earlier step has used

    private final Map<String, String> input = new HashMap<>();
    private final Deque<AutoCloseable> open = new ArrayDeque<>();
    private final byte[] text = new byte[TEXT_BYTES];
    private final Random draw;
    private final int bytes, records;
    private final Admin admin;
    private final String topic;
    private final List<TopicPartition> all;

    private Features(String line) {
        for (String word : line.split(" ")) input.put(word.split("=")[0], word.split("=", 2)[1]);
        draw = new Random(number("seed"));
        for (int i = 0; i < TEXT_BYTES; i++) text[i] = i % 16 < 8 ? (byte) draw.nextInt() : text[i - 8]; // compresses to about half
        draw.setSeed(number("seed") + number("turn"));
        bytes = (int) number("bytes");
        records = (int) number("records");
        topic = input.get("topic");
        all = IntStream.range(0, (int) number("partitions")).mapToObj(p -> new TopicPartition(topic, p)).toList();
        admin = kept(Admin.create(config()));
    }

    private long number(String key) {
        return Long.parseLong(input.get(key));
    }

    private static void same(Object expected, Object got) {
        if (!expected.equals(got)) throw new AssertionError("expected " + expected + ", got " + got);
    }

    private <T extends AutoCloseable> T kept(T client) {
        open.push(client);
        return client;
    }

    private <T> Map<TopicPartition, T> each(Function<TopicPartition, T> value) {
        return all.stream().collect(Collectors.toMap(p -> p, value));
    }

    private Map<String, Object> config(String... more) {
        var config = new HashMap<String, Object>(input);
        config.keySet().removeIf(key -> !key.contains("."));
        for (String word : more) config.put(word.split("=")[0], word.split("=")[1]);
        return config;
    }

    private Producer<byte[], byte[]> producer(String... more) {
        return new KafkaProducer<>(config(more), new ByteArraySerializer(), new ByteArraySerializer());
    }

    private Consumer<byte[], byte[]> consumer(String... more) {
        return new KafkaConsumer<>(config(more), new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    // ---- records: their content follows from their number -------------------------------------------------------------------------
    private ByteBuffer body(long number) {
        return ByteBuffer.wrap(text, (int) (number * (bytes + 1) % (TEXT_BYTES - bytes)), bytes - Long.BYTES);
    }

    private ProducerRecord<byte[], byte[]> record(String to, int partition, Long time, long number) {
        return new ProducerRecord<>(to, partition, time, null, ByteBuffer.allocate(bytes).putLong(number).put(body(number)).array());
    }

    private long verified(ConsumerRecord<byte[], byte[]> record) {
        var value = ByteBuffer.wrap(record.value());
        long number = value.getLong();
        same(body(number), value);
        return number;
    }

    /** Of each offset in the backlog. They rise, but not in order. */
    private long[] times() {
        var late = new Random(number("seed"));
        long first = number("first_ms"), disorder = number("disorder_ms");
        return IntStream.range(0, (int) number("backlog")).mapToLong(i -> first + i / 2 - late.nextLong(disorder + 1)).toArray();
    }

    /** Returns the numbers of the acknowledged records. */
    private Set<Long> send(Producer<byte[], byte[]> producer, String to) throws Exception {
        var sent = new HashMap<Long, Future<RecordMetadata>>();
        for (int i = 0; i < records; i++) sent.put(++serial, producer.send(record(to, (int) (serial % all.size()), null, serial)));
        producer.flush();
        for (var future : sent.values()) future.get();
        return new HashSet<>(sent.keySet());
    }

    private void receive(Set<Long> due, Callable<ConsumerRecords<byte[], byte[]>> poll) throws Exception {
        while (!due.isEmpty()) for (var record : poll.call()) same(true, due.remove(verified(record)));
    }

    private Consumer<byte[], byte[]> atTheEnd() throws Exception {
        var consumer = kept(consumer("group.id=" + topic, "isolation.level=read_committed"));
        consumer.assign(all);
        admin.listOffsets(each(p -> OffsetSpec.latest())).all().get().forEach((p, end) -> consumer.seek(p, end.offset()));
        return consumer;
    }

    // ---- features -----------------------------------------------------------------------------------------------------------------
    /** No feature: it prepares a topic for them. */
    private Call create(long[] times) throws Exception {
        admin.createTopics(List.of(new NewTopic(topic, all.size(), (short) number("replicas")))).all().get();
        var consumer = kept(consumer());
        consumer.endOffsets(all); // until the leaders serve, Kafka may refuse a first batch and take the second
        var producer = kept(producer("linger.ms=1000"));
        for (int i = 0; i < times.length; i++) {
            // The largest timestamp is in one of the last batches. Their size must not depend on the broker's speed.
            if (i == times.length - 4 * records) producer.flush();
            for (var p : all) producer.send(record(topic, p.partition(), times[i], i));
        }
        producer.flush();
        return () -> same(each(p -> (long) times.length), consumer.endOffsets(all));
    }

    private Call transaction(boolean offsets, boolean read) throws Exception {
        var producer = kept(producer("transactional.id=" + topic));
        producer.initTransactions();
        var consumer = atTheEnd();
        return () -> {
            producer.beginTransaction();
            var sent = send(producer, topic);
            if (offsets) producer.sendOffsetsToTransaction(each(p -> new OffsetAndMetadata(serial)), consumer.groupMetadata());
            producer.commitTransaction();
            if (read) receive(sent, () -> consumer.poll(POLL));
        };
    }

    private void alter(ConfigResource of, String key, Object value) throws Exception {
        var set = new AlterConfigOp(new ConfigEntry(key, value.toString()), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(of, List.of(set))).all().get();
    }

    private Call writing(String feature) throws Exception {
        var producer = kept(producer());
        switch (feature) {
        case "produce":
            return () -> send(producer, topic);
        case "end-to-end":
            var consumer = atTheEnd();
            return () -> receive(send(producer, topic), () -> consumer.poll(POLL));
        case "share":
            alter(new ConfigResource(ConfigResource.Type.GROUP, topic), "share.auto.offset.reset", "earliest");
            // Java's client holds an acknowledgement back while one of its fetches waits.
            var config = config("group.id=" + topic, "fetch.max.wait.ms=5");
            config.remove("enable.auto.commit");
            var member = kept(new KafkaShareConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer()));
            member.subscribe(List.of(topic));
            return () -> {
                receive(send(producer, topic), () -> member.poll(POLL));
                member.commitSync().values().forEach(error -> same(Optional.empty(), error));
            };
        case "delete-records":
            return () -> {
                send(producer, topic);
                admin.deleteRecords(each(p -> RecordsToDelete.beforeOffset(-1))).all().get();
            };
        case "create-topic":
            return () -> {
                var made = new NewTopic(topic + "-" + ++serial, all.size(), (short) number("replicas"));
                admin.createTopics(List.of(made)).all().get();
                producer.send(record(made.name(), all.size() - 1, null, serial)).get();
                admin.deleteTopics(List.of(made.name())).all().get();
            };
        default:
            return withBacklog(feature);
        }
    }

    private Call withBacklog(String feature) throws Exception {
        long[] times = times(), newest = times.clone();
        Arrays.parallelPrefix(newest, Math::max);
        Function<Long, Long> firstAt = time -> {
            int low = 0;
            for (int high = newest.length; low < high;) {
                if (newest[(low + high) / 2] < time) low = (low + high) / 2 + 1;
                else high = (low + high) / 2;
            }
            return (long) low;
        };
        long last = newest[newest.length - 1];
        var consumer = kept(consumer("group.id=" + topic, "max.poll.records=1", "max.partition.fetch.bytes=" + number("batch.size")));
        consumer.assign(all.subList(0, 1));
        switch (feature) {
        case "end-offsets":
            return () -> same(each(p -> (long) times.length), consumer.endOffsets(all));
        case "seek":
            return () -> {
                long offset = draw.nextInt(times.length / 2); // a fetch at the end would wait, and hold up the next
                consumer.seek(all.get(0), offset);
                receive(new HashSet<>(Set.of(offset)), () -> consumer.poll(POLL));
            };
        case "by-time":
            return () -> {
                var asked = each(p -> draw.nextLong(times[0], last + 1));
                var found = consumer.offsetsForTimes(asked);
                for (var p : all) same(firstAt.apply(asked.get(p)), found.get(p).offset());
                for (var at : found.values()) same(times[(int) at.offset()], at.timestamp());
            };
        case "max-timestamp":
            return () -> admin.listOffsets(each(p -> OffsetSpec.maxTimestamp())).all().get().values()
                .forEach(at -> same(List.of(firstAt.apply(last), last), List.of(at.offset(), at.timestamp())));
        case "commit":
            return () -> consumer.commitSync(each(p -> new OffsetAndMetadata(++serial)));
        case "committed":
            var offsets = each(p -> new OffsetAndMetadata(++serial));
            consumer.commitSync(offsets);
            return () -> same(offsets, consumer.committed(offsets.keySet()));
        default:
            throw new IllegalArgumentException(feature);
        }
    }

    private Call call(String feature) throws Exception {
        var resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
        return switch (feature) {
            case "create" -> create(topic.endsWith("backlog") ? times() : new long[0]);
            case "transaction" -> transaction(false, false);
            case "transaction-offsets" -> transaction(true, false);
            case "transaction-read" -> transaction(false, true);
            case "new-producer" -> () -> {
                try (var producer = producer()) {
                    send(producer, topic);
                }
            };
            case "join" -> () -> {
                try (var member = consumer("group.id=g" + ++serial, "auto.offset.reset=earliest", "max.poll.records=1",
                                           "fetch.max.bytes=1", "fetch.max.wait.ms=5")) {
                    member.subscribe(List.of(topic));
                    receive(new HashSet<>(Set.of(0L)), () -> member.poll(POLL));
                }
            };
            case "describe-topic" -> () ->
                same(all.size(), admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions().size());
            case "describe-config" -> () ->
                same("delete", admin.describeConfigs(List.of(resource)).all().get().get(resource).get("cleanup.policy").value());
            case "alter-config" -> () -> alter(resource, "retention.ms", ++serial);
            default -> writing(feature);
        };
    }

    private static String repeat(Call call, long ms) throws Exception {
        var took = new ArrayList<Long>();
        long start = System.nanoTime(), now = start;
        do {
            long before = now;
            call.run();
            took.add((now = System.nanoTime()) - before);
        } while (now - start < ms * 1_000_000);
        Collections.sort(took);
        int n = took.size();
        return n * 1e9 / (now - start) + " " + took.get(n / 2) / 1e6 + " " + n;
    }

    public static void main(String[] args) throws Exception {
        var lines = new BufferedReader(new InputStreamReader(System.in));
        try {
            for (String line; (line = lines.readLine()) != null;) {
                var step = new Features(line);
                var call = step.call(step.input.get("feature"));
                call.run(); // this one connects
                repeat(call, step.number("ms") / 4);
                System.out.println("ready");
                lines.readLine();
                System.out.println(repeat(call, step.number("ms")) + "\n");
                lines.readLine();
                for (var client : step.open) client.close();
                System.out.println("closed");
            }
        } catch (Throwable e) { // the clients' threads would keep the process alive
            e.printStackTrace();
            System.exit(1);
        }
    }
}
