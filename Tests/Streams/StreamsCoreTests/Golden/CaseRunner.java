import java.lang.reflect.Field;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.*;
import org.apache.kafka.common.utils.internals.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.errors.*;
import org.apache.kafka.streams.internals.StreamsConfigUtils.ProcessingMode;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.processor.*;
import org.apache.kafka.streams.processor.internals.*;
import org.apache.kafka.streams.processor.internals.metrics.StreamsMetricsImpl;
import org.apache.kafka.streams.state.*;
import org.apache.kafka.streams.state.internals.ThreadCache;

/**
 * Prints random cases with the results of Kafka Streams. TopologyTestDriver has one task and one
 * partition, so this class runs a real StreamTask for each subtopology and partition instead, in
 * the same order as TopologyTest does.
 */
@SuppressWarnings({"unchecked", "deprecation"})
public final class CaseRunner {
    private static final LogContext LOG = new LogContext();

    private final CaseTopology topology = new CaseTopology();
    private final List<StreamTask> tasks = new ArrayList<>();
    private final Map<TopicPartition, Deque<ConsumerRecord<byte[], byte[]>>> queues = new HashMap<>();
    private final Map<TopicPartition, Long> offsets = new HashMap<>();
    private final Set<String> globalTopics = new HashSet<>();
    private final List<String> results = new ArrayList<>();
    private final StreamsConfig config;
    private MockProducer<byte[], byte[]> producer;
    private GlobalStateUpdateTask globalTask;
    private StateDirectory directory;
    private int partitions;
    private long now;
    private final Time time = new Time() {
        public long milliseconds() { return now; }
        public long nanoseconds() { return now * 1_000_000; }
        public void sleep(long ms) { now += ms; }
        public void waitObject(Object o, java.util.function.Supplier<Boolean> c, long deadline) {}
    };

    private CaseRunner(StreamsConfig config) { this.config = config; }

    /** Takes the first seed and the number of cases. */
    public static void main(String[] arguments) throws Exception {
        var stateDirectory = Files.createTempDirectory("streams-cases").toFile();
        StreamsConfig config = new StreamsConfig(Map.of(
            "application.id", "app", "bootstrap.servers", "unused:0",
            "state.dir", stateDirectory.getPath(), "statestore.cache.max.bytes", 0,
            "max.task.idle.ms", -1, "default.key.serde", Serdes.StringSerde.class,
            "default.value.serde", Serdes.StringSerde.class,
            "processing.exception.handler", SkipPlannedFailures.class,
            StreamsConfig.InternalConfig.EMIT_INTERVAL_MS_KSTREAMS_WINDOWED_AGGREGATION, 0L,
            StreamsConfig.InternalConfig.EMIT_INTERVAL_MS_KSTREAMS_OUTER_JOIN_SPURIOUS_RESULTS_FIX, 0L));
        int first = Integer.parseInt(arguments[0]);
        for (int seed = first; seed < first + Integer.parseInt(arguments[1]); seed++) {
            List<String> lines = CaseGenerator.generate(seed);
            try {
                lines.addAll(new CaseRunner(config).run(lines));
            } catch (RuntimeException error) {
                throw new IllegalStateException(String.join("\n", lines), error);
            }
            System.out.println(String.join("\n", lines));
            Utils.delete(stateDirectory);
        }
    }

    /** Continues after the exceptions that cases throw on purpose, which have no message. */
    public static final class SkipPlannedFailures implements ProcessingExceptionHandler {
        public void configure(Map<String, ?> configs) {}

        public Response handleError(ErrorHandlerContext context,
                org.apache.kafka.streams.processor.api.Record<?, ?> record, Exception error) {
            boolean isPlanned = error instanceof IllegalStateException && error.getMessage() == null;
            return isPlanned ? Response.resume() : Response.fail();
        }
    }

    private List<String> run(List<String> lines) throws Exception {
        long newest = 0;
        for (String line : lines) {
            String[] words = line.split(" ");
            switch (words[0]) {
                case "case" -> partitions = Integer.parseInt(words[2]);
                case "node" -> topology.add(Arrays.copyOfRange(words, 1, words.length));
                case "tap" -> topology.tap(words[1]);
                case "in" -> {
                    if (producer == null) start();
                    RecordHeaders headers = new RecordHeaders();
                    if (!words[5].equals("-")) headers.add("h", words[5].substring(2).getBytes());
                    newest = Math.max(newest, Long.parseLong(words[4]));
                    append(new ProducerRecord<>("i" + words[1], null, Long.parseLong(words[4]),
                        bytes(words[2]), bytes(words[3]), headers));
                }
                case "clock" -> {
                    now += Long.parseLong(words[1]);
                    tasks.forEach(StreamTask::maybePunctuateSystemTime);
                    collect();
                }
                // A restart must not change the results, so Kafka Streams runs without one.
                default -> {}
            }
            if (producer != null) process();
        }
        List<String> state = new ArrayList<>();
        for (StreamTask task : tasks) {
            describeState(task, Math.max(newest, now), state);
            task.suspend();
            task.closeDirty();
        }
        if (globalTask != null) globalTask.close(false);
        directory.close();
        Collections.sort(state);
        results.addAll(state);
        return results;
    }

