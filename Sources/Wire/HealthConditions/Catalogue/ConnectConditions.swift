extension Condition {
    /// The conditions of Connect workers and their JVMs.
    static let connect: [Condition] = [
        Condition(
            "worker-unreachable", .critical, "a Connect worker that does not respond",
            effect: "its connectors cannot be managed, and may not be running",
            remedy: "start the worker or, if it is running, check its log and the path to its "
                + "REST listener",
            manual: "guides/connect.md#health",
            .threshold(
                metric: "up",
                alerts: [
                    Alert(
                        "KafkaConnectWorkerDown", in: .connect,
                        "up{job=\"martlet-connect\"} == 0",
                        for: "2m",
                        summary: "The Connect worker {{ $labels.instance }} is not responding")
                ])),
        Condition(
            "worker-unhealthy", .critical,
            "a Connect worker that cannot use its group or an internal topic",
            effect: "its tasks may have stopped, and the statuses of connectors may be out of date",
            remedy: "correct the cause that the worker's GET /health reports",
            manual: "guides/connect.md#several-workers",
            .threshold(
                metric: "martlet_connect_worker_problems",
                alerts: [
                    Alert(
                        "KafkaConnectWorkerUnhealthy", in: .connect,
                        "martlet_connect_worker_problems > 0",
                        for: "2m",
                        summary: "The Connect worker {{ $labels.instance }} cannot use its group "
                            + "or an internal topic")
                ])),
        Condition(
            "connector-failed", .critical, "a connector that has failed",
            effect: "it neither starts nor reconfigures its tasks",
            remedy: "correct the cause in the connector's status, and restart it",
            manual: "guides/connect.md#health",
            .fault(
                events: ["connector-failed"], metric: "kafka_connect_connector_status",
                alerts: [
                    Alert(
                        "KafkaConnectorFailed", in: .connect,
                        "kafka_connect_connector_status{status=\"failed\"} > 0",
                        for: "1m",
                        summary: "Connector {{ $labels.connector }} has failed")
                ])),
        Condition(
            "connector-retrying", .warning, "a connector that retries after an error",
            effect: "its tasks keep running, but the topics, groups or tables in its status and "
                + "any new ones are not copied",
            remedy: "correct the cause in the connector's status; the connector then resumes by "
                + "itself",
            manual: "guides/connect.md#health",
            .fault(
                events: ["connector-retrying"], metric: "martlet_connect_connector_retrying",
                alerts: [
                    Alert(
                        "KafkaConnectorRetrying", in: .connect,
                        "martlet_connect_connector_retrying > 0",
                        for: "5m",
                        summary: "Connector {{ $labels.connector }} keeps retrying after errors")
                ])),
        Condition(
            "task-failed", .critical, "a connector's task that has failed",
            effect: "it copies no records until it is restarted",
            remedy: "correct the cause in the task's status, and restart it",
            manual: "guides/connect.md#health",
            .fault(
                events: ["task-failed"], metric: "kafka_connect_connector_task_status",
                alerts: [
                    Alert(
                        "KafkaConnectTaskFailed", in: .connect,
                        "kafka_connect_connector_task_status{status=\"failed\"} > 0",
                        for: "1m",
                        summary: "Task {{ $labels.task }} of connector {{ $labels.connector }} "
                            + "has failed")
                ])),
        Condition(
            "task-retrying", .warning, "a connector's task that retries after an error",
            effect: "it does not copy the affected records until an attempt succeeds",
            remedy: "check the system that the task's status names; the task then resumes by "
                + "itself",
            manual: "guides/connect.md#health",
            .fault(
                events: ["task-retrying"], metric: "martlet_connect_task_retrying",
                alerts: [
                    Alert(
                        "KafkaConnectTaskRetrying", in: .connect,
                        "martlet_connect_task_retrying > 0",
                        for: "5m",
                        summary: "Task {{ $labels.task }} of connector {{ $labels.connector }} "
                            + "keeps retrying after errors")
                ])),
        Condition(
            "task-stalled", .critical,
            "a connector's task that has input and commits nothing, or repeats the same records",
            effect: "it falls behind, and may write duplicates",
            remedy: "check the system that it writes to, and any error in its status; if one "
                + "write of a sink needs longer, raise consumer.override.max.poll.interval.ms",
            manual: "guides/connect.md#health",
            .fault(
                events: ["task-stalled"], metric: "martlet_connect_task_stalled",
                alerts: [
                    Alert(
                        "KafkaConnectTaskStalled", in: .connect,
                        "martlet_connect_task_stalled > 0",
                        for: "2m",
                        summary: "Task {{ $labels.task }} of connector {{ $labels.connector }} "
                            + "is running, but makes no progress")
                ])),
        Condition(
            "task-missed-records", .critical,
            "records that were deleted before a sink or a mirror read them",
            effect: "the copy has a gap",
            remedy: "find the partition and the offsets in the worker's log, and raise the "
                + "topic's retention or the connector's tasks.max",
            manual: "guides/connect.md#health",
            .trend(
                events: ["task-missed-records"],
                metric: "martlet_connect_task_missed_records_total",
                alerts: [
                    Alert(
                        "KafkaConnectTaskMissedRecords", in: .connect,
                        "martlet_connect_task_missed_records_total > 0 unless "
                            + "martlet_connect_task_missed_records_total "
                            + "== martlet_connect_task_missed_records_total offset 1h",
                        summary: "Task {{ $labels.task }} of connector {{ $labels.connector }} "
                            + "has missed records that were deleted before it read them")
                ])),
        Condition(
            "task-restarts", .warning,
            "a connector's task that has failed or lost its JVM three times in ten minutes",
            effect: "it falls behind, and each restart can duplicate records",
            remedy: "find the cause of the exits in the worker's log",
            manual: "guides/connect.md#health",
            .threshold(
                metric: "martlet_connect_task_recent_exits",
                alerts: [
                    Alert(
                        "KafkaConnectTaskRestarts", in: .connect,
                        "martlet_connect_task_recent_exits > 2",
                        summary: "Task {{ $labels.task }} of connector {{ $labels.connector }} "
                            + "has exited {{ $value }} times in ten minutes")
                ])),
        Condition(
            "jvm-restarts", .critical,
            "a Connect worker whose JVM has exited three times in ten minutes",
            effect: "all Java connectors of the worker keep starting again, and can duplicate "
                + "records",
            remedy: "find the cause in the worker's log; if the JVM runs out of memory, raise "
                + "-Xmx in martlet.connect.java.options",
            manual: "guides/java-connectors.md#failures",
            .fault(
                events: ["jvm-exited"], metric: "martlet_connect_java_recent_exits",
                alerts: [
                    Alert(
                        "KafkaConnectJVMRestarts", in: .connect,
                        "martlet_connect_java_recent_exits > 2",
                        summary: "The JVM of {{ $labels.instance }} has exited {{ $value }} "
                            + "times in ten minutes")
                ])),
    ]
}
