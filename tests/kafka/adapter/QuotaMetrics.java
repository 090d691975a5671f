// The stand-ins for the broker's metrics of quotas. A node has no series of throttle times, so they are taken from its responses
// to the test's clients.
package adapter;

import static adapter.StandIn.*;

import com.yammer.metrics.core.MetricsRegistry;
import java.util.*;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.common.MetricName;
import org.apache.kafka.common.metrics.*;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.utils.Time;

public class QuotaMetrics {
    private record Throttle(ApiKeys api, String clientId, int ms) {}

    private static final Map<Attempt, List<Throttle>> SEEN = Collections.synchronizedMap(new WeakHashMap<>());
    private static final Map<String, ApiKeys> QUOTA_TYPES = Map.of("Produce", ApiKeys.PRODUCE, "Fetch", ApiKeys.FETCH);

    /** Called for each response that a client of the test receives. */
    public static void receives(RequestHeader header, AbstractResponse response) {
        Lane lane = Lane.CURRENT.get();
        if (lane != null && QUOTA_TYPES.containsValue(header.apiKey()) && response.throttleTimeMs() > 0)
            seen(lane).add(new Throttle(header.apiKey(), header.clientId(), response.throttleTimeMs()));
    }

    private static List<Throttle> seen(Lane lane) {
        return SEEN.computeIfAbsent(lane.attempt, attempt -> new CopyOnWriteArrayList<>());
    }

    /** The histograms of throttle times by request. */
    public static MetricsRegistry registry() {
        MetricsRegistry registry = new MetricsRegistry();
        Map.of(ApiKeys.PRODUCE, "Produce", ApiKeys.FETCH, "FetchConsumer").forEach((api, request) -> {
            String bean = "kafka.network:type=RequestMetrics,name=ThrottleTimeMs,request=" + request;
            var histogram = registry.newHistogram(new com.yammer.metrics.core.MetricName("group", "type", request, null, bean), false);
            seen(Lane.CURRENT.get()).stream().filter(throttle -> throttle.api == api).forEach(throttle -> histogram.update(throttle.ms));
        });
        return registry;
    }

    static Object of(Node node) throws Exception {
        return onlyFor("throttleMetric|verifySocketServerMaxConnectionCreationRateUpdated", () ->
            StandIn.of(node, Metrics.class, (method, args) -> switch (method.getName()) {
                case "metrics" -> byName(node);
                case "metricName" -> args[args.length - 1] instanceof Map<?, ?> tags ? name(args[0], args[1], tags) : UNKNOWN;
                default -> UNKNOWN;
            }));
    }

    @SuppressWarnings("unchecked")
    private static MetricName name(Object name, Object group, Map<?, ?> tags) {
        return new MetricName((String) name, (String) group, "", (Map<String, String>) tags);
    }

    private static Object byName(Node node) throws Exception {
        Object connectionRate = onlyFor("ConnectionCreationRate", () -> {
            MetricName name = name("broker-connection-accept-rate", "", Map.of());
            Quota limit = Quota.upperBound(Double.parseDouble(node.client.brokerConfig("max.connection.creation.rate")));
            return Map.of(name, metric(name, new MetricConfig().quota(limit), (config, now) -> {
                throw node.lane.lacks("the JVM broker's metrics");
            }));
        });
        return connectionRate != UNKNOWN ? connectionRate : StandIn.of(node, Map.class,
            (method, args) -> method.getName().equals("get") ? throttleTime(node, (MetricName) args[0]) : UNKNOWN);
    }

    /** The mean, or NaN. A quota of a user has an empty client id. */
    private static Object throttleTime(Node node, MetricName name) {
        ApiKeys api = QUOTA_TYPES.get(name.group());
        if (api == null || !name.name().equals("throttle-time")) return UNKNOWN;
        String clientId = name.tags().get("client-id");
        return metric(name, new MetricConfig(), (config, now) -> {
            LockSupport.parkNanos(2_000_000); // the tests poll this without a pause
            return seen(node.lane).stream().filter(throttle -> throttle.api == api)
                .filter(throttle -> clientId.isEmpty() || clientId.equals(throttle.clientId))
                .mapToInt(Throttle::ms).average().orElse(Double.NaN);
        });
    }

    private static KafkaMetric metric(MetricName name, MetricConfig config, Measurable value) {
        return new KafkaMetric(new Object(), name, value, config, Time.SYSTEM);
    }
}
