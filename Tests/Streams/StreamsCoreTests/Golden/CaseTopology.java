import static java.time.Duration.ofMillis;

import java.util.*;
import java.util.function.*;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.PunctuationType;
import org.apache.kafka.streams.processor.StreamPartitioner;
import org.apache.kafka.streams.processor.api.*;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.*;

/** Builds a case's topology with the Kafka Streams DSL, as CaseTopology.swift does in Swift. */
@SuppressWarnings({"unchecked", "deprecation"})
final class CaseTopology {
    private static final Serde<String> TEXT = Serdes.String();

    final StreamsBuilder builder = new StreamsBuilder();
    /** The names of the key-value stores whose final contents are compared. */
    final List<String> tables = new ArrayList<>();
    /** For each windowed store, how long after its end a window is open. */
    final Map<String, Long> closeDelays = new TreeMap<>();
    private final List<Object> nodes = new ArrayList<>();
    private final Set<String> taps = new HashSet<>();
    private String[] words;
    private String name;

    /** Returns a number below 997 that depends on the parts and their order. */
    static int hash(Object... parts) {
        int hash = 7;
        for (Object part : parts) {
            for (char c : ((part == null ? "-" : part) + ",").toCharArray()) {
                hash = (hash * 31 + c) % 997;
            }
        }
        return hash;
    }

    static String mix(Object... parts) { return "" + hash(parts); }

    /** Returns one of four keys, or null. */
    static String key(Object... parts) {
        int number = hash(parts) % 9;
        return number == 8 ? null : "" + (char) ('a' + number % 4);
    }

    void tap(String node) {
        if (taps.add(node)) ((KStream<String, String>) nodes.get(Integer.parseInt(node))).to("o" + node);
    }

    void add(String[] words) {
        this.words = words;
        name = "n" + nodes.size();
        Object node = stateless();
        if (node == null) node = custom();
        if (node == null) node = table();
        if (Set.of("count", "aggregate", "mean", "cogroup").contains(words[0])) {
            // Without a cache, these report their initial value as the previous value of a new row.
            node = withPreviousValues((KTable<String, String>) node);
        }
        if (node == null) node = join();
        nodes.add(node == null ? windowed() : node);
    }

    /** Returns the same rows, with changes whose previous values come from a store of their own. */
    private KTable<String, String> withPreviousValues(KTable<String, String> table) {
        return table.mapValues(v -> v, Materialized.as(Stores.inMemoryKeyValueStore(name + "-copy")));
    }

    private int number(int index) { return Integer.parseInt(words[index]); }

    private KStream<String, String> s(int index) {
        return (KStream<String, String>) nodes.get(number(index));
    }

    private KTable<String, String> t(int index) {
        return (KTable<String, String>) nodes.get(number(index));
    }

