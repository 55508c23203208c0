package example;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigDef.*;
import org.apache.kafka.connect.connector.*;
import org.apache.kafka.connect.sink.*;
import org.apache.kafka.connect.storage.StringConverter;
import org.apache.kafka.connect.transforms.Transformation;
import org.apache.kafka.connect.transforms.predicates.Predicate;

/**
 * A sink that appends each value to "file", except for the values "halt" and "exit", which end the JVM, and "leak",
 * which logs its config and fails. It and its companions each declare a password whose name does not reveal that.
 */
public class Warehouse extends SinkConnector {
    private Map<String, String> config;

    public String version() { return "1"; }
    public ConfigDef config() { return password("http.headers.authorization"); }
    public void start(Map<String, String> config) { this.config = config; }
    public void stop() {}
    public Class<? extends Task> taskClass() { return Loader.class; }

    public List<Map<String, String>> taskConfigs(int maxTasks) {
        Map<String, String> task = new HashMap<>(config);
        task.put("headers", "Authorization: " + config.get("http.headers.authorization"));
        return List.of(task);
    }

    static ConfigDef password(String name) {
        return new ConfigDef().define(name, Type.PASSWORD, null, Importance.HIGH, "A secret.");
    }

    public static class Loader extends SinkTask {
        private Map<String, String> config;

        public String version() { return "1"; }
        public void start(Map<String, String> config) { this.config = new TreeMap<>(config); }
        public void stop() {}

        public void put(Collection<SinkRecord> records) {
            for (SinkRecord record : records) {
                switch ((String) record.value()) {
                    case "halt" -> Runtime.getRuntime().halt(134);
                    case "exit" -> System.exit(0);
                    case "leak" -> {
                        System.err.println("the config is " + config);
                        throw new IllegalStateException("cannot use " + config);
                    }
                    default -> append(record.value() + " " + config.get("headers"));
                }
            }
        }

        private void append(String line) {
            try {
                Files.writeString(
                    Path.of(config.get("file")), line + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
            } catch (IOException error) {
                throw new UncheckedIOException(error);
            }
        }
    }

    public static class Cipher extends StringConverter {
        public ConfigDef config() { return password("salt"); }
    }

    public static class Signer<R extends ConnectRecord<R>> implements Transformation<R> {
        public R apply(R record) { return record; }
        public ConfigDef config() { return password("pepper"); }
        public void configure(Map<String, ?> config) {}
        public void close() {}
    }

    public static class Member<R extends ConnectRecord<R>> implements Predicate<R> {
        public boolean test(R record) { return true; }
        public ConfigDef config() { return password("pin"); }
        public void configure(Map<String, ?> config) {}
        public void close() {}
    }
}
