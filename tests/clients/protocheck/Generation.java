import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;

/**
 * The versions of ours for which the jars on the class path are the reference. Kafka 4's are it for all that it has. It lists the
 * older ones in a file, and with that file in the property `removed`, Kafka 3's jars are the reference for exactly those.
 */
final class Generation {
    static final boolean OLD = System.getProperty("removed") != null;
    private final Map<String, JsonNode> specs;
    private final JsonNode removed;

    Generation(Map<String, JsonNode> specs) throws IOException {
        this.specs = specs;
        this.removed = OLD ? Specs.read(Path.of(System.getProperty("removed"))) : null;
    }

    private int lowest(String name) {
        Specs.Range valid = specs.containsKey(name) ? Specs.Range.of(specs.get(name), "validVersions") : null;
        return valid == null ? 0 : valid.lo();
    }

    /** Null: none of this message's. */
    Specs.Range of(String name) {
        if (name.startsWith("AppendAt") || name.startsWith("DescribeActivity")) // Sluice's own
            return null;
        if (!OLD)
            return new Specs.Range(lowest(name), Short.MAX_VALUE);
        return removed.has(name) ? new Specs.Range(0, removed.get(name).asInt()) : null;
    }

    boolean has(String name, int version) {
        return of(name) != null && of(name).has(version);
    }

    /** Writes the highest removed version of each message that has some. */
    void writeRemoved(JsonNode definitions, Path file) throws IOException {
        ObjectNode out = Specs.JSON.createObjectNode();
        for (JsonNode def : definitions) {
            String name = def.get("name").asText();
            if (def.get("versions").get(0).asInt() < lowest(name))
                out.put(name, lowest(name) - 1);
        }
        Specs.JSON.writeValue(file.toFile(), out);
    }
}
