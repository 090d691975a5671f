// Translates the configuration that a test gives Kafka's broker into the one for sluiced. This and Relay make all the changes.
package adapter;

import java.io.*;
import java.net.*;
import java.nio.file.*;
import java.util.*;
import java.util.stream.Collectors;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;

class NodeSettings {
    /** A whole run starts thousands of nodes, dozens at a time. */
    private static final Map<String, String> SMALL = Map.of("sluice.reactors", "1", "sluice.pin.cores", "false",
        "sluice.pool.bytes", "67108864", "sluice.journal.file.bytes", "2097152");
    /** As on a large machine with a fast disk: two storage threads, and three for the network. */
    private static final Map<String, String> LARGE = Map.of("sluice.reactors", "5", "sluice.shards", "2");
    private static final String VOTERS = "controller.quorum.voters", TIER_PLUGINS = "remote.log.*class.name";
    /** These look at what their plugin has seen, or make it wait, so nothing can take its place. */
    private static final String ASSERT_ON_PLUGIN = ".*(testListenerName|ynchronousAuthorizer).*";
    private static final String SERVER_RULES = "RULE:^O=A server,CN=.*$/server/,RULE:^O=A .*,CN=super-user$/server/,";
    /** By the test whose plugin names the same users after their certificates. */
    private static final Map<String, String> MAPPING_RULES = Map.of(
        "kafka.api.SslEndToEndAuthorizationTest", SERVER_RULES + "DEFAULT",
        "kafka.api.SslAdminIntegrationTest", SERVER_RULES + "RULE:^O=A .*,CN=client$/client/,RULE:^.*$/ANONYMOUS/");

    private final Node node;
    private final Properties settings = new Properties();

    NodeSettings(Node node) {
        this.node = node;
    }

    /** Also sets the node's ports, and whether it is standalone. */
    Properties translate() throws Exception {
        node.config.originals().forEach((key, value) -> {
            if (value != null && !key.startsWith("unstable.")) settings.put(key, text(value));
        });
        takePorts();
        if (get("log.dirs").isEmpty() && get("log.dir").isEmpty()) settings.put("log.dirs", node.config.metadataLogDir());
        replaceIdlePlugins();
        if (!node.lane.attempt.name.matches(ASSERT_ON_PLUGIN)) {
            replaceCertificatePlugins();
            Relay.replacePrincipalBuilders(node, settings);
        }
        for (String key : settings.stringPropertyNames())
            if (namesPlugin(key)) throw node.lane.lacks("a Java plugin: " + key);
        String jaas = System.getProperty("java.security.auth.login.config");
        if (jaas != null && node.lane.ownsJaas() && new File(jaas).exists()) settings.put("sluice.jaas.file", jaas);
        settings.put("sluice.metrics.listener", "127.0.0.1:" + node.metricsPort);
        settings.putAll(SMALL);
        if (isLarge()) settings.putAll(LARGE);
        if (node.isCombined() && needsCluster()) settings.put("sluice.cluster.enable", "true");
        settings.putAll(Main.pairs("settings"));
        if (settings.containsKey("sasl.oauthbearer.client.credentials.client.id")) useProviderOfTest();
        node.standalone = node.isCombined() && !get("sluice.cluster.enable").equals("true");
        return settings;
    }

    /** The seed and its name decide for each test. */
    private boolean isLarge() {
        String seed = Main.option("threads");
        return seed.equals("large") || new SplittableRandom((seed + node.lane.attempt.name).hashCode()).nextBoolean();
    }

    private String get(String key) {
        return settings.getProperty(key, "");
    }

    private static String text(Object value) {
        if (value instanceof Password password) return password.value();
        if (value instanceof Class<?> type) return type.getName();
        return value instanceof List ? ConfigDef.convertToString(value, ConfigDef.Type.LIST) : value.toString();
    }

    private record Listener(String name, String beforePort, int port) {
        static Listener parse(String text) {
            int at = text.lastIndexOf(':') + 1;
            return new Listener(text.split(":")[0].toUpperCase(Locale.ROOT), text.substring(0, at), Integer.parseInt(text.substring(at)));
        }
    }

    private List<Listener> listeners(String key) {
        return Arrays.stream(get(key).split(",")).map(String::trim).map(Listener::parse).toList();
    }

