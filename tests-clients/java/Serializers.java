import com.google.protobuf.DynamicMessage;
import io.confluent.kafka.schemaregistry.avro.AvroSchema;
import io.confluent.kafka.schemaregistry.client.CachedSchemaRegistryClient;
import io.confluent.kafka.schemaregistry.client.rest.entities.SchemaReference;
import io.confluent.kafka.schemaregistry.protobuf.ProtobufSchema;
import io.confluent.kafka.serializers.KafkaAvroDeserializer;
import io.confluent.kafka.serializers.KafkaAvroSerializer;
import io.confluent.kafka.serializers.protobuf.KafkaProtobufDeserializer;
import io.confluent.kafka.serializers.protobuf.KafkaProtobufSerializer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericRecordBuilder;
import org.apache.kafka.common.KafkaException;

/**
 * Serializers REGISTRY TOPIC: writes values by Confluent's serializers with schemas that change and refer to others, and
 * prints of each what a deserializer that knows nothing yet reads, or why the registry refuses it.
 */
public class Serializers {
    private static String url;

    public static void main(String[] arguments) throws Exception {
        url = arguments[0];
        avro(arguments[1] + "-avro");
        avroWithReference(arguments[1] + "-nested");
        protobuf(arguments[1] + "-protobuf");
    }

    private static Map<String, Object> settings(Map<String, Object> others) {
        var all = new HashMap<>(others);
        all.put("schema.registry.url", url);
        return all;
    }

    private static String record(String name, String fields) {
        return "{'type':'record','name':'%s','fields':[%s]}".formatted(name, fields).replace('\'', '"');
    }

    private static void avro(String topic) {
        String name = "{'name':'name','type':'string'}";
        for (String more : List.of("", ",{'name':'age','type':'int','default':3}", ",{'name':'wings','type':'int'}")) {
            var value = new GenericRecordBuilder(new Schema.Parser().parse(record("Bird", name + more)));
            if (more.contains("wings")) value.set("wings", 2);
            writeAvro(topic, value.set("name", "robin").build(), Map.of());
        }
    }

    private static void avroWithReference(String topic) throws Exception {
        var registry = new CachedSchemaRegistryClient(url, 10);
        String nest = record("Nest", "{'name':'eggs','type':'int'}");
        registry.register(topic + "-nest", new AvroSchema(nest));
        var bird = new AvroSchema(
            record("Bird", "{'name':'nest','type':'Nest'}"), List.of(new SchemaReference("Nest", topic + "-nest", 1)),
            Map.of("Nest", nest), null);
        registry.register(topic + "-value", bird);
        var eggs = new GenericRecordBuilder(bird.rawSchema().getField("nest").schema()).set("eggs", 4).build();
        writeAvro(topic, new GenericRecordBuilder(bird.rawSchema()).set("nest", eggs).build(),
            Map.of("auto.register.schemas", false, "use.latest.version", true));
    }

    private static void writeAvro(String topic, Object value, Map<String, Object> others) {
        try (var writer = new KafkaAvroSerializer(); var reader = new KafkaAvroDeserializer()) {
            writer.configure(settings(others), false);
            reader.configure(settings(Map.of()), false);
            System.out.println(reader.deserialize(topic, writer.serialize(topic, value)));
        } catch (KafkaException refusal) {
            tell(refusal);
        }
    }

    private static void protobuf(String topic) {
        String file = topic + "/nest.proto", nest = "syntax = 'proto3'; message Nest { int32 eggs = 1; }".replace('\'', '"');
        for (String fields : List.of("string name = 1;", "string name = 1; Nest nest = 2;", "double name = 1;")) {
            String text = "syntax = 'proto3'; import '%s'; message Bird { %s }".formatted(file, fields).replace('\'', '"');
            var type = new ProtobufSchema(text, List.of(new SchemaReference(file, file, 1)), Map.of(file, nest), null, null)
                .toDescriptor();
            var value = DynamicMessage.newBuilder(type).setField(
                type.findFieldByName("name"), fields.startsWith("double") ? (Object) 1.5 : "wren");
            var field = type.findFieldByName("nest");
            if (field != null)
                value.setField(field, DynamicMessage.newBuilder(field.getMessageType())
                    .setField(field.getMessageType().findFieldByName("eggs"), 5).build());
            writeProtobuf(topic, value.build());
        }
    }

    private static void writeProtobuf(String topic, DynamicMessage value) {
        try (var writer = new KafkaProtobufSerializer<DynamicMessage>();
             var reader = new KafkaProtobufDeserializer<DynamicMessage>()) {
            writer.configure(settings(Map.of()), false);
            reader.configure(settings(Map.of()), false);
            System.out.println(reader.deserialize(topic, writer.serialize(topic, value)).toString().replaceAll("\\s+", " ").trim());
        } catch (KafkaException refusal) {
            tell(refusal);
        }
    }

    private static void tell(Throwable refusal) {
        while (refusal.getCause() != null) refusal = refusal.getCause();
        System.out.println("refused: " + refusal.getMessage().replace('\n', ' '));
    }
}
