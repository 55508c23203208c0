import com.fasterxml.jackson.databind.JsonNode;
import java.io.*;
import java.lang.reflect.Field;
import java.lang.reflect.Proxy;
import java.nio.file.*;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.connect.connector.policy.ConnectorClientConfigOverridePolicy;
import org.apache.kafka.connect.errors.ConnectException;
import org.apache.kafka.connect.runtime.*;
import org.apache.kafka.connect.runtime.distributed.DistributedConfig;
import org.apache.kafka.connect.runtime.isolation.*;
import org.apache.kafka.connect.runtime.rest.entities.*;
import org.apache.kafka.connect.runtime.rest.errors.ConnectRestException;
import org.apache.kafka.connect.runtime.standalone.*;
import org.apache.kafka.connect.util.Callback;
import org.apache.kafka.connect.util.FutureCallback;

/**
 * Runs Apache Kafka's {@code Worker} as Martlet's worker directs it (ADR 64). Martlet joins the
 * files of this directory into one, which Java's source launcher compiles.
 */
final class Host {
    /** In-memory files that the worker has opened for this process. */
    private static final String LOG_CONFIG = "/proc/self/fd/4", PROPERTIES = "/proc/self/fd/5";

    /** The status of the reply to {@code start} if Apache Kafka lacks something that we use. */
    private static final int INCOMPATIBLE = 501;
    /** The exit codes after SIGTERM, and after a plugin has called {@code System.exit}. */
    private static final int TERMINATED = 143, PLUGIN_EXITED = 5;

    static final ScheduledExecutorService TIMER = Executors.newSingleThreadScheduledExecutor();

    final WorkerChannel channel;
    final Plugins plugins;
    final PluginClasses classes;
    final Worker worker;
    /** Never started. It validates configs, describes plugins and sets log levels. */
    final StandaloneHerder herder;
    final Map<Long, Run> runs = new ConcurrentHashMap<>();
    final TaskRun.Topics topics = new TaskRun.Topics();
    /** How long a run may take to stop before its thread is interrupted. */
    final long interruptAfterMs;
    private JsonNode levels;

