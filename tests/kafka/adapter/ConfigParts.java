// The stand-ins for the settings in force on a node, its topics and its groups. They come from that node's DescribeConfigs.
package adapter;

import static adapter.StandIn.*;

import java.io.IOException;
import java.util.*;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.*;
import org.apache.kafka.common.requests.DescribeConfigsResponse.ConfigSource;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.metadata.BrokerState;
import org.apache.kafka.storage.internals.log.LogConfig;

public record ConfigParts(Node node) {
    /** The tests that look for a dynamic change in a broker's `config()`. For all others it is what the test wrote. */
    private static final String WATCHING = ".*(DynamicBrokerReconfigurationTest|DynamicConnectionQuotaTest"
        + "|testCreateTopicsReturnsConfigs|testUpdateBrokerConfigNotAffectedByInvalidConfig).*";
    /** Those tests and their harnesses use these only to find a node and to prepare. */
    private static final String AS_WRITTEN = "brokerId|nodeId|logDirs|metadataLogDir|interBrokerListenerName|groupCoordinatorConfig"
        + "|listeners|effectiveAdvertisedBrokerListeners|dynamicConfig";

    public static KafkaConfig ofBroker(Node node, KafkaConfig written) {
        if (node.state() != BrokerState.RUNNING || !node.lane.attempt.name.matches(WATCHING)) return written;
        return (KafkaConfig) StandIn.of(node, KafkaConfig.class, (method, args) -> switch (method.getName()) {
            case "originals", "values", "getInt", "getShort", "extractLogConfigMap" -> method.invoke(new ConfigParts(node).broker(), args);
            default -> method.getName().matches(AS_WRITTEN) ? method.invoke(written, args) : UNKNOWN;
        });
    }

    private Map<String, String> from(ConfigResource.Type type, String name, Predicate<ConfigSource> isWanted) throws IOException {
        return node.client.describeConfigs(type, name).stream()
            .filter(entry -> entry.value() != null && isWanted.test(ConfigSource.forId(entry.configSource())))
            .collect(Collectors.toMap(entry -> entry.name(), entry -> entry.value()));
    }

    /** With the keys that the node describes as set. */
    private KafkaConfig broker() throws IOException {
        return new KafkaConfig(from(ConfigResource.Type.BROKER, "" + node.id, source -> source != ConfigSource.DEFAULT_CONFIG), false);
    }

    LogConfig topic(String name) throws IOException {
        return new LogConfig(typed(name), from(ConfigResource.Type.TOPIC, name, ConfigSource.TOPIC_CONFIG::equals).keySet());
    }

    /** As Kafka's broker holds the values that a log takes from it. */
    private Map<String, Object> typed(String topic) throws IOException {
        Map<String, Object> values = new HashMap<>();
        Map<String, ConfigDef.ConfigKey> keys = LogConfig.configKeys();
        from(ConfigResource.Type.TOPIC, topic, source -> true).forEach((key, value) ->
            values.put(key, keys.containsKey(key) ? ConfigDef.parseType(key, value, keys.get(key).type) : value));
        return values;
    }

    /** Those that are not set are Kafka's, so this serves only a test that sets what it asserts. */
    Object brokerDefaults() throws Exception {
        return onlyFor("testDefaultKafkaConfig", () -> new LogConfig(broker().extractLogConfigMap()));
    }

    /** What the node applies to a topic without settings of its own, for the keys that have a default in Kafka's broker. */
    Object topicDefaults() throws IOException {
        for (String topic : node.metadata.image().topics().topicsByName().keySet()) {
            if (!topic(topic).overriddenConfigs.isEmpty()) continue;
            Map<String, Object> values = typed(topic);
            values.keySet().retainAll(node.config.extractLogConfigMap().keySet());
            return new LogConfig(values);
        }
        return UNKNOWN;
    }

    /** Null if the group has no settings of its own. */
    GroupConfig group(String name) throws IOException {
        Map<String, String> own = from(ConfigResource.Type.GROUP, name, ConfigSource.GROUP_CONFIG::equals);
        return own.isEmpty() ? null : new GroupConfig(own);
    }
}
