import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.ByteBufferDeserializer;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;

/** The Java clients of a crowd, with default settings. lib/crowd/programs.py describes the arguments and the output. */
public final class Crowd {
    private static final Pattern KEY = Pattern.compile("#([a-z]+-\\w+):(\\d+)");
    private static final Duration POLL = Duration.ofMillis(500);
    private static final Map<String, Long> COUNTS = new HashMap<>();
    private static final Properties COMMON = new Properties();
    private static final CountDownLatch LATE = new CountDownLatch(1);
    private static final CountDownLatch ENDING = new CountDownLatch(1);

    private final String name;
    private final String kind;
    private final String topic;
    private final byte[] value;
    private final int rate;
    private final int pauseSeconds;
    private final Map<String, BitSet> seen = new HashMap<>();

    private interface Work {
        void run() throws Exception;
    }

    private Crowd(String[] fields) {
        name = fields[0];
        kind = fields[1];
        topic = fields[2];
        value = new byte[Integer.parseInt(fields[3])];
        rate = Integer.parseInt(fields[4]);
        pauseSeconds = Integer.parseInt(fields[5]);
    }

    private static void fail(String who, Throwable error) {
        error.printStackTrace();
        System.err.println(who + ": " + error);
        Runtime.getRuntime().halt(1);
    }

    private static void spawn(String who, Work work) {
        new Thread(() -> {
            try {
                work.run();
            } catch (Throwable e) {
                fail(who, e);
            }
        }).start();
    }

    private static synchronized void count(String what, long more) {
        COUNTS.merge(what, more, Long::sum);
    }

    private static synchronized void report() {
        StringBuilder line = new StringBuilder();
        COUNTS.forEach((what, count) -> line.append(what).append('=').append(count).append(' '));
        System.out.println(line);
    }

    private static Properties config(String... pairs) {
        Properties config = (Properties) COMMON.clone();
        for (int i = 0; i < pairs.length; i += 2) config.put(pairs[i], pairs[i + 1]);
        return config;
    }

    private ProducerRecord<String, byte[]> record(int number) {
        return new ProducerRecord<>(topic, "#" + name + ":" + number, value);
    }

    private void send(KafkaProducer<String, byte[]> producer, int first) {
        for (int n = first; n < first + rate; n++) {
            producer.send(record(n), (at, error) -> {
                if (error != null) fail(name, error);
                count(name, 1);
            });
        }
    }

    private void commit(KafkaProducer<String, byte[]> producer, int first) {
        while (true) {
            producer.beginTransaction();
            try {
                for (int n = first; n < first + rate; n++) producer.send(record(n));
                producer.commitTransaction();
                count(name, rate);
                return;
            } catch (KafkaException e) {
                System.err.println(name + " aborts: " + e);
                producer.abortTransaction(); // throws if the error was fatal
            }
        }
    }

    private void produce() throws InterruptedException {
        boolean transactional = kind.equals("transactional");
        Properties config = config(transactional ? "transactional.id" : "client.id", name);
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new ByteArraySerializer())) {
            if (transactional) producer.initTransactions();
            int first = 0;
            do {
                if (transactional) commit(producer, first);
                else send(producer, first);
                first += rate;
            } while (!ENDING.await(1000 - System.currentTimeMillis() % 1000, TimeUnit.MILLISECONDS));
        }
        count(name + ".done", 1);
    }

    private synchronized void see(String key) {
        Matcher parts = KEY.matcher(key == null ? "" : key);
        if (!parts.matches()) return;
        BitSet numbers = seen.computeIfAbsent(parts.group(1), producer -> new BitSet());
        int number = Integer.parseInt(parts.group(2));
        if (!numbers.get(number)) count(name, 1);
        numbers.set(number);
    }

    private void consume() throws InterruptedException {
        if (kind.equals("late")) LATE.await();
        String protocol = kind.equals("consumer") ? "consumer" : "classic";
        Properties config = config("group.id", name, "group.protocol", protocol, "auto.offset.reset", "earliest");
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new ByteBufferDeserializer());
        if (kind.equals("late")) {
            consumer.assign(consumer.partitionsFor(topic).stream().map(p -> new TopicPartition(topic, p.partition())).toList());
        } else {
            consumer.subscribe(List.of(topic));
        }
        for (long pauseAt = 0; ; ) {
            var records = consumer.poll(POLL);
            records.forEach(r -> see(r.key()));
            if (pauseSeconds > 0 && !records.isEmpty() && System.currentTimeMillis() >= pauseAt) {
                ENDING.await(pauseSeconds, TimeUnit.SECONDS);
                pauseAt = System.currentTimeMillis() + 250L * pauseSeconds;
            }
        }
    }

    private void share() {
        var consumer = new KafkaShareConsumer<>(config("group.id", name), new StringDeserializer(), new ByteBufferDeserializer());
        consumer.subscribe(List.of(topic));
        while (true) consumer.poll(POLL).forEach(r -> see(r.key()));
    }

    private void stream() {
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream(topic, Consumed.with(Serdes.String(), Serdes.ByteArray())).foreach((key, bytes) -> see(key));
        var streams = new KafkaStreams(builder.build(), config("application.id", name, "group.protocol", "streams", "state.dir", name));
        streams.setUncaughtExceptionHandler(error -> {
            fail(name, error);
            return null;
        });
        streams.start();
    }

    private void start() {
        switch (kind) {
            case "producer", "transactional" -> spawn(name, this::produce);
            case "share" -> spawn(name, this::share);
            case "streams" -> spawn(name, this::stream);
            case "pausing", "late" -> spawn(name, this::consume);
            default -> {
                spawn(name, this::consume);
                spawn(name, this::consume);
            }
        }
    }

    public static void main(String[] args) throws Exception {
        COMMON.put("bootstrap.servers", args[0]);
        if (!args[1].isEmpty()) {
            COMMON.putAll(Map.of("security.protocol", "SSL", "ssl.truststore.type", "PEM", "ssl.truststore.location", args[1]));
        }
        for (int i = 2; i < args.length; i++) new Crowd(args[i].split(",")).start();
        spawn("report", () -> {
            for (; ; Thread.sleep(200)) report();
        });
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (CountDownLatch phase : List.of(LATE, ENDING)) {
            input.readLine();
            phase.countDown();
        }
        input.readLine();
        Runtime.getRuntime().halt(0);
    }
}
