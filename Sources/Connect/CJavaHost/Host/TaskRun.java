import com.fasterxml.jackson.databind.JsonNode;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.connect.errors.ConnectException;
import org.apache.kafka.connect.runtime.*;
import org.apache.kafka.connect.sink.SinkConnector;
import org.apache.kafka.connect.storage.*;
import org.apache.kafka.connect.util.ConnectorTaskId;

/** An instance of a task. */
final class TaskRun extends Run implements TaskStatus.Listener {
    private final ConnectorTaskId id;
    private final ClusterConfigState cluster;
    /** An error outside the task, such as a config provider's, for which it was stopped. */
    private volatile Throwable failure;
    private volatile boolean isSource;

    /** Apache Kafka's store of active topics, which here reports each new one to the worker. */
    static final class Topics extends MemoryStatusBackingStore {
        final Map<ConnectorTaskId, TaskRun> tasks = new ConcurrentHashMap<>();

        @Override
        public void put(TopicStatus status) {
            super.put(status);
            TaskRun task = tasks.get(new ConnectorTaskId(status.connector(), status.task()));
            task.host.channel.send("topic", "run", task.number, "topic", status.topic());
        }
    }

    TaskRun(Host host, JsonNode request) {
        super(host, request);
        id = new ConnectorTaskId(name, request.get("task").asInt());
        cluster = clusterState(
            request.get("taskCount").asInt(),
            Map.of(id, WorkerChannel.strings(request.get("taskConfig"))));
    }

    @Override
    void start(TargetState state) {
        // As with a native task, a new instance reports its topics again.
        List.copyOf(host.topics.getAllTopics(name))
            .forEach(known -> host.topics.deleteTopic(name, known.topic()));
        host.topics.tasks.put(id, this);
        Map<String, String> own = cluster.taskConfig(id);
        Class<?> type = host.plugins.connectorClass(config.get("connector.class"));
        isSource = !SinkConnector.class.isAssignableFrom(type);
        if (!isSource) {
            worker.startSinkTask(id, cluster, config, own, this, state);
        } else if (worker.config().exactlyOnceSourceEnabled()) {
            worker.startExactlyOnceSourceTask(
                id, cluster, config, own, this, state, () -> await("fence"), () -> await("confirm"));
        } else {
            worker.startSourceTask(id, cluster, config, own, this, state);
        }
    }

    /** Has the worker perform a step of zombie fencing (KIP-618). */
    private void await(String step) {
        try {
            host.channel.call(step, "run", number);
        } catch (InterruptedException | ExecutionException error) {
            throw new ConnectException("Cannot take over from the earlier tasks", error);
        }
    }

    @Override
    void stop() {
        if (worker.taskIds().contains(id)) worker.stopAndAwaitTask(id);
    }

    /**
     * A sink that catches the interrupt returns from {@code put} or {@code flush} as if it had
     * written its records, and a tolerant source skips the record whose transform was interrupted.
     * The stopping task would commit the offsets of both.
     */
    @Override
    boolean isInterruptible() {
        String tolerance = Objects.toString(config.get("errors.tolerance"), "").trim();
        return isSource && !tolerance.equalsIgnoreCase("all");
    }

    /** Called when the task has closed or could not be built. */
    private void finish(Throwable error) {
        enqueue(() -> {
            try {
                // This releases the task's id and metrics.
                stop();
            } finally {
                host.topics.tasks.remove(id, this);
                end(error);
            }
        });
    }

    @Override
    void fail(Throwable error) {
        // A task that still runs must stop first, and is not reported as ended if it does not.
        enqueue(() -> {
            failure = error;
            if (worker.taskIds().contains(id)) stop(); else finish(error);
        });
    }

    @Override String threadName() { return "task-thread-" + id; }
    @Override public void onStartup(ConnectorTaskId task) { send("running"); }
    @Override public void onPause(ConnectorTaskId task) { send("running"); }
    @Override public void onResume(ConnectorTaskId task) { send("running"); }
    @Override public void onFailure(ConnectorTaskId task, Throwable error) { finish(error); }
    @Override public void onShutdown(ConnectorTaskId task) { finish(failure); }

    // Only a herder causes these.
    @Override public void onDeletion(ConnectorTaskId task) {}
    @Override public void onRestart(ConnectorTaskId task) {}
}