    private Object stateless() {
        return switch (words[0]) {
            case "source" -> builder.stream("i" + nodes.size());
            case "global" -> builder.globalTable("i" + nodes.size(),
                Materialized.<String, String>as(Stores.inMemoryKeyValueStore(name)));
            case "keyed" -> s(1).filter((k, v) -> k != null);
            case "complete" -> s(1).filter((k, v) -> k != null && v != null);
            case "filter" -> s(1).filter((k, v) -> hash(k, v) % 4 != 0);
            case "filterKey" -> s(1).filter((k, v) -> !"a".equals(k));
            case "filterValue" -> s(1).filter((k, v) -> v == null || hash(v) % 4 != 0);
            case "mapValues" -> s(1).mapValues((k, v) -> v == null ? null : mix(k, v));
            case "mapTombstones" -> s(1).mapValues(v -> hash(v) % 5 == 0 ? null : mix(v));
            case "compactMap" -> s(1).filter((k, v) -> v == null || hash(v) % 3 != 0)
                .mapValues(v -> v == null ? null : mix(v));
            case "flatMapValues" -> s(1).flatMapValues(
                v -> v == null ? List.of() : List.of(mix(v, 1), mix(v, 2)).subList(0, hash(v) % 3));
            case "fail" -> s(1).flatMapValues(v -> Arrays.asList(v, mix(v))).mapValues(v -> {
                if (v != null && hash(v) % 4 == 0) throw new IllegalStateException();
                return v;
            });
            case "header" -> values((context, record) -> record.withHeaders(
                new RecordHeaders(record.headers().toArray()).add("x", mix(record.value()).getBytes())));
            case "position" -> values((context, record) -> {
                RecordMetadata at = context.recordMetadata().get();
                return record.withValue(record.value() == null ? null
                    : mix(at.topic(), at.partition(), at.offset(), record.headers().toArray().length));
            });
            case "split" -> {
                var branches = s(1).split(Named.as(name))
                    .branch((k, v) -> hash(k, v) % 2 == 0, Branched.as("a"))
                    .defaultBranch(Branched.as("b"));
                yield branches.get(name + "a").mapValues(v -> v == null ? null : mix(v))
                    .merge(branches.get(name + "b"));
            }
            case "merge" -> s(1).merge(s(2));
            case "rekey" -> s(1).selectKey((k, v) -> key(k, v));
            case "rekeyKey" -> s(1).selectKey((k, v) -> key(k));
            case "map" -> s(1).filter((k, v) -> v != null)
                .map((k, v) -> KeyValue.pair(key(v), mix(k, v)));
            case "flatMap" -> s(1).flatMap(
                (k, v) -> List.of(KeyValue.pair(key(k, v), v), KeyValue.pair(k, mix(v))));
            case "repartition" -> s(1).repartition(Repartitioned.as(name));
            case "partitioner" -> s(1).repartition(Repartitioned.<String, String>as(name)
                .withStreamPartitioner((StreamPartitioner<String, String>)
                    (topic, k, v, count) -> Optional.of(Set.of(hash(k) % count))));
            case "changes" -> t(1).toStream();
            default -> null;
        };
    }

    private KStream<String, String> values(BiFunction<ProcessingContext,
            FixedKeyRecord<String, String>, FixedKeyRecord<String, String>> transform) {
        return s(1).processValues(() -> new ContextualFixedKeyProcessor<String, String, String>() {
            @Override
            public void process(FixedKeyRecord<String, String> record) {
                context().forward(transform.apply(context(), record));
            }
        });
    }

    private Object custom() {
        String operator = words[0];
        String store = name;
        if (!Set.of("dedupe", "scan", "streamTimer", "clockTimer", "windowStore").contains(operator)) {
            return null;
        }
        int size = number(2);
        if (operator.equals("windowStore")) {
            builder.addStateStore(Stores.windowStoreBuilder(
                Stores.inMemoryWindowStore(store, CaseStores.FOREVER, ofMillis(size), false), TEXT, TEXT));
            return s(1).process(() -> new ContextualProcessor<String, String, String, String>() {
                @Override
                public void process(Record<String, String> record) {
                    if (record.key() == null) return;
                    WindowStore<String, String> windows = context().getStateStore(store);
                    long start = record.timestamp() / size * size;
                    windows.put(record.key(), record.value(), start);
                    List<Object> found = new ArrayList<>();
                    try (var range = windows.fetch(record.key(), Math.max(0, start - 2 * size), start)) {
                        range.forEachRemaining(entry -> found.addAll(List.of(entry.key, entry.value)));
                    }
                    context().forward(record.withValue(mix(found.toArray())));
                }
            }, store);
        }
        tables.add(store);
        builder.addStateStore(Stores.keyValueStoreBuilder(Stores.inMemoryKeyValueStore(store), TEXT, TEXT));
        return s(1).process(() -> new StoreProcessor(operator, store, size), store);
    }

    private static final class StoreProcessor extends ContextualProcessor<String, String, String, String> {
        private final String operator;
        private final String name;
        private final int interval;
        private KeyValueStore<String, String> store;

