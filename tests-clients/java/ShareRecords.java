import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Prints the offset and delivery count of each delivery until COUNT records are finished:
 * ShareRecords BOOTSTRAP GROUP TOPIC ACQUIRE_MODE COUNT. A record's value starts with the
 * acknowledgement type for its first delivery; later deliveries are accepted.
 */
public class ShareRecords {
    public static void main(String[] arguments) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", arguments[0], "group.id", arguments[1], "max.poll.records", "7",
            "share.acknowledgement.mode", "explicit", "share.acquire.mode", arguments[3],
            "fetch.max.wait.ms", "50");
        var text = new StringDeserializer();
        var renewed = new HashSet<Long>();
        try (var consumer = new KafkaShareConsumer<>(settings, text, text)) {
            consumer.subscribe(List.of(arguments[2]));
            for (int finished = 0; finished < Integer.parseInt(arguments[4]); ) {
                for (var record : consumer.poll(Duration.ofMillis(200))) {
                    var type = firstType(record);
                    if (type == AcknowledgeType.RENEW && !renewed.add(record.offset())) {
                        type = AcknowledgeType.ACCEPT;
                    }
                    consumer.acknowledge(record, type);
                    System.out.println(record.offset() + " " + record.deliveryCount().orElseThrow() + " " + type);
                    if (type == AcknowledgeType.ACCEPT || type == AcknowledgeType.REJECT) finished++;
                }
                for (var error : consumer.commitSync(Duration.ofSeconds(60)).values()) {
                    if (error.isPresent()) throw error.get();
                }
            }
        }
    }

    private static AcknowledgeType firstType(ConsumerRecord<String, String> record) {
        boolean isFirst = record.deliveryCount().orElseThrow() == 1;
        return isFirst ? AcknowledgeType.valueOf(record.value().split(" ")[0]) : AcknowledgeType.ACCEPT;
    }
}
