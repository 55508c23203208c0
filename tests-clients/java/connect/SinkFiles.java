import io.confluent.connect.avro.AvroData;
import io.confluent.connect.avro.AvroDataConfig;
import io.confluent.kafka.serializers.NonRecordContainer;
import java.io.File;
import java.util.Map;
import org.apache.avro.file.DataFileReader;
import org.apache.avro.file.DataFileWriter;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.kafka.connect.data.SchemaAndValue;

/**
 * Converts Avro files to Connect data and back with Confluent's AvroData, as the Avro converter and
 * the S3 sink do together. The arguments are groups of four: the input file, the output file, and the
 * sink's enhanced.avro.schema.support and connect.meta.data.
 */
public class SinkFiles {
    public static void main(String[] arguments) throws Exception {
        for (int i = 0; i < arguments.length; i += 4) {
            AvroData sink = new AvroData(new AvroDataConfig(Map.of(
                    "enhanced.avro.schema.support", arguments[i + 2], "connect.meta.data", arguments[i + 3])));
            convert(new File(arguments[i]), new File(arguments[i + 1]), sink);
        }
    }

    private static void convert(File input, File output, AvroData sink) throws Exception {
        AvroData converter = new AvroData(new AvroDataConfig(Map.of()));
        try (var reader = new DataFileReader<>(input, new GenericDatumReader<>());
                var writer = new DataFileWriter<>(new GenericDatumWriter<>())) {
            boolean isFirst = true;
            for (Object datum : reader) {
                SchemaAndValue data = converter.toConnectData(reader.getSchema(), datum, 1);
                if (isFirst) {
                    writer.create(sink.fromConnectSchema(data.schema()), output);
                    isFirst = false;
                }
                Object value = sink.fromConnectData(data.schema(), data.value());
                writer.append(value instanceof NonRecordContainer container ? container.getValue() : value);
            }
        }
    }
}
