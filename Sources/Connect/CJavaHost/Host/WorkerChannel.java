import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import org.apache.kafka.connect.errors.ConnectException;
import org.apache.kafka.connect.errors.NotFoundException;
import org.apache.kafka.connect.runtime.rest.errors.ConnectRestException;

/** The connection to the worker: one JSON object on each line. See HostMessage.swift. */
final class WorkerChannel {
    static final ObjectMapper JSON = new ObjectMapper();
    /** The worker's limit for a line. */
    private static final int MAX_BYTES = 32 << 20;
    private static final int MAX_ERROR_CHARACTERS = 20_000;

    // Standard input is a socket, so it carries both directions and plugins keep standard output.
    private final BufferedReader input = new BufferedReader(
        new InputStreamReader(new FileInputStream(FileDescriptor.in), StandardCharsets.UTF_8));
    private final OutputStream output = new FileOutputStream(FileDescriptor.in);
    private final Map<Long, CompletableFuture<JsonNode>> calls = new ConcurrentHashMap<>();
    private final AtomicLong lastId = new AtomicLong();

    /** The failure of a request, with the HTTP status that the REST API returns for it. */
    static final class Failure extends Exception {
        private static final long serialVersionUID = 1L;

        final int status;

        Failure(Throwable thrown, UnaryOperator<String> hide) {
            super(hide.apply(describe(unwrap(thrown))), thrown);
            Throwable error = unwrap(thrown);
            status = error instanceof ConnectRestException rest ? rest.statusCode()
                : error instanceof NotFoundException ? 404
                : error instanceof JsonProcessingException ? 400 : 500;
        }

        private static Throwable unwrap(Throwable error) {
            return error instanceof ExecutionException ? error.getCause() : error;
        }

        private static String describe(Throwable error) {
            StringJoiner text = new StringJoiner(": ");
            for (Throwable cause : causes(error)) {
                text.add(cause instanceof ConnectException ? cause.getMessage() : cause.toString());
            }
            return text.toString();
        }
    }

    WorkerChannel() {
        System.setIn(InputStream.nullInputStream());
    }

    /** Returns the next message, or null once the worker has closed the channel. */
    JsonNode read() throws IOException {
        String line = input.readLine();
        return line == null ? null : JSON.readTree(line);
    }

    /** Sends a message with these alternating field names and values. */
    void send(String op, Object... fields) {
        Map<Object, Object> message = new HashMap<>(Map.of("op", op));
        for (int i = 0; i < fields.length; i += 2) message.put(fields[i], fields[i + 1]);
        try {
            // Encoding a string replaces unpaired surrogates, which the worker would reject.
            byte[] line = (JSON.writeValueAsString(message) + "\n").getBytes(StandardCharsets.UTF_8);
            if (line.length > MAX_BYTES) {
                throw new ConnectException("The message '" + op + "' to the worker has "
                    + line.length + " bytes, more than the limit of " + MAX_BYTES);
            }
            synchronized (output) {
                output.write(line);
            }
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    /** Sends a request, and waits for its result. */
    JsonNode call(String op, String field, Object value)
            throws InterruptedException, ExecutionException {
        long id = lastId.incrementAndGet();
        CompletableFuture<JsonNode> result = new CompletableFuture<>();
        calls.put(id, result);
        try {
            send(op, "id", id, field, value);
            return result.get();
        } finally {
            calls.remove(id);
        }
    }

    /** Passes a reply to the caller that waits for it. */
    void complete(JsonNode reply) {
        CompletableFuture<JsonNode> call = calls.get(reply.get("id").asLong());
        if (call == null) return;
        if (reply.has("error")) {
            call.completeExceptionally(new ConnectException(reply.get("error").asText()));
        } else {
            call.complete(reply.get("result"));
        }
    }

    /** Replies to a request with the result of {@code work}, or with its failure. */
    void reply(JsonNode request, Callable<Object> work) {
        try {
            send("reply", "id", request.get("id"), "result", work.call());
        } catch (Throwable error) {
            fail(request, error);
            Watchdog.haltIfOutOfMemory(error);
        }
    }

    void fail(JsonNode request, Throwable error) {
        Failure failure = error instanceof Failure known ? known : new Failure(error, text -> text);
        send("reply", "id", request.get("id"), "error", shorten(failure.getMessage()),
            "status", failure.status);
    }

    static String shorten(String error) {
        return error.substring(0, Math.min(error.length(), MAX_ERROR_CHARACTERS));
    }

    /** Returns an error and its causes. Their number is limited, since they may form a cycle. */
    static List<Throwable> causes(Throwable error) {
        List<Throwable> all = new ArrayList<>();
        for (; error != null && all.size() < 20; error = error.getCause()) all.add(error);
        return all;
    }

    /** Converts an object of strings and nulls. */
    static Map<String, String> strings(JsonNode object) {
        Map<String, String> map = new HashMap<>();
        object.fieldNames().forEachRemaining(name -> map.put(name, object.get(name).textValue()));
        return map;
    }
}
