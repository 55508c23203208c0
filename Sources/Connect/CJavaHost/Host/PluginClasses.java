import java.util.*;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Connector;
import org.apache.kafka.connect.errors.ConnectException;
import org.apache.kafka.connect.runtime.isolation.*;
import org.apache.kafka.connect.storage.*;
import org.apache.kafka.connect.transforms.Transformation;

/** The classes that configs name: whether the JVM has them, and which keys are their passwords. */
final class PluginClasses {
    private static final List<String> CONVERTERS =
        List.of("key.converter", "value.converter", "header.converter");
    /** The plugin that has the Java classes of a package. */
    private static final Map<String, String> ORIGINS = Map.of(
        "io.confluent.connect.avro.", "Confluent's kafka-connect-avro-converter",
        "io.confluent.connect.protobuf.", "Confluent's kafka-connect-protobuf-converter",
        "io.confluent.connect.json.", "Confluent's kafka-connect-json-schema-converter",
        "io.confluent.connect.transforms.", "Confluent's connect-transforms",
        "io.debezium.", "a Debezium connector");

    private final Plugins plugins;
    /** The full name of each of the worker's built-in classes, by every name that selects it. */
    private final Map<String, String> builtIn;
    /** The worker's default converters that the JVM lacks, by key. */
    final Map<String, String> absentDefaults = new HashMap<>();

    PluginClasses(Plugins plugins, Map<String, String> builtIn) {
        this.plugins = plugins;
        this.builtIn = builtIn;
    }

    /** Returns all plugins. The versions of a class are in ascending order. */
    List<PluginDesc<?>> all() {
        List<PluginDesc<?>> all = new ArrayList<>(plugins.sinkConnectors());
        all.addAll(plugins.sourceConnectors());
        all.addAll(plugins.transformations());
        all.addAll(plugins.predicates());
        all.addAll(plugins.converters());
        all.addAll(plugins.headerConverters());
        return all;
    }

    /**
     * Replaces the default converters that the JVM lacks, without which Apache Kafka's worker does
     * not start. {@code require} keeps every connector from using the substitute.
     */
    void replaceAbsentDefaults(Map<String, String> worker) {
        for (String key : CONVERTERS) {
            String name = worker.get(key);
            if (name == null || find(name) != null) continue;
            absentDefaults.put(key, name);
            worker.keySet().removeIf(other -> other.startsWith(key + "."));
            worker.put(key, StringConverter.class.getName());
        }
    }

    /** Returns an error for each key whose converter, transform or predicate the JVM lacks. */
    Map<String, String> errors(Map<String, String> config) {
        List<String> keys = new ArrayList<>(CONVERTERS);
        for (String list : List.of("transforms", "predicates")) {
            for (String alias : Objects.toString(config.get(list), "").split(",")) {
                keys.add(list + "." + alias.trim() + ".type");
            }
        }
        Map<String, String> errors = new TreeMap<>();
        for (String key : keys) {
            String name = config.get(key);
            if (name == null && absentDefaults.containsKey(key)) {
                errors.put(key, "The worker's default " + explain(key, absentDefaults.get(key)));
            } else if (name != null && !name.isBlank() && find(name) == null) {
                errors.put(key, explain(key, name));
            }
        }
        return errors;
    }

    /** Throws the errors of a config, if it has any. */
    void require(Map<String, String> config) {
        Collection<String> errors = errors(config).values();
        if (!errors.isEmpty()) throw new ConnectException(String.join("\n", errors));
    }

    private String explain(String key, String name) {
        String setting = key + "=" + name, full = builtIn.get(name.trim());
        if (full != null && find(full) != null) {
            return setting + " is a name that only native connectors know. Use " + full;
        }
        String problem = full == null ? " is not a class of any Java plugin"
            : " is built in, but this connector runs in the JVM, which has no built-in converters "
                + "or transforms";
        String origin = ORIGINS.entrySet().stream()
            .filter(entry -> Objects.toString(full, name).startsWith(entry.getKey()))
            .map(Map.Entry::getValue).findFirst().orElse("its plugin");
        return setting + problem + ". Put the jars of " + origin + " into a directory in plugin.path "
            + "and restart the worker, or set " + key + " to another class in the connector's "
            + "config. plugin.discovery=service_load skips old plugins";
    }

    /** Returns the keys of type PASSWORD in all versions of a class, or null if it is absent. */
    Set<String> passwords(String name) throws ReflectiveOperationException {
        Class<?> latest = find(name);
        if (latest == null) return null;
        Set<Class<?>> versions = new HashSet<>(Set.of(latest));
        for (PluginDesc<?> plugin : all()) {
            if (plugin.className().equals(latest.getName())) versions.add(plugin.pluginClass());
        }
        Set<String> keys = new TreeSet<>();
        for (Class<?> version : versions) {
            try (LoaderSwap swap = plugins.withClassLoader(version.getClassLoader())) {
                ConfigDef definition = definition(version);
                if (definition == null) continue;
                definition.configKeys().forEach((key, declared) -> {
                    if (declared.type == ConfigDef.Type.PASSWORD) keys.add(key);
                });
            }
        }
        return keys;
    }

    /** A config may name any class, so only a plugin's is instantiated. */
    private static ConfigDef definition(Class<?> type) throws ReflectiveOperationException {
        for (Class<?> kind : List.of(
                Connector.class, Converter.class, HeaderConverter.class, Transformation.class,
                org.apache.kafka.connect.transforms.predicates.Predicate.class)) {
            if (!kind.isAssignableFrom(type)) continue;
            return (ConfigDef) kind.getMethod("config").invoke(type.getConstructor().newInstance());
        }
        throw new ConnectException(type.getName() + " is not a plugin");
    }

    private Class<?> find(String name) {
        try {
            return plugins.pluginClass(name.trim());
        } catch (ClassNotFoundException absent) {
            return null;
        }
    }
}
