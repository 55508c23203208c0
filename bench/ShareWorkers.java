import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The client of share_comparison.py. It reads one command a line, and responds with the number of
 * records that the current workers have processed:
 *
 * <pre>
 * fill BOOTSTRAP TOPIC RECORDS KEYS BYTES
 * start BOOTSTRAP TOPIC GROUP WORKERS WORK_MS
 * count
 * stop
 * </pre>
 */
public class ShareWorkers {
    static final AtomicLong processed = new AtomicLong();
    static final AtomicReference<Exception> failure = new AtomicReference<>();
    static final List<Thread> workers = new ArrayList<>();
    static volatile boolean isRunning;

    public static void main(String[] arguments) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ");
            switch (words[0]) {
                case "fill" -> fill(words[1], words[2], number(words[3]), number(words[4]), number(words[5]));
                case "start" -> start(words[1], words[2], words[3], number(words[4]), number(words[5]));
                case "stop" -> stop();
                default -> { }
            }
            if (failure.get() != null) {
                failure.get().printStackTrace();
                System.exit(1);
            }
            System.out.println("result " + processed.get());
        }
        System.exit(0);
    }

    static int number(String word) {
        return Integer.parseInt(word);
    }

    static void fill(String bootstrap, String topic, int records, int keys, int bytes) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "linger.ms", 100);
        var random = new Random(1);
        byte[] value = new byte[bytes];
        random.nextBytes(value);
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            for (int index = 0; index < records; index++) {
                byte[] key = ("key-" + random.nextInt(keys)).getBytes(StandardCharsets.UTF_8);
                producer.send(new ProducerRecord<>(topic, key, value), (place, error) -> failure.compareAndSet(null, error));
            }
        }
    }

    static void start(String bootstrap, String topic, String group, int count, int workMs) {
        processed.set(0);
        isRunning = true;
        for (int index = 0; index < count; index++) {
            var worker = new Thread(() -> work(bootstrap, topic, group, workMs));
            workers.add(worker);
            worker.start();
        }
    }

    /** Runs a share consumer with default settings, which accepts records at its next poll. */
    static void work(String bootstrap, String topic, String group, int workMs) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", group);
        try (var consumer = new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (isRunning) {
                int left = consumer.poll(Duration.ofMillis(500)).count();
                // One sleep stands for up to 20 records, which saves the client's CPU.
                while (left > 0) {
                    int part = workMs == 0 ? left : Math.min(left, 20);
                    if (workMs > 0 && isRunning) Thread.sleep((long) part * workMs);
                    processed.addAndGet(part);
                    left -= part;
                }
            }
        } catch (Exception error) {
            failure.compareAndSet(null, error);
        }
    }

    static void stop() throws InterruptedException {
        isRunning = false;
        for (Thread worker : workers) worker.join();
        workers.clear();
    }
}
