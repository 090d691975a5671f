// What the classes that Patch has changed call, apart from ServerParts.
package adapter;

import java.io.*;
import java.net.InetSocketAddress;
import java.security.*;
import java.util.*;
import java.util.concurrent.atomic.AtomicInteger;
import kafka.server.*;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.metadata.storage.Formatter;
import org.apache.kafka.server.common.*;

public class Hooks {
    public static final PrintStream SILENT = new PrintStream(OutputStream.nullOutputStream());
    private static final AtomicInteger PORTS_TAKEN = new AtomicInteger();
    private static final Map<String, KeyPair> KEYS = new HashMap<>();
    private static int keysTaken;

    public static MetadataVersion released(MetadataVersion version) {
        return version == null || version.isProduction() ? version : MetadataVersion.LATEST_PRODUCTION;
    }

    /** Below the kernel's own range, so that no client takes the port of a stopped node. */
    static int newPort() {
        return 10000 + PORTS_TAKEN.getAndIncrement() % 22000;
    }

    public static InetSocketAddress withPort(InetSocketAddress address) {
        return address.getPort() == 0 ? new InetSocketAddress(address.getAddress(), newPort()) : address;
    }

    public static long stretched(long limit) {
        return limit * Integer.parseInt(Main.option("patience"));
    }

    public static void exit(int status) {
        throw new IllegalStateException("exit " + status);
    }

    /** New RSA keys would cost more than the tests. */
    public static synchronized KeyPair keyPair(KeyPairGenerator generator) {
        return KEYS.computeIfAbsent(generator.getAlgorithm() + keysTaken++ % 5, name -> generator.genKeyPair());
    }

    public static boolean ownsJaas() {
        return Lane.CURRENT.get().ownsJaas();
    }

    public static Map<String, Object> globals() {
        Lane lane = Lane.CURRENT.get();
        return lane == null ? new HashMap<>() : lane.globals;
    }

    /** Writes to the stream that the caller's lane has passed to System's `setter`. */
    static PrintStream streamOfLane(String setter, PrintStream otherwise) {
        return new PrintStream(new OutputStream() {
            @Override
            public void write(int b) {
                write(new byte[] {(byte) b}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int from, int length) {
                PrintStream set = (PrintStream) globals().getOrDefault(setter, otherwise);
                (set == System.out || set == System.err ? otherwise : set).write(bytes, from, length);
            }
        }, true);
    }

    /** A stand-in, or null for the JVM's own. That one is empty, which would pass any test that a metric is absent. */
    public static Object metricsRegistry() {
        var caller = StackWalker.getInstance().walk(frames -> frames.skip(2).findFirst()).orElseThrow();
        Object known = MetricParts.registryFor(caller.getClassName(), caller.getMethodName());
        if (known == null && caller.getClassName().contains("Test") && !caller.getMethodName().matches("(?i).*(clear|teardown).*"))
            throw Lane.CURRENT.get().lacks("the JVM broker's metrics");
        return known;
    }

    public static void tearsDown(Collection<?> brokers) throws ReflectiveOperationException {
        for (Object broker : brokers) nodeOf(broker).tearingDown = true;
    }

    static Node nodeOf(Object broker) throws ReflectiveOperationException {
        return (Node) SharedServer.class.getField("node").get(((BrokerServer) broker).sharedServer());
    }

    public static void setChosenFeatures(Formatter formatter) {
        Main.pairs("features").forEach((name, level) -> formatter.setFeatureLevel(name, Short.valueOf(level)));
    }

    public static void setFeatures(Formatter formatter, BootstrapMetadata levels) {
        for (String name : Feature.PRODUCTION_FEATURE_NAMES)
            if (!name.equals(KRaftVersion.FEATURE_NAME)) formatter.setFeatureLevel(name, levels.featureLevel(name));
    }
}
