import com.fasterxml.jackson.databind.ObjectMapper;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.connect.connector.ConnectRecord;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.header.*;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.storage.Converter;
import org.apache.kafka.connect.transforms.Transformation;

/** Fills in what Connect's own classes make of the inputs in the .tsv files; README.md says how. */
public class Golden {
    static final ObjectMapper mapper = new ObjectMapper();

    public static void main(String[] args) throws Exception {
        TimeZone.setDefault(TimeZone.getTimeZone("UTC"));
        Path folder = Path.of(args[0]);
        fill(folder.resolve("json.tsv"), 2, Golden::json);
        fill(folder.resolve("converters.tsv"), 2, Golden::converter);
        fill(folder.resolve("headers.tsv"), 1, Golden::header);
        fill(folder.resolve("transforms.tsv"), 5, Golden::transform);
        fill(folder.resolve("debezium.tsv"), 5, Golden::transform);
        Files.write(folder.resolve("numbers.tsv"), numbers());
        Files.write(folder.resolve("records.txt"), records());
    }

    interface Case { List<String> run(String[] inputs) throws Exception; }

    /**
     * Replaces all that follows the inputs of each line. A line of a name that begins with $ and a text
     * gives the text for inputs below.
     */
    static void fill(Path file, int inputs, Case test) throws Exception {
        List<String> lines = new ArrayList<>();
        Map<String, String> names = new HashMap<>();
        for (String line : Files.readAllLines(file)) {
            String[] columns = Arrays.copyOf(line.split("\t", -1), line.startsWith("$") ? 2 : inputs);
            List<String> all = new ArrayList<>(Arrays.asList(columns));
            if (line.startsWith("$")) {
                names.put(columns[0], columns[1]);
            } else {
                for (int i = 0; i < inputs; i++) columns[i] = names.getOrDefault(columns[i], columns[i]);
                try { all.addAll(test.run(columns)); } catch (Exception e) { all.add("!"); }
            }
            lines.add(String.join("\t", all));
        }
        Files.write(file, lines);
    }

    @SuppressWarnings("unchecked")
    static Map<String, Object> config(String text) throws Exception {
        return new HashMap<>(mapper.readValue(text, Map.class));
    }

    static JsonConverter jsonConverter(Map<String, Object> config) {
        JsonConverter converter = new JsonConverter();
        converter.configure(config, false);
        return converter;
    }

    static final JsonConverter withSchemas = jsonConverter(Map.of("replace.null.with.default", "false"));
    static final JsonConverter plain = jsonConverter(Map.of("schemas.enable", "false"));

    /** "-" for nothing at all, an envelope where there is a schema, else plain JSON. */
    static SchemaAndValue read(String text) {
        if (text.equals("-")) return SchemaAndValue.NULL;
        return (text.startsWith("{\"schema\":") ? withSchemas : plain).toConnectData("t", text.getBytes());
    }

    static String write(Schema schema, Object value) {
        byte[] bytes = (schema == null ? plain : withSchemas).fromConnectData("t", schema, value);
        return bytes == null ? "-" : new String(bytes);
    }

    /** Config, input: what it is written as after it was read. */
    static List<String> json(String[] in) throws Exception {
        JsonConverter converter = jsonConverter(config(in[0]));
        SchemaAndValue data = converter.toConnectData("t", in[1].getBytes());
        byte[] bytes = converter.fromConnectData("t", data.schema(), data.value());
        return List.of(bytes == null ? "-" : new String(bytes));
    }

    /** Class, input: its bytes, and what is read from them. */
    static List<String> converter(String[] in) throws Exception {
        Converter converter = (Converter) Class.forName(in[0]).getDeclaredConstructor().newInstance();
        converter.configure(Map.of(), false);
        SchemaAndValue data = read(in[1]);
        byte[] bytes = converter.fromConnectData("t", data.schema(), data.value());
        SchemaAndValue back = converter.toConnectData("t", bytes);
        String hex = bytes == null ? "-" : HexFormat.of().formatHex(bytes);
        return List.of(hex, write(back.schema(), back.value()));
    }

    /** Text: the value found in it, and how that is written. */
    static List<String> header(String[] in) {
        SchemaAndValue data = Values.parseString(in[0]);
        if (data == null) return List.of("-", "-");
        return List.of(write(data.schema(), data.value()), Values.convertToString(data.schema(), data.value()));
    }

