import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.lang.reflect.Proxy;
import java.util.*;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.sink.*;
import org.apache.kafka.connect.source.*;
import org.apache.kafka.connect.storage.OffsetStorageReader;

/**
 * Runs one task of a connector on the class path for each case on standard input, without a broker.
 * Prints the records and offsets of the sources, and the errors, as JSON.
 */
public class RunOriginal {
    static final ObjectMapper JSON = new ObjectMapper();
    static final JsonConverter CONVERTER = new JsonConverter();

    public static void main(String[] arguments) throws Exception {
        CONVERTER.configure(Map.of("replace.null.with.default", "false"), false);
        Map<String, Object> results = new TreeMap<>();
        for (JsonNode one : JSON.readTree(System.in)) {
            Map<String, String> config = new HashMap<>();
            one.get("config").properties().forEach(entry -> config.put(entry.getKey(), entry.getValue().asText()));
            Object connector = Class.forName(config.get("connector.class")).getConstructor().newInstance();
            try {
                results.put(config.get("name"), connector instanceof SinkConnector sink
                    ? write(sink, config, one.get("records"))
                    : read((SourceConnector) connector, config, one.get("count").asInt()));
            } catch (RuntimeException error) {
                results.put(config.get("name"), Map.of("error", error + " " + error.getCause()));
            }
        }
        System.out.write(JSON.writeValueAsBytes(results));
        System.out.flush();
        System.exit(0);
    }

    /** Returns an implementation whose methods return the given values by name, or null. */
    static <T> T stub(Class<T> type, Map<String, Object> values) {
        return type.cast(Proxy.newProxyInstance(
            type.getClassLoader(), new Class<?>[] {type}, (self, method, given) -> values.get(method.getName())));
    }

    static Object write(SinkConnector connector, Map<String, String> config, JsonNode pairs) throws Exception {
        String topic = config.get("topics");
        List<SinkRecord> records = new ArrayList<>();
        for (JsonNode pair : pairs) {
            SchemaAndValue key = convert(pair.get(0));
            SchemaAndValue value = convert(pair.get(1));
            records.add(new SinkRecord(
                topic, 0, key.schema(), key.value(), value.schema(), value.value(), records.size()));
        }
        ErrantRecordReporter reporter = (record, error) -> CompletableFuture.completedFuture(null);
        SinkTask task = (SinkTask) connector.taskClass().getConstructor().newInstance();
        task.initialize(stub(SinkTaskContext.class, Map.of("errantRecordReporter", reporter)));
        task.start(config);
        try {
            task.put(records);
        } finally {
            task.stop();
        }
        return Map.of();
    }

    static SchemaAndValue convert(JsonNode data) throws Exception {
        return CONVERTER.toConnectData("", data.isNull() ? null : JSON.writeValueAsBytes(data));
    }

    static Object read(SourceConnector connector, Map<String, String> config, int count) throws Exception {
        connector.initialize(stub(SourceConnectorContext.class, Map.of()));
        connector.start(config);
        SourceTask task = (SourceTask) connector.taskClass().getConstructor().newInstance();
        OffsetStorageReader reader = stub(OffsetStorageReader.class, Map.of("offsets", Map.of()));
        task.initialize(stub(SourceTaskContext.class, Map.of("offsetStorageReader", reader)));
        List<Object> payloads = new ArrayList<>();
        Map<String, Object> result = new HashMap<>(Map.of("payloads", payloads));
        try {
            task.start(connector.taskConfigs(1).get(0));
            for (int polls = 0; payloads.size() < count && polls < 500; polls++) {
                for (SourceRecord record : Objects.requireNonNullElse(task.poll(), List.<SourceRecord>of())) {
                    JsonNode value = JSON.readTree(CONVERTER.fromConnectData("", record.valueSchema(), record.value()));
                    payloads.add(value.get("payload"));
                    result.put("schema", value.get("schema"));
                    result.put("topic", record.topic());
                    result.put("offsets", record.sourceOffset() == null ? List.of()
                        : List.of(Map.of("partition", record.sourcePartition(), "offset", record.sourceOffset())));
                }
            }
        } finally {
            task.stop();
            connector.stop();
        }
        return result;
    }
}
