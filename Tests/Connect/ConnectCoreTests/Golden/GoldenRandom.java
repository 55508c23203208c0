import io.confluent.connect.avro.AvroConverter;
import io.confluent.kafka.schemaregistry.client.MockSchemaRegistryClient;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.connect.data.*;

/** Writes random-transforms.tsv and random-avro.tsv. Arguments: folder, seed, number of cases. */
public class GoldenRandom {
    static final String KAFKA = "org.apache.kafka.connect.transforms.", DEBEZIUM = "io.debezium.transforms.";
    static final String ENUM = "io.confluent.connect.avro.Enum";
    static Random random;
    static int named;

    public static void main(String[] args) throws Exception {
        TimeZone.setDefault(TimeZone.getTimeZone("UTC"));
        random = new Random(Long.parseLong(args[1]));
        List<String> transforms = new ArrayList<>(), avro = new ArrayList<>();
        for (int i = Integer.parseInt(args[2]); i > 0; i--) {
            transforms.add(line(kafkaCase(), Golden::transform));
            transforms.add(line(debeziumCase(), Golden::transform));
            avro.add(line(avroCase(), GoldenRandom::avro));
        }
        Files.write(Path.of(args[0], "random-transforms.tsv"), transforms);
        Files.write(Path.of(args[0], "random-avro.tsv"), avro);
    }

    static String line(String[] inputs, Golden.Case test) {
        List<String> columns = new ArrayList<>(List.of(inputs));
        try { columns.addAll(test.run(inputs)); } catch (Exception e) { columns.add("!"); }
        return String.join("\t", columns);
    }

    static String any(String... choices) { return choices[random.nextInt(choices.length)]; }

    /** Each option is "key=a|b". A choice of "?" omits the key. */
    static String config(String... options) throws Exception {
        Map<String, String> config = new TreeMap<>();
        for (String option : options) {
            String[] parts = option.split("=", 2);
            String value = any(parts[1].split("\\|", -1));
            if (!value.equals("?")) config.put(parts[0], value);
        }
        return Golden.mapper.writeValueAsString(config);
    }

    // Transforms

    static final String NULLS = "replace.null.with.default=?|true|false";
    static final String[][] KAFKA_OPTIONS = {
        {"Cast$", "spec=a:string|a:int64,b:float64|b:boolean|c:int8,a:int32|a:float64", NULLS},
        {"ExtractField$", "field=a|b|a.a|x", "field.syntax.version=?|V2", NULLS},
        {"Flatten$", "delimiter=?|_"},
        {"HeaderFrom$", "fields=a,b|b,a", "headers=h,a", "operation=copy|move", NULLS},
        {"HoistField$", "field=a"},
        {"InsertField$", "topic.field=?|t|t!", "partition.field=?|p", "offset.field=?|o!", "timestamp.field=ts", NULLS},
        {"MaskField$", "fields=a|b,c", "replacement=?|?|7", NULLS},
        {"ReplaceField$", "exclude=?|a", "include=?|?|a,b", "renames=?|b:z|a:y,c:z", NULLS},
        {"SetSchemaMetadata$", "schema.name=n.New", "schema.version=?|3", NULLS},
        {"ValueToKey", "fields=a|b,a", NULLS},
    };

    static String[] kafkaCase() throws Exception {
        String[] options = KAFKA_OPTIONS[random.nextInt(KAFKA_OPTIONS.length)];
        Schema schema = struct(1, false).build();
        String text = Golden.write(schema, value(schema));
        // Masking a decimal is a documented difference.
        if (options[0].equals("MaskField$") && text.contains("Decimal")) return kafkaCase();
        if (random.nextInt(4) == 0) text = Golden.mapper.readTree(text).get("payload").toString();
        boolean isKey = options[0].endsWith("$") && random.nextInt(4) == 0;
        String name = KAFKA + options[0] + (isKey ? "Key" : options[0].endsWith("$") ? "Value" : "");
        String config = config(Arrays.copyOfRange(options, 1, options.length));
        return new String[] {name, config, "t", isKey ? text : "-", isKey ? "-" : text};
    }

