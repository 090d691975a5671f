// The part of Patch that leads to ConfigParts and QuotaMetrics.
package adapter;

import java.util.List;
import javassist.*;
import javassist.expr.*;

class SettingsPatch {
    /** Returns the classes that it has changed. */
    static List<CtClass> apply(ClassPool pool) throws Exception {
        CtClass broker = pool.get("kafka.server.BrokerServer"), client = pool.get("org.apache.kafka.clients.NetworkClient");
        CtClass metrics = pool.get("org.apache.kafka.common.metrics.Metrics"), quotaTests = pool.get("kafka.api.QuotaTestClients");
        broker.getMethod("config", "()Lkafka/server/KafkaConfig;").insertAfter("$_ = ConfigParts.ofBroker(sharedServer.node, $_);");
        client.getDeclaredMethod("parseResponse").insertAfter("QuotaMetrics.receives($2, $_);");
        metrics.setModifiers(Modifier.PUBLIC); // a final class cannot have a stand-in
        quotaTests.instrument(new ExprEditor() {
            @Override
            public void edit(MethodCall call) throws CannotCompileException {
                if (call.getMethodName().equals("defaultRegistry")) call.replace("$_ = QuotaMetrics.registry();");
            }
        });
        return List.of(broker, client, metrics, quotaTests);
    }
}