        StoreProcessor(String operator, String name, int interval) {
            this.operator = operator;
            this.name = name;
            this.interval = interval;
        }

        @Override
        public void init(ProcessorContext<String, String> context) {
            super.init(context);
            store = context.getStateStore(name);
            if (!operator.endsWith("Timer")) return;
            PunctuationType clock = operator.equals("streamTimer")
                ? PunctuationType.STREAM_TIME : PunctuationType.WALL_CLOCK_TIME;
            context.schedule(ofMillis(interval), clock, now -> {
                if (now % 7 == 0) throw new IllegalStateException();
                context.forward(new Record<>(key(now), digest(store.all()), now));
            });
        }

        @Override
        public void process(Record<String, String> record) {
            if (record.key() == null) return;
            String key = operator.equals("scan") ? record.key() + record.timestamp() % 3 : record.key();
            if (Objects.equals(store.get(key), record.value())) return;
            store.put(key, record.value());
            if (operator.equals("dedupe")) context().forward(record);
            if (!operator.equals("scan")) return;
            String prefixed = digest(store.prefixScan(record.key(), new StringSerializer()));
            context().forward(record.withValue(mix(prefixed, digest(store.range("a1", "c1")))));
        }

        private static String digest(KeyValueIterator<String, String> entries) {
            List<String> parts = new ArrayList<>();
            try (entries) {
                entries.forEachRemaining(entry -> parts.addAll(List.of(entry.key, entry.value)));
            }
            return mix(parts.toArray());
        }
    }

    private <V> Materialized<String, V, KeyValueStore<Bytes, byte[]>> stored(Serde<V> values) {
        tables.add(name);
        return Materialized.<String, V>as(Stores.inMemoryKeyValueStore(name))
            .withKeySerde(TEXT).withValueSerde(values);
    }

    private KTable<String, String> numbers(Reducer<Long> reducer) {
        return s(1).mapValues(v -> v == null ? null : (Long) (long) hash(v))
            .groupByKey(Grouped.with(TEXT, Serdes.Long())).reduce(reducer, stored(Serdes.Long()))
            .mapValues(n -> "" + n);
    }

    private Object table() {
        return switch (words[0]) {
            case "table" -> s(1).toTable(stored(TEXT));
            case "versioned" -> s(1).toTable(Materialized.<String, String>as(
                Stores.persistentVersionedKeyValueStore(name, ofMillis(number(2)))));
            case "count" -> s(1).groupByKey().count(stored(Serdes.Long())).mapValues(n -> "" + n);
            case "reduce" -> s(1).groupByKey().reduce((a, b) -> mix(a, b), stored(TEXT));
            case "aggregate" -> s(1).groupByKey()
                .aggregate(() -> "0", (k, v, a) -> mix(k, a, v), stored(TEXT));
            case "sum" -> numbers(Long::sum);
            case "min" -> numbers(Math::min);
            case "max" -> numbers(Math::max);
            // The state is the sum times 1000, plus the count.
            case "mean" -> s(1).groupByKey().aggregate(() -> 0L, (k, v, a) -> a + hash(v) * 1000L + 1,
                Materialized.<String, Long>as(Stores.inMemoryKeyValueStore(name))
                    .withValueSerde(Serdes.Long()))
                .mapValues(a -> "" + (long) ((double) (a / 1000) / (a % 1000) * 8));
            case "cogroup" -> cogrouped().aggregate(() -> "0", stored(TEXT));
            case "tableFilter" -> t(1).filter((k, v) -> hash(k, v) % 3 != 0);
            case "tableMap" -> t(1).mapValues((k, v) -> v == null ? null : mix(k, v));
            case "regroup" -> t(1).groupBy((k, v) -> KeyValue.pair(key(v), v), Grouped.with(TEXT, TEXT))
                .aggregate(() -> "0", (k, v, a) -> "" + (Integer.parseInt(a) + hash(k, v)),
                    (k, v, a) -> "" + (Integer.parseInt(a) - hash(k, v)), stored(TEXT));
            case "settled" -> t(1).suppress(Suppressed.untilTimeLimit(
                ofMillis(number(2)), Suppressed.BufferConfig.unbounded()));
            default -> null;
        };
    }

