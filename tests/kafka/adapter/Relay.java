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

    static void replacePrincipalBuilder(Node node, Properties settings) throws Exception {
        if (!settings.getProperty(BUILDER, "").matches(".*(AuthorizerIntegrationTest|CommandAuthorizationTest)\\$.*")) return;
        KafkaPrincipalBuilder builder = Utils.newInstance((String) settings.remove(BUILDER), KafkaPrincipalBuilder.class);
        settings.merge("super.users", "User:ANONYMOUS", (given, added) -> given + ";" + added);
        if (!settings.getProperty("process.roles").contains("broker")) return;
        settings.putIfAbsent("advertised.listeners", settings.get("listeners"));
        for (var listener : node.ports.entrySet()) {
            KafkaPrincipal user = principal(builder, listener.getKey());
            if (user.equals(principal(builder, "CONTROLLER"))) continue;
            if (!user.getPrincipalType().equals(KafkaPrincipal.USER_TYPE)) throw node.lane.lacks("a Java plugin: " + BUILDER);
            Relay relay = new Relay(user.getName(), Hooks.newPort());
            relay.moveListener(settings, listener.getKey(), listener.getValue());
            node.relays.add(relay.listen(listener.getValue()));
        }
    }

    private static KafkaPrincipal principal(KafkaPrincipalBuilder builder, String listener) {
        return builder.build(new PlaintextAuthenticationContext(InetAddress.getLoopbackAddress(), listener));
    }

    private void moveListener(Properties settings, String name, int port) {
        String prefix = "listener.name." + name.toLowerCase(Locale.ROOT);
        settings.put("listeners", settings.getProperty("listeners").replace(":" + port, ":" + brokerPort));
        settings.put(PROTOCOLS, settings.getProperty(PROTOCOLS).replace(name + ":PLAINTEXT", name + ":SASL_PLAINTEXT"));
        settings.put(prefix + ".sasl.enabled.mechanisms", "PLAIN");
        settings.put(prefix + ".plain.sasl.jaas.config",
            "%s required user_%s=\"%s\";".formatted(PlainLoginModule.class.getName(), user, PASSWORD));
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
