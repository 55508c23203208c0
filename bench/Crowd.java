import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Crowd BOOTSTRAP TOPIC PRODUCERS: so many producers with linger 0, else Kafka's defaults. For each line "WINDOW COUNT"
 * of its input they send COUNT records of 100 B with keys, WINDOW under way from each, and it prints the requests.
 */
public class Crowd {
    static final byte[] VALUE = new byte[100];

    public static void main(String[] arguments) throws Exception {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", arguments[0], "linger.ms", "0", "metric.reporters", "");
        List<KafkaProducer<String, byte[]>> producers = new ArrayList<>();
        for (int number = 0; number < Integer.parseInt(arguments[2]); number++) {
            var producer = new KafkaProducer<>(settings, new StringSerializer(), new ByteArraySerializer());
            producer.partitionsFor(arguments[1]);
            producers.add(producer);
        }
        for (Scanner input = new Scanner(System.in); input.hasNextInt();) {
            int window = input.nextInt(), count = input.nextInt();
            double before = requests(producers);
            Turn turn = new Turn(arguments[1], new AtomicInteger(count), new CountDownLatch(count));
            for (int sent = 0; sent < window; sent++) producers.forEach(turn::send);
            turn.unanswered().await();
            System.out.println(requests(producers) - before);
        }
        producers.forEach(KafkaProducer::close);
    }

    static double requests(List<KafkaProducer<String, byte[]>> producers) {
        return producers.stream().flatMap(producer -> producer.metrics().values().stream())
            .filter(metric -> metric.metricName().group().equals("producer-metrics"))
            .filter(metric -> metric.metricName().name().equals("request-total"))
            .mapToDouble(metric -> (Double) metric.metricValue()).sum();
    }

    record Turn(String topic, AtomicInteger unsent, CountDownLatch unanswered) {
        /** Sends a record, and the next one once that is acknowledged. */
        void send(KafkaProducer<String, byte[]> producer) {
            int number = unsent.getAndDecrement();
            if (number <= 0) return;
            producer.send(new ProducerRecord<>(topic, "customer-" + number, VALUE), (place, failure) -> {
                if (failure != null) {
                    failure.printStackTrace();
                    Runtime.getRuntime().halt(1);
                }
                unanswered.countDown();
                send(producer);
            });
        }
    }
}
