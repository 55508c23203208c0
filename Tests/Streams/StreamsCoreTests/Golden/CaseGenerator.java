import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/** Generates a random topology and its input from a seed. README.md describes the lines. */
final class CaseGenerator {
    /** A node with the properties that determine which operators may follow it. */
    private record Node(int id, boolean isRekeyed, boolean isSource, boolean isVersioned) {}

    private final Random random;
    private final List<String> lines = new ArrayList<>();
    private final List<Integer> sources = new ArrayList<>();
    /** The tables that are derived from suppressed updates. */
    private final List<Integer> settled = new ArrayList<>();
    private final boolean isInOrder;
    /** Versioned tables need RocksDB, which is slow to open, so only some cases have them. */
    private final boolean allowsVersions;
    private int nodeCount;
    private boolean hasTimers;
    private boolean hasShiftedJoin;

    private CaseGenerator(int seed) {
        random = new Random(seed * 0x9E3779B97F4A7C15L);
        isInOrder = chance(20);
        allowsVersions = chance(20);
    }

    static List<String> generate(int seed) {
        CaseGenerator generator = new CaseGenerator(seed);
        generator.lines.add("case " + seed + " " + generator.pick(1, 2, 3));
        generator.lines.add("tap " + generator.stream(generator.pick(1, 2, 2, 3, 3, 4)).id);
        generator.input();
        return generator.lines;
    }

    private boolean chance(int percent) { return random.nextInt(100) < percent; }

    @SafeVarargs
    private <T> T pick(T... choices) { return choices[random.nextInt(choices.length)]; }

    private int add(Object... words) {
        StringBuilder line = new StringBuilder("node");
        for (Object word : words) line.append(' ').append(word);
        lines.add(line.toString());
        return nodeCount++;
    }

    private Node node(boolean isRekeyed, Object... words) {
        return new Node(add(words), isRekeyed, false, false);
    }

    private Node source(String operator) {
        sources.add(nodeCount);
        return new Node(add(operator), false, true, false);
    }

    /** Returns a stream that is up to `depth` operators away from its sources. */
    private Node stream(int depth) {
        if (depth <= 0) return source("source");
        Node node = switch (random.nextInt(12)) {
            case 0, 1 -> stateless(stream(depth - 1));
            case 2 -> rekeyed(stream(depth - 1));
            case 3 -> custom(stream(depth - 1));
            case 4, 5, 6 -> node(false, "changes", table(depth).id);
            case 7, 8 -> windowed(depth);
            case 9, 10 -> streamJoin(depth);
            default -> tableJoin(depth);
        };
        if (chance(15)) lines.add("tap " + node.id);
        return node;
    }

    private Node stateless(Node in) {
        if (in.isSource && chance(15)) return node(false, "position", in.id);
        if (chance(15)) {
            Node other = stream(random.nextInt(2));
            return node(in.isRekeyed || other.isRekeyed, "merge", in.id, other.id);
        }
        String operator = pick("filter", "filterKey", "filterValue", "mapValues", "mapTombstones",
            "compactMap", "flatMapValues", "header", "split", "fail");
        return node(in.isRekeyed, operator, in.id);
    }

    private Node rekeyed(Node in) {
        if (chance(25)) return repartitioned(in);
        return node(true, pick("rekey", "rekeyKey", "map", "flatMap"), in.id);
    }

    private Node repartitioned(Node in) {
        // Kafka Streams drops null keys here, unless a left join follows.
        return node(false, pick("repartition", "repartition", "partitioner"), add("keyed", in.id));
    }

    private Node custom(Node in) {
        // Kafka Streams does not repartition before a processor with stores.
        if (in.isRekeyed) in = repartitioned(in);
        String operator = pick("dedupe", "scan", "windowStore", "streamTimer", "clockTimer");
        hasTimers |= operator.endsWith("Timer");
        return node(true, operator, in.id, pick(5, 10, 25));
    }

    private Node windowed(int depth) {
        int in = stream(depth - 1).id;
        String kind = pick("tumbling", "hopping", "sliding", "session");
        int size = kind.equals("session") ? pick(0, 3, 10) : pick(6, 10, 20);
        if (chance(15)) {
            // Kafka Streams keeps one stream time per input, so no record may be late here.
            return node(true, "windowedCogroup", in, stream(depth - 2).id, kind, size, 10_000);
        }
        return node(true, "windows", in, pick("count", "reduce", "aggregate", "tombstones"), kind,
            size, pick(0, 4, 15, 100), pick("update", "close"));
    }

