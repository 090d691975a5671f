import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Java's producer as a writer of lib/writers.py, which describes the input and output: Writer BOOTSTRAP. */
public final class Writer {
    private static final Map<String, Map<String, String>> MODES = Map.of(
            "defaults", Map.of(),
            "acks0", Map.of("acks", "0"),
            "acks1", Map.of("acks", "1"),
            "idempotent", Map.of("enable.idempotence", "true"));

    private static KafkaProducer<String, String> connect(String bootstrap, String mode) {
        Map<String, Object> config = new HashMap<>(MODES.get(mode));
        config.put("bootstrap.servers", bootstrap);
        config.put("client.id", mode + "-app");
        return new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    }

    public static void main(String[] args) {
        Map<String, KafkaProducer<String, String>> producers = new HashMap<>();
        new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
            List<String> words = List.of(line.split(" "));
            String mode = words.get(0);
            var producer = producers.computeIfAbsent(mode, m -> connect(args[0], m));
            for (String key : words.subList(1, words.size())) {
                producer.send(new ProducerRecord<>("java." + mode, key, key), (at, error) ->
                        System.out.println(mode + " " + key + " " + (error == null ? "ok" : error.toString().replace('\n', ' '))));
            }
        });
    }
}
