import java.io.PrintStream;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import kafka.server.ControllerConfigurationValidator;
import kafka.server.KafkaConfig;
import org.apache.kafka.clients.admin.AdminClientConfig;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.InvalidRequestException;
import org.apache.kafka.coordinator.group.GroupConfig;
import org.apache.kafka.server.config.AbstractKafkaConfig;
import org.apache.kafka.server.config.QuotaConfig;
import org.apache.kafka.server.metrics.ClientMetricsConfigs;
import org.apache.kafka.storage.internals.log.LogConfig;

/** Writes Apache Kafka's config definitions and validation verdicts. See README.md. */
public class ConfigVerdicts {
    static final Map<String, String> NODE = Map.of(
        "process.roles", "broker,controller", "node.id", "1",
        "controller.quorum.voters", "1@localhost:9093", "controller.listener.names", "CONTROLLER",
        "listeners", "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093");
    static final List<String> ODD_NUMBERS = List.of(
        "+7", " 7 ", "07", "7.0", "7L", "0x7", "1_0", "1e3", "-0", "--1", "\u0667", "\uff11\uff10\uff10");
    static final List<String> REALS = List.of(
        "0", "1", "0.5", "-0.1", "1.1", ".5", "1.", "5e-1", "0.5d", "0.5F", "0,5", "NaN", "nan",
        "Infinity", "-Infinity", "inf", "1e999", "-0.0", "0x1p-1", "0x1", ".", "e1", "");
    static final List<String> REPLICAS = List.of(
        "*", " * ", "*,*", "*,", "0:1", "0:1,1:2", "0:1,0:1", "0:1,", ",", "0:", "0", "0:1:2", "-1:1",
        "0:1,*", "a:b", "0 :1");
    static final List<String> MATCHES = List.of(
        "client_id=a", "client_id=a.*", " client_id = a ", "client _id=a", "client_id=", "client_id= ,",
        "client_id=a=", "client_id=a==", "client_id=a=b", "client_id==a", "=a", "client_id", "other=a",
        "client_id=(", "client_id=[a", "client_id=*", "client_id=a{2", "client_id=a)", "client_id=\\",
        "client_id=(?i)a+?", "client_id=\\d+", "client_source_port=90.*,client_id=a");
    static final List<String> RESETS = List.of(
        "earliest", "latest", "none", "EARLIEST", "by_duration", "by_duration:", "by_duration:PT1H",
        "by_duration:-PT1H", "by_duration:P1D", "by_duration:pt1.5s", "by_duration:P1M", "by_duration:1");
    static final Random RANDOM = new Random(42);
    static final ControllerConfigurationValidator CONTROLLER =
        new ControllerConfigurationValidator(node(Map.of()));

    public static void main(String[] args) throws Exception {
        ConfigDef broker = new ConfigDef(AbstractKafkaConfig.CONFIG_DEF);
        QuotaConfig.brokerQuotaConfigs().configKeys().values().forEach(broker::define);
        Map<String, Map<String, ConfigDef.ConfigKey>> tables = new TreeMap<>(Map.of(
            "broker", broker.configKeys(), "topic", LogConfig.configKeys(),
            "group", GroupConfig.CONFIG_DEF.configKeys(),
            "client-metrics", ClientMetricsConfigs.configDef().configKeys(),
            "producer", ProducerConfig.configDef().configKeys(),
            "consumer", ConsumerConfig.configDef().configKeys(),
            "admin", AdminClientConfig.configDef().configKeys()));
        try (PrintStream keys = new PrintStream("keys.tsv", "UTF-8");
             PrintStream values = new PrintStream("values.tsv", "UTF-8");
             PrintStream sets = new PrintStream("sets.tsv", "UTF-8")) {
            for (String kind : tables.keySet()) {
                Map<String, List<String>> accepted = new TreeMap<>();
                for (ConfigDef.ConfigKey key : new TreeMap<>(tables.get(kind)).values()) {
                    keys.println(String.join("\t", kind, key.name, key.type.name(), defaultOf(key)));
                    // Kafka loads the class that such a key names.
                    if (key.type == ConfigDef.Type.CLASS) continue;
                    StringBuilder line = new StringBuilder(kind + "\t" + key.name);
                    for (String value : candidates(kind, key)) {
                        char verdict = verdict(kind, Map.of(key.name, value));
                        line.append('\t').append(verdict).append(value);
                        boolean isNumber = value.matches("[1-9]\\d{2,5}");
                        if (verdict == '+' || isNumber) accepted.computeIfAbsent(key.name, k -> new ArrayList<>()).add(value);
                    }
                    values.println(line);
                }
                if (List.of("broker", "topic", "group").contains(kind)) writeSets(kind, accepted, sets);
            }
        }
    }

