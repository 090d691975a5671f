import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** Java's consumer with its default settings and no group. Input and output are those of tail.py. */
public final class Tail {
    private static final int DUE_AT = 16; // bench/load/prep.h

    private static StringBuilder read(String bootstrap, String topic, int count, BufferedReader input) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap);
        var partitions = IntStream.range(0, count).mapToObj(p -> new TopicPartition(topic, p)).toList();
        var out = new StringBuilder();
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(partitions);
            consumer.endOffsets(partitions).forEach(consumer::seek);
            System.out.println("ready");
            var expected = new FutureTask<>(() -> Long.parseLong(input.readLine()));
            new Thread(expected).start();
            for (long read = 0; !expected.isDone() || read < expected.get();) {
                var records = consumer.poll(Duration.ofMillis(50));
                var now = Instant.now();
                long micros = now.getEpochSecond() * 1_000_000 + now.getNano() / 1000;
                for (var each : records) out.append(ByteBuffer.wrap(each.value()).getLong(DUE_AT)).append(' ').append(micros).append('\n');
                read += records.count();
            }
        }
        return out;
    }

    public static void main(String[] args) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null;) {
            String[] words = line.split(" ");
            System.out.println(read(words[0], words[1], Integer.parseInt(words[2]), input));
        }
    }
}
