import com.fasterxml.jackson.databind.JsonNode;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.common.metrics.PluginMetrics;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.errors.ConnectException;
import org.apache.kafka.connect.runtime.*;

/** An instance of a connector. It sends its task configs whenever they may have changed. */
final class ConnectorRun extends Run implements ConnectorStatus.Listener, CloseableConnectorContext {
    /** Changes to a connector wait for its start, so a start that hangs must count as failed. */
    private static final long START_SECONDS = 90;
    private static final long RETRY_SECONDS = 10;

    private volatile PluginMetrics metrics;
    private volatile Future<?> startLimit;
    /** The thread that waits for the connector to stop. */
    private volatile Thread stopper;

    ConnectorRun(Host host, JsonNode request) {
        super(host, request);
    }

    @Override
    void start(TargetState state) {
        startLimit = Host.TIMER.schedule(
            () -> fail(new ConnectException("The connector did not start within " + START_SECONDS
                + " s. Check that the worker can reach its external system")),
            START_SECONDS, TimeUnit.SECONDS);
        metrics = worker.metrics().connectorPluginMetrics(name);
        worker.startConnector(name, config, this, this, state, (error, reached) -> {});
    }

    @Override
    void stop() {
        cancelStartLimit();
        if (worker.connectorNames().contains(name)) {
            stopper = Thread.currentThread();
            worker.stopAndAwaitConnector(name);
        } else {
            close();
        }
    }

    @Override
    public void close() {
        // Apache Kafka also closes the context when it abandons a connector that is still running.
        if (Thread.currentThread() == stopper) return;
        if (metrics instanceof AutoCloseable open) Utils.closeQuietly(open, "plugin metrics");
        enqueue(() -> end(null));
    }

    @Override
    void fail(Throwable error) {
        cancelStartLimit();
        host.channel.send("failed", "run", number, "error", trace(error));
        Watchdog.haltIfOutOfMemory(error);
    }

    private void cancelStartLimit() {
        if (startLimit != null) startLimit.cancel(false);
    }

    @Override
    public void requestTaskReconfiguration() {
        enqueue(() -> {
            if (!worker.isRunning(name)) return;
            try {
                sendTasks();
            } catch (RuntimeException error) {
                Host.TIMER.schedule(this::requestTaskReconfiguration, RETRY_SECONDS, TimeUnit.SECONDS);
                throw error;
            }
        });
    }

    private void sendTasks() {
        ConnectorConfig parsed = worker.isSinkConnector(name)
            ? new SinkConnectorConfig(host.plugins, config)
            : new SourceConnectorConfig(host.plugins, config, worker.isTopicCreationEnabled());
        // Put the variables back, since the worker stores and displays task configs.
        var tasks = AbstractHerder.reverseTransform(
            name, clusterState(0, Map.of()), worker.connectorTaskConfigs(name, parsed));
        cancelStartLimit();
        host.channel.send("tasks", "run", number, "configs", tasks);
    }

    @Override
    public void onStartup(String connector) {
        send("running");
        requestTaskReconfiguration();
    }

    @Override
    public void onPause(String connector) {
        cancelStartLimit();
        send("running");
    }

    @Override String threadName() { return "connector-thread-" + name; }
    @Override public PluginMetrics pluginMetrics() { return metrics; }
    @Override public void raiseError(Exception error) { fail(error); }
    @Override public void onFailure(String connector, Throwable error) { fail(error); }
    @Override public void onResume(String connector) { onStartup(connector); }

    // Martlet's worker decides on these states itself.
    @Override public void onShutdown(String connector) {}
    @Override public void onStop(String connector) {}
    @Override public void onDeletion(String connector) {}
    @Override public void onRestart(String connector) {}
}