    /** From the test's socket factory, which may have bound them already. */
    private void takePorts() throws Exception {
        for (Listener listener : listeners("listeners")) {
            var address = new InetSocketAddress("localhost", listener.port);
            synchronized (Node.SOCKETS) {
                try (var channel = node.shared.socketFactory().openServerSocket(listener.name, address, -1, -1)) {
                    node.ports.put(listener.name, channel.socket().getLocalPort());
                }
            }
        }
        for (String key : List.of("listeners", "advertised.listeners")) {
            if (!settings.containsKey(key)) continue;
            settings.put(key, listeners(key).stream()
                .map(l -> l.beforePort + (l.port == 0 || key.equals("listeners") ? node.ports.getOrDefault(l.name, 0) : l.port))
                .collect(Collectors.joining(",")));
        }
        if (get(VOTERS).endsWith(":0")) settings.put(VOTERS, voters()); // the Scala harness learns its controller's port later
    }

    private String voters() throws Exception {
        if (get("process.roles").equals("controller")) return node.id + "@localhost:" + node.ports.get(node.controllerListener());
        return node.shared.controllerQuorumVotersFuture().get().entrySet().stream()
            .map(voter -> voter.getKey() + "@localhost:" + voter.getValue().getPort()).collect(Collectors.joining(","));
    }

    /** Some tests name plugins that do nothing. */
    private void replaceIdlePlugins() throws IOException {
        if ("".equals(settings.get("group.share.persister.class.name"))) // Kafka then stores no share state; Sluice always does
            for (String key : List.of("replication.factor", "min.isr", "num.partitions"))
                settings.putIfAbsent("share.coordinator.state.topic." + key, "1");
        if (get("remote.log.storage.manager.class.name").contains("NoOp")) { // these tests only need tiering to be on
            settings.keySet().removeIf(key -> key.toString().matches(TIER_PLUGINS));
            Path store = Path.of("store-" + node.shared.clusterId()).toAbsolutePath();
            settings.put("sluice.tier.url", "file://" + Files.createDirectories(store));
        }
        // Sluice refuses to start with a policy. The tests that need one are listed as skipped; the others of their classes do not.
        settings.keySet().removeAll(List.of("create.topic.policy.class.name", "alter.config.policy.class.name"));
        if (get("principal.builder.class").endsWith("ReturningAuthorized")) // with their authorizer, it allows everything
            settings.keySet().removeAll(List.of("principal.builder.class", "authorizer.class.name"));
    }

    private void replaceCertificatePlugins() {
        MAPPING_RULES.forEach((test, rules) -> {
            if (settings.remove("principal.builder.class", test + "$TestPrincipalBuilder"))
                settings.put("ssl.principal.mapping.rules", rules);
            // It adds nothing to Kafka's own until a test makes it wait.
            settings.replace("authorizer.class.name", test + "$TestableStandardAuthorizer", StandardAuthorizer.class.getName());
        });
    }

    /** A set-up can make the nodes clients of the test's OAuth provider, but cannot know its port. */
    private void useProviderOfTest() {
        settings.put("sasl.oauthbearer.client.credentials.client.secret", "any");
        for (String key : settings.stringPropertyNames())
            if (key.endsWith("sasl.oauthbearer.jwks.endpoint.url"))
                settings.putIfAbsent("sasl.oauthbearer.token.endpoint.url", get(key).replaceAll("/jwks$", "/token"));
    }

    private boolean namesPlugin(String key) {
        for (String value : get(key).split(",")) {
            if (value.indexOf('.') < 0 || !value.matches("[\\w.]+\\.[A-Z][\\w$]*")) continue;
            URL file = ClassLoader.getSystemResource(value.replace('.', '/') + ".class");
            if (file == null) continue;
            if (file.getPath().matches(".*-test(-fixtures)?\\.jar!.*") || key.matches(TIER_PLUGINS + "|.*plugin.class")) return true;
        }
        return false;
    }

    /** A standalone broker has no controller listener, which one test is left to show, and NodeMetadata cannot log in to it. */
    private boolean needsCluster() {
        String test = node.lane.attempt.name;
        boolean usesController = test.matches(".*(Controller|Quorum).*") && !test.contains("testClusterIdWithBootstrapController");
        boolean isSecured = settings.containsKey("authorizer.class.name") || get("listener.security.protocol.map").contains(":S");
        return !node.isAlone() || usesController || isSecured;
    }
}
