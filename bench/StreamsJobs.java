import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.Properties;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.kstream.WindowedSerdes;

/**
 * The jobs of StreamsLoad/EndToEnd.swift in Kafka Streams, with its default settings.
 *
 * <p>Each input line "JOB BOOTSTRAP RECORDS INPUT OUTPUT DIRECTORY" runs a new application in this
 * JVM, so that later runs use compiled code. The response is the elapsed time and the CPU time in
 * seconds, from the first record until the application has committed and closed.
 */
public class StreamsJobs {
    private final CountDownLatch done = new CountDownLatch(1);
    private final long records;
    private long processed;
    private long startTime;
    private long startCpu;

    private StreamsJobs(long records) {
        this.records = records;
    }

    public static void main(String[] arguments) throws Exception {
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            String[] words = line.split(" ", 6);
            new StreamsJobs(Long.parseLong(words[2])).run(words[0], words[1], words[3], words[4], words[5]);
        }
    }

    private static long cpuNanoseconds() {
        return ManagementFactory.getPlatformMXBean(com.sun.management.OperatingSystemMXBean.class).getProcessCpuTime();
    }

    /** Counts a record. Only the single stream thread calls this. */
    private void count(String key, String value) {
        if (processed++ == 0) {
            startTime = System.nanoTime();
            startCpu = cpuNanoseconds();
        }
        if (processed == records) done.countDown();
    }

    private void run(String job, String bootstrap, String input, String output, String directory) throws Exception {
        StreamsBuilder builder = new StreamsBuilder();
        KStream<String, String> stream = builder.<String, String>stream(input).peek(this::count);
        switch (job) {
            case "filter" -> stream.filter((key, value) -> value.charAt(0) == 'a').to(output);
            case "count" -> stream.groupByKey().count().toStream().to(output, Produced.valueSerde(Serdes.Long()));
            case "windows" -> stream.groupByKey()
                .windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofSeconds(60), Duration.ofSeconds(30)))
                .count().toStream()
                .to(output, Produced.with(WindowedSerdes.timeWindowedSerdeFrom(String.class, 60_000), Serdes.Long()));
            case "join" -> stream
                .join(builder.<String, String>stream("table").peek(this::count).toTable(), (value, row) -> row)
                .to(output);
            default -> throw new IllegalArgumentException("unknown job " + job);
        }
        Properties settings = new Properties();
        settings.put(StreamsConfig.APPLICATION_ID_CONFIG, job + "-" + UUID.randomUUID());
        settings.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, bootstrap);
        settings.put(StreamsConfig.STATE_DIR_CONFIG, directory);
        settings.put(StreamsConfig.DEFAULT_KEY_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        settings.put(StreamsConfig.DEFAULT_VALUE_SERDE_CLASS_CONFIG, Serdes.StringSerde.class);
        try (KafkaStreams streams = new KafkaStreams(builder.build(), settings)) {
            streams.setUncaughtExceptionHandler(error -> {
                error.printStackTrace();
                Runtime.getRuntime().halt(1);
                return null;
            });
            streams.start();
            if (!done.await(60, TimeUnit.SECONDS)) {
                System.err.println(job + " did not process " + records + " records in 60 s; state " + streams.state());
                Runtime.getRuntime().halt(1);
            }
        }
        System.out.println("result " + (System.nanoTime() - startTime) / 1e9 + " " + (cpuNanoseconds() - startCpu) / 1e9);
    }
}
