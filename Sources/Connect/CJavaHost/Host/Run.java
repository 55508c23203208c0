import com.fasterxml.jackson.databind.JsonNode;
import java.io.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.regex.*;
import org.apache.kafka.common.config.ConfigTransformer;
import org.apache.kafka.connect.runtime.*;
import org.apache.kafka.connect.storage.*;
import org.apache.kafka.connect.util.ConnectorTaskId;

/**
 * One instance of a connector or task. Its commands run in order on a thread of its own, so a
 * plugin that hangs delays no other. It sends {@code ended} only when the plugin's {@code stop} has
 * returned; if that message is late, the worker kills the JVM.
 */
abstract class Run {
    /** Whether the JVM is shutting down. Its exit then ends all runs, and the worker restarts them. */
    static volatile boolean isExiting;
    /** The delay after a config provider has failed to renew a secret. */
    private static final long RENEWAL_SECONDS = 10;

    final Host host;
    final Worker worker;
    final long number;
    final String name;
    /** The connector's config as submitted. */
    final Map<String, String> raw;
    /** The connector's config with its variables resolved. */
    volatile Map<String, String> config;
    private final TargetState initialState;
    private final ExecutorService commands = new ThreadPoolExecutor(
        0, 1, 10, TimeUnit.SECONDS, new LinkedBlockingQueue<>());
    private volatile boolean hasEnded;

    Run(Host host, JsonNode request) {
        this.host = host;
        worker = host.worker;
        number = request.get("run").asLong();
        name = request.get("name").asText();
        raw = WorkerChannel.strings(request.get("config"));
        config = raw;
        initialState = state(request.get("paused").asBoolean());
    }

    abstract void start(TargetState state);

    /** Stops the plugin. The run calls {@code end} when it has stopped. */
    abstract void stop();

    /** Reports a failure, which ends a task but not a connector. */
    abstract void fail(Throwable error);

    /** Returns the name that Apache Kafka gives to the plugin's thread. */
    abstract String threadName();

    /** Returns whether the plugin's thread can be interrupted without the loss of a record. */
    boolean isInterruptible() { return true; }

    final void begin() {
        host.runs.put(number, this);
        enqueue(() -> {
            config = worker.configTransformer().transform(name, raw);
            host.classes.require(config);
            start(initialState);
        });
    }

    final void setPaused(boolean isPaused) {
        // The listeners report the outcome.
        enqueue(() -> worker.setTargetState(name, state(isPaused), (error, state) -> {}));
    }

    final void requestStop() {
        enqueue(this::stop);
        // Many tasks sleep in poll. An interrupt stops them without a restart of the JVM.
        Host.TIMER.schedule(() -> {
            if (!isInterruptible()) return;
            for (Thread thread : Thread.getAllStackTraces().keySet()) {
                if (!hasEnded && thread.getName().equals(threadName())) thread.interrupt();
            }
        }, host.interruptAfterMs, TimeUnit.MILLISECONDS);
    }

    /** Requests a restart if this run belongs to the connector, and one of its secrets is new. */
    final void checkSecrets(String connector) {
        if (!name.equals(connector)) return;
        enqueue(() -> {
            try {
                if (!worker.configTransformer().transform(name, raw).equals(config)) send("expired");
            } catch (RuntimeException error) {
                // An outage of the provider must not stop a run whose secrets still work.
                System.err.println("WARN cannot renew the secrets of connector " + name
                    + "; retrying in " + RENEWAL_SECONDS + " s: " + hide(error.toString(), raw, config));
                Host.TIMER.schedule(() -> checkSecrets(connector), RENEWAL_SECONDS, TimeUnit.SECONDS);
            }
        });
    }

    /** Runs a command after the earlier ones, unless the run has ended by then. */
    final void enqueue(Runnable command) {
        commands.execute(() -> {
            // A pool's new thread inherits the class loader of its caller, which may be a plugin's.
            host.plugins.compareAndSwapWithDelegatingLoader();
            try {
                if (!hasEnded) command.run();
            } catch (Throwable error) {
                fail(error);
            }
        });
    }

    /** @param error null after an orderly stop */
    final void end(Throwable error) {
        hasEnded = true;
        host.runs.remove(number);
        if (isExiting) return;
        host.channel.send("ended", "run", number, "error", error == null ? null : trace(error));
        Watchdog.haltIfOutOfMemory(error);
    }

    final void send(String event) {
        host.channel.send(event, "run", number);
    }

    final String trace(Throwable error) {
        StringWriter text = new StringWriter();
        if (Watchdog.isOutOfMemory(error)) {
            text.write("The JVM, which all Java connectors share, ran out of memory. Raise -Xmx in "
                + "martlet.connect.java.options, then restart the task.\n");
        }
        error.printStackTrace(new PrintWriter(text));
        return WorkerChannel.shorten(hide(text.toString(), raw, config));
    }

    /** Returns the part of the cluster's state that Apache Kafka reads for this connector. */
    final ClusterConfigState clusterState(int taskCount, Map<ConnectorTaskId, Map<String, String>> tasks) {
        return new ClusterConfigState(
            0, null, Map.of(name, taskCount), Map.of(name, raw), Map.of(name, initialState), tasks,
            Map.of(), Map.of(), Map.of(), Set.of(), Set.of(), worker.configTransformer());
    }

    /** Replaces the values from config providers in {@code text} with their variables. */
    static String hide(String text, Map<String, String> raw, Map<String, String> resolved) {
        for (String key : raw.keySet()) {
            String value = resolved.get(key);
            if (value != null && value.length() > 2 && !value.equals(raw.get(key))) {
                text = hideParts(text.replace(value, raw.get(key)), raw.get(key), value);
            }
        }
        return text;
    }

    /** Hides the value of each variable in a template such as a URL, which may appear alone. */
    private static String hideParts(String text, String template, String value) {
        Pattern variable = ConfigTransformer.DEFAULT_PATTERN;
        var literals = Arrays.stream(variable.split(template, -1)).map(Pattern::quote).toList();
        Matcher parts = Pattern.compile(String.join("(.*?)", literals), Pattern.DOTALL).matcher(value);
        if (!parts.matches()) return text;
        Matcher variables = variable.matcher(template);
        for (int i = 1; variables.find(); i++) {
            if (parts.group(i).length() > 2) text = text.replace(parts.group(i), variables.group());
        }
        return text;
    }

    private static TargetState state(boolean isPaused) {
        return isPaused ? TargetState.PAUSED : TargetState.STARTED;
    }
}
