import com.fasterxml.jackson.databind.ObjectMapper;
import io.confluent.connect.avro.AvroConverter;
import io.confluent.kafka.schemaregistry.avro.AvroSchema;
import io.confluent.kafka.schemaregistry.client.MockSchemaRegistryClient;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.json.JsonConverter;

/** Fills in what Confluent's Avro converter makes of the inputs in avro.tsv and avro-data.tsv. */
public class GoldenAvro {
    public static void main(String[] args) throws Exception {
        Path folder = Path.of(args[0]);
        List<String> lines = new ArrayList<>();
        for (String line : Files.readAllLines(folder.resolve("avro.tsv"))) {
            String input = line.split("\t", -1)[0];
            boolean hasSchema = input.startsWith("{\"schema\":");
            MockSchemaRegistryClient registry = new MockSchemaRegistryClient();
            try {
                SchemaAndValue data = json(hasSchema).toConnectData("t", input.getBytes("UTF-8"));
                byte[] bytes = avro(registry).fromConnectData("t", data.schema(), data.value());
                String schema = registry.getLatestSchemaMetadata("t-value").getSchema();
                lines.add(input + "\t" + schema + "\t" + hex(bytes).substring(10));
            } catch (Exception e) { lines.add(input + "\t!"); }
        }
        Files.write(folder.resolve("avro.tsv"), lines);
        lines.clear();
        for (String line : Files.readAllLines(folder.resolve("avro-data.tsv"))) {
            String[] inputs = line.split("\t", -1);
            MockSchemaRegistryClient registry = new MockSchemaRegistryClient();
            String result;
            try {
                int id = registry.register("t-value", new AvroSchema(inputs[0]));
                byte[] bytes = HexFormat.of().parseHex(String.format("00%08x", id) + inputs[1]);
                SchemaAndValue data = avro(registry).toConnectData("t", bytes);
                result = new String(json(false).fromConnectData("t", data.schema(), data.value()), "UTF-8");
            } catch (Exception | StackOverflowError e) { result = "!"; }
            lines.add(inputs[0] + "\t" + inputs[1] + "\t" + result);
        }
        Files.write(folder.resolve("avro-data.tsv"), lines);
    }

    static String hex(byte[] bytes) { return HexFormat.of().formatHex(bytes); }

    static JsonConverter json(boolean schemas) {
        JsonConverter converter = new JsonConverter();
        converter.configure(Map.of("schemas.enable", "" + schemas, "replace.null.with.default", "false"), false);
        return converter;
    }

    static AvroConverter avro(MockSchemaRegistryClient registry) {
        AvroConverter converter = new AvroConverter(registry);
        converter.configure(Map.of("schema.registry.url", "mock://registry"), false);
        return converter;
    }
}
