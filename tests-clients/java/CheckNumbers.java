import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * Checks that each partition has the records of tiered.py at the offsets of their numbers, from
 * offset 0: CheckNumbers BOOTSTRAP TOPIC PARTITIONS COUNT SIZE.
 */
public class CheckNumbers {
    private static final int NUMBER_DIGITS = 12;

    public static void main(String[] arguments) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", arguments[0], "enable.auto.commit", "false",
            "auto.offset.reset", "none", "check.crcs", "true");
        List<TopicPartition> partitions = IntStream.range(0, Integer.parseInt(arguments[2]))
            .mapToObj(index -> new TopicPartition(arguments[1], index)).toList();
        long count = Long.parseLong(arguments[3]);
        int size = Integer.parseInt(arguments[4]);
        long[] expected = new long[partitions.size()];
        var bytes = new ByteArrayDeserializer();
        try (var consumer = new KafkaConsumer<>(settings, bytes, bytes)) {
            consumer.assign(partitions);
            partitions.forEach(partition -> consumer.seek(partition, 0));
            while (Arrays.stream(expected).anyMatch(next -> next < count)) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    long number = expected[record.partition()]++;
                    String digits = new String(record.value(), 0, NUMBER_DIGITS, StandardCharsets.US_ASCII);
                    if (record.offset() != number || Long.parseLong(digits) != number || record.value().length != size) {
                        throw new AssertionError("expected record " + number + " of partition " + record.partition()
                            + ", but offset " + record.offset() + " has record " + digits);
                    }
                }
            }
        }
    }
}
