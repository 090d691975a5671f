// The stand-ins for the calls by which a test changes the cluster at its controller. Each becomes a request to that node.
package adapter;

import static java.util.concurrent.CompletableFuture.completedFuture;

import java.io.IOException;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.BrokerRegistrationRequestData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.metadata.BrokerRegistrationReply;

record ControllerParts(Node node) {
    Object registerBroker(BrokerRegistrationRequestData broker) throws IOException {
        BrokerRegistrationResponse response = node.client.askController(new BrokerRegistrationRequest.Builder(broker));
        Errors.forCode(response.data().errorCode()).maybeThrow();
        return completedFuture(new BrokerRegistrationReply(response.data().brokerEpoch()));
    }

    @SuppressWarnings("unchecked")
    Object alterConfigs(Object changes, boolean validateOnly) throws IOException {
        Map<ConfigResource, Collection<AlterConfigOp>> operations = new HashMap<>();
        ((Map<ConfigResource, Map<String, Map.Entry<AlterConfigOp.OpType, String>>>) changes).forEach((resource, keys) ->
            operations.put(resource, keys.entrySet().stream().map(key -> operation(key.getKey(), key.getValue())).toList()));
        var request = new IncrementalAlterConfigsRequest.Builder(operations.keySet(), operations, validateOnly);
        IncrementalAlterConfigsResponse response = node.client.askController(request);
        return completedFuture(IncrementalAlterConfigsResponse.fromResponseData(response.data()));
    }

    private static AlterConfigOp operation(String key, Map.Entry<AlterConfigOp.OpType, String> change) {
        return new AlterConfigOp(new ConfigEntry(key, change.getValue()), change.getKey());
    }
}
