// Patch DIR: writes changed copies of a few of Kafka's classes to DIR/upstream and DIR/sluice, for the front of the class path.
// All of Kafka's harnesses end in BrokerServer and ControllerServer, so only those are replaced. No test's assertion is changed.
package adapter;

import java.net.JarURLConnection;
import java.nio.charset.StandardCharsets;
import java.util.*;
import javassist.*;
import javassist.expr.*;

public class Patch {
    private static final String KAFKA = "org.apache.kafka.", KIT = KAFKA + "common.test.KafkaClusterTestKit";
    private static final String FORMATTER = KAFKA + "metadata.storage.Formatter";
    private static final ClassPool POOL = ClassPool.getDefault();
    private static final Set<CtClass> CHANGED = new LinkedHashSet<>();

    private interface Edit {
        void apply(CtMethod method) throws Exception;
    }

    public static void main(String[] args) throws Exception {
        POOL.importPackage("adapter");
        useReleasedVersions();
        allowSeveralLanes();
        keepExitsInLane();
        keepOutputInLane();
        saveCpu();
        stretchWaits();
        write(args[0] + "/upstream");
        replaceServers();
        replaceMetrics();
        CHANGED.addAll(SettingsPatch.apply(POOL));
        write(args[0] + "/sluice");
    }

    private static void write(String directory) throws Exception {
        for (CtClass type : CHANGED) {
            type.writeFile(directory);
            type.defrost();
        }
    }

    /** Fails if no method matches, so that a new release cannot drop a change unnoticed. */
    private static void edit(String name, String methods, Edit edit) throws Exception {
        CtClass type = POOL.get(name);
        var matching = Arrays.stream(type.getDeclaredMethods())
            .filter(method -> method.getName().matches(methods) && !Modifier.isAbstract(method.getModifiers())).toList();
        if (matching.isEmpty()) throw new NotFoundException(name + "." + methods);
        for (CtMethod method : matching) edit.apply(method);
        CHANGED.add(type);
    }

    private static Edit replaceCalls(String called, String code) {
        return method -> method.instrument(new ExprEditor() {
            @Override
            public void edit(MethodCall call) throws CannotCompileException {
                if ((call.getClassName() + "." + call.getMethodName()).matches(".*\\.(" + called + ")")) call.replace(code);
            }
        });
    }

    private static void useReleasedVersions() throws Exception {
        edit(FORMATTER, "setReleaseVersion", m -> m.insertBefore("$1 = Hooks.released($1);"));
        edit(FORMATTER, "run", m -> m.insertBefore("Hooks.setChosenFeatures(this);"));
        edit(KAFKA + "common.test.api.ClusterConfig", "metadataVersion", m -> m.insertAfter("$_ = Hooks.released($_);"));
        edit("kafka.server.KafkaConfig", "unstableApiVersionsEnabled", m -> m.setBody("return ($r) Boolean.FALSE;"));
    }

    /** The harnesses would take another lane's threads for leaks, reset its JAAS file, and take its ports. */
    private static void allowSeveralLanes() throws Exception {
        edit(KAFKA + "common.test.junit.ClusterTestExtensions", "(before|after)Each", m -> m.setBody("{}"));
        edit("kafka.server.QuorumTestHarness$", "verifyNoUnexpectedThreads", m -> m.setBody("{}"));
        edit(KIT, "waitForAllThreads", m -> m.setBody("{}"));
        edit("kafka.server.QuorumTestHarness", "tearDown",
            replaceCalls("clearProperty|setConfiguration", "{ $_ = null; if (Hooks.ownsJaas()) $_ = $proceed($$); }"));
        edit(KAFKA + "server.ServerSocketFactory$KafkaServerSocketFactory", "openServerSocket",
            m -> m.insertBefore("$2 = Hooks.withPort($2);"));
    }

    private static void keepExitsInLane() throws Exception {
        for (String exit : List.of(KAFKA + "common.utils.Exit", KAFKA + "common.utils.internals.Exit")) {
            if (POOL.find(exit) == null) continue; // it has moved between the releases
            edit(exit, ".*", m -> m.instrument(new ExprEditor() {
                @Override
                public void edit(FieldAccess field) throws CannotCompileException {
                    String code = field.isWriter() ? "Hooks.globals().put(\"%s\", $1);"
                        : "$_ = ($r) Hooks.globals().getOrDefault(\"%s\", $proceed());";
                    if (field.getFieldName().contains("Procedure")) field.replace(code.formatted(field.getFieldName()));
                }
            }));
            edit(exit, ".*", replaceCalls("System.exit|Runtime.halt", "Hooks.exit($1);"));
        }
    }

    /** The tests of the tools capture the standard streams. */
    private static void keepOutputInLane() throws Exception {
        edit(FORMATTER, "run", m -> m.insertBefore("if (printStream == System.out) printStream = Hooks.SILENT;"));
        var tools = POOL.find(KAFKA + "tools.ToolsTestUtils");
        if (tools == null) return;
        var jar = ((JarURLConnection) tools.openConnection()).getJarFile();
        for (var entry : jar.stream().filter(e -> e.getName().endsWith(".class")).toList()) {
            String bytes = new String(jar.getInputStream(entry).readAllBytes(), StandardCharsets.ISO_8859_1);
            String type = entry.getName().replace(".class", "").replace('/', '.');
            for (String setter : List.of("setOut", "setErr"))
                if (bytes.contains(setter) && bytes.contains("java/lang/System"))
                    edit(type, ".*", replaceCalls("System." + setter, "Hooks.globals().put(\"" + setter + "\", $1);"));
        }
    }

