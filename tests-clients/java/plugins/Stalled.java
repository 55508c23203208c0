package example;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.sink.*;

/** A sink that creates the file "marker" and waits, but never writes a record. It ignores an interrupt. */
public class Stalled extends SinkConnector {
    private Map<String, String> config;

    public String version() { return "1"; }
    public ConfigDef config() { return new ConfigDef(); }
    public void start(Map<String, String> config) { this.config = config; }
    public void stop() {}
    public Class<? extends Task> taskClass() { return Waiter.class; }
    public List<Map<String, String>> taskConfigs(int maxTasks) { return List.of(config); }

    public static class Waiter extends SinkTask {
        private Path marker;

        public String version() { return "1"; }
        public void start(Map<String, String> config) { marker = Path.of(config.get("marker")); }
        public void stop() {}

        public void put(Collection<SinkRecord> records) {
            if (records.isEmpty()) return;
            try {
                Files.writeString(marker, "");
                Thread.sleep(3_600_000);
            } catch (InterruptedException ignored) {
                // The fault under test.
            } catch (IOException error) {
                throw new UncheckedIOException(error);
            }
        }
    }
}
