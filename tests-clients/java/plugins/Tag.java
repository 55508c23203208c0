package example;

import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.ConnectRecord;
import org.apache.kafka.connect.errors.DataException;
import org.apache.kafka.connect.transforms.Transformation;

/** Appends its library's version to each value, and rejects the value "bad". */
public abstract class Tag<R extends ConnectRecord<R>> implements Transformation<R> {
    /** Each is installed in a directory of its own, with another version of Library. */
    public static class Old<R extends ConnectRecord<R>> extends Tag<R> {}
    public static class New<R extends ConnectRecord<R>> extends Tag<R> {}

    public static class Library {
        static String version() { return "library-0"; }
    }

    public R apply(R record) {
        if ("bad".equals(record.value())) throw new DataException("a bad value");
        return record.newRecord(record.topic(), record.kafkaPartition(), record.keySchema(), record.key(),
            record.valueSchema(), record.value() + " " + Library.version(), record.timestamp());
    }

    public ConfigDef config() { return new ConfigDef(); }
    public void configure(Map<String, ?> config) {}
    public void close() {}
}
