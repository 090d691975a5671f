// The authorization tests name their users with a plugin that looks only at the listener. Here such a listener gets SASL/PLAIN, and a
// relay on its port logs in as that user, and then passes the test's bytes on unchanged. The nodes are anonymous super users.
package adapter;

import java.io.IOException;
import java.net.*;
import java.util.*;
import java.util.concurrent.Callable;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.security.auth.*;
import org.apache.kafka.common.security.plain.PlainLoginModule;
import org.apache.kafka.common.utils.Utils;

record Relay(String user, int brokerPort) {
    private static final String BUILDER = "principal.builder.class", PROTOCOLS = "listener.security.protocol.map", PASSWORD = "relay";
    private static final String BY_LISTENER =
        ".*(AuthorizerIntegration|CommandAuthorization|PlaintextEndToEndAuthorization|DescribeCredentials)Test\\$.*";

    static void replacePrincipalBuilders(Node node, Properties settings) throws Exception {
        Map<String, KafkaPrincipalBuilder> builders = new HashMap<>();
        for (String key : settings.stringPropertyNames())
            if (key.endsWith(BUILDER) && settings.getProperty(key).matches(BY_LISTENER))
                builders.put(key, Utils.newInstance((String) settings.remove(key), KafkaPrincipalBuilder.class));
        if (builders.isEmpty()) return;
        settings.merge("super.users", "User:ANONYMOUS", (given, added) -> given + ";" + added);
        if (!settings.getProperty("process.roles").contains("broker")) return;
        settings.putIfAbsent("advertised.listeners", settings.get("listeners"));
        for (var listener : node.ports.entrySet()) {
            var builder = builders.getOrDefault(prefix(listener.getKey()) + "." + BUILDER, builders.get(BUILDER));
            KafkaPrincipal user = builder.build(new PlaintextAuthenticationContext(InetAddress.getLoopbackAddress(), listener.getKey()));
            if (List.of(settings.getProperty("super.users").split(";")).contains(user.toString())) continue;
            if (!user.getPrincipalType().equals(KafkaPrincipal.USER_TYPE)) throw node.lane.lacks("a Java plugin: " + BUILDER);
            Relay relay = new Relay(user.getName(), Hooks.newPort());
            relay.moveListener(settings, listener.getKey(), listener.getValue());
            node.relays.add(relay.listen(listener.getValue()));
        }
    }

    private static String prefix(String listener) {
        return "listener.name." + listener.toLowerCase(Locale.ROOT);
    }

    private void moveListener(Properties settings, String name, int port) {
        String prefix = prefix(name);
        settings.put("listeners", settings.getProperty("listeners").replace(":" + port, ":" + brokerPort));
        settings.put(PROTOCOLS, settings.getProperty(PROTOCOLS).replace(name + ":PLAINTEXT", name + ":SASL_PLAINTEXT"));
        settings.put(prefix + ".sasl.enabled.mechanisms", "PLAIN");
        settings.put(prefix + ".plain.connections.max.reauth.ms", "0"); // the test's client knows of no session
        // A node's own login is for the set-up that makes this the inter-broker listener.
        settings.put("sasl.mechanism.inter.broker.protocol", "PLAIN");
        settings.put(prefix + ".plain.sasl.jaas.config", "%s required username=\"%s\" password=\"%s\" user_%2$s=\"%3$s\";"
            .formatted(PlainLoginModule.class.getName(), user, PASSWORD));
        if (!settings.replace("inter.broker.listener.name", name, "NODES")) return;
        String own = "NODES://localhost:" + Hooks.newPort();
        Map.of("listeners", own, "advertised.listeners", own, PROTOCOLS, "NODES:PLAINTEXT")
            .forEach((key, added) -> settings.put(key, settings.get(key) + "," + added));
    }

    private ServerSocket listen(int port) throws IOException {
        ServerSocket server = new ServerSocket(port, 100, InetAddress.getLoopbackAddress());
        inBackground(() -> {
            for (;;) {
                Socket client = server.accept();
                inBackground(() -> serve(client));
            }
        });
        return server;
    }

    private long serve(Socket client) throws IOException {
        try (client; Socket broker = new Socket("localhost", brokerPort)) {
            var login = new SaslAuthenticateRequestData().setAuthBytes(("\0" + user + "\0" + PASSWORD).getBytes());
            NodeClient.exchange(broker, new SaslHandshakeRequest(new SaslHandshakeRequestData().setMechanism("PLAIN"), (short) 1));
            NodeClient.exchange(broker, new SaslAuthenticateRequest(login, (short) 1));
            inBackground(() -> copy(client, broker));
            return copy(broker, client);
        }
    }

    private static long copy(Socket from, Socket to) throws IOException {
        try (to) {
            to.setTcpNoDelay(true);
            return from.getInputStream().transferTo(to.getOutputStream());
        }
    }

    private static void inBackground(Callable<?> work) {
        new Thread(() -> {
            try {
                work.call();
            } catch (Exception e) {
                // The work ends when its socket is closed.
            }
        }, "relay").start();
    }
}