    static final String[][] DEBEZIUM_OPTIONS = {
        {"ByLogicalTableRouter", "topic.regex=(.*)_[0-9]+|db\\.(.*)", "topic.replacement=$1|9-ü_$1",
            "key.enforce.uniqueness=?|false", "key.field.name=?|shard", "key.field.regex=?|.*_([0-9]+)",
            "key.field.replacement=s$1", "schema.name.adjustment.mode=?|avro|avro_unicode"},
        {"ExtractNewRecordState", "add.fields=?|op,table|source.table:t,ts_ms", "add.headers=?|op,table",
            "delete.tombstone.handling.mode=?|drop|rewrite|rewrite-with-tombstone|delete-to-tombstone",
            "add.fields.prefix=?|x_", "route.by.field=?|?|type", NULLS},
        {"ExtractChangedRecordState", "header.changed.name=?|changed", "header.unchanged.name=?|same"},
        {"outbox.EventRouter", "table.field.event.key=id", "route.by.field=type",
            "table.expand.json.payload=true|true|?", "table.json.payload.null.behavior=?|optional_bytes",
            "table.fields.additional.placement=?|?|a:header|a:envelope:z|x:envelope,a:header",
            "table.field.additional.missing=?|ignore", "table.field.event.schema.version=?|id",
            "route.tombstone.on.empty.payload=?|true"},
    };

    static String[] debeziumCase() throws Exception {
        String[] options = DEBEZIUM_OPTIONS[random.nextInt(DEBEZIUM_OPTIONS.length)];
        String topic = any("db.shop_1", "db.shop_22", "other");
        Schema row = SchemaBuilder.struct().name(topic + ".Value").optional().field("id", Schema.INT32_SCHEMA)
            .field("type", Schema.STRING_SCHEMA).field("payload", Schema.OPTIONAL_STRING_SCHEMA)
            .field("a", schema(0, false)).build();
        Schema source = SchemaBuilder.struct().field("connector", Schema.STRING_SCHEMA)
            .field("table", Schema.STRING_SCHEMA).build();
        Schema envelope = SchemaBuilder.struct().name(topic + ".Envelope").version(2).field("before", row)
            .field("after", row).field("source", source).field("op", Schema.STRING_SCHEMA)
            .field("ts_ms", Schema.OPTIONAL_INT64_SCHEMA).build();
        String op = options[0].startsWith("outbox") ? any("c", "c", "c", "r", "u") : any("c", "u", "u", "d", "t");
        Struct event = new Struct(envelope).put("op", op).put("ts_ms", 1700000000000L)
            .put("source", new Struct(source).put("connector", "postgresql").put("table", "shop"));
        if ("ud".contains(op)) event.put("before", row(row));
        if ("cru".contains(op)) event.put("after", row(row));
        Schema key = SchemaBuilder.struct().name(topic + ".Key").field("id", Schema.INT32_SCHEMA).build();
        return new String[] {
            DEBEZIUM + options[0], config(Arrays.copyOfRange(options, 1, options.length)), topic,
            random.nextInt(5) == 0 ? "-" : Golden.write(key, new Struct(key).put("id", 7)),
            random.nextInt(10) == 0 ? "-" : Golden.write(envelope, event)};
    }

    static Struct row(Schema schema) {
        return new Struct(schema).put("id", 1 + random.nextInt(2)).put("type", any("order", "user"))
            .put("payload", random.nextInt(8) == 0 ? null : "{\"p\":" + json(2) + ",\"q\":" + json(1) + "}")
            .put("a", value(schema.field("a").schema()));
    }

    /** Arrays hold no objects, whose fields Debezium merges in an order that differs between runs. */
    static String json(int depth) {
        int kind = depth == 0 ? 0 : random.nextInt(4);
        if (kind == 2) return "{\"r\":" + json(depth - 1) + ",\"s\":" + json(depth - 1) + "}";
        if (kind == 3) return any("[]", "[1,2]", "[" + json(0) + "]", "[" + json(0) + "," + json(0) + "]");
        return any("1", "5000000000", "1.5", "true", "\"x\"", "null");
    }

    // Avro

    static String[] avroCase() throws Exception {
        Schema schema = struct(2, true).build();
        String config = config(
            "enhanced.avro.schema.support=?|true", "connect.meta.data=?|?|false", "scrub.invalid.names=?|true|true");
        return new String[] {config, Golden.write(schema, value(schema))};
    }

