import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.Recorder;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Java's producers and consumers under one load after another, so that they stay warm. Each line of input gets one line of output.
 *
 * <p>"BOOTSTRAP TOPIC KEY=VALUE..." begins a load, and gets "ready". Its keys are producers, consumers, rate (records a second; 0 is as
 * fast as possible), synchronous and the producer's settings. "sample" gets JSON of what has completed since the last one, with
 * latencies in microseconds from when a record was due. "end" ends the load. Any error of a client ends the program.
 */
public final class Published {
    private static final int RECORD_BYTES = 1024, VALUES = 1000;
    private static final long LEAST_PAUSE_NS = 200_000; // a wake-up for each record would take the brokers' cores

    private final String bootstrap, topic;
    private final Map<String, Object> settings = new HashMap<>();
    private final Recorder acknowledged = new Recorder(3), read = new Recorder(3);
    private final AtomicLong assigned = new AtomicLong();
    private final List<KafkaProducer<byte[], byte[]>> producers = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();
    private volatile boolean ending;
    private long sampledAt = System.nanoTime();

    private Published(String[] words) throws InterruptedException {
        bootstrap = words[0];
        topic = words[1];
        for (int i = 2; i < words.length; i++) settings.put(words[i].split("=")[0], words[i].split("=")[1]);
        int count = take("producers"), consumers = take("consumers"), rate = take("rate");
        boolean synchronous = take("synchronous") > 0;
        settings.put("bootstrap.servers", bootstrap);
        for (int i = 0; i < count; i++) {
            producers.add(new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer()));
            producers.get(i).partitionsFor(topic);
        }
        String group = "published-" + System.nanoTime();
        for (int i = 0; i < consumers; i++) start(() -> consume(group, consumers));
        while (assigned.get() < consumers) Thread.sleep(10);
        start(() -> produce(rate, synchronous));
    }

    private int take(String key) {
        Object value = settings.remove(key);
        return value == null ? 0 : Integer.parseInt((String) value);
    }

    private void start(Runnable work) {
        var thread = new Thread(work);
        threads.add(thread);
        thread.start();
    }

    private static void fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }

    private void produce(int rate, boolean synchronous) {
        var random = new Random(1);
        byte[][] values = new byte[VALUES][RECORD_BYTES];
        for (byte[] value : values) random.nextBytes(value);
        try {
            for (long n = 0, begin = System.nanoTime(); !ending; n++) {
                long now = System.nanoTime(), due = rate == 0 ? now : begin + n * 1_000_000_000 / rate;
                for (; now < due; now = System.nanoTime()) LockSupport.parkNanos(Math.max(due - now, LEAST_PAUSE_NS));
                byte[] value = ByteBuffer.wrap(values[(int) (n % VALUES)]).putLong(due).array(); // send copies it
                var record = new ProducerRecord<byte[], byte[]>(topic, value);
                Callback done = (at, error) -> {
                    if (error == null) acknowledged.recordValue((System.nanoTime() - due) / 1000);
                    else if (!ending) fail(error);
                };
                var sent = producers.get((int) (n % producers.size())).send(record, done);
                if (synchronous) sent.get();
            }
        } catch (Exception e) {
            if (!ending) fail(e);
        }
    }

    /** As the OpenMessaging Benchmark's consumers, it commits after every poll, without waiting. */
    private void consume(String group, int members) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "group.id", group, "enable.auto.commit", false,
                "max.partition.fetch.bytes", 10 << 20, "heartbeat.interval.ms", 300);
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            int partitions = consumer.partitionsFor(topic).size();
            while (consumer.assignment().size() != partitions / members) consumer.poll(Duration.ofMillis(50));
            consumer.assignment().forEach(consumer::position);
            assigned.incrementAndGet();
            while (!ending) {
                var records = consumer.poll(Duration.ofMillis(100));
                long now = System.nanoTime();
                records.forEach(record -> read.recordValue((now - ByteBuffer.wrap(record.value()).getLong()) / 1000));
                if (!records.isEmpty()) consumer.commitAsync(records.nextOffsets(), null);
            }
        }
    }

    private static String json(Histogram h) {
        return h.getTotalCount() == 0 ? "{}" : "{\"count\":" + h.getTotalCount() + ",\"p50\":" + h.getValueAtPercentile(50)
                + ",\"p99\":" + h.getValueAtPercentile(99) + ",\"p999\":" + h.getValueAtPercentile(99.9) + "}";
    }

    private String sample() {
        long before = sampledAt;
        sampledAt = System.nanoTime();
        return "{\"seconds\":" + (sampledAt - before) / 1e9 + ",\"latency\":" + json(acknowledged.getIntervalHistogram())
                + ",\"e2e\":" + json(read.getIntervalHistogram()) + "}";
    }

    private void end() throws InterruptedException {
        ending = true;
        for (var producer : producers) producer.close(Duration.ZERO);
        for (Thread thread : threads) thread.join();
    }

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> fail(e));
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null;) {
            var load = new Published(line.split(" "));
            System.out.println("ready");
            while ((line = input.readLine()) != null && !line.equals("end")) System.out.println(load.sample());
            load.end();
            System.out.println("ended");
        }
    }
}
