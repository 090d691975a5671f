import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Java's clients as an application of lib/applications.py, which describes the input and output: Application BOOTSTRAP. */
public final class Application {
    private static final Map<String, KafkaProducer<String, String>> PRODUCERS = new ConcurrentHashMap<>();
    private static String bootstrap;
    private static Admin admin;

    private static Map<String, Object> config(Map<String, Object> more) {
        Map<String, Object> config = new HashMap<>(more);
        config.put("bootstrap.servers", bootstrap);
        String ca = System.getenv().getOrDefault("APPLICATION_CA_FILE", "");
        if (!ca.isEmpty()) {
            config.putAll(Map.of("security.protocol", "SSL", "ssl.truststore.type", "PEM", "ssl.truststore.location", ca));
        }
        return config;
    }

    private static KafkaProducer<String, String> producer(Map<String, Object> more) {
        return new KafkaProducer<>(config(more), new StringSerializer(), new StringSerializer());
    }

    private static synchronized Admin admin() {
        return admin = admin == null ? Admin.create(config(Map.of())) : admin;
    }

    @SuppressWarnings("removal")
    private static void transact(String id, String topic, String value, String group) throws Exception {
        var producer = PRODUCERS.get(id);
        if (producer == null) {
            producer = producer(Map.of("transactional.id", id));
            try {
                producer.initTransactions();
            } catch (Exception e) {
                producer.close(Duration.ZERO);
                throw e;
            }
            PRODUCERS.put(id, producer);
        }
        producer.beginTransaction();
        try {
            producer.send(new ProducerRecord<>(topic, value)).get();
            if (group != null) {
                var offsets = Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(Long.parseLong(value)));
                producer.sendOffsetsToTransaction(offsets, new ConsumerGroupMetadata(group));
            }
            producer.commitTransaction();
        } catch (Exception e) {
            producer.abortTransaction();
            throw e;
        }
    }

    private static void consume(String group, String topic) {
        var config = config(Map.of("group.id", group, "auto.offset.reset", "earliest"));
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        while (true) {
            consumer.poll(Duration.ofSeconds(1));
        }
    }

    private static String call(String[] w) {
        try {
            switch (w[1]) {
                case "send" -> PRODUCERS.computeIfAbsent(w[2], mode -> producer(Map.of())).send(new ProducerRecord<>(w[3], w[4])).get();
                case "transact" -> transact(w[2], w[3], w[4], w.length > 5 ? w[5] : null);
                case "consume" -> consume(w[2], w[3]);
                case "create" -> admin().createTopics(List.of(new NewTopic(w[2], 2, (short) 1))).all().get();
                case "delete" -> admin().deleteTopics(List.of(w[2])).all().get();
                default -> throw new IllegalArgumentException(w[1]);
            }
            return "ok";
        } catch (Exception e) {
            return e.toString().replace('\n', ' ');
        }
    }

    public static void main(String[] args) {
        bootstrap = args[0];
        new BufferedReader(new InputStreamReader(System.in)).lines().map(line -> line.split(" "))
                .forEach(words -> new Thread(() -> System.out.println(words[0] + " " + call(words))).start());
        System.exit(0);
    }
}
