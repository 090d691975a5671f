// Each line of the input is a JSON array of a reader's and a writer's schema. Each line of the output has Apache Avro's opinion of them:
// {"texts": [their canonical texts, or null if invalid], "compatible": BOOLEAN}
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

public class AvroOracle {
    static Schema parse(String text) {
        try {
            return new Schema.Parser().setValidateDefaults(false).parse(text);
        } catch (RuntimeException e) {
            return null;
        }
    }

    static boolean fits(Schema type, JsonNode value) {
        try {
            return type.isValidDefault(value);
        } catch (StackOverflowError e) { // the default contains itself
            return false;
        }
    }

    // SchemaCompatibility counts any default, though a reader throws when it needs one that does not fit.
    static void dropUnfitDefaults(Schema s, Set<String> seen) throws ReflectiveOperationException {
        Schema.Type type = s.getType();
        if (type == Schema.Type.ARRAY || type == Schema.Type.MAP) {
            dropUnfitDefaults(type == Schema.Type.MAP ? s.getValueType() : s.getElementType(), seen);
        } else if (type == Schema.Type.UNION) {
            for (Schema branch : s.getTypes())
                dropUnfitDefaults(branch, seen);
        } else if (type == Schema.Type.RECORD && seen.add(s.getFullName())) {
            var value = Schema.Field.class.getDeclaredField("defaultValue");
            value.setAccessible(true);
            for (Schema.Field field : s.getFields()) {
                if (!fits(field.schema(), (JsonNode) value.get(field)))
                    value.set(field, null);
                dropUnfitDefaults(field.schema(), seen);
            }
        }
    }

    // It changes the reader.
    static boolean compatible(Schema reader, Schema writer) throws ReflectiveOperationException {
        dropUnfitDefaults(reader, new HashSet<>());
        try {
            return SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType()
                == SchemaCompatibility.SchemaCompatibilityType.COMPATIBLE;
        } catch (AvroRuntimeException e) { // a field's aliases match two fields
            return false;
        }
    }

    static String text(Schema s) {
        return s == null ? null : s.toString();
    }

    public static void main(String[] args) throws Exception {
        ObjectMapper json = new ObjectMapper();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        PrintStream out = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        for (String line; (line = in.readLine()) != null; ) {
            JsonNode pair = json.readTree(line);
            Schema reader = parse(pair.get(0).asText()), writer = parse(pair.get(1).asText());
            out.println(json.writeValueAsString(Map.of(
                "texts", Arrays.asList(text(reader), text(writer)),
                "compatible", reader != null && writer != null && compatible(reader, writer))));
        }
        out.flush();
    }
}