    /**
     * Class, config, topic, key, value: topic, with partition and time where they have changed; key, value, "="
     * for the same; headers. Or "dropped".
     */
    @SuppressWarnings({"unchecked", "rawtypes"})
    static List<String> transform(String[] in) throws Exception {
        Transformation transform = (Transformation) Class.forName(in[0]).getDeclaredConstructor().newInstance();
        transform.configure(config(in[1]));
        SchemaAndValue key = read(in[3]), value = read(in[4]);
        Headers headers = new ConnectHeaders().add("a", 1, null).add("b", "x", null).add("a", 2, null);
        long time = 1566570894346L;
        ConnectRecord record = in[0].endsWith("EventRouter")
            ? new SourceRecord(Map.of(), Map.of(), in[2], 3, key.schema(), key.value(), value.schema(), value.value(),
                time, headers)
            : new SinkRecord(in[2], 3, key.schema(), key.value(), value.schema(), value.value(),
                42, time, TimestampType.CREATE_TIME, headers);
        record = transform.apply(record);
        if (record == null) return List.of("dropped");
        StringJoiner written = new StringJoiner(" ");
        for (Object item : record.headers()) {
            Header header = (Header) item;
            written.add(header.key() + "=" + write(header.schema(), header.value()));
        }
        String newKey = write(record.keySchema(), record.key()), newValue = write(record.valueSchema(), record.value());
        boolean isMoved = !Objects.equals(record.kafkaPartition(), 3) || record.timestamp() != time;
        String place = record.topic() + (isMoved ? " " + record.kafkaPartition() + " " + record.timestamp() : "");
        return List.of(place, newKey.equals(in[3]) ? "=" : newKey, newValue.equals(in[4]) ? "=" : newValue,
            written.toString());
    }

    /** Bits of floats and doubles with their text, where Java 17 prints the shortest, as Java 19 does. */
    static List<String> numbers() {
        List<String> lines = new ArrayList<>();
        Random random = new Random(1);
        double[] special = {0.0, -0.0, 1, -1, 0.1, 100, 1e-3, 9.999e-4, 1e7, 9999999, 12345678.9, 1e-5, 1e21, 1e22,
            Double.MIN_VALUE, Double.MIN_NORMAL, Double.MAX_VALUE, Double.NaN, Double.POSITIVE_INFINITY,
            Double.NEGATIVE_INFINITY, Math.PI, 1L << 53, 1e15, 123456.789, 5e-323, 1.0 / 3};
        for (double value : special) add(lines, value);
        for (int i = 0; i < 400; i++) add(lines, Double.longBitsToDouble(random.nextLong()));
        for (int i = 0; i < 200; i++) add(lines, random.nextInt(1_000_000_000) / Math.pow(10, random.nextInt(10)));
        float[] floats = {0f, -0f, 1f, 0.1f, 1e7f, 1e-3f, Float.MIN_VALUE, Float.MIN_NORMAL, Float.MAX_VALUE,
            Float.NaN, Float.NEGATIVE_INFINITY, 16777216f, 3.4028235e38f};
        for (float value : floats) add(lines, value);
        for (int i = 0; i < 300; i++) add(lines, Float.intBitsToFloat(random.nextInt()));
        return lines;
    }

    static void add(List<String> lines, double value) {
        String text = Double.toString(value);
        if (isShortest(text, 17, t -> Double.parseDouble(t) == value))
            lines.add("float64\t" + Long.toHexString(Double.doubleToLongBits(value)) + "\t" + text);
    }

    static void add(List<String> lines, float value) {
        String text = Float.toString(value);
        if (isShortest(text, 9, t -> Float.parseFloat(t) == value))
            lines.add("float32\t" + Integer.toHexString(Float.floatToIntBits(value)) + "\t" + text);
    }

    static boolean isShortest(String text, int digits, java.util.function.Predicate<String> reads) {
        if (!Character.isDigit(text.charAt(text.length() - 1))) return true;
        BigDecimal value = new BigDecimal(text).stripTrailingZeros();
        for (int count = 2; count < value.precision(); count++)
            if (reads.test(value.round(new java.math.MathContext(count)).toString())) return false;
        // Of the texts with as many digits, the nearest one counts.
        return value.precision() < digits;
    }

    /** Random schemas with random values, as the JSON converter writes them. */
    static List<String> records() {
        List<String> lines = new ArrayList<>();
        Random random = new Random(7);
        while (lines.size() < 150) {
            Schema schema = schema(random, 3, Schema.Type.STRUCT);
            lines.add(write(schema, value(random, schema)));
        }
        return lines;
    }

    static final String[] words = {"", "id", "größe", "名前", "a\"b\\c", "tab\tnew\nline", "/slash", "😀", "\u0001\u007f\u2028"};

