import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * The client of scale.py: writes numbered records to every partition, and checks that each is stored once and in order.
 * It reads one command from each line of its input, and prints "done" after it.
 */
public class EveryPartition {
    static final int TIMEOUT_MS = 600_000;
    static final int LOAD_RECORDS_PER_SECOND = 50;

    final String bootstrap;
    final List<String> topics = new ArrayList<>();
    /** The number of records sent to each partition. */
    final Map<TopicPartition, Integer> counts = new LinkedHashMap<>();
    /** The partitions whose leaders are killed. */
    final List<TopicPartition> moved = new ArrayList<>();
    final AtomicReference<Exception> failure = new AtomicReference<>();
    Admin admin;
    KafkaProducer<String, String> producer;
    Thread load;
    volatile boolean isLoading;

    EveryPartition(String bootstrap) {
        this.bootstrap = bootstrap;
    }

    public static void main(String[] arguments) throws Exception {
        var client = new EveryPartition(arguments[0]);
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            var words = List.of(line.split(" "));
            switch (words.get(0)) {
                case "connect" -> client.connect();
                case "create" -> client.create(words.get(1), Integer.parseInt(words.get(2)));
                case "write" -> client.write(
                    client.counts.keySet().stream().filter(one -> one.topic().equals(words.get(1))).toList());
                case "load" -> client.startLoad(words.subList(1, words.size()));
                case "write-moved" -> client.write(client.moved);
                case "read" -> client.read();
                default -> throw new IllegalArgumentException(line);
            }
            System.out.println("done");
        }
    }

    void connect() {
        admin = Admin.create(Map.of(
            "bootstrap.servers", bootstrap, "request.timeout.ms", TIMEOUT_MS, "default.api.timeout.ms", TIMEOUT_MS));
        // Each partition takes a whole batch of the buffer.
        producer = new KafkaProducer<>(
            Map.of("bootstrap.servers", bootstrap, "acks", "all", "batch.size", 256, "linger.ms", 100,
                "buffer.memory", 1 << 27, "delivery.timeout.ms", TIMEOUT_MS, "max.block.ms", TIMEOUT_MS,
                "metadata.max.idle.ms", 10 * TIMEOUT_MS, "metric.reporters", ""),
            new StringSerializer(), new StringSerializer());
    }

    void create(String topic, int partitions) throws Exception {
        admin.createTopics(List.of(new NewTopic(topic, partitions, (short) 3))).all().get();
        topics.add(topic);
        for (int index = 0; index < partitions; index++) counts.put(new TopicPartition(topic, index), 0);
    }

    void send(TopicPartition partition) {
        int number = counts.merge(partition, 1, Integer::sum) - 1;
        var record = new ProducerRecord<String, String>(
            partition.topic(), partition.partition(), null, partition + " " + number);
        producer.send(record, (metadata, error) -> failure.compareAndSet(null, error));
    }

    /** Stops the load, writes one record to each partition, and waits until all records are acknowledged. */
    void write(Collection<TopicPartition> partitions) throws Exception {
        isLoading = false;
        if (load != null) load.join();
        for (var partition : partitions) send(partition);
        producer.flush();
        if (failure.get() != null) throw failure.get();
    }

    /** Starts writing to random partitions that these brokers lead, until the next `write`. */
    void startLoad(List<String> brokers) {
        for (var topic : topics) {
            for (var info : producer.partitionsFor(topic)) {
                if (brokers.contains(info.leader().idString())) moved.add(new TopicPartition(topic, info.partition()));
            }
        }
        var random = new Random(1);
        for (int index = 0; index < LOAD_RECORDS_PER_SECOND; index++) send(moved.get(random.nextInt(moved.size())));
        producer.flush();
        isLoading = true;
        load = new Thread(() -> {
            try {
                while (isLoading) {
                    send(moved.get(random.nextInt(moved.size())));
                    Thread.sleep(1000 / LOAD_RECORDS_PER_SECOND);
                }
            } catch (Exception error) {
                failure.compareAndSet(null, error);
            }
        });
        load.start();
    }

    /** Reads every partition from offset 0, and fails unless it holds exactly the records that were sent. */
    void read() {
        Map<String, Object> config = Map.of(
            "bootstrap.servers", bootstrap, "auto.offset.reset", "none", "max.poll.records", 1 << 20,
            "fetch.max.wait.ms", 10_000, "default.api.timeout.ms", TIMEOUT_MS, "metric.reporters", "");
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(counts.keySet());
            consumer.endOffsets(counts.keySet()).forEach((partition, end) -> {
                if (end != (long) counts.get(partition)) {
                    throw new AssertionError(partition + " ends at " + end + ", not " + counts.get(partition));
                }
                consumer.seek(partition, 0);
            });
            Map<TopicPartition, Integer> seen = new HashMap<>();
            long deadline = System.currentTimeMillis() + TIMEOUT_MS;
            for (int left = counts.values().stream().mapToInt(count -> count).sum(); left > 0; ) {
                if (System.currentTimeMillis() > deadline) throw new AssertionError(left + " records were not read");
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    var partition = new TopicPartition(record.topic(), record.partition());
                    var expected = partition + " " + (seen.merge(partition, 1, Integer::sum) - 1);
                    if (!record.value().equals(expected)) {
                        throw new AssertionError("read '" + record.value() + "', not '" + expected + "'");
                    }
                    left--;
                }
            }
            consumer.close(CloseOptions.timeout(Duration.ZERO));
        }
    }
}
