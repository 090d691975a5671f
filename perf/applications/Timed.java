import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Java's producer with its default settings. As timed.py, but a line of input is BOOTSTRAP TOPIC PARTITIONS RATE BURST. */
public final class Timed {
    private static volatile boolean ending;

    private static void produce(String bootstrap, String topic, int partitions, int rate, int burst) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap);
        var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer());
        byte[] value = new byte[100];
        for (int p = 0; p < partitions; p++) producer.send(new ProducerRecord<>(topic, p, null, value));
        producer.flush();
        System.out.println("ready");
        Queue<long[]> times = new ConcurrentLinkedQueue<>();
        for (long n = 0, begin = System.nanoTime(); !ending; n++) {
            LockSupport.parkNanos(begin + (n - n % burst) * 1_000_000_000 / rate - System.nanoTime());
            long[] time = {System.nanoTime(), 0};
            times.add(time);
            producer.send(new ProducerRecord<>(topic, (int) (n % partitions), null, value), (at, error) -> {
                if (error == null) time[1] = System.nanoTime();
            });
        }
        producer.close(Duration.ZERO);
        var out = new StringBuilder();
        for (long[] time : times) out.append("Java,").append(time[0]).append(',').append(time[1]).append('\n');
        System.out.println(out);
    }

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null;) {
            String[] words = line.split(" ");
            int partitions = Integer.parseInt(words[2]), rate = Integer.parseInt(words[3]), burst = Integer.parseInt(words[4]);
            var thread = new Thread(() -> produce(words[0], words[1], partitions, rate, burst));
            ending = false;
            thread.start();
            input.readLine();
            ending = true;
            thread.join();
        }
    }
}