    static Schema schema(Random random, int depth, Schema.Type type) {
        SchemaBuilder builder;
        switch (type) {
            case ARRAY: builder = SchemaBuilder.array(schema(random, depth - 1, any(random, depth - 1))); break;
            case MAP:
                Schema.Type[] keys = {Schema.Type.STRING, Schema.Type.STRING, Schema.Type.INT32, Schema.Type.INT64};
                builder = SchemaBuilder.map(new SchemaBuilder(keys[random.nextInt(4)]).build(),
                    schema(random, depth - 1, any(random, depth - 1)));
                break;
            case STRUCT:
                builder = SchemaBuilder.struct();
                int count = 1 + random.nextInt(6);
                for (int i = 0; i < count; i++)
                    builder.field(words[1 + random.nextInt(8)] + i, schema(random, depth - 1, any(random, depth - 1)));
                break;
            default: builder = primitive(random, type);
        }
        if (random.nextInt(3) == 0) builder.optional();
        if (random.nextInt(5) == 0) builder.doc(words[random.nextInt(9)]);
        if (builder.name() == null && random.nextInt(5) == 0) builder.name("n." + type).version(random.nextInt(5));
        if (type.isPrimitive() && random.nextInt(5) == 0) builder.defaultValue(value(random, type, builder));
        return builder.build();
    }

    static Schema.Type any(Random random, int depth) {
        Schema.Type[] types = Schema.Type.values();
        Schema.Type type = types[random.nextInt(types.length)];
        return depth > 0 || type.isPrimitive() ? type : Schema.Type.STRING;
    }

    /** Sometimes with a logical type. */
    static SchemaBuilder primitive(Random random, Schema.Type type) {
        if (random.nextInt(2) == 0) return new SchemaBuilder(type);
        if (type == Schema.Type.BYTES) return Decimal.builder(random.nextInt(12));
        if (type == Schema.Type.INT64) return Timestamp.builder();
        if (type == Schema.Type.INT32) return random.nextBoolean() ? Time.builder() : org.apache.kafka.connect.data.Date.builder();
        return new SchemaBuilder(type);
    }

    static Object value(Random random, Schema schema) {
        if (schema.isOptional() && random.nextInt(4) == 0) return null;
        return value(random, schema.type(), schema);
    }

    static Object value(Random random, Schema.Type type, Schema schema) {
        int dice = random.nextInt(6);
        boolean isLogical = schema.name() != null && schema.name().startsWith("org.apache.kafka");
        if (isLogical && type == Schema.Type.BYTES)
            return new BigDecimal(new BigInteger(random.nextInt(200), random).subtract(BigInteger.valueOf(dice)),
                Integer.parseInt(schema.parameters().get("scale")));
        if (isLogical) {
            long millis = Time.LOGICAL_NAME.equals(schema.name()) ? random.nextInt(86_400_000)
                : (random.nextInt(60000) - 30000) * 86_400_000L;
            return new java.util.Date(type == Schema.Type.INT64 ? millis + random.nextInt(86_400_000) : millis);
        }
        switch (type) {
            case BOOLEAN: return random.nextBoolean();
            case INT8: return (byte) random.nextInt();
            case INT16: return dice == 0 ? Short.MIN_VALUE : (short) random.nextInt();
            case INT32: return dice == 0 ? Integer.MIN_VALUE : random.nextInt() >> random.nextInt(32);
            case INT64: return dice == 0 ? Long.MIN_VALUE : dice == 1 ? Long.MAX_VALUE : random.nextLong() >> random.nextInt(64);
            case FLOAT32: return dice == 0 ? Float.NaN : dice == 1 ? 1e10f : random.nextInt(1000) / 8f;
            case FLOAT64: return dice == 0 ? Double.NEGATIVE_INFINITY : dice == 1 ? 1e-7 : random.nextInt(100000) / 64d;
            case STRING: return words[random.nextInt(words.length)] + words[random.nextInt(words.length)];
            case BYTES: byte[] bytes = new byte[random.nextInt(20)]; random.nextBytes(bytes); return bytes;
            case ARRAY:
                List<Object> list = new ArrayList<>();
                for (int i = random.nextInt(4); i > 0; i--) list.add(value(random, schema.valueSchema()));
                return list;
            case MAP:
                Map<Object, Object> map = new HashMap<>();
                for (int i = random.nextInt(30); i > 0; i--)
                    map.put(value(random, schema.keySchema()), value(random, schema.valueSchema()));
                return map;
            default:
                Struct struct = new Struct(schema);
                for (Field field : schema.fields()) struct.put(field, value(random, field.schema()));
                return struct;
        }
    }
}
