import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLongArray;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Transactional producers that write to every partition: Commits.java BOOTSTRAP TOPIC PARTITIONS [KEY=VALUE...].
 *
 * <p>There are as many producers as partitions, so that each broker coordinates some. A line of input prints their counts of
 * commits. Any exception ends the program with 1.
 */
public final class Commits {
    private static void commitForEver(String[] args, int id, AtomicLongArray commits) {
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", args[0], "transactional.id", "txn-" + id));
        for (int i = 3; i < args.length; i++) config.put(args[i].split("=")[0], args[i].split("=")[1]);
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            while (true) {
                producer.beginTransaction();
                for (int p = 0; p < commits.length(); p++) producer.send(new ProducerRecord<>(args[1], p, null, "x"));
                producer.commitTransaction();
                commits.incrementAndGet(id);
                Thread.sleep(300);
            }
        } catch (Exception e) {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        }
    }

    public static void main(String[] args) throws Exception {
        var commits = new AtomicLongArray(Integer.parseInt(args[2]));
        for (int i = 0; i < commits.length(); i++) {
            int id = i;
            new Thread(() -> commitForEver(args, id, commits)).start();
        }
        var input = new BufferedReader(new InputStreamReader(System.in));
        while (input.readLine() != null) System.out.println(commits.toString().replaceAll("[\\[\\],]", ""));
        System.out.println("commits: " + commits);
        Runtime.getRuntime().halt(0);
    }
}
