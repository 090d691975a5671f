import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Java's clients through the doors of cases/logins.py. */
public class Logins {
    static List<String> through(JsonNode door) throws Exception {
        Properties p = new Properties();
        door.get("java").properties().forEach(e -> p.put(e.getKey(), e.getValue().asText()));
        p.putAll(Map.of("bootstrap.servers", door.get("bootstrap").asText(), "auto.offset.reset", "earliest", "fetch.max.wait.ms", "10"));
        System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", p.getProperty("sasl.oauthbearer.token.endpoint.url", ""));
        String topic = door.get("topic").asText();
        try (var producer = new KafkaProducer<>(p, new StringSerializer(), new StringSerializer())) {
            for (JsonNode value : door.get("values")) {
                producer.send(new ProducerRecord<>(topic, value.asText())).get();
                Thread.sleep(door.get("pause_ms").asLong());
            }
        }
        List<String> values = new ArrayList<>();
        try (var consumer = new KafkaConsumer<>(p, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(new TopicPartition(topic, 0)));
            while (values.size() < door.get("values").size()) {
                consumer.poll(Duration.ofSeconds(1)).forEach(r -> values.add(r.value()));
            }
        }
        return values;
    }

    public static void main(String[] args) throws Exception {
        ObjectMapper json = new ObjectMapper();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            Object answer;
            try {
                answer = Map.of("ok", true, "values", through(json.readTree(line)));
            } catch (Exception e) {
                answer = Map.of("ok", false, "error", e + " " + e.getCause());
            }
            System.out.println(json.writeValueAsString(answer));
        }
    }
}
