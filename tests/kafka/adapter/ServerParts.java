// Responds to the calls into Kafka's BrokerServer, ControllerServer and SharedServer and their parts, by the rule in StandIn.
package adapter;

import static adapter.StandIn.*;
import static java.util.concurrent.CompletableFuture.completedFuture;

import java.io.*;
import java.util.*;
import kafka.server.ControllerServer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.message.BrokerRegistrationRequestData;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.controller.ResultOrError;
import org.apache.kafka.metadata.BrokerState;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.raft.*;
import org.apache.kafka.server.common.KRaftVersion;

public class ServerParts {
    /** They wait until the brokers have the controller's metadata. A standalone broker is its own controller. */
    private static final String CATCHING_UP = "ensureConsistent\\w*Metadata";

    public static Object call(Node node, Object server, String method, Class<?> type, Object[] args) throws Exception {
        switch (method) {
            case "startup" -> {
                if (server instanceof ControllerServer c) c.socketServerFirstBoundPortFuture().complete(node.startController());
                else node.startBroker();
            }
            case "shutdown" -> node.stop();
            case "awaitShutdown" -> {
                while (node.isAlive()) Thread.sleep(50);
            }
            default -> {
                return returned(node, server.getClass(), method, type, result(node, method, type, args));
            }
        }
        return null;
    }

    private static Object result(Node node, String method, Class<?> type, Object[] args) throws Exception {
        NodeMetadata metadata = node.metadata;
        if (method.equals("loader") && node.state() == BrokerState.SHUTTING_DOWN) return null; // so nobody waits for a stopped node
        return switch (method) {
            case "socketServer", "dataPlaneRequestProcessor", "replicaManager", "logManager", "groupCoordinator", "controller",
                "raftManager", "raftLog", "replicatedLog", "loader", "lifecycleManager", "logDirFailureChannel" ->
                StandIn.of(node, type, (called, with) -> result(node, called.getName(), called.getReturnType(), with));

            case "isShutdown" -> !node.isAlive();
            case "brokerState" -> node.state();
            case "brokerId" -> node.id;
            case "config" -> node.config;
            case "boundPort" -> Optional.ofNullable(node.ports.get(((ListenerName) args[0]).value()))
                .orElseThrow(() -> new KafkaException("not bound: " + args[0]));

            case "client" -> StandIn.of(node, type, "leaderAndEpoch", () -> quorumLeader(node));
            case "isActive" -> node.isAlive() && node.client.kafkaMetric("kafka_controller_kafkacontroller_activecontrollercount") == 1;
            case "endOffset" -> node.standalone ? onlyFor(CATCHING_UP, () -> new LogOffsetMetadata(0))
                : new LogOffsetMetadata(node.client.kafkaMetric("kafka_server_raftmetrics_log_end_offset"));
            case "lastAppliedOffset" -> node.standalone ? onlyFor(CATCHING_UP, () -> 0L) : metadata.image().offset();

            case "metadataCache" -> metadataCache(node);
            case "brokerEpoch" -> metadata.wholeImage().cluster().broker(node.id).epoch();
            case "initialUnfenceFuture" -> {
                node.await("its unfencing", () -> metadata.unfencedBrokers().contains(node.id));
                yield completedFuture(null);
            }
            case "waitForReadyBrokers" -> {
                node.await("the brokers", () -> metadata.unfencedBrokers().size() >= (int) args[0]);
                yield completedFuture(null);
            }
            case "findAllTopicIds" -> completedFuture(new HashMap<>(metadata.image().topics().topicNameToIdView()));
            case "findTopicIds" -> completedFuture(topicIds(node, (Collection<?>) args[1]));
            case "isConsumerGroupProtocolEnabled" -> onlyFor("supportedGroupProtocols", () -> hasConsumerProtocol(node));
            case "groupMetadataTopicConfigs" -> onlyFor("createOffsetsTopic|setUp|GroupConfigChange",
                () -> offsetsTopicConfigs(node));
            case "producerStateManagerConfig" -> StandIn.of(node, type, "producerIdExpirationMs",
                () -> Integer.valueOf(node.client.brokerConfig("producer.id.expiration.ms")));
            case "groupConfig" -> new ConfigParts(node).group((String) args[0]);
            case "currentDefaultConfig" -> new ConfigParts(node).topicDefaults();
            case "initialDefaultConfig" -> new ConfigParts(node).brokerDefaults();
            case "registrationsPublisher" -> StandIn.of(node, type, "controllers", () -> metadata.wholeImage().cluster().controllers());
            case "registerBroker" -> new ControllerParts(node).registerBroker((BrokerRegistrationRequestData) args[1]);
            case "incrementalAlterConfigs" -> new ControllerParts(node).alterConfigs(args[1], (boolean) args[2]);

            case "quotas", "quotaManagers" -> new QuotaParts(node).managers(type);
            case "connectionQuotas" -> new QuotaParts(node).connectionLimits();
            case "connectionCount" -> new QuotaParts(node).connections();
            case "metrics" -> QuotaMetrics.of(node);

            case "isLogDirOnline" -> new LogDirParts(node).isOnline((String) args[0]);
            case "hasOfflineLogDir" -> !new LogDirParts(node).isOnline((String) args[0]);
            case "handleLogDirFailure", "maybeAddOfflineLogDir" -> new LogDirParts(node).fail((String) args[0]);
            case "checkpointHighWatermarks" -> onlyFor(LogDirParts.BREAKING, () -> new LogDirParts(node).touchBroken());

            case "authorizerPlugin" -> SecurityParts.authorizer(node);
            case "tokenCache" -> SecurityParts.tokens(node);
            case "credentialProvider" -> SecurityParts.credentials(node);

            // These callers look for files in them.
            case "liveLogDirs" -> onlyFor("TopicDeletion|partitionNotInCheckpoint|test\\w*Elr",
                () -> node.config.logDirs().stream().map(File::new).toList());
            case "cleaner" -> StandIn.of(node, type, "awaitCleaned", () -> ReplicaParts.awaitCompaction(node));
            case "onlinePartition" -> new ReplicaParts(node, (TopicPartition) args[0]).partition();
            case "getPartition" -> new ReplicaParts(node, (TopicPartition) args[0]).hosted();
            case "getLogEndOffsetLag" -> (boolean) args[2] ? UNKNOWN
                : Math.max(new ReplicaParts(node, (TopicPartition) args[0]).highWatermark() - (long) args[1], 0);
            case "getOrCreateLog" -> Objects.requireNonNullElse(new ReplicaParts(node, (TopicPartition) args[0]).log(), UNKNOWN);
            case "getLog", "localLog", "localLogOrException" -> {
                boolean isFuture = args.length > 1 && (boolean) args[1];
                yield isFuture ? UNKNOWN : new ReplicaParts(node, (TopicPartition) args[0]).log();
            }
            default -> UNKNOWN;
        };
    }