    private static byte[] bytes(String word) { return word.equals("-") ? null : word.getBytes(); }

    private static String word(byte[] bytes) { return bytes == null ? "-" : new String(bytes); }

    private static Object field(Object object, String name) throws ReflectiveOperationException {
        return find(object, name).get(object);
    }

    private static Field find(Object object, String name) throws NoSuchFieldException {
        for (Class<?> type = object.getClass(); type != null; type = type.getSuperclass()) {
            for (Field field : type.getDeclaredFields()) {
                if (!field.getName().equals(name)) continue;
                field.setAccessible(true);
                return field;
            }
        }
        throw new NoSuchFieldException(name);
    }

    private void start() throws Exception {
        var builder = (InternalTopologyBuilder) field(topology.builder.build(), "internalTopologyBuilder");
        builder.rewriteTopology(config);
        var metrics = new StreamsMetricsImpl(new Metrics(time), "client", time);
        var cache = new ThreadCache(LOG, 0, metrics);
        directory = new StateDirectory(config, time, builder.hasPersistentStores(), false);
        producer = new MockProducer<>(Cluster.empty(), true, null, new ByteArraySerializer(),
                new ByteArraySerializer()) {
            @Override
            public List<PartitionInfo> partitionsFor(String topic) {
                List<PartitionInfo> all = new ArrayList<>();
                for (int p = 0; p < partitions; p++) all.add(new PartitionInfo(topic, p, null, null, null));
                return all;
            }
        };
        startGlobalTask(builder.buildGlobalStateTopology(), metrics, cache);
        var sender = new StreamsProducer(producer, ProcessingMode.AT_LEAST_ONCE, time, LOG);
        for (int part : builder.subtopologyToTopicsInfo().keySet().stream()
                .map(CaseRunner::number).sorted().toList()) {
            for (int partition = 0; partition < partitions; partition++) {
                TaskId id = new TaskId(part, partition);
                ProcessorTopology steps = builder.buildSubtopology(part);
                Set<TopicPartition> inputs = new HashSet<>();
                for (String topic : steps.sourceTopics()) inputs.add(new TopicPartition(topic, partition));
                var consumer = new MockConsumer<byte[], byte[]>("earliest");
                consumer.assign(inputs);
                for (TopicPartition input : inputs) {
                    consumer.updateBeginningOffsets(Map.of(input, 0L));
                    queues.put(input, new ArrayDeque<>());
                }
                var states = new ProcessorStateManager(id, Task.TaskType.ACTIVE, false, false, LOG,
                    directory, time, steps.storeToChangelogTopic(), inputs);
                var collector = new RecordCollectorImpl(LOG, id, sender,
                    config.productionExceptionHandler(), metrics, steps);
                var task = new StreamTask(id, inputs, steps, consumer,
                    builder.topologyConfigs().getTaskConfig(), metrics, directory, cache, time, states,
                    collector, new ProcessorContextImpl(id, config, states, metrics, cache), LOG, false);
                task.initializeIfNeeded();
                task.completeRestoration(ignored -> {});
                for (ProcessorNode<?, ?, ?, ?> node : steps.processors()) unthrottle(node);
                tasks.add(task);
            }
        }
    }

    private static int number(Object subtopology) {
        try {
            return (int) field(subtopology, "nodeGroupId");
        } catch (ReflectiveOperationException error) {
            throw new IllegalStateException(error);
        }
    }

    /**
     * Makes an outer join look for unmatched records with every record. Kafka Streams skips the
     * search based on a minimum timestamp that it sets too high, which delays results arbitrarily.
     */
    private static void unthrottle(ProcessorNode<?, ?, ?, ?> node) throws ReflectiveOperationException {
        Object join = field(node, "processor");
        if (join == null || !join.getClass().getName().contains("KStreamKStream")) return;
        var delegate = (org.apache.kafka.streams.processor.api.Processor<Object, Object, ?, ?>) join;
        Object tracker = field(join, "sharedTimeTracker");
        Field minTime = find(tracker, "minTime");
        org.apache.kafka.streams.processor.api.Processor<Object, Object, ?, ?> wrapper = record -> {
            try {
                minTime.setLong(tracker, -1000);
            } catch (IllegalAccessException error) {
                throw new IllegalStateException(error);
            }
            delegate.process(record);
        };
        find(node, "processor").set(node, wrapper);
    }

