// One sluiced process, in the place of the broker and the controller that share a SharedServer. Kafka has formatted its directories.
package adapter;

import java.io.*;
import java.net.*;
import java.nio.file.*;
import java.util.*;
import java.util.concurrent.*;
import kafka.server.*;
import org.apache.kafka.common.utils.*;
import org.apache.kafka.metadata.BrokerState;

public class Node {
    /** Held while a port is released or a process starts: until its exec, a child keeps the JVM's sockets open. */
    static final Object SOCKETS = new Object();
    /** Without authentication, for the adapter's requests in a test that changes the keys of all other listeners. */
    static final String OWN_LISTENER = "ADAPTER";
    private static final Map<String, Set<Integer>> CLUSTERS = new ConcurrentHashMap<>();
    private static final int PATIENCE_SECONDS = 60, SIGKILL = 9, SIGTERM = 15;

    final SharedServer shared;
    /** As the test has written it. Dynamic changes do not show here. */
    final KafkaConfig config;
    final int id;
    final Lane lane = Lane.CURRENT.get();
    final NodeClient client = new NodeClient(this);
    final NodeMetadata metadata = new NodeMetadata(this);
    /** By listener. */
    final Map<String, Integer> ports = new ConcurrentHashMap<>();
    final List<Closeable> relays = new CopyOnWriteArrayList<>();
    volatile int metricsPort;
    volatile boolean standalone, tearingDown;
    /** The count before the last roll that a test asked for. */
    volatile long compactions;
    private volatile Process process;
    private volatile boolean serving;
    private volatile Path log;

    public Node(SharedServer shared) {
        this.shared = shared;
        config = shared.brokerConfig();
        id = config.nodeId();
        CLUSTERS.computeIfAbsent(shared.clusterId(), cluster -> ConcurrentHashMap.newKeySet()).add(id);
    }

    boolean isCombined() {
        return config.getList("process.roles").size() == 2;
    }

    boolean isOnlyController() {
        return !config.getList("process.roles").contains("broker");
    }

    boolean isAlone() {
        return CLUSTERS.get(shared.clusterId()).size() == 1;
    }

    boolean isAlive() {
        Process running = process;
        return running != null && running.isAlive();
    }

    String controllerListener() {
        return config.getList("controller.listener.names").get(0);
    }

    BrokerState state() {
        if (!isAlive()) return log == null ? BrokerState.NOT_RUNNING : BrokerState.SHUTTING_DOWN; // Kafka's stays so when it has stopped
        return serving ? BrokerState.RUNNING : BrokerState.STARTING;
    }

    /** Returns its port. */
    int startController() throws Exception {
        launch();
        int port = ports.get(controllerListener());
        if (!standalone) await("its controller port", () -> accepts(port));
        return port;
    }

    void startBroker() throws Exception {
        launch();
        await("the cluster", () -> logged().contains("serving dir="));
        await("its unfencing", () -> metadata.unfencedBrokers().contains(id));
        serving = true;
    }

    private static boolean accepts(int port) throws IOException {
        try {
            new Socket("localhost", port).close();
            return true;
        } catch (ConnectException e) {
            return false;
        }
    }

    private synchronized void launch() throws Exception {
        if (process != null) return; // for its other role
        if (shared.time() != Time.SYSTEM) lane.attempt.approximated = "a broker with a mock clock";
        metricsPort = Hooks.newPort();
        Properties settings = new NodeSettings(this).translate();
        if (settings.containsKey("controller.quorum.auto.join.enable")) storeDirectoryId();
        if (lane.attempt.name.contains("DynamicBrokerReconfigurationTest") && !isOnlyController()) addOwnListener(settings);
        Path file = Path.of("node" + id + "-" + metricsPort + ".properties");
        log = Path.of("node" + id + "-" + metricsPort + ".log");
        try (Writer out = Files.newBufferedWriter(file)) {
            settings.store(out, null);
        }
        var command = new ProcessBuilder(Main.option("sluiced"), "-c", file.toString());
        command.environment().put("KRB5_CONFIG", System.getProperty("java.security.krb5.conf", "/dev/null"));
        tearingDown = serving = false;
        synchronized (SOCKETS) {
            process = command.redirectErrorStream(true).redirectOutput(log.toFile()).start();
        }
        lane.files.addAll(List.of(file, log));
        lane.nodes.add(this);
        lane.attempt.hadNode = true;
    }

    private void addOwnListener(Properties settings) {
        ports.put(OWN_LISTENER, Hooks.newPort());
        String address = OWN_LISTENER + "://localhost:" + ports.get(OWN_LISTENER);
        Map.of("listeners", address, "advertised.listeners", address, "listener.security.protocol.map", OWN_LISTENER + ":PLAINTEXT")
            .forEach((key, added) -> settings.put(key, settings.get(key) + "," + added));
    }

    /** Kafka's harness gives its controller another directory id than it writes to the disk. */
    private void storeDirectoryId() throws IOException {
        Path file = Path.of(config.metadataLogDir(), "meta.properties");
        var given = shared.metaPropsEnsemble().logDirProps().get(config.metadataLogDir()).directoryId().orElseThrow();
        Files.writeString(file, Files.readString(file).replaceAll("directory.id=.*", "directory.id=" + given));
    }

    /** Polls ever more rarely, so that a busy machine does not get busier. */
    void await(String what, Callable<Boolean> isDone) throws Exception {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(PATIENCE_SECONDS);
        for (int pauseMs = 20; !isDone.call(); pauseMs = Math.min(pauseMs + 10, 250)) {
            if (!isAlive()) throw new IllegalStateException("sluiced has ended: " + lastMessage());
            if (System.nanoTime() > end) throw new IllegalStateException("node " + id + " still waits for " + what + ": " + lastMessage());
            Thread.sleep(pauseMs);
        }
    }

    private String logged() throws IOException {
        return new String(Files.readAllBytes(log));
    }

    /** The last error, or else the last line. */
    private String lastMessage() throws IOException {
        return logged().lines().reduce("", (kept, next) -> kept.contains("ERROR") && !next.contains("ERROR") ? kept : next);
    }

    void stop() throws InterruptedException {
        Process running = process;
        if (running == null) return;
        if (isCombined() && !tearingDown) lane.attempt.approximated = "to stop one role of a combined node";
        serving = false;
        running.destroy();
        try {
            if (tearingDown) running.waitFor(300, TimeUnit.MILLISECONDS); // it may wait for a quorum that is gone
            else if (!running.waitFor(PATIENCE_SECONDS, TimeUnit.SECONDS)) lane.crash = "node " + id + " did not stop";
        } finally {
            kill();
        }
    }

    void kill() {
        Process running = process;
        if (running == null) return;
        int signal = running.destroyForcibly().onExit().join().exitValue() - 128;
        if (signal > 0 && signal != SIGKILL && signal != SIGTERM) lane.crash = "node " + id + " died of signal " + signal;
        process = null;
        relays.forEach(relay -> Utils.closeQuietly(relay, "relay"));
        lane.nodes.remove(this);
    }
}
