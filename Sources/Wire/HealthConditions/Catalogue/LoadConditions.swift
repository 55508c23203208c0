extension Condition {
    /// The conditions of how load is distributed.
    static let load: [Condition] = [
        Condition(
            "event-loops-busy", .warning, "event loops that are idle less than 20% of the time",
            effect: "requests wait for the broker's CPU",
            remedy: "move leaders to other brokers, or add cores",
            manual: "operations/running-a-cluster.md#capacity",
            .trend(
                events: [], metric: "kafka_network_socketserver_networkprocessoravgidle_percent",
                alerts: [
                    Alert(
                        "KafkaEventLoopsBusy",
                        "kafka_network_socketserver_networkprocessoravgidle_percent < 0.2",
                        for: "10m",
                        summary: "The event loops of {{ $labels.instance }} are idle {{ $value "
                            + "| humanizePercentage }} of the time")
                ])),
        Condition(
            "thread-stalled", .warning,
            "a step of an event loop or of the controller that took over 500 ms of CPU time",
            effect: "the thread's other clients, or the cluster's heartbeats, waited that long",
            remedy: "make the named client send smaller or fewer such requests, and report the "
                + "stall as a bug",
            manual: "operations/stalls.md#long-steps",
            .fault(
                events: ["thread-stalled"], metric: "martlet_stall_cpu_seconds",
                alerts: [
                    Alert(
                        "KafkaThreadStalled", "martlet_stall_cpu_seconds > 0",
                        summary: "Thread {{ $labels.thread }} of {{ $labels.instance }} spent {{ "
                            + "$value | humanizeDuration }} on {{ $labels.request }} {{ "
                            + "$labels.principal }} {{ $labels.client_id }}")
                ])),
        Condition(
            "many-items", .warning,
            "very many producer ids, transactional ids, groups, ACLs or client ids",
            effect: "the node may run out of memory, or reject new ones at its limit",
            remedy: "fix the client that creates them, or set a limit above the number that you "
                + "expect",
            manual: "operations/limits.md#too-many-items",
            .threshold(
                metric: "martlet_items",
                alerts: [
                    Alert(
                        "KafkaManyItems", "martlet_items >= martlet_items_warning_level",
                        for: "5m",
                        summary: "{{ $labels.instance }} holds {{ $value }} {{ $labels.kind }}")
                ])),
        Condition(
            "leader-skew", .warning, "a broker that leads far more partitions than the average",
            effect: "it handles more requests than the other brokers",
            remedy: "balance the preferred leaders, or run a preferred leader election",
            manual: "reference/cli.md#rebalance", .advice),
        Condition(
            "byte-skew", .warning, "a broker that stores far more data than the average",
            effect: "its disk will fill up before those of the other brokers",
            remedy: "rebalance the replicas",
            manual: "reference/cli.md#rebalance", .advice),
        Condition(
            "hot-partition", .warning, "a partition that holds most of its topic's records",
            effect: "one broker and one consumer handle most of the topic's load",
            remedy: "check the record keys: more distinct keys, or null keys, spread the "
                + "records evenly",
            manual: "getting-started/concepts.md", .advice),
    ]
}