    /** Config, value: the registered schema, the data, and the value read again. */
    static List<String> avro(String[] in) throws Exception {
        MockSchemaRegistryClient registry = new MockSchemaRegistryClient();
        Map<String, Object> config = Golden.config(in[0]);
        config.put("schema.registry.url", "mock://registry");
        AvroConverter converter = new AvroConverter(registry);
        converter.configure(config, false);
        SchemaAndValue data = Golden.read(in[1]);
        byte[] bytes = converter.fromConnectData("t", data.schema(), data.value());
        SchemaAndValue back = converter.toConnectData("t", bytes);
        return List.of(registry.getLatestSchemaMetadata("t-value").getSchema(),
            HexFormat.of().formatHex(bytes).substring(10), Golden.write(back.schema(), back.value()));
    }

    // Data

    static SchemaBuilder struct(int depth, boolean isAvro) {
        SchemaBuilder builder = SchemaBuilder.struct();
        if (random.nextBoolean()) builder.name(any("n.S", "m.S", "S") + named++);
        if (isAvro && random.nextInt(5) == 0) builder.parameter("io.confluent.connect.avro.record.doc", "record");
        if (isAvro && random.nextInt(5) == 0) builder.parameter("io.confluent.connect.avro.field.doc.a", "field");
        String last = isAvro && random.nextInt(10) == 0 ? any("9 ü", "_c-d") : "c";
        for (String name : List.of("a", "b", last).subList(0, 2 + random.nextInt(2)))
            builder.field(name, schema(depth, isAvro));
        return builder;
    }

    static Schema schema(int depth, boolean isAvro) {
        Schema.Type type = Golden.any(random, depth);
        SchemaBuilder builder;
        if (type == Schema.Type.STRUCT) builder = struct(depth - 1, isAvro);
        else if (type == Schema.Type.ARRAY) builder = SchemaBuilder.array(schema(depth - 1, isAvro));
        else if (type == Schema.Type.MAP)
            builder = SchemaBuilder.map(
                random.nextInt(3) == 0 ? Schema.INT32_SCHEMA : Schema.STRING_SCHEMA, schema(0, isAvro));
        else if (isAvro && type == Schema.Type.STRING && random.nextInt(3) == 0)
            builder = SchemaBuilder.string().name("n.E" + named).parameter(ENUM, "n.E" + named++)
                .parameter(ENUM + ".X", "X").parameter(ENUM + ".Y", "Y");
        else if (isAvro && type == Schema.Type.BYTES && random.nextInt(3) == 0)
            builder = SchemaBuilder.bytes().name("n.F" + named++).parameter("connect.fixed.size", "2");
        else builder = Golden.primitive(random, type);
        if (random.nextInt(3) == 0) builder.optional();
        if (random.nextInt(8) == 0) builder.doc("doc");
        // Avro's JSON has no spelling for NaN or infinity.
        boolean isFloat = type == Schema.Type.FLOAT32 || type == Schema.Type.FLOAT64;
        if (type.isPrimitive() && !isFloat && random.nextInt(5) == 0) builder.defaultValue(present(builder));
        return builder.build();
    }

    static Object value(Schema schema) { return schema.isOptional() && random.nextInt(3) == 0 ? null : present(schema); }

    static Object present(Schema schema) {
        Map<String, String> parameters = schema.parameters() == null ? Map.of() : schema.parameters();
        if (parameters.containsKey(ENUM)) return any("X", "Y");
        if (parameters.containsKey("connect.fixed.size")) return new byte[] {1, (byte) random.nextInt()};
        switch (schema.type()) {
            case STRUCT:
                Struct struct = new Struct(schema);
                for (Field field : schema.fields()) struct.put(field, value(field.schema()));
                return struct;
            case ARRAY:
                List<Object> list = new ArrayList<>();
                for (int i = random.nextInt(3); i > 0; i--) list.add(value(schema.valueSchema()));
                return list;
            case MAP:
                Map<Object, Object> map = new HashMap<>();
                if (random.nextInt(4) > 0) map.put(present(schema.keySchema()), value(schema.valueSchema()));
                return map;
            // The JSON converter does not read these back from the text that it writes for NaN.
            case FLOAT32: return random.nextInt(1000) / 8f;
            case FLOAT64: return random.nextInt(100000) / -64d;
            default: return Golden.value(random, schema.type(), schema);
        }
    }
}
