import java.util.*;
import org.apache.kafka.connect.runtime.distributed.*;
import org.apache.kafka.connect.storage.KafkaConfigBackingStore;
import org.apache.kafka.connect.storage.KafkaStatusBackingStore;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.util.ConnectorTaskId;

public class ClusterGolden {
    static final JsonConverter converter = new JsonConverter();

    static void hex(String name, java.nio.ByteBuffer bytes) {
        System.out.println(name + "\t" + (bytes == null ? "-" : HexFormat.of().formatHex(bytes.array())));
    }
    static Struct struct(Schema schema, Object... values) {
        Struct struct = new Struct(schema);
        for (int i = 0; i < values.length; i += 2) struct.put((String) values[i], values[i + 1]);
        return struct;
    }
    static void record(String key, Schema schema, Object value) {
        System.out.println(key + "\t" + new String(converter.fromConnectData("t", schema, value)));
    }
    static Schema hidden(String name) throws Exception {
        var field = KafkaStatusBackingStore.class.getDeclaredField(name);
        field.setAccessible(true);
        return (Schema) field.get(null);
    }

    public static void main(String[] arguments) throws Exception {
        converter.configure(Map.of("schemas.enable", "false"), false);
        var url = "http://a:8083/";
        var task = new ConnectorTaskId("c", 0);
        var empty = ExtendedAssignment.empty();
        var given = new ExtendedAssignment((short) 2, (short) 0, "m-1", url, 7L,
            new ArrayList<>(List.of("c")), new ArrayList<>(List.of(task, new ConnectorTaskId("c", 1))),
            new ArrayList<>(List.of("d")), new ArrayList<>(), 300000);
        var given1 = new ExtendedAssignment((short) 1, (short) 1, "m-1", url, 7L,
            new ArrayList<>(), new ArrayList<>(), new ArrayList<>(), new ArrayList<>(), 0);
        hex("assignment-2", IncrementalCooperativeConnectProtocol.serializeAssignment(given, true));
        hex("assignment-1-mismatch", IncrementalCooperativeConnectProtocol.serializeAssignment(given1, false));
        hex("assignment-0", ConnectProtocol.serializeAssignment(new ConnectProtocol.Assignment(
            (short) 0, "m-1", url, 7L, List.of("c"), List.of(task))));
        hex("metadata-2", IncrementalCooperativeConnectProtocol.serializeMetadata(new ExtendedWorkerState(url, 7L, given), true));
        hex("metadata-2-new", IncrementalCooperativeConnectProtocol.serializeMetadata(new ExtendedWorkerState(url, 7L, null), true));
        hex("metadata-1-new", IncrementalCooperativeConnectProtocol.serializeMetadata(new ExtendedWorkerState(url, 7L, null), false));
        hex("metadata-0", ConnectProtocol.serializeMetadata(new ConnectProtocol.WorkerState(url, 7L)));

        record("connector-c", KafkaConfigBackingStore.CONNECTOR_CONFIGURATION_V0,
            struct(KafkaConfigBackingStore.CONNECTOR_CONFIGURATION_V0, "properties", Map.of("name", "c")));
        record("task-c-0", KafkaConfigBackingStore.TASK_CONFIGURATION_V0,
            struct(KafkaConfigBackingStore.TASK_CONFIGURATION_V0, "properties", Map.of("file", "a \"b\"/ü")));
        record("commit-c", KafkaConfigBackingStore.CONNECTOR_TASKS_COMMIT_V0,
            struct(KafkaConfigBackingStore.CONNECTOR_TASKS_COMMIT_V0, "tasks", 2));
        record("target-state-c", KafkaConfigBackingStore.TARGET_STATE_V1,
            struct(KafkaConfigBackingStore.TARGET_STATE_V1, "state", "PAUSED", "state.v2", "STOPPED"));
        record("tasks-fencing-c", KafkaConfigBackingStore.TASK_COUNT_RECORD_V0,
            struct(KafkaConfigBackingStore.TASK_COUNT_RECORD_V0, "task-count", 3));
        record("session-key", KafkaConfigBackingStore.SESSION_KEY_V0, struct(KafkaConfigBackingStore.SESSION_KEY_V0,
            "key", "AAEC", "algorithm", "HmacSHA256", "creation-timestamp", 1700000000000L));
        record("restart-connector-c", KafkaConfigBackingStore.RESTART_REQUEST_V0, struct(
            KafkaConfigBackingStore.RESTART_REQUEST_V0, "include-tasks", true, "only-failed", false));
        record("logger-cluster-org.x", KafkaConfigBackingStore.LOGGER_LEVEL_V0,
            struct(KafkaConfigBackingStore.LOGGER_LEVEL_V0, "level", "DEBUG"));
        Schema status = hidden("STATUS_SCHEMA_V0");
        System.err.println(status.fields());
        var running = struct(status, "state", "RUNNING", "worker_id", "a:8083", "generation", 4);
        if (status.field("version") != null) running.put("version", "4.3.0");
        record("status-connector-c", status, running);
        var failed = struct(status, "state", "FAILED", "trace", "no\nway", "worker_id", "a:8083", "generation", 4);
        record("status-task-c-0", status, failed);
        Schema topic = hidden("TOPIC_STATUS_VALUE_SCHEMA_V0");
        record("status-topic-t:connector-c", hidden("TOPIC_STATUS_SCHEMA_V0"), Map.of("topic",
            struct(topic, "name", "t", "connector", "c", "task", 0, "discoverTimestamp", 1700000000000L)));
    }
}
