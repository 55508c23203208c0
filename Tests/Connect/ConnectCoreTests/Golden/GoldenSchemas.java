import io.confluent.connect.json.JsonSchemaConverter;
import io.confluent.connect.protobuf.ProtobufConverter;
import io.confluent.kafka.schemaregistry.ParsedSchema;
import io.confluent.kafka.schemaregistry.client.MockSchemaRegistryClient;
import io.confluent.kafka.schemaregistry.json.*;
import io.confluent.kafka.schemaregistry.protobuf.*;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.storage.Converter;

/** Fills in what Confluent's converter for `protobuf` or `json-schema` makes of the inputs in two .tsv files. */
public class GoldenSchemas {
    public static void main(String[] args) throws Exception {
        Path folder = Path.of(args[0]);
        String kind = args[1];
        boolean isProtobuf = kind.equals("protobuf");
        List<String> lines = new ArrayList<>();
        for (String line : Files.readAllLines(folder.resolve(kind + ".tsv"))) {
            String[] inputs = line.split("\t", -1);
            lines.add(inputs[0] + "\t" + inputs[1] + "\t" + write(isProtobuf, inputs[0], inputs[1]));
        }
        Files.write(folder.resolve(kind + ".tsv"), lines);
        lines.clear();
        for (String line : Files.readAllLines(folder.resolve(kind + "-data.tsv"))) {
            String[] inputs = line.split("\t", -1);
            lines.add(inputs[0] + "\t" + inputs[1] + "\t" + inputs[2] + "\t"
                + read(isProtobuf, inputs[0], inputs[1], inputs[2]));
        }
        Files.write(folder.resolve(kind + "-data.tsv"), lines);
    }

    /** The schema that is registered for a value, its data, and the value read again. */
    static String write(boolean isProtobuf, String config, String input) {
        MockSchemaRegistryClient registry = registry(isProtobuf);
        try {
            SchemaAndValue data = json(input.startsWith("{\"schema\":")).toConnectData("t", input.getBytes("UTF-8"));
            Converter converter = converter(isProtobuf, registry, config);
            byte[] bytes = converter.fromConnectData("t", data.schema(), data.value());
            if (bytes == null) return "-";
            String schema = registry.getLatestSchemaMetadata("t-value").getSchema().replace("\n", "\\n");
            String text = isProtobuf ? hex(bytes).substring(10) : new String(bytes, 5, bytes.length - 5, "UTF-8");
            String again;
            try {
                again = text(converter.toConnectData("t", bytes));
                if (again.equals(input)) again = "=";
            } catch (Exception | StackOverflowError e) { again = failure(e); }
            return schema + "\t" + text + "\t" + again;
        } catch (Exception | StackOverflowError e) { return failure(e); }
    }

    /** The value that the converter reads from data of a schema. */
    static String read(boolean isProtobuf, String config, String schema, String data) {
        MockSchemaRegistryClient registry = registry(isProtobuf);
        try {
            String text = schema.replace("\\n", "\n");
            ParsedSchema parsed = isProtobuf ? new ProtobufSchema(text) : new JsonSchema(text);
            int id = registry.register("t-value", parsed);
            byte[] body = isProtobuf ? HexFormat.of().parseHex(data) : data.getBytes("UTF-8");
            byte[] bytes = new byte[body.length + 5];
            for (int i = 1; i < 5; i++) bytes[i] = (byte) (id >> (32 - 8 * i));
            System.arraycopy(body, 0, bytes, 5, body.length);
            return text(converter(isProtobuf, registry, config).toConnectData("t", bytes));
        } catch (Exception | StackOverflowError e) { return failure(e); }
    }

    static String failure(Throwable error) {
        if (System.getenv("EXPLAIN") != null) error.printStackTrace();
        return "!";
    }

    static MockSchemaRegistryClient registry(boolean isProtobuf) {
        return new MockSchemaRegistryClient(List.of(isProtobuf ? new ProtobufSchemaProvider() : new JsonSchemaProvider()));
    }

    static String text(SchemaAndValue data) throws Exception {
        byte[] bytes = json(data.schema() != null).fromConnectData("t", data.schema(), data.value());
        return bytes == null ? "-" : new String(bytes, "UTF-8");
    }

    static String hex(byte[] bytes) { return HexFormat.of().formatHex(bytes); }

    static JsonConverter json(boolean schemas) {
        JsonConverter converter = new JsonConverter();
        converter.configure(Map.of("schemas.enable", "" + schemas, "replace.null.with.default", "false"), false);
        return converter;
    }

    /** A config is a list of `key=value`. */
    static Converter converter(boolean isProtobuf, MockSchemaRegistryClient registry, String config) {
        Converter converter = isProtobuf ? new ProtobufConverter(registry) : new JsonSchemaConverter(registry);
        Map<String, String> properties = new HashMap<>(Map.of("schema.registry.url", "mock://registry"));
        for (String part : config.split(" ")) {
            if (part.contains("=")) properties.put(part.split("=")[0], part.split("=")[1]);
        }
        converter.configure(properties, false);
        return converter;
    }
}
