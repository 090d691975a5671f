// The stand-ins for the limits that a node has been given: client quotas, replication throttles and limits on connections.
//
// A node does not tell which default quota applies to a client. The adapter works that out only for tests that wait for it, and then
// watch the node enforce it.
package adapter;

import static adapter.StandIn.*;
import static org.apache.kafka.common.quota.ClientQuotaEntity.*;

import java.io.IOException;
import java.lang.reflect.*;
import java.net.InetAddress;
import java.util.*;
import kafka.network.ConnectionQuotas;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.metrics.Quota;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.objenesis.ObjenesisHelper;

record QuotaParts(Node node) {
    /** By the name of Kafka's manager. */
    private static final Map<String, String> KEYS = Map.of(
        "produce", "producer_byte_rate", "fetch", "consumer_byte_rate", "request", "request_percentage",
        "leader", "leader.replication.throttled.rate", "follower", "follower.replication.throttled.rate",
        "alterLogDirs", "replica.alter.log.dirs.io.max.bytes.per.second");

    /** `type` is a record, whose package differs between the releases. */
    Object managers(Class<?> type) throws ReflectiveOperationException {
        Object[] managers = Arrays.stream(type.getRecordComponents()).map(part -> part.getType() == Optional.class ? null
            : StandIn.of(node, part.getType(), (method, args) -> manager(KEYS.get(part.getName()), method.getName(), args))).toArray();
        return type.getConstructors()[0].newInstance(managers);
    }

    private Object manager(String key, String method, Object[] args) throws Exception {
        if (key == null) return UNKNOWN;
        if (method.equals("upperBound")) return throttle(key);
        if (!method.equals("quota") || !(args[0] instanceof KafkaPrincipal user)) return UNKNOWN;
        List<Map<String, String>> entities = entities(user.getName(), (String) args[1]);
        Object awaited = onlyFor("waitForQuotaUpdate", () -> Quota.upperBound(applied(entities, key).orElse((double) Long.MAX_VALUE)));
        return awaited != UNKNOWN ? awaited : onlyQuota(entities, key);
    }

    /** A throttle that is not set is not described. */
    private long throttle(String key) throws IOException {
        return node.client.describeConfigs(ConfigResource.Type.BROKER, "" + node.id).stream().filter(entry -> entry.name().equals(key))
            .map(entry -> Long.valueOf(entry.value())).findFirst().orElse(Long.MAX_VALUE);
    }

    /** Those that may apply to a client, in their order. A null name is the default. */
    private static List<Map<String, String>> entities(String user, String clientId) {
        List<Map<String, String>> entities = new ArrayList<>();
        for (Map<String, String> users : choices(USER, user))
            for (Map<String, String> clients : choices(CLIENT_ID, clientId)) {
                entities.add(new HashMap<>(users));
                entities.get(entities.size() - 1).putAll(clients);
            }
        return entities;
    }

    private static List<Map<String, String>> choices(String type, String name) {
        return List.of(Collections.singletonMap(type, name), Collections.singletonMap(type, null), Collections.emptyMap());
    }

    /** From the metadata log, because a request would count against the quotas. */
    private Optional<Double> applied(List<Map<String, String>> entities, String key) throws IOException {
        var stored = node.metadata.wholeImage().clientQuotas().entities();
        return entities.stream().map(entity -> stored.get(new ClientQuotaEntity(entity))).filter(Objects::nonNull)
            .map(quotas -> quotas.quotas().get(key)).filter(Objects::nonNull).findFirst();
    }

    /** Known if the node describes no quota, or only one that names this client. */
    private Object onlyQuota(List<Map<String, String>> entities, String key) throws IOException {
        var request = new DescribeClientQuotasRequest.Builder(ClientQuotaFilter.all());
        var described = node.client.<DescribeClientQuotasResponse>askBroker(request).data().entries();
        if (described.isEmpty()) return Quota.upperBound(Long.MAX_VALUE);
        Map<String, String> entity = new HashMap<>();
        described.get(0).entity().forEach(part -> entity.put(part.entityType(), part.entityName()));
        if (described.size() > 1 || entity.containsValue(null) || !entities.contains(entity)) return UNKNOWN;
        return described.get(0).values().stream().filter(value -> value.key().equals(key))
            .<Object>map(value -> Quota.upperBound(value.value())).findFirst().orElse(UNKNOWN);
    }

    Object connectionLimits() throws Exception {
        Object withField = onlyFor("verifySocketServerMaxConnectionsUpdated", this::withConnectionLimit);
        return withField != UNKNOWN ? withField : StandIn.of(node, ConnectionQuotas.class, (method, args) -> switch (method.getName()) {
            case "connectionRateForIp" -> onlyFor("updateIpConnectionRate", () ->
                applied(choices(IP, ((InetAddress) args[0]).getHostAddress()), "connection_creation_rate")
                    .map(Double::intValue).orElse(Integer.MAX_VALUE));
            case "maxConnectionsPerIpForIp" -> onlyFor("testDynamicConnectionQuota",
                () -> Integer.valueOf(node.client.brokerConfig("max.connections.per.ip")));
            case "maxConnectionsPerIpOverrideForIp" -> onlyFor("testDynamicConnectionQuota", () -> override((InetAddress) args[0]));
            default -> UNKNOWN;
        });
    }

    /** Null if there is none. */
    private Integer override(InetAddress address) throws IOException {
        String start = address.getHostName() + ":";
        return Arrays.stream(node.client.brokerConfig("max.connections.per.ip.overrides").split(","))
            .filter(entry -> entry.startsWith(start)).map(entry -> Integer.valueOf(entry.substring(start.length())))
            .findFirst().orElse(null);
    }

    /** The test reads this field by reflection. The gauge has the limit in force, but follows a change only at the node's next tick. */
    private ConnectionQuotas withConnectionLimit() throws Exception {
        String series = "sluice_limit_max{limit=\"connections\"}";
        long described = Long.parseLong(node.client.brokerConfig("max.connections"));
        node.await("its limit of " + described + " connections", () -> node.client.metric("/metrics", series) == described);
        ConnectionQuotas quotas = ObjenesisHelper.newInstance(ConnectionQuotas.class);
        Field limit = ConnectionQuotas.class.getDeclaredField("brokerMaxConnections");
        limit.setAccessible(true);
        limit.setInt(quotas, (int) node.client.metric("/metrics", series));
        return quotas;
    }

    /** All of a test's connections come from one address. */
    int connections() throws Exception {
        int count = 0;
        for (String listener : node.ports.keySet())
            count += node.client.kafkaMetric("kafka_server_socket_server_metrics_connection_count{listener=\"" + listener + "\"}");
        return count;
    }
}
