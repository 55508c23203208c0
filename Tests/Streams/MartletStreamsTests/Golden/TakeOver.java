import java.lang.reflect.Field;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.MockConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.api.*;
import org.apache.kafka.streams.state.*;

/**
 * Without arguments, prints take-over.txt: for each stateful operator and seed, the input, what
 * Kafka Streams has stored and emitted after its first half, and its output for the whole.
 *
 * <p>With BOOTSTRAP and job names, runs these jobs as applications until they have committed all input.
 */
public class TakeOver {
    /** A job's builder. Its application ID is the job's name, which is also the prefix of its topics. */
    record Job(String name, StreamsBuilder builder) {
        KStream<String, String> stream(String topic) { return builder.stream(name + "-" + topic, Consumed.with(Serdes.String(), Serdes.String())); }
        KTable<String, String> table(String topic) { return builder.table(name + "-" + topic, Materialized.as(topic)); }
        KTable<String, String> versioned(String topic) {
            return builder.table(name + "-" + topic, Materialized.as(Stores.persistentVersionedKeyValueStore(topic, ms(200))));
        }
        TimeWindowedKStream<String, String> tumbling() {
            return stream("a").groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(ms(50), ms(20)));
        }
        TimeWindowedKStream<String, String> sliding() {
            return stream("a").groupByKey().windowedBy(SlidingWindows.ofTimeDifferenceAndGrace(ms(40), ms(20)));
        }
        SessionWindowedKStream<String, String> sessions() {
            return stream("a").groupByKey().windowedBy(SessionWindows.ofInactivityGapAndGrace(ms(25), ms(20)));
        }
        void write(KTable<?, ?> table) { write(table.toStream()); }
        void write(KStream<?, ?> stream) {
            stream.map((key, value) -> KeyValue.pair(
                key instanceof Windowed<?> in ? in.key() + "@" + in.window().start() + "-" + in.window().end() : "" + key,
                value == null ? null : "" + value)).to(name + "-out");
        }
    }

    record Input(String topic, String key, String value, long time) {}

    static final Map<String, java.util.function.Consumer<Job>> JOBS = new LinkedHashMap<>();
    static final JoinWindows NEAR = JoinWindows.ofTimeDifferenceAndGrace(ms(20), ms(20));
    static final ValueJoiner<String, String, String> PAIR = (left, right) -> left + "+" + right;

    static {
        JOBS.put("count", job -> job.write(job.stream("a").groupByKey().count(Materialized.as("s"))));
        JOBS.put("unnamed", job -> job.write(job.stream("a").groupByKey().reduce(PAIR::apply)));
        JOBS.put("cogroup", job -> job.write(
            job.stream("a").groupByKey().<String>cogroup((key, value, all) -> all + value)
                .cogroup(job.stream("b").groupByKey(), (key, value, all) -> value + all)
                .aggregate(() -> "", Materialized.as("s"))));
        JOBS.put("regroup", job -> job.write(
            job.table("a").groupBy((key, value) -> KeyValue.pair(value.substring(0, 1), value), Grouped.as("g"))
                .count(Materialized.as("s"))));
        JOBS.put("tables", job -> job.write(job.table("a").join(job.table("b"), PAIR)));
        JOBS.put("lookup", job -> job.write(job.stream("a").join(job.table("b"), PAIR)));
        JOBS.put("versioned", job -> job.write(job.stream("a").join(job.versioned("b"), PAIR)));
        JOBS.put("grace", job -> job.write(job.stream("a").join(
            job.versioned("b"), PAIR, Joined.with(Serdes.String(), Serdes.String(), Serdes.String(), "j", ms(40)))));
        JOBS.put("foreign-key", job -> job.write(job.table("a").join(
            job.table("b"), (String value) -> value.substring(0, 1), PAIR, TableJoined.as("j"), Materialized.as("j"))));
        JOBS.put("inner-join", job -> job.write(job.stream("a").join(job.stream("b"), PAIR, NEAR, StreamJoined.as("j"))));
        JOBS.put("left-join", job -> job.write(job.stream("a").leftJoin(job.stream("b"), PAIR, NEAR, StreamJoined.as("j"))));
        JOBS.put("outer-join", job -> job.write(job.stream("a").outerJoin(job.stream("b"), PAIR, NEAR, StreamJoined.as("j"))));
        JOBS.put("suppress", job -> job.write(job.table("a").suppress(
            Suppressed.<String>untilTimeLimit(ms(40), Suppressed.BufferConfig.unbounded()).withName("s"))));
        EmitStrategy onClose = EmitStrategy.onWindowClose();
        JOBS.put("tumbling", job -> job.write(job.tumbling().count(Materialized.as("s"))));
        JOBS.put("tumbling-final", job -> job.write(job.tumbling().emitStrategy(onClose).count(Materialized.as("s"))));
        JOBS.put("tumbling-suppressed", job -> job.write(untilClosed(job.tumbling().count(Materialized.as("s")))));
        JOBS.put("sliding", job -> job.write(job.sliding().count(Materialized.as("s"))));
        JOBS.put("sliding-final", job -> job.write(job.sliding().emitStrategy(onClose).count(Materialized.as("s"))));
        JOBS.put("sliding-suppressed", job -> job.write(untilClosed(job.sliding().count(Materialized.as("s")))));
        JOBS.put("sessions", job -> job.write(job.sessions().count(Materialized.as("s"))));
        JOBS.put("sessions-final", job -> job.write(job.sessions().emitStrategy(onClose).count(Materialized.as("s"))));
        JOBS.put("sessions-suppressed", job -> job.write(untilClosed(job.sessions().count(Materialized.as("s")))));
        JOBS.put("process", job -> {
            job.builder.addStateStore(Stores.keyValueStoreBuilder(Stores.persistentKeyValueStore("s"), Serdes.String(), Serdes.String()));
            job.write(job.stream("a").process(() -> new ContextualProcessor<String, String, String, String>() {
                public void process(org.apache.kafka.streams.processor.api.Record<String, String> record) {
                    KeyValueStore<String, String> store = context().getStateStore("s");
                    context().forward(record.withValue(store.get(record.key()) + "+" + record.value()));
                    store.put(record.key(), record.value());
                }
            }, "s"));
        });
    }

    static Duration ms(long count) { return Duration.ofMillis(count); }

    static KTable<Windowed<String>, Long> untilClosed(KTable<Windowed<String>, Long> table) {
        return table.suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()).withName("final"));
    }

    static Topology topology(String name) {
        Job job = new Job(name, new StreamsBuilder());
        JOBS.get(name).accept(job);
        return job.builder.build();
    }

    static Properties settings(String name) throws Exception {
        Properties settings = new Properties();
        settings.put("application.id", name);
        settings.put("bootstrap.servers", "localhost:1");
        settings.put("state.dir", Files.createTempDirectory("take-over").toString());
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        settings.put("statestore.cache.max.bytes", 0);
        // These are the defaults of an application, which the test driver would replace with 0.
        settings.put(StreamsConfig.InternalConfig.EMIT_INTERVAL_MS_KSTREAMS_WINDOWED_AGGREGATION, 1000L);
        settings.put(StreamsConfig.InternalConfig.EMIT_INTERVAL_MS_KSTREAMS_OUTER_JOIN_SPURIOUS_RESULTS_FIX, 1000L);
        return settings;
    }

    /** Seed 0 has rising timestamps. The others have records that are out of order by up to 15 ms. */
    static List<Input> inputs(String name, int seed) {
        Random random = new Random(seed * 1000L + name.hashCode());
        boolean hasTwoTopics = topology(name).describe().toString().contains(name + "-b]");
        boolean hasTombstones = Set.of("regroup", "tables", "foreign-key", "suppress").contains(name);
        List<Input> inputs = new ArrayList<>();
        long time = 1000;
        for (int number = 0; number < 40; number++) {
            time += 1 + random.nextInt(20);
            inputs.add(new Input(
                name + (hasTwoTopics && random.nextBoolean() ? "-b" : "-a"), "" + "xyz".charAt(random.nextInt(3)),
                hasTombstones && random.nextInt(6) == 0 ? null : "xyz".charAt(random.nextInt(3)) + "" + number,
                seed > 0 && random.nextInt(3) == 0 ? time - random.nextInt(16) : time));
        }
        // Kafka Streams may emit an unmatched record long after its window has closed. Two later records flush them.
        if (name.equals("left-join") || name.equals("outer-join")) {
            for (int number = 38; number < 40; number++) inputs.set(number, new Input(name + "-a", "w", "w", time += 100));
        }
        return inputs;
    }

    /**
     * Runs a job and passes the driver to `inspect`. Kafka Streams emits unmatched records and final
     * results at most once a second; the clock stands still for the last `hurried` records.
     */
    static void drive(String name, List<Input> inputs, int hurried, java.util.function.Consumer<TopologyTestDriver> inspect)
            throws Exception {
        try (var driver = new TopologyTestDriver(topology(name), settings(name), Instant.ofEpochMilli(0))) {
            for (int number = 0; number < inputs.size(); number++) {
                Input input = inputs.get(number);
                if (number < inputs.size() - hurried) driver.advanceWallClockTime(ms(2000));
                driver.createInputTopic(input.topic, new StringSerializer(), new StringSerializer())
                    .pipeInput(input.key, input.value, input.time);
            }
            inspect.accept(driver);
        }
    }

    static void printOutput(String section, String name, TopologyTestDriver driver) {
        for (var record : driver.createOutputTopic(name + "-out", new StringDeserializer(), new StringDeserializer()).readRecordsToList())
            System.out.println(section + " " + record.key() + " " + record.value() + " " + record.timestamp());
    }

    static void printState(String name, TopologyTestDriver driver) {
        for (String topic : new TreeSet<>(driver.producedTopicNames())) {
            if (!topic.endsWith("-changelog")) continue;
            System.out.println("changelog " + topic);
            for (var record : driver.createOutputTopic(topic, new ByteArrayDeserializer(), new ByteArrayDeserializer()).readRecordsToList()) {
                StringBuilder line = new StringBuilder("change " + hex(record.key()) + " " + hex(record.value()) + " ");
                line.append(record.timestamp() == null ? 0 : record.timestamp());
                for (var header : record.headers()) line.append(" " + header.key() + " " + hex(header.value()));
                System.out.println(line);
            }
        }
        try {
            Field field = TopologyTestDriver.class.getDeclaredField("consumer");
            field.setAccessible(true);
            Field offsets = MockConsumer.class.getDeclaredField("committed");
            offsets.setAccessible(true);
            Map<TopicPartition, org.apache.kafka.clients.consumer.OffsetAndMetadata> committed = new TreeMap<>(Comparator.comparing(TopicPartition::topic));
            committed.putAll((Map) offsets.get(field.get(driver)));
            committed.forEach((partition, offset) -> System.out.println("commit " + partition.topic() + " " + offset.metadata()));
        } catch (ReflectiveOperationException error) {
            throw new IllegalStateException(error);
        }
    }

    static String hex(byte[] bytes) { return bytes == null ? "null" : HexFormat.of().formatHex(bytes); }

    public static void main(String[] arguments) throws Exception {
        if (arguments.length > 0) {
            runApplications(arguments[0], List.of(arguments).subList(1, arguments.length));
            return;
        }
        for (String name : JOBS.keySet()) {
            for (int seed = 0; seed < 5; seed++) {
                List<Input> inputs = inputs(name, seed);
                System.out.println("case " + name + " " + seed);
                for (Input input : inputs) System.out.println("input " + input.topic + " " + input.key + " " + input.value + " " + input.time);
                drive(name, inputs.subList(0, inputs.size() / 2), seed == 4 ? 19 : seed == 3 ? 4 : 0, driver -> {
                    printState(name, driver);
                    printOutput("first", name, driver);
                });
                drive(name, inputs, 0, driver -> printOutput("whole", name, driver));
            }
        }
    }

    /** The applications close as usual, so their members stay in the classic groups until the sessions expire. */
    static void runApplications(String bootstrap, List<String> names) throws Exception {
        List<KafkaStreams> applications = new ArrayList<>();
        for (String name : names) {
            Properties settings = settings(name);
            settings.putAll(Map.of("bootstrap.servers", bootstrap, "commit.interval.ms", 200, "session.timeout.ms", 10_000));
            applications.add(new KafkaStreams(topology(name), settings));
        }
        applications.forEach(KafkaStreams::start);
        try (Admin admin = Admin.create(Map.<String, Object>of("bootstrap.servers", bootstrap))) {
            for (String name : names) {
                while (admin.listConsumerGroupOffsets(name).partitionsToOffsetAndMetadata().get().values().stream()
                    .mapToLong(offset -> offset.offset()).sum() < 20) Thread.sleep(200);
            }
        }
        applications.forEach(KafkaStreams::close);
    }
}
