import com.fasterxml.jackson.databind.JsonNode;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.connect.errors.ConnectException;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.runtime.*;
import org.apache.kafka.connect.storage.*;
import org.apache.kafka.connect.util.Callback;

/** The worker's offsets file or topic, which Martlet reads and writes for both runtimes. */
final class WorkerOffsets implements OffsetBackingStore {
    private final WorkerChannel channel;
    /** One thread, so that requests take effect in the order of the calls. */
    private final ExecutorService requests = Executors.newSingleThreadExecutor();

    WorkerOffsets(WorkerChannel channel) {
        this.channel = channel;
    }

    @Override
    public Future<Map<ByteBuffer, ByteBuffer>> get(Collection<ByteBuffer> keys) {
        List<ByteBuffer> wanted = new ArrayList<>(keys);
        return requests.submit(() -> {
            JsonNode values =
                channel.call(
                    "getOffsets", "keys", wanted.stream().map(WorkerOffsets::text).toList());
            Map<ByteBuffer, ByteBuffer> found = new HashMap<>();
            for (int i = 0; i < wanted.size(); i++) {
                JsonNode value = values.get(i);
                found.put(wanted.get(i), value.isNull() ? null : ByteBuffer.wrap(bytes(value)));
            }
            return found;
        });
    }

    @Override
    public Future<Void> set(Map<ByteBuffer, ByteBuffer> offsets, Callback<Void> callback) {
        List<String[]> entries = new ArrayList<>();
        offsets.forEach((key, value) -> entries.add(new String[] {text(key), text(value)}));
        Future<Void> write = requests.submit(() -> {
            try {
                channel.call("storeOffsets", "entries", entries);
            } catch (Exception error) {
                if (callback != null) callback.onCompletion(error, null);
                throw error;
            }
            if (callback != null) callback.onCompletion(null, null);
            return null;
        });
        // After a deletion, the callback writes to the connector's own offsets topic. That must
        // happen before the caller commits its transaction, which it does without waiting.
        if (offsets.values().stream().anyMatch(Objects::isNull)) {
            try {
                write.get();
            } catch (InterruptedException interrupt) {
                Thread.currentThread().interrupt();
            } catch (ExecutionException reported) {
                // The callback and the returned future have the error.
            }
        }
        return write;
    }

    @Override
    public Set<Map<String, Object>> connectorPartitions(String connector) {
        Map<String, Set<Map<String, Object>>> found = new HashMap<>();
        try (JsonConverter json = new JsonConverter()) {
            json.configure(Map.of("schemas.enable", "false"), true);
            var entries = requests.submit(
                () -> channel.call("listOffsets", "connector", connector));
            for (JsonNode entry : entries.get()) {
                OffsetUtils.processPartitionKey(
                    bytes(entry.get(0)), bytes(entry.get(1)), json, found);
            }
        } catch (InterruptedException | ExecutionException error) {
            throw new ConnectException("Cannot read the offsets of connector " + connector, error);
        }
        return found.getOrDefault(connector, Set.of());
    }

    /** Keys and values are JSON. */
    private static String text(ByteBuffer bytes) {
        return bytes == null ? null : StandardCharsets.UTF_8.decode(bytes.duplicate()).toString();
    }

    private static byte[] bytes(JsonNode text) {
        return text.asText().getBytes(StandardCharsets.UTF_8);
    }

    // Martlet has opened the store before the JVM starts.
    @Override public void configure(WorkerConfig config) {}
    @Override public void start() {}
    @Override public void stop() {}
}
