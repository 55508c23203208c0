import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/**
 * Produces keyed records and checks that a consumer receives each exactly once, for production.py.
 *
 * <p>Each argument is a file with one value on each line, in Base64. An input line requests a turn, with tabs between
 * "SECONDS TOPIC RATE PRODUCERS RECORDS_PER_TRANSACTION END_TO_END FILE_INDEX KEY=VALUE...". A rate of 0 is unlimited,
 * and its latencies are reported as 0. The response is "RECORDS SECONDS P50_MS P99_MS". Clients stay connected between
 * turns, until an empty line.
 */
public class KeyedLoad {
    static final int MAX_RECORDS = 20_000_000;
    /** Nanoseconds, by record. Latency starts when a record is due, so that a blocked producer hides nothing. */
    static final long[] due = new long[MAX_RECORDS], finished = new long[MAX_RECORDS];
    static final ExecutorService threads = Executors.newCachedThreadPool();
    static final List<byte[][]> valueFiles = new ArrayList<>();

    final String topic;
    final int rate, perTransaction;
    final boolean endToEnd;
    final byte[][] values;
    final List<Producer<Integer, byte[]>> producers = new ArrayList<>();
    final Consumer<Integer, byte[]> consumer;
    volatile int total;

    public static void main(String[] arguments) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        for (String path : arguments) {
            var lines = Files.readAllLines(Path.of(path));
            valueFiles.add(lines.stream().map(Base64.getDecoder()::decode).toArray(byte[][]::new));
        }
        Map<String, KeyedLoad> loads = new HashMap<>();
        for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
            String[] request = input.nextLine().split("\t", 2);
            if (request.length == 2) {
                loads.computeIfAbsent(request[1], KeyedLoad::new).turn(Double.parseDouble(request[0]));
            } else {
                loads.values().forEach(KeyedLoad::close);
                loads.clear();
                System.out.println("closed");
            }
        }
        System.exit(0);
    }

    static void fail(Throwable error) {
        error.printStackTrace();
        System.exit(1);
    }

    KeyedLoad(String description) {
        Scanner fields = new Scanner(description).useDelimiter("\t");
        topic = fields.next();
        rate = fields.nextInt();
        int producerCount = fields.nextInt();
        perTransaction = fields.nextInt();
        endToEnd = fields.nextBoolean();
        values = valueFiles.get(fields.nextInt());
        Map<String, Object> config = new HashMap<>();
        fields.tokens().map(pair -> pair.split("=", 2)).forEach(pair -> config.put(pair[0], pair[1]));
        consumer = new KafkaConsumer<>(config, new IntegerDeserializer(), new ByteArrayDeserializer());
        var partitions = consumer.partitionsFor(topic).stream()
            .map(partition -> new TopicPartition(topic, partition.partition())).toList();
        consumer.assign(partitions);
        consumer.seekToEnd(partitions);
        partitions.forEach(consumer::position);
        for (int number = 0; number < producerCount; number++) {
            if (perTransaction > 0) config.put("transactional.id", "load-" + number);
            producers.add(new KafkaProducer<>(config, new IntegerSerializer(), new ByteArraySerializer()));
        }
        if (perTransaction > 0) producers.forEach(Producer::initTransactions);
    }

    void close() {
        producers.forEach(Producer::close);
        consumer.close(CloseOptions.timeout(Duration.ZERO));
    }

    void turn(double seconds) throws Exception {
        total = Integer.MAX_VALUE;
        Future<?> reader = threads.submit(this::consume);
        long start = System.nanoTime(), end = start + (long) (seconds * 1e9);
        var writers = producers.stream().map(producer -> threads.submit(() -> produce(producer, start, end))).toList();
        int sent = 0;
        for (Future<Integer> writer : writers) sent += writer.get();
        double elapsed = (System.nanoTime() - start) / 1e9;
        total = sent;
        try {
            reader.get(60, TimeUnit.SECONDS);
        } catch (TimeoutException error) {
            throw new IllegalStateException("the consumer did not receive all " + sent + " records", error);
        }
        // Sorting millions of latencies would delay the response, which volume.py times.
        System.out.println(sent + " " + elapsed + " " + (rate == 0 ? "0 0" : percentiles(sent)));
    }

    static String percentiles(int count) {
        double[] latency = new double[count];
        Arrays.setAll(latency, index -> (finished[index] - due[index]) / 1e6);
        Arrays.sort(latency);
        return latency[count / 2] + " " + latency[(int) (count * 0.99)];
    }

    /** Sends this producer's share of the schedule, which has steps of 1 ms. Returns the number of records. */
    int produce(Producer<Integer, byte[]> producer, long start, long end) {
        int group = Math.max(1, perTransaction), sent = 0;
        for (int first = producers.indexOf(producer) * group; ; first += producers.size() * group) {
            long time = rate == 0 ? System.nanoTime() : start + first * 1000L / rate * 1_000_000;
            if (time >= end || first + group > MAX_RECORDS) break;
            for (long wait; (wait = time - System.nanoTime()) > 0; ) LockSupport.parkNanos(wait);
            if (perTransaction > 0) producer.beginTransaction();
            for (int index = first; index < first + group; index++) send(producer, index, time);
            if (perTransaction > 0) {
                producer.commitTransaction();
                if (!endToEnd) Arrays.fill(finished, first, first + group, System.nanoTime());
            }
            sent += group;
        }
        producer.flush();
        return sent;
    }

    void send(Producer<Integer, byte[]> producer, int index, long time) {
        due[index] = time;
        producer.send(new ProducerRecord<>(topic, index, values[index % values.length]), (metadata, error) -> {
            if (error != null) fail(error);
            if (!endToEnd) finished[index] = System.nanoTime();
        });
    }

    void consume() {
        BitSet seen = new BitSet();
        for (int count = 0; count < total; ) {
            for (var record : consumer.poll(Duration.ofMillis(20))) {
                int index = record.key();
                if (endToEnd) finished[index] = System.nanoTime();
                if (seen.get(index) || !Arrays.equals(record.value(), values[index % values.length]))
                    throw new IllegalStateException("duplicate or altered record: " + record);
                seen.set(index);
                count++;
            }
        }
        if (seen.length() != total) throw new IllegalStateException("received a record that was not sent");
    }
}
