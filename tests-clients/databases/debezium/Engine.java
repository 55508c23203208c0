import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.debezium.embedded.Connect;
import io.debezium.engine.ChangeEvent;
import io.debezium.engine.DebeziumEngine;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.connect.header.Header;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.source.SourceRecord;

/**
 * Runs Debezium connectors, one after another, in Debezium's embedded engine.
 *
 * <p>Each input line is a JSON command: {"start": config}, {"poll": true} or {"stop": true}. Each
 * response line has the records since the previous response, as Kafka's JSON converter writes them,
 * the number of all records so far, and the connector's failure, if any. With "discard" in the start
 * command, records are converted and counted, but not returned.
 */
public class Engine {
    private static final ObjectMapper JSON = new ObjectMapper();

    private final JsonConverter keys = new JsonConverter();
    private final JsonConverter values = new JsonConverter();
    private final AtomicLong count = new AtomicLong();
    private ArrayNode records = JSON.createArrayNode();
    private DebeziumEngine<ChangeEvent<SourceRecord, SourceRecord>> engine;
    private Thread thread;
    private boolean discards;
    private volatile String failure;

    public static void main(String[] arguments) throws Exception {
        PrintStream output = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        // Libraries print banners, which must not mix with the responses.
        System.setOut(System.err);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        Engine program = new Engine();
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            JsonNode command = JSON.readTree(line);
            if (command.has("start")) {
                program.start(command.get("start"), command.has("discard"));
            } else if (command.has("stop")) {
                program.stop();
            }
            output.println(program.response());
            output.flush();
        }
        System.exit(0);
    }

    private void start(JsonNode config, boolean discards) {
        Properties properties = new Properties();
        config.properties().forEach(entry -> properties.setProperty(entry.getKey(), entry.getValue().asText()));
        for (JsonConverter converter : List.of(keys, values)) {
            String prefix = converter == keys ? "key.converter." : "value.converter.";
            converter.configure(Map.of(
                "schemas.enable", properties.getProperty(prefix + "schemas.enable", "true"),
                "replace.null.with.default", properties.getProperty(prefix + "replace.null.with.default", "true")),
                converter == keys);
        }
        this.discards = discards;
        failure = null;
        count.set(0);
        engine = DebeziumEngine.create(Connect.class).using(properties)
            .using((succeeded, message, error) -> {
                if (!succeeded) {
                    failure = describe(message, error);
                }
            })
            .notifying((events, committer) -> {
                for (ChangeEvent<SourceRecord, SourceRecord> event : events) {
                    accept(event.value());
                    committer.markProcessed(event);
                }
                committer.markBatchFinished();
                // Publish the batch only now, so that a stop cannot precede the commit of its offsets.
                publish(events.size());
            })
            .build();
        thread = new Thread(engine);
        thread.start();
    }

    private final ArrayNode pending = JSON.createArrayNode();

    private void accept(SourceRecord record) {
        String topic = record.topic();
        byte[] key = keys.fromConnectData(topic, record.keySchema(), record.key());
        byte[] value = values.fromConnectData(topic, record.valueSchema(), record.value());
        if (discards) {
            return;
        }
        ObjectNode converted = pending.addObject().put("topic", topic).put("key", text(key)).put("value", text(value));
        ArrayNode headers = converted.putArray("headers");
        for (Header header : record.headers()) {
            byte[] content = keys.fromConnectHeader(topic, header.key(), header.schema(), header.value());
            headers.addArray().add(header.key()).add(text(content));
        }
    }

    private synchronized void publish(int size) {
        records.addAll(pending);
        pending.removeAll();
        count.addAndGet(size);
    }

    private void stop() throws Exception {
        if (failure == null) {
            engine.close();
        }
        thread.join();
        pending.removeAll();
    }

    private synchronized String response() {
        ObjectNode response = JSON.createObjectNode().put("failure", failure).put("count", count.get());
        response.set("records", records);
        records = JSON.createArrayNode();
        return response.toString();
    }

    private static String text(byte[] bytes) {
        return bytes == null ? null : new String(bytes, StandardCharsets.UTF_8);
    }

    private static String describe(String message, Throwable error) {
        StringBuilder text = new StringBuilder(error == null ? message : "");
        for (Throwable cause = error; cause != null; cause = cause.getCause()) {
            text.append(cause).append('\n');
        }
        return text.toString();
    }
}
