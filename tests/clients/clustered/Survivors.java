import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Java's clients across a loss of cached records: Survivors.java BOOTSTRAP. Input and output are those of py/survivors.py. */
public final class Survivors {
    private final String bootstrap;
    private final KafkaProducer<String, String> producer;
    private final Map<String, KafkaConsumer<String, String>> consumers = new HashMap<>();
    private final List<String> errors = new CopyOnWriteArrayList<>();

    private Survivors(String bootstrap) {
        this.bootstrap = bootstrap;
        // Without a rebootstrap it keeps its metadata, so send() does not block while all brokers are down.
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "batch.size", 200, "metadata.recovery.strategy", "none");
        producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    }

    private Object send(int first, int end) {
        for (int number = first; number < end; number++)
            for (String topic : List.of("cached", "synced"))
                producer.send(new ProducerRecord<>(topic, "" + number), (metadata, error) -> {
                    if (error != null) errors.add('"' + error.getClass().getName() + '"');
                });
        return null;
    }

    private Object flush() {
        producer.flush();
        return List.of(0, errors);
    }

    private KafkaConsumer<String, String> subscribe(String group, String topic) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "group.id", group, "auto.offset.reset", "earliest",
                "group.protocol", group.equals("kip848") ? "consumer" : "classic", "enable.auto.commit", false);
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        return consumer;
    }

    private Object consume(String group, String topic, String last) {
        var consumer = consumers.computeIfAbsent(group, g -> subscribe(g, topic));
        var values = new ArrayList<String>();
        for (long deadline = System.currentTimeMillis() + 60_000; !values.contains(last) && System.currentTimeMillis() < deadline;)
            consumer.poll(Duration.ofMillis(100)).forEach(record -> values.add(record.value()));
        return values;
    }

    private Object close(String group) {
        try (var consumer = consumers.remove(group)) {
            if (group.equals("no-epochs"))
                consumer.assignment().forEach(p -> consumer.commitSync(Map.of(p, new OffsetAndMetadata(consumer.position(p)))));
            else
                consumer.commitSync();
        }
        return null;
    }

    public static void main(String[] args) throws Exception {
        var clients = new Survivors(args[0]);
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null;) {
            String[] call = line.replaceAll("[\\[\\]\" ]", "").split(",");
            System.out.println(switch (call[0]) {
                case "send" -> clients.send(Integer.parseInt(call[1]), Integer.parseInt(call[2]));
                case "flush" -> clients.flush();
                case "consume" -> clients.consume(call[1], call[2], call[3]);
                case "close" -> clients.close(call[1]);
                default -> throw new IllegalArgumentException(line);
            });
        }
    }
}
