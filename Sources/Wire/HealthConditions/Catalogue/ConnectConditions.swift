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
            effect: "it copies no records until an attempt succeeds",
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
