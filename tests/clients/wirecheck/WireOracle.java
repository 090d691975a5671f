// Reads .proto texts in base64, one a line. Prints for each a line of JSON: Wire's tree, or its error as a string.
import com.squareup.wire.schema.Location;
import com.squareup.wire.schema.internal.parser.ProtoParser;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.TreeMap;

public class WireOracle {
    static String quoted(String text) {
        StringBuilder out = new StringBuilder("\"");
        for (char c : text.toCharArray()) {
            if (c < ' ' || c > '~' || c == '"' || c == '\\') out.append("\\u").append(HexFormat.of().toHexDigits(c));
            else out.append(c);
        }
        return out.append('"').toString();
    }

    static Map<String, Object> members(Object element) throws IllegalAccessException {
        Map<String, Object> members = new TreeMap<>();
        for (Field field : element.getClass().getDeclaredFields()) {
            field.setAccessible(true);
            if (!Modifier.isStatic(field.getModifiers())) members.put(field.getName(), field.get(element));
        }
        members.remove("location");
        members.remove("documentation");
        return members;
    }

    static String json(Object value) throws IllegalAccessException {
        StringJoiner items = new StringJoiner(",");
        if (value == null) return "null";
        if (value instanceof List<?> list) {
            for (Object item : list) items.add(json(item));
            return "[" + items + "]";
        }
        if (value instanceof Map<?, ?> map) {
            for (Map.Entry<?, ?> entry : map.entrySet()) items.add(json(entry.getKey()) + ":" + json(entry.getValue()));
            return "{" + items + "}";
        }
        boolean element = !(value instanceof Enum) && value.getClass().getName().startsWith("com.squareup.");
        return element ? json(members(value)) : quoted(value.toString());
    }

    public static void main(String[] args) throws Exception {
        for (String line : new String(System.in.readAllBytes(), StandardCharsets.US_ASCII).split("\n")) {
            String text = new String(Base64.getDecoder().decode(line), StandardCharsets.UTF_8);
            try {
                System.out.println(json(ProtoParser.Companion.parse(Location.get(""), text)));
            } catch (IllegalStateException e) {
                System.out.println(quoted(e.getMessage()));
            }
        }
    }
}
