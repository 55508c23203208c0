package example;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.common.config.ConfigData;
import org.apache.kafka.common.config.provider.ConfigProvider;

/** Resolves ${vault:FILE:value} to the contents of the file, which expire after half a second. */
public class Vault implements ConfigProvider {
    public ConfigData get(String path) {
        try {
            return new ConfigData(Map.of("value", Files.readString(Path.of(path))), 500L);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    public ConfigData get(String path, Set<String> keys) { return get(path); }
    public void configure(Map<String, ?> config) {}
    public void close() {}
}