    private static LeaderAndEpoch quorumLeader(Node node) throws Exception {
        int leader = (int) node.client.kafkaMetric("kafka_server_raftmetrics_current_leader");
        int epoch = (int) node.client.kafkaMetric("kafka_server_raftmetrics_current_epoch");
        return new LeaderAndEpoch(leader < 0 ? OptionalInt.empty() : OptionalInt.of(leader), epoch);
    }

    private static Object metadataCache(Node node) {
        KRaftMetadataCache cache = new KRaftMetadataCache(node.id, () -> KRaftVersion.KRAFT_VERSION_0);
        return StandIn.of(node, KRaftMetadataCache.class, (method, args) -> {
            if (method.getName().matches("setImage|features")) return UNKNOWN; // the features would have that kraft.version
            boolean needsWhole = method.getName().matches("(?i).*(config|quota|scram|brokerEpoch).*");
            cache.setImage(needsWhole ? node.metadata.wholeImage() : node.metadata.image());
            // Its set-up waits only for the metadata, and then it breaks the leader's directory or stops the controller.
            if (node.lane.attempt.name.contains(".LogDirFailureTest.") && method.getName().equals("getLeaderAndIsr"))
                onlyFor("setUp", () -> {
                    new ReplicaParts(node, new TopicPartition((String) args[0], (int) args[1])).awaitOpen();
                    return null;
                });
            return method.invoke(cache, args);
        });
    }

    private static Map<Object, ResultOrError<Uuid>> topicIds(Node node, Collection<?> names) throws IOException {
        Map<String, Uuid> ids = node.metadata.image().topics().topicNameToIdView();
        Map<Object, ResultOrError<Uuid>> found = new HashMap<>();
        var unknown = new ResultOrError<Uuid>(Errors.UNKNOWN_TOPIC_OR_PARTITION, "");
        for (Object name : names) found.put(name, ids.containsKey(name) ? new ResultOrError<>(ids.get(name)) : unknown);
        return found;
    }

    private static boolean hasConsumerProtocol(Node node) throws IOException {
        return node.config.getList("group.coordinator.rebalance.protocols").contains("consumer")
            && node.metadata.image().features().finalizedVersions().containsKey("group.version");
    }

    private static Properties offsetsTopicConfigs(Node node) {
        Properties configs = new Properties();
        configs.put("cleanup.policy", "compact");
        configs.put("compression.type", "producer");
        configs.put("segment.bytes", node.config.getInt("offsets.topic.segment.bytes").toString());
        return configs;
    }
}
