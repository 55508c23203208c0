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
