// Asks one node, by Kafka's protocol and at its metrics endpoint.
package adapter;

import java.io.*;
import java.net.*;
import java.nio.ByteBuffer;
import java.util.*;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.DescribeConfigsRequestData;
import org.apache.kafka.common.message.DescribeConfigsResponseData.DescribeConfigsResourceResult;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.*;

record NodeClient(Node node) {
    private static final int TIMEOUT_MS = 60_000;

    @SuppressWarnings("unchecked")
    static <T extends AbstractResponse> T exchange(Socket socket, AbstractRequest request) throws IOException {
        RequestHeader header = new RequestHeader(request.apiKey(), request.version(), "adapter", 1);
        ByteBuffer body = request.serializeWithHeader(header);
        socket.getOutputStream().write(ByteBuffer.allocate(4 + body.remaining()).putInt(body.remaining()).put(body).array());
        DataInputStream in = new DataInputStream(socket.getInputStream());
        return (T) AbstractResponse.parseResponse(ByteBuffer.wrap(in.readNBytes(in.readInt())), header);
    }

    <T extends AbstractResponse> T askBroker(AbstractRequest.Builder<?> request) throws IOException {
        return ask(brokerListener(), request);
    }

    private String brokerListener() {
        return node.ports.containsKey(Node.OWN_LISTENER) ? Node.OWN_LISTENER : node.config.interBrokerListenerName().value();
    }

    <T extends AbstractResponse> T askController(AbstractRequest.Builder<?> request) throws IOException {
        return ask(node.controllerListener(), request);
    }

    private <T extends AbstractResponse> T ask(String listener, AbstractRequest.Builder<?> request) throws IOException {
        if (node.config.getString("listener.security.protocol.map").matches(".*\\b" + listener + ":(SSL|SASL).*"))
            throw node.lane.lacks("the adapter to log in");
        try (Socket socket = new Socket("localhost", node.ports.get(listener))) {
            socket.setSoTimeout(TIMEOUT_MS);
            T response = exchange(socket, request.build());
            if (response instanceof DescribeConfigsResponse) awaitClose(socket);
            return response;
        }
    }

    /** Tests of the limits on connections read a setting, and then count the connections. */
    private static void awaitClose(Socket socket) throws IOException {
        socket.shutdownOutput();
        socket.getInputStream().readAllBytes();
    }

    List<DescribeConfigsResourceResult> describeConfigs(ConfigResource.Type type, String name) throws IOException {
        var resource = new DescribeConfigsRequestData.DescribeConfigsResource()
            .setResourceType(type.id()).setResourceName(name).setConfigurationKeys(null);
        var request = new DescribeConfigsRequest.Builder(new DescribeConfigsRequestData().setResources(List.of(resource)));
        DescribeConfigsResponse response = node.isOnlyController() ? askController(request) : askBroker(request);
        var result = response.data().results().get(0);
        Errors.forCode(result.errorCode()).maybeThrow();
        return result.configs();
    }

    String brokerConfig(String key) throws IOException {
        return describeConfigs(ConfigResource.Type.BROKER, "" + node.id).stream().filter(entry -> entry.name().equals(key))
            .findFirst().orElseThrow(() -> new NoSuchElementException(key)).value();
    }

    /** Empty if the node lacks the series or does not respond, as while it starts. */
    OptionalLong metricIfAny(String path, String series) {
        try (Socket socket = new Socket("127.0.0.1", node.metricsPort)) {
            socket.setSoTimeout(TIMEOUT_MS);
            socket.getOutputStream().write(("GET " + path + " HTTP/1.0\r\nHost: localhost\r\n\r\n").getBytes());
            String page = new String(socket.getInputStream().readAllBytes()), key = "\n" + series + " ";
            int at = page.indexOf(key), end = page.indexOf('\n', at + 1);
            if (at < 0 || end < 0) return OptionalLong.empty();
            return OptionalLong.of((long) Double.parseDouble(page.substring(at + key.length(), end)));
        } catch (IOException e) {
            return OptionalLong.empty();
        }
    }

    /** Waits for the series. There is no default, because a test that compares two nodes would find their defaults equal. */
    long metric(String path, String series) throws Exception {
        if (!node.isAlive()) throw node.lane.lacks("the memory of a stopped broker");
        var value = new AtomicReference<OptionalLong>();
        node.await(series, () -> value.updateAndGet(last -> metricIfAny(path, series)).isPresent());
        return value.get().getAsLong();
    }

    long kafkaMetric(String series) throws Exception {
        return metric("/metrics/kafka", series);
    }
}