    /** Combines values of keys that are close in name order, most of them valid on their own. */
    static void writeSets(String kind, Map<String, List<String>> accepted, PrintStream out) {
        List<String> names = new ArrayList<>(accepted.keySet());
        for (int count = 0; count < (kind.equals("broker") ? 700 : 250); count++) {
            Map<String, String> configs = new TreeMap<>();
            int first = RANDOM.nextInt(names.size());
            for (int index = 0; index < 3; index++) {
                String name = names.get((first + RANDOM.nextInt(8)) % names.size());
                configs.put(name, accepted.get(name).get(RANDOM.nextInt(accepted.get(name).size())));
            }
            out.println(kind + "\t" + verdict(kind, configs) + "\t"
                + configs.entrySet().stream().map(Object::toString).collect(Collectors.joining("\t")));
        }
    }

    static String defaultOf(ConfigDef.ConfigKey key) {
        if (!key.hasDefault() || key.defaultValue == null) return "null";
        return ConfigDef.convertToString(key.defaultValue, key.type);
    }

    static Set<String> candidates(String kind, ConfigDef.ConfigKey key) {
        Set<String> values = new LinkedHashSet<>();
        String range = key.validator == null ? "" : key.validator.toString();
        boolean isResource = List.of("topic", "group", "client-metrics").contains(kind);
        if (!defaultOf(key).equals("null")) values.add(defaultOf(key));
        switch (key.type) {
            case BOOLEAN -> values.addAll(List.of("true", "FALSE", " True ", "1", "yes", ""));
            case DOUBLE -> values.addAll(REALS);
            case SHORT, INT, LONG -> {
                values.addAll(List.of("", "x", "-3", "-2", "-1", "0", "1", "2", "32768", "2147483647", "2147483648"));
                Matcher bounds = Pattern.compile("-?\\d{1,12}").matcher(range + " " + defaultOf(key));
                while (bounds.find()) {
                    for (int step = -1; step <= 1; step++) values.add("" + (Long.parseLong(bounds.group()) + step));
                }
                for (int count = 0; count < 3; count++) values.add("" + (long) Math.pow(10, RANDOM.nextDouble() * 7));
                if (isResource) {
                    values.addAll(ODD_NUMBERS);
                    values.addAll(List.of("99", "100", "3600000", "3600001", "15000", "15001", "60000", "60001",
                        "9223372036854775807", "9223372036854775808"));
                }
            }
            default -> {
                values.addAll(List.of("", "x", "x,x", "x,,y", "__x"));
                Matcher words = Pattern.compile("[\\w-]+").matcher(range.contains("[") ? range.substring(range.indexOf('[')) : "");
                while (words.find()) {
                    String word = words.group();
                    values.addAll(List.of(word, word.toUpperCase(), word.toLowerCase(), word + " , " + word));
                }
                if (key.name.endsWith("throttled.replicas")) values.addAll(REPLICAS);
                if (key.name.equals("match")) values.addAll(MATCHES);
                if (key.name.endsWith("auto.offset.reset")) values.addAll(RESETS);
                if (key.name.contains(".assignor")) values.addAll(List.of("sticky", "range", "simple", "simple,simple"));
            }
        }
        return values;
    }

    static KafkaConfig node(Map<String, String> configs) {
        Properties properties = new Properties();
        properties.putAll(NODE);
        properties.putAll(configs);
        return KafkaConfig.fromProps(properties, false);
    }

    /** Returns + if Kafka accepts the configs, r for INVALID_REQUEST, and - for any other error. */
    static char verdict(String kind, Map<String, String> configs) {
        try {
            switch (kind) {
                case "broker" -> node(configs);
                case "topic" -> alter(ConfigResource.Type.TOPIC, configs);
                case "group" -> alter(ConfigResource.Type.GROUP, configs);
                case "client-metrics" -> alter(ConfigResource.Type.CLIENT_METRICS, configs);
                default -> client(kind, configs);
            }
            return '+';
        } catch (InvalidRequestException e) {
            return 'r';
        } catch (RuntimeException e) {
            return '-';
        }
    }

    static void alter(ConfigResource.Type type, Map<String, String> configs) {
        CONTROLLER.validate(new ConfigResource(type, "name"), configs, Map.of());
    }

    static void client(String kind, Map<String, String> configs) {
        Map<String, Object> all = new HashMap<>(Map.of("bootstrap.servers", "localhost:9092"));
        String codec = "org.apache.kafka.common.serialization.ByteArray";
        all.putAll(Map.of("key.serializer", codec + "Serializer", "value.serializer", codec + "Serializer",
            "key.deserializer", codec + "Deserializer", "value.deserializer", codec + "Deserializer",
            "group.id", "g"));
        all.putAll(configs);
        switch (kind) {
            case "producer" -> new ProducerConfig(all);
            case "consumer" -> new ConsumerConfig(all);
            default -> new AdminClientConfig(all);
        }
    }
}
