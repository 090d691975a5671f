import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * A producer and a consumer group with default settings, which check what they get: Steady BOOTSTRAP TOPIC PARTITIONS.
 *
 * <p>The producer numbers the records of each partition, so each must be acknowledged and read at the offset of its number. The group
 * must skip none. A line of input is answered with the counts of written, then of read records by partition. At the end of input the
 * topic is read once more from its start. Whatever does not hold ends the program with 1.
 */
public final class Steady {
    private static String bootstrap;
    private static String topic;
    private static int partitions;
    private static AtomicLongArray written;
    private static AtomicLongArray read;
    private static volatile boolean ending;
    private static volatile boolean allWritten;

    private static void need(boolean ok, Object why) {
        if (ok) return;
        System.err.println("FAILED: " + why);
        Runtime.getRuntime().halt(1);
    }

    private static void produce() {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap);
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            for (long n = 0; !ending; n++) {
                long number = n;
                for (int p = 0; p < partitions; p++) {
                    producer.send(new ProducerRecord<>(topic, p, Long.toString(n), "x".repeat(1000)), (at, error) -> {
                        need(error == null, error);
                        need(!at.hasOffset() || at.offset() == number, "record " + number + " was acknowledged as " + at);
                        written.incrementAndGet(at.partition());
                    });
                }
                java.util.concurrent.locks.LockSupport.parkNanos(10_000_000);
            }
        }
        allWritten = true;
    }

    private static KafkaConsumer<String, String> consumer(String group) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "group.id", group, "auto.offset.reset", "earliest");
        return new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    }

    /** A member of a group may get records again after a rebalance, from its committed offset on. */
    private static void readAll(KafkaConsumer<String, String> consumer, AtomicLongArray next, boolean mayRepeat) {
        while (!allWritten || IntStream.range(0, partitions).anyMatch(p -> next.get(p) < written.get(p))) {
            for (ConsumerRecord<String, String> r : consumer.poll(Duration.ofMillis(100))) {
                long expected = next.get(r.partition());
                boolean inOrder = r.offset() == expected || mayRepeat && r.offset() < expected;
                need(inOrder && Long.parseLong(r.key()) == r.offset(),
                        "read record " + r.key() + " at " + r.partition() + "/" + r.offset() + ", expected " + expected);
                next.set(r.partition(), Math.max(expected, r.offset() + 1));
            }
        }
    }

    private static void consume() {
        try (var member = consumer("steady")) {
            member.subscribe(List.of(topic));
            readAll(member, read, true);
        }
    }

    private static void verify() {
        try (var consumer = consumer("steady-verify")) {
            var all = IntStream.range(0, partitions).mapToObj(p -> new TopicPartition(topic, p)).toList();
            consumer.assign(all);
            readAll(consumer, new AtomicLongArray(partitions), false);
            consumer.endOffsets(all).forEach((p, end) -> need(end == written.get(p.partition()), p + " ends at " + end + ": " + written));
        }
    }

    public static void main(String[] args) throws Exception {
        bootstrap = args[0];
        topic = args[1];
        partitions = Integer.parseInt(args[2]);
        written = new AtomicLongArray(partitions);
        read = new AtomicLongArray(partitions);
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> need(false, e));
        List<Thread> threads = List.of(new Thread(Steady::produce), new Thread(Steady::consume));
        threads.forEach(Thread::start);
        var input = new BufferedReader(new InputStreamReader(System.in));
        while (input.readLine() != null) {
            System.out.println((written + " " + read).replaceAll("[\\[\\],]", ""));
        }
        ending = true;
        for (Thread t : threads) t.join();
        verify();
        System.out.println(IntStream.range(0, partitions).mapToLong(written::get).sum() + " records written and read by Java's clients");
    }
}