    public static void main(String[] arguments) throws IOException {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            Watchdog.haltIfOutOfMemory(error);
            error.printStackTrace();
        });
        configureLogging();
        WorkerChannel channel = new WorkerChannel();
        JsonNode start = channel.read();
        try {
            Host host = new Host(channel, start);
            channel.reply(start, host::catalog);
            host.serve(new Watchdog(start.get("leaseMs").asLong()));
        } catch (Throwable error) {
            Watchdog.haltIfOutOfMemory(error);
            error.printStackTrace();
            channel.fail(start, error);
        } finally {
            Runtime.getRuntime().halt(1);
        }
    }

    private static void configureLogging() throws IOException {
        Files.writeString(Path.of(LOG_CONFIG), """
            <Configuration shutdownHook="disable">
              <Appenders>
                <Console name="worker" target="SYSTEM_ERR">
                  <PatternLayout pattern="%p %X{connector.context}%m (%c)%n"/>
                </Console>
              </Appenders>
              <Loggers>
                <Logger name="org.apache.kafka" level="WARN"/>
                <Root level="INFO"><AppenderRef ref="worker"/></Root>
              </Loggers>
            </Configuration>""");
        System.getProperties().putIfAbsent("log4j2.configurationFile", LOG_CONFIG);
    }

    private Host(WorkerChannel channel, JsonNode start) throws Exception {
        this.channel = channel;
        checkReflection();
        interruptAfterMs = start.get("interruptAfterMs").asLong();
        Map<String, String> properties = WorkerChannel.strings(start.get("properties"));
        boolean isDistributed = start.get("distributed").asBoolean();
        // Apache Kafka would pass it as a topic config when it creates a connector's offsets topic.
        if (isDistributed) properties.remove("offset.storage.file.filename");
        publish(properties, isDistributed);
        plugins = new Plugins(properties);
        plugins.compareAndSwapWithDelegatingLoader();
        classes = new PluginClasses(plugins, WorkerChannel.strings(start.get("builtIn")));
        classes.replaceAbsentDefaults(properties);
        WorkerConfig config =
            isDistributed ? new DistributedConfig(properties) : new StandaloneConfig(properties);
        // Otherwise the config queries a broker, and the JVM could not restart during an outage.
        String clusterId = start.get("clusterId").asText();
        set(WorkerConfig.class, "kafkaClusterId", config, clusterId);
        var policy = plugins.newPlugin(
            config.getString(WorkerConfig.CONNECTOR_CLIENT_POLICY_CLASS_CONFIG), config,
            ConnectorClientConfigOverridePolicy.class);
        worker = new Worker(
            start.get("workerId").asText(), Time.SYSTEM, plugins, config,
            new WorkerOffsets(channel),
            policy);
        herder = new StandaloneHerder(worker, clusterId, policy);
        set(Worker.class, "herder", worker, herderOfTasks());
        set(Worker.class, "workerConfigTransformer", worker, reporting(worker.configTransformer()));
        worker.start();
        // A service manager sends SIGTERM to all processes at once. Tasks then commit their offsets.
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            Run.isExiting = true;
            int code = isExitCalled() ? PLUGIN_EXITED : TERMINATED;
            TIMER.schedule(
                () -> Runtime.getRuntime().halt(code), interruptAfterMs, TimeUnit.MILLISECONDS);
            worker.stop();
        }));
    }

    /** Returns whether the JVM is shutting down because of a call, rather than a signal. */
    private static boolean isExitCalled() {
        return Thread.getAllStackTraces().values().stream().flatMap(Arrays::stream).anyMatch(frame ->
            frame.getClassName().equals("java.lang.Runtime") && frame.getMethodName().equals("exit"));
    }

    /** Checks the members that the host reaches by name. The compiler has checked all others. */
    private static void checkReflection() {
        checkField(WorkerConfig.class, "kafkaClusterId", String.class);
        checkField(Worker.class, "herder", Herder.class);
        checkField(Worker.class, "workerConfigTransformer", WorkerConfigTransformer.class);
        try {
            Herder.class.getMethod("statusBackingStore");
            Herder.class.getMethod("restartConnector", long.class, String.class, Callback.class);
        } catch (NoSuchMethodException missing) {
            throw new ConnectRestException(INCOMPATIBLE, "method " + missing.getMessage());
        }
    }

    private static void checkField(Class<?> owner, String name, Class<?> type) {
        if (Arrays.stream(owner.getDeclaredFields())
                .noneMatch(field -> field.getName().equals(name) && field.getType() == type)) {
            throw new ConnectRestException(
                INCOMPATIBLE, "field " + name + " of " + owner.getSimpleName());
        }
    }

    /** Some plugins, such as Iceberg's sink, find the worker's properties on the command line. */
    private static void publish(Map<String, String> properties, boolean isDistributed)
            throws IOException {
        Properties file = new Properties();
        file.putAll(properties);
        try (OutputStream output = new FileOutputStream(PROPERTIES)) {
            file.store(output, null);
        }
        String main = isDistributed ? "ConnectDistributed" : "ConnectStandalone";
        System.setProperty(
            "sun.java.command", "org.apache.kafka.connect.cli." + main + " " + PROPERTIES);
    }

    private static void set(Class<?> type, String name, Object object, Object value)
            throws ReflectiveOperationException {
        Field field = type.getDeclaredField(name);
        field.setAccessible(true);
        field.set(object, value);
    }

    /**
     * Returns a transformer that reports each config before a plugin receives it, so that the
     * worker can hide its secrets in the log. A provider may return a new secret on every call.
     */
    private WorkerConfigTransformer reporting(WorkerConfigTransformer original) {
        return new WorkerConfigTransformer(worker, Map.of()) {
            @Override
            public Map<String, String> transform(String connector, Map<String, String> raw) {
                if (raw == null) return null;
                Map<String, String> resolved = original.transform(connector, raw);
                var config = new HashMap<String, Object>(Map.of("raw", raw, "resolved", resolved));
                config.put("connector", connector);
                try {
                    channel.call("secrets", "config", config);
                } catch (InterruptedException | ExecutionException error) {
                    throw new ConnectException("Cannot report secrets to the worker", error);
                }
                return resolved;
            }

            @Override public void close() { original.close(); }
        };
    }

    /** Returns the herder that {@code Worker} calls for active topics and for expiring secrets. */
    private Object herderOfTasks() {
        return Proxy.newProxyInstance(
            Herder.class.getClassLoader(), new Class<?>[] {Herder.class},
            (proxy, method, given) -> {
                if (method.getName().equals("statusBackingStore")) return topics;
                if (method.getName().equals("restartConnector") && given[0] instanceof Long ttl) {
                    Future<?> expiry = TIMER.schedule(
                        () -> runs.values().forEach(run -> run.checkSecrets((String) given[1])),
                        ttl, TimeUnit.MILLISECONDS);
                    return (HerderRequest) () -> expiry.cancel(false);
                }
                return method.invoke(herder, given);
            });
    }

    private Object catalog() {
        return classes.all().stream().map(plugin -> Map.of(
            "class", plugin.className(), "type", plugin.typeName(), "version", plugin.version()))
            .toList();
    }

    /** Dispatches messages until the channel is closed. Plugins never run on this thread. */
    private void serve(Watchdog watchdog) throws IOException {
        ExecutorService requests = Executors.newCachedThreadPool();
        for (JsonNode next; (next = channel.read()) != null; ) {
            watchdog.renewLease();
            JsonNode message = next;
            Run run = runs.get(message.path("run").asLong());
            switch (message.path("op").asText()) {
                case "reply" -> channel.complete(message);
                case "ping" -> channel.reply(message, () -> setLevels(message.get("levels")));
                case "startConnector" -> new ConnectorRun(this, message).begin();
                case "startTask" -> new TaskRun(this, message).begin();
                case "pause" -> {
                    if (run != null) run.setPaused(message.get("paused").asBoolean());
                }
                case "stop" -> {
                    if (run != null) run.requestStop();
                }
                default -> requests.execute(() -> channel.reply(message, () -> respond(message)));
            }
        }
    }

    private Object respond(JsonNode request) throws Exception {
        String op = request.get("op").asText();
        if (op.equals("metrics")) return metrics();
        if (op.equals("keys")) return herder.connectorPluginConfig(request.get("class").asText());
        if (op.equals("passwords")) return classes.passwords(request.get("class").asText());
        Map<String, String> raw = WorkerChannel.strings(request.get("config"));
        Map<String, String> config = worker.configTransformer().transform(raw);
        try {
            return respond(op, request, raw, config);
        } catch (Exception | LinkageError error) {
            throw new WorkerChannel.Failure(error, text -> Run.hide(text, raw, config));
        }
    }

    private Object respond(
            String op, JsonNode request, Map<String, String> raw, Map<String, String> config)
            throws Exception {
        String name = config.get("name");
        switch (op) {
            case "validate":
                return new Validation(this, raw, config).run(request.get("connects").asBoolean());
            case "offsets":
                var offsets = new FutureCallback<ConnectorOffsets>();
                worker.connectorOffsets(name, config, offsets);
                return offsets.get();
            case "setOffsets":
                // Without offsets, the request is a reset.
                var changed = request.has("body")
                    ? WorkerChannel.JSON.treeToValue(request.get("body"), ConnectorOffsets.class)
                        .toMap()
                    : null;
                var outcome = new FutureCallback<Message>();
                worker.modifyConnectorOffsets(name, config, changed, outcome);
                return outcome.get();
            case "fence":
                return worker.fenceZombies(name, request.get("tasks").asInt(), config).get();
            default:
                throw new IllegalArgumentException("unknown request " + op);
        }
    }

    /** Returns the numeric metrics of connectors, tasks and plugins. */
    private Object metrics() {
        List<Object> found = new ArrayList<>();
        worker.metrics().metrics().metrics().forEach((name, metric) -> {
            // The worker's own group counts states that only Martlet's worker knows.
            if (!name.tags().containsKey("connector")
                || name.group().equals("connect-worker-metrics")) return;
            if (metric.metricValue() instanceof Number value
                && Double.isFinite(value.doubleValue())) {
                found.add(Map.of(
                    "group", name.group(), "name", name.name(), "tags", name.tags(),
                    "value", value.doubleValue()));
            }
        });
        return found;
    }

    /** Applies the levels that users have set, which are pairs of a logger and its level. */
    private Object setLevels(JsonNode wanted) {
        if (!wanted.equals(levels)) {
            wanted.forEach(
                pair -> herder.setWorkerLoggerLevel(pair.get(0).asText(), pair.get(1).asText()));
        }
        levels = wanted;
        return null;
    }
}