    private CogroupedKStream<String, String> cogrouped() {
        return s(1).groupByKey(Grouped.as(name + "a")).<String>cogroup((k, v, a) -> mix(k, a, v))
            .cogroup(s(2).groupByKey(Grouped.as(name + "b")), (k, v, a) -> mix(v, a));
    }

    private Object join() {
        boolean isInner = words.length > 3 && words[3].equals("inner");
        boolean isLeft = words.length > 3 && words[3].equals("left");
        ValueJoiner<String, String, String> pair = (a, b) -> mix(a, b);
        ValueJoinerWithKey<String, String, String, String> keyed = (k, a, b) -> mix(k, a, b);
        switch (words[0]) {
            case "lookup":
                return isInner ? s(1).join(t(2), keyed) : s(1).leftJoin(t(2), keyed);
            case "graceJoin":
                Joined<String, String, String> grace =
                    Joined.with(TEXT, TEXT, TEXT, name, ofMillis(number(4)));
                return isInner ? s(1).join(t(2), keyed, grace) : s(1).leftJoin(t(2), keyed, grace);
            case "globalJoin":
                var global = (GlobalKTable<String, String>) nodes.get(number(2));
                KeyValueMapper<String, String, String> row = (k, v) -> key(v);
                return isInner ? s(1).join(global, row, pair) : s(1).leftJoin(global, row, pair);
            case "tableJoin":
                return isInner ? t(1).join(t(2), pair)
                    : isLeft ? t(1).leftJoin(t(2), pair) : t(1).outerJoin(t(2), pair);
            case "foreignJoin":
                Function<String, String> foreign = v -> key(v);
                return isInner ? t(1).join(t(2), foreign, pair, TableJoined.as(name), stored(TEXT))
                    : t(1).leftJoin(t(2), foreign, pair, TableJoined.as(name), stored(TEXT));
            case "streamJoin":
                long before = number(4), after = number(5), late = number(6);
                JoinWindows window = JoinWindows.ofTimeDifferenceAndGrace(ofMillis(100), ofMillis(late))
                    .before(ofMillis(before)).after(ofMillis(after));
                var stores = StreamJoined.<String, String, String>with(
                    CaseStores.join(name + "-this", before, after, late),
                    CaseStores.join(name + "-other", before, after, late))
                    .withDslStoreSuppliers(BuiltInDslStoreSuppliers.IN_MEMORY);
                return isInner ? s(1).join(s(2), keyed, window, stores)
                    : isLeft ? s(1).leftJoin(s(2), keyed, window, stores)
                    : s(1).outerJoin(s(2), keyed, window, stores);
            default:
                return null;
        }
    }

    private Object windowed() {
        boolean isCogroup = words[0].equals("windowedCogroup");
        if (!isCogroup && !words[0].equals("windows")) throw new IllegalArgumentException(words[0]);
        boolean isSession = words[3].equals("session");
        long size = number(4), grace = number(5);
        closeDelays.put(name, grace + (isSession ? size : 0));
        KTable<Windowed<String>, String> table = isCogroup ? windowedCogroup(size, grace)
            : isSession ? sessions(size, grace) : timeWindows(size, grace);
        KStream<Windowed<String>, String> results = table.toStream();
        results.to("w" + nodes.size(), Produced.with(isSession
            ? WindowedSerdes.sessionWindowedSerdeFrom(String.class)
            : WindowedSerdes.timeWindowedSerdeFrom(String.class, size), TEXT));
        return results.map((k, v) -> KeyValue.pair(k.key(),
            v == null ? null : mix(k.window().start(), k.window().end(), v)));
    }

