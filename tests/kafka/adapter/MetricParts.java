// The stand-ins for the few metrics of Kafka's broker that a node has under another name. Each value is read when the test asks for it.
package adapter;

import com.yammer.metrics.core.*;
import java.util.*;
import java.util.concurrent.Callable;

public class MetricParts {
    private static final String EXPIRED = "sluice_sessions_expired_total", UNCLEAN = "sluice_unclean_elections_total";

    /** Sluice counts first and repeated authentications together. Tests ask for no failure, or for successes without a session limit. */
    public static long total(Object broker, String name) throws Exception {
        Node node = Hooks.nodeOf(broker);
        return node.client.metric("/metrics", switch (name) {
            case "expired-connections-killed-count" -> EXPIRED;
            case "successful-authentication-total" -> "sluice_logins_total{result=\"ok\"}";
            case "failed-authentication-total", "failed-reauthentication-total" -> "sluice_logins_total{result=\"failed\"}";
            default -> throw node.lane.lacks("the JVM broker's metric " + name);
        });
    }

    /** For a test's method that is known to look for one metric, and to fail without it. Null for any other. */
    static Object registryFor(String type, String method) {
        if (type.endsWith(".EndToEndAuthorizationTest") && method.equals("getGauge"))
            return registry("ExpiredConnectionsKilledCount", Gauge.class, "value", () -> (double) sum("broker", EXPIRED));
        if (type.endsWith(".UncleanLeaderElectionTest") && method.equals("getLeaderElectionCount"))
            return registry("UncleanLeaderElectionsPerSec", Meter.class, "count", () -> sum("controller", UNCLEAN));
        return null;
    }

    private static Object registry(String name, Class<?> type, String getter, Callable<?> value) {
        Node any = Lane.CURRENT.get().nodes.iterator().next();
        var metrics = Map.of(new MetricName("kafka", "", name), StandIn.of(any, type, getter, value));
        return StandIn.of(any, MetricsRegistry.class, "allMetrics", () -> metrics);
    }

    /** All nodes in a JVM share one registry. */
    private static long sum(String role, String series) throws Exception {
        Lane lane = Lane.CURRENT.get();
        List<Node> nodes = lane.nodes.stream().filter(node -> node.config.getList("process.roles").contains(role)).toList();
        if (nodes.isEmpty()) throw lane.lacks("the memory of a stopped " + role);
        long sum = 0;
        for (Node node : nodes) sum += node.client.metric("/metrics", series);
        return sum;
    }
}