    private void startGlobalTask(ProcessorTopology steps, StreamsMetricsImpl metrics, ThreadCache cache) {
        if (steps == null) return;
        var consumer = new MockConsumer<byte[], byte[]>("none");
        for (String topic : steps.sourceTopics()) {
            globalTopics.add(topic);
            consumer.updatePartitions(topic, List.of(new PartitionInfo(topic, 0, null, null, null)));
            consumer.updateBeginningOffsets(Map.of(new TopicPartition(topic, 0), 0L));
            consumer.updateEndOffsets(Map.of(new TopicPartition(topic, 0), 0L));
        }
        var states = new GlobalStateManagerImpl(LOG, time, steps, consumer, directory,
            new StateRestoreListener() {
                public void onRestoreStart(TopicPartition p, String store, long start, long end) {}
                public void onBatchRestored(TopicPartition p, String store, long end, long count) {}
                public void onRestoreEnd(TopicPartition p, String store, long count) {}
            }, config);
        var context = new GlobalProcessorContextImpl(config, states, metrics, cache, time);
        states.setGlobalProcessorContext(context);
        globalTask = new GlobalStateUpdateTask(LOG, steps, context, states,
            new LogAndFailExceptionHandler(), null, time, Long.MAX_VALUE);
        globalTask.initialize();
    }

    /** Appends a record to its partition. A record without a key goes to partition 0. */
    private void append(ProducerRecord<byte[], byte[]> record) {
        String topic = record.topic();
        int number = record.partition() != null ? record.partition()
            : record.key() == null ? 0 : Utils.toPositive(Utils.murmur2(record.key())) % partitions;
        TopicPartition partition = new TopicPartition(topic, number);
        if (topic.endsWith("-changelog")) return;
        var stored = new ConsumerRecord<>(topic, number, offsets.merge(partition, 1L, Long::sum) - 1,
            record.timestamp(), TimestampType.CREATE_TIME, 0, 0, record.key(), record.value(),
            new RecordHeaders(record.headers().toArray()), Optional.empty());
        if (globalTopics.contains(topic)) {
            globalTask.update(stored);
        } else if (queues.containsKey(partition)) {
            queues.get(partition).add(stored);
        } else {
            StringJoiner headers = new StringJoiner(",").setEmptyValue("-");
            for (Header header : record.headers()) headers.add(header.key() + "=" + word(header.value()));
            results.add(String.join(" ", topic, "" + number,
                topic.startsWith("w") ? windowedKey(record.key()) : word(record.key()),
                word(record.value()), "" + record.timestamp(), headers.toString()));
        }
    }

    /** Returns a one-letter key, followed by the times that are serialized after it. */
    private static String windowedKey(byte[] key) {
        ByteBuffer bytes = ByteBuffer.wrap(key);
        StringBuilder text = new StringBuilder().append((char) bytes.get());
        while (bytes.hasRemaining()) text.append('@').append(bytes.getLong());
        return text.toString();
    }

    private boolean collect() {
        List<ProducerRecord<byte[], byte[]>> sent = producer.history();
        producer.clear();
        sent.forEach(this::append);
        return !sent.isEmpty();
    }

    /** Runs the tasks in turn until all are idle. Each takes its records in timestamp order. */
    private void process() {
        for (boolean isBusy = true; isBusy; ) {
            isBusy = false;
            for (StreamTask task : tasks) {
                while (true) {
                    var next = task.inputPartitions().stream().filter(p -> !queues.get(p).isEmpty())
                        .min(Comparator.<TopicPartition>comparingLong(p -> queues.get(p).peek().timestamp())
                            .thenComparing(TopicPartition::topic));
                    if (next.isEmpty()) break;
                    task.addRecords(next.get(), List.of(queues.get(next.get()).remove()));
                    task.process(now);
                    task.maybePunctuateStreamTime();
                }
                isBusy |= collect();
            }
        }
    }

    /** Lists the task's table rows, and its windows that are open at the newest input or clock time. */
    private void describeState(StreamTask task, long newest, List<String> state) {
        task.processorContext().setRecordContext(new ProcessorRecordContext(0, -1, -1, null, new RecordHeaders()));
        for (String name : topology.tables) {
            if (!(task.store(name) instanceof KeyValueStore<?, ?> store)) continue;
            try (var rows = store.all()) {
                rows.forEachRemaining(row -> state.add("state " + name + " " + row.key + " " + plain(row.value)));
            }
        }
        topology.closeDelays.forEach((name, closeDelay) -> {
            StateStore store = task.store(name);
            if (store == null) return;
            try (var rows = store instanceof WindowStore<?, ?> ? ((WindowStore<String, Object>) store).all()
                    : ((SessionStore<String, Object>) store).fetch("a", "z")) {
                rows.forEachRemaining(row -> {
                    Windowed<String> key = row.key;
                    if (key.window().end() + closeDelay <= newest) return;
                    state.add("state " + name + " " + key.key() + "@" + key.window().start() + "@"
                        + key.window().end() + " " + plain(row.value));
                });
            }
        });
    }

    private static Object plain(Object value) {
        if (value instanceof ValueAndTimestamp<?> stamped) return stamped.value();
        if (value instanceof ValueTimestampHeaders<?> stamped) return stamped.value();
        return value instanceof AggregationWithHeaders<?> session ? session.aggregation() : value;
    }
}