    private <V> Materialized<String, V, WindowStore<Bytes, byte[]>> windowStore(long size, Serde<V> values) {
        return Materialized.<String, V>as(
            Stores.inMemoryWindowStore(name, CaseStores.FOREVER, ofMillis(size), false))
            .withKeySerde(TEXT).withValueSerde(values);
    }

    private <V> Materialized<String, V, SessionStore<Bytes, byte[]>> sessionStore(Serde<V> values) {
        return Materialized.<String, V>as(CaseStores.sessions(name, closeDelays.get(name)))
            .withKeySerde(TEXT).withValueSerde(values);
    }

    private TimeWindows hopping(long size, long grace) {
        return TimeWindows.ofSizeAndGrace(ofMillis(size), ofMillis(grace))
            .advanceBy(ofMillis(words[3].equals("hopping") ? 4 : size));
    }

    /** Returns the input of a windowed aggregation, less the tombstones that its Swift form skips. */
    private KGroupedStream<String, String> grouped() {
        boolean hasTombstones = words[2].equals("count") || words[2].equals("tombstones");
        return (hasTombstones ? s(1) : s(1).filter((k, v) -> v != null)).groupByKey();
    }

    private EmitStrategy emission() {
        return words[6].equals("close") ? EmitStrategy.onWindowClose() : EmitStrategy.onWindowUpdate();
    }

    private KTable<Windowed<String>, String> timeWindows(long size, long grace) {
        var windowed = (words[3].equals("sliding")
            ? grouped().windowedBy(SlidingWindows.ofTimeDifferenceAndGrace(ofMillis(size), ofMillis(grace)))
            : grouped().windowedBy(hopping(size, grace))).emitStrategy(emission());
        return switch (words[2]) {
            case "count" -> windowed.count(windowStore(size, Serdes.Long()))
                .mapValues(n -> n == null ? null : "" + n);
            case "reduce" -> windowed.reduce((a, b) -> mix(a, b), windowStore(size, TEXT));
            default -> windowed.aggregate(() -> "0", (k, v, a) -> mix(k, a, v), windowStore(size, TEXT));
        };
    }

    private KTable<Windowed<String>, String> sessions(long gap, long grace) {
        var windowed = grouped()
            .windowedBy(SessionWindows.ofInactivityGapAndGrace(ofMillis(gap), ofMillis(grace)))
            .emitStrategy(emission());
        return switch (words[2]) {
            case "count" -> windowed.count(sessionStore(Serdes.Long()))
                .mapValues(n -> n == null ? null : "" + n);
            case "reduce" -> windowed.reduce((a, b) -> mix(a, b), sessionStore(TEXT));
            default -> windowed.aggregate(() -> "0", (k, v, a) -> mix(k, a, v),
                (k, a, b) -> mix(a, b), sessionStore(TEXT));
        };
    }

    private KTable<Windowed<String>, String> windowedCogroup(long size, long grace) {
        var group = s(1).filter((k, v) -> v != null).groupByKey(Grouped.as(name + "a"))
            .<String>cogroup((k, v, a) -> mix(k, a, v))
            .cogroup(s(2).filter((k, v) -> v != null).groupByKey(Grouped.as(name + "b")),
                (k, v, a) -> mix(v, a));
        return switch (words[3]) {
            case "session" -> group
                .windowedBy(SessionWindows.ofInactivityGapAndGrace(ofMillis(size), ofMillis(grace)))
                .aggregate(() -> "0", (k, a, b) -> mix(a, b), sessionStore(TEXT));
            case "sliding" -> group
                .windowedBy(SlidingWindows.ofTimeDifferenceAndGrace(ofMillis(size), ofMillis(grace)))
                .aggregate(() -> "0", windowStore(size, TEXT));
            default -> group.windowedBy(hopping(size, grace)).aggregate(() -> "0", windowStore(size, TEXT));
        };
    }
}