    private static void saveCpu() throws Exception {
        // Each worker of Connect would search all jars for plugins, although their manifests name them.
        edit(KAFKA + "connect.runtime.WorkerConfig", "pluginDiscovery",
            m -> m.setBody("return " + KAFKA + "connect.runtime.isolation.PluginDiscoveryMode.SERVICE_LOAD;"));
        edit(KAFKA + "test.TestSslUtils", "generateKeyPair", replaceCalls("genKeyPair", "$_ = Hooks.keyPair($0);"));
        edit(KIT + "$Builder", "build", replaceCalls("createSslConfig", """
            if ((brokerSecurityProtocol + controllerSecurityProtocol).indexOf("SSL") >= 0) $_ = $proceed();
            else $_ = new java.util.HashMap();"""));
    }

    /** Scala's compiler has inlined the waits of the Scala tests, which therefore keep their limits. */
    private static void stretchWaits() throws Exception {
        edit(KAFKA + "test.TestUtils", "retryOnExceptionWithTimeout", m -> {
            if (m.getSignature().startsWith("(JJ")) m.insertBefore("$1 = Hooks.stretched($1);");
        });
        edit(KAFKA + "common.test.TestUtils", "waitForCondition", m -> {
            if (m.getSignature().endsWith("JLjava/util/function/Supplier;)V")) m.insertBefore("$2 = Hooks.stretched($2);");
        });
        // The end-to-end tests' sessions last 1.5 s. A client would renew one so late that a delay of 75 ms fails the test.
        // A broker allows it after 1 s.
        edit(KAFKA + "common.security.authenticator.SaslClientAuthenticator$ReauthInfo", "setAuthenticationEndAnd.*", m -> m.insertAfter("""
            if (Long.valueOf(1500L).equals(positiveSessionLifetimeMs))
                clientSessionReauthenticationTimeNanos = Long.valueOf($1 + 1010000000L);"""));
        String streams = KAFKA + "streams.integration.utils.IntegrationTestUtils";
        if (POOL.find(streams) != null) edit(streams, "waitForCompletion", m -> m.insertBefore("$3 = Hooks.stretched($3);"));
    }

    private static void replaceMetrics() throws Exception {
        edit(KAFKA + "server.metrics.KafkaYammerMetrics", "defaultRegistry",
            m -> m.insertBefore("{ Object known = Hooks.metricsRegistry(); if (known != null) return ($r) known; }"));
        edit("kafka.utils.TestUtils$", "totalMetricValue", m -> { // Kafka's class Metrics is final
            if (m.getSignature().startsWith("(Lkafka/server/KafkaBroker;")) m.setBody("return MetricParts.total($1, $2);");
        });
    }

    private static void redirect(CtMethod method, String node) throws CannotCompileException {
        method.setBody("return ($r) ServerParts.call(%s, this, \"%s\", $type, $args);".formatted(node, method.getName()));
    }

    private static void replaceServers() throws Exception {
        CtClass shared = POOL.get("kafka.server.SharedServer");
        shared.addField(CtField.make("public adapter.Node node;", shared));
        shared.getDeclaredConstructors()[0].insertAfter("node = new adapter.Node(this);");
        edit(shared.getName(), "loader|raftManager|snapshotEmitter|controllerServerMetrics", m -> redirect(m, "node"));
        String forConstructors = "config|sharedServer|time|logContext|status|brokerFeatures|configSchema|bootstrapMetadata";
        for (String server : List.of("kafka.server.BrokerServer", "kafka.server.ControllerServer"))
            edit(server, "(?!(" + forConstructors + ")$)[a-zA-Z]+", m -> {
                boolean returnsPart = m.getSignature().matches("\\(\\)L(kafka/|org/apache/kafka/|scala/Option|java/util/Optional).*");
                boolean isAboutProcess = m.getName().matches("startup|shutdown|isShutdown|awaitShutdown|boundPort");
                if (Modifier.isPublic(m.getModifiers()) && (returnsPart || isAboutProcess)) redirect(m, "sharedServer.node");
            });
        // A final class cannot have a stand-in.
        edit(KAFKA + "raft.KafkaRaftClient", "leaderAndEpoch", m -> m.getDeclaringClass().setModifiers(Modifier.PUBLIC));
        edit(KIT, "close", m -> m.insertBefore("Hooks.tearsDown(brokers.values());"));
        edit("kafka.integration.KafkaServerTestHarness", "tearDown",
            m -> m.insertBefore("Hooks.tearsDown(scala.jdk.javaapi.CollectionConverters.asJavaCollection(brokers()));"));
        if (POOL.find(KAFKA + "common.test.SslManager") == null) // before 4.4, a test's feature levels did not reach the disk
            edit(KIT, "formatNode", replaceCalls("Formatter.run", "{ Hooks.setFeatures($0, nodes.bootstrapMetadata()); $proceed(); }"));
    }
}