    private Node streamJoin(int depth) {
        Node left = stream(depth - 1);
        Node right = !left.isRekeyed && chance(10) ? left : stream(depth - 2);
        String kind = pick("inner", "left", "outer");
        if (!kind.equals("inner") && !(isInOrder && left.isSource && right.isSource)) {
            // After a skipped record has advanced time, Kafka Streams delays unmatched results.
            left = node(left.isRekeyed, "complete", left.id);
            right = node(right.isRekeyed, "complete", right.id);
        }
        int before = pick(0, 5, 5, 12, -3);
        int after = before < 0 ? pick(3, 15) : before >= 5 && chance(15) ? -4 : pick(0, 5, 12);
        hasShiftedJoin |= before < 0 || after < 0;
        return node(false, "streamJoin", left.id, right.id, kind, before, after, pick(0, 4, 30));
    }

    private Node tableJoin(int depth) {
        Node in = stream(depth - 1);
        String kind = pick("inner", "left");
        if (allowsVersions && chance(60)) {
            // Kafka Streams fails on a null key in a left join with a grace period.
            if (kind.equals("left")) in = node(in.isRekeyed, "complete", in.id);
            int table = add("versioned", stream(depth - 2).id, pick(15, 60));
            return node(false, "graceJoin", in.id, table, kind, pick(0, 5, 12));
        }
        if (chance(25)) return node(in.isRekeyed, "globalJoin", in.id, source("global").id, kind);
        return node(false, "lookup", in.id, table(depth - 1).id, kind);
    }

    /** Returns a table that is up to `depth` operators away from its sources. */
    private Node table(int depth) {
        if (depth <= 1 || chance(20)) return baseTable(depth);
        Node in = table(depth - 1);
        int operator = random.nextInt(7);
        if (operator == 6) {
            return in.isVersioned ? in : settled(add("settled", exact(in).id, pick(0, 8, 20)));
        }
        if (operator == 3) {
            Node other = table(depth - 2);
            int join = add("tableJoin", in.id, other.id, "inner");
            return settled.contains(in.id) || settled.contains(other.id)
                ? settled(join) : new Node(join, false, false, false);
        }
        in = exact(in);
        return switch (operator) {
            case 0, 1 -> new Node(add(pick("tableFilter", "tableMap"), in.id), false, false,
                in.isVersioned);
            case 2 -> node(false, "tableJoin", in.id,
                chance(15) ? in.id : exact(table(depth - 2)).id, pick("left", "outer"));
            case 4 -> node(false, "foreignJoin", in.id, table(depth - 2).id, pick("inner", "left"));
            default -> node(false, "regroup", in.id);
        };
    }

    private Node settled(int id) {
        settled.add(id);
        return new Node(id, false, false, false);
    }

    /** Returns a table whose changes have correct previous values, which those of suppress lack. */
    private Node exact(Node table) {
        return settled.contains(table.id) ? node(false, "table", add("changes", table.id)) : table;
    }

    private Node baseTable(int depth) {
        int in = stream(depth - 1).id;
        if (allowsVersions && chance(50)) {
            return new Node(add("versioned", in, pick(10, 60)), false, false, true);
        }
        if (chance(55)) return node(false, "table", in);
        if (chance(15)) return node(false, "cogroup", in, stream(depth - 2).id);
        return node(false, pick("count", "reduce", "aggregate", "sum", "min", "max", "mean"), in);
    }

    private void input() {
        // Kafka Streams clamps a shifted join window at time 0, and then joins records outside it.
        int first = hasShiftedJoin ? 50 : pick(0, 50);
        int time = first;
        int keyCount = pick(2, 3, 5);
        for (int i = 14 + 4 * sources.size(); i > 0; i--) {
            time += chance(5) ? 40 : random.nextInt(6);
            int delay = isInOrder || chance(65) ? 0 : random.nextInt(chance(70) ? 8 : 45);
            lines.add(String.join(" ", "in", "" + sources.get(random.nextInt(sources.size())),
                chance(6) ? "-" : "" + (char) ('a' + random.nextInt(keyCount)),
                chance(14) ? "-" : "" + random.nextInt(100), "" + Math.max(first, time - delay),
                chance(70) ? "-" : "h=" + i));
            // Interval timers start again after a restart, which the Java runner does not perform.
            if (chance(hasTimers ? 25 : 10)) {
                lines.add(hasTimers ? "clock " + random.nextInt(30) : "restart");
            }
        }
    }
}
