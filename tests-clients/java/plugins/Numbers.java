package example;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.*;
import java.nio.file.*;
import java.util.*;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigDef.*;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.source.*;

/**
 * Writes the numbers below the one in the file "limit" of its folder. Each task holds a file lock from its start to
 * the end of its stop, and logs "start" in NAME.log, or "overlap" if another instance still holds the lock.
 */
public class Numbers extends SourceConnector {
    private Map<String, String> config;

    public String version() { return "1.2.3"; }
    public void stop() {}
    public Class<? extends Task> taskClass() { return Counter.class; }
    public ExactlyOnceSupport exactlyOnceSupport(Map<String, String> config) { return ExactlyOnceSupport.SUPPORTED; }

    public ConfigDef config() {
        return new ConfigDef()
            .define("topic", Type.STRING, Importance.HIGH, "The topic.")
            .define("folder", Type.STRING, Importance.HIGH, "The directory of the locks, the logs and the limit.")
            .define("prefix", Type.STRING, "", Importance.LOW, "The start of each value.")
            .define("fault", Type.STRING, "none", ValidString.in("none", "hang", "heap", "sleep", "split", "spawn", "leak"),
                Importance.LOW, "hang: in stop; heap: exhausts it; sleep: in poll; split: requests a second task; "
                    + "spawn: starts a process, whose id is in NAME.pid; leak: logs its config and fails.");
    }

    public void start(Map<String, String> config) { this.config = config; }

    private boolean hasSplit;

    public List<Map<String, String>> taskConfigs(int maxTasks) {
        if (hasSplit) return List.of(config, Map.of("name", "second", "folder", config.get("folder")));
        hasSplit = "split".equals(config.get("fault"));
        if (hasSplit) context.requestTaskReconfiguration();
        return List.of(config);
    }

    public static class Counter extends SourceTask {
        private static final Map<String, String> PARTITION = Map.of("counter", "only");
        private final List<byte[]> hoard = new ArrayList<>();
        private Map<String, String> config;
        private Path folder;
        private FileChannel lock;
        private long next;

        public String version() { return "1.2.3"; }

        public void start(Map<String, String> config) {
            this.config = config;
            folder = Path.of(config.get("folder"));
            String name = config.get("name");
            try {
                lock = FileChannel.open(folder.resolve(name + ".lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
                Files.writeString(folder.resolve(name + ".log"), isAlone() ? "start\n" : "overlap\n",
                    StandardOpenOption.CREATE, StandardOpenOption.APPEND);
                if ("spawn".equals(config.get("fault"))) {
                    Files.writeString(folder.resolve(name + ".pid"), "" + new ProcessBuilder("sleep", "900").start().pid());
                }
            } catch (IOException error) {
                throw new UncheckedIOException(error);
            }
            if ("leak".equals(config.get("fault"))) {
                System.err.println("the config is " + new TreeMap<>(config));
                throw new IllegalStateException("cannot use " + config.get("prefix").split(":")[1]);
            }
            var offset = context.offsetStorageReader().offset(PARTITION);
            next = offset == null ? 0 : (Long) offset.get("next");
        }

        private boolean isAlone() throws IOException {
            try {
                return lock.tryLock() != null;
            } catch (OverlappingFileLockException error) {
                return false;
            }
        }

        public List<SourceRecord> poll() throws InterruptedException {
            while ("heap".equals(config.get("fault"))) hoard.add(new byte[16 << 20]);
            List<SourceRecord> records = new ArrayList<>();
            for (long limit = config.containsKey("topic") ? limit() : 0; next < limit && records.size() < 1000; next++) {
                records.add(new SourceRecord(PARTITION, Map.of("next", next + 1), config.get("topic"), 0,
                    Schema.STRING_SCHEMA, config.getOrDefault("prefix", "") + next));
            }
            if (records.isEmpty()) Thread.sleep("sleep".equals(config.get("fault")) ? 3_600_000 : 100);
            return records;
        }

        private long limit() {
            try {
                return Long.parseLong(Files.readString(folder.resolve("limit")));
            } catch (IOException error) {
                throw new UncheckedIOException(error);
            }
        }

        public void stop() {
            while ("hang".equals(config.get("fault"))) {
                Thread.interrupted();
                LockSupport.park();
            }
            try {
                lock.close();
            } catch (IOException error) {
                throw new UncheckedIOException(error);
            }
        }
    }
}
