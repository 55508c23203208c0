extension BrokerConfigs {
    /// Keys of replication and leader election.
    static let replication: [ConfigDefinition] = [
        define(
            "controller.socket.timeout.ms", .int, "30000", .any, .medium, .readOnly,
            "Socket timeout in milliseconds between the controller and a broker."),
        define(
            "default.replication.factor", .int, "1", .any, .medium, .readOnly,
            "Default replication factor of a new topic."),
        define(
            "replica.lag.time.max.ms", .long, "30000", .any, .high, .readOnly,
            "Milliseconds that a follower may lag behind the leader before it is removed from the "
                + "ISR."),
        define(
            "replica.socket.timeout.ms", .int, "30000", .any, .high, .readOnly,
            "Milliseconds that a follower waits for a fetch response."),
        define(
            "replica.socket.receive.buffer.bytes", .int, "65536", .any, .high, .readOnly,
            "Socket receive buffer (SO_RCVBUF) of replication connections, in bytes."),
        define(
            "replica.fetch.max.bytes", .int, "1048576", .atLeast(0), .medium, .readOnly,
            "Maximum bytes per partition in a follower's fetch."),
        define(
            "replica.fetch.wait.max.ms", .int, "500", .any, .high, .readOnly,
            "Maximum milliseconds that a follower's fetch waits at the leader for new data."),
        define(
            "replica.fetch.backoff.ms", .int, "1000", .atLeast(0), .medium, .readOnly,
            "Milliseconds that a follower backs off after a fetch error."),
        define(
            "replica.fetch.min.bytes", .int, "1", .any, .high, .readOnly,
            "Minimum bytes that a follower's fetch waits for."),
        define(
            "replica.fetch.response.max.bytes", .int, "10485760", .atLeast(0), .medium, .readOnly,
            "Maximum bytes in a fetch response to a follower."),
        define(
            "num.replica.fetchers", .int, "1", .atLeast(1), .high, .clusterWide,
            "Number of replica fetchers per source broker."),
        define(
            "replica.high.watermark.checkpoint.interval.ms", .long, "5000", .any, .high, .readOnly,
            "Milliseconds between updates of the high watermark checkpoint."),
        define(
            "fetch.purgatory.purge.interval.requests", .int, "1000", .any, .medium, .readOnly,
            "Number of completed requests after which the fetch purgatory is purged."),
        define(
            "producer.purgatory.purge.interval.requests", .int, "1000", .any, .medium, .readOnly,
            "Number of completed requests after which the producer purgatory is purged."),
        define(
            "delete.records.purgatory.purge.interval.requests", .int, "1", .any, .medium, .readOnly,
            "Number of completed requests after which the DeleteRecords purgatory is purged."),
        define(
            "auto.leader.rebalance.enable", .boolean, "true", .any, .high, .readOnly,
            "Moves leadership back to preferred replicas automatically."),
        define(
            "leader.imbalance.check.interval.seconds", .long, "300", .atLeast(1), .high, .readOnly,
            "Seconds between checks for partitions that are not led by their preferred replica."),
        hidden(
            "unclean.leader.election.interval.ms", .long, "300000", .atLeast(1), .medium, .readOnly,
            "Milliseconds between checks for partitions that need an unclean leader election."),
        define(
            "unclean.leader.election.enable", .boolean, "false", .any, .high, .clusterWide,
            "Allows a replica outside the ISR to become leader as a last resort, which may lose "
                + "records."
        ),
        define(
            "security.inter.broker.protocol", .string, "PLAINTEXT", .oneOf(SecurityProtocol.names),
            .medium, .readOnly,
            "Security protocol between brokers. It cannot be set together with "
                + "`inter.broker.listener.name`."),
        define(
            "inter.broker.listener.name", .string, nil, .any, .medium, .readOnly,
            "Listener for traffic between brokers. It cannot be set together with "
                + "`security.inter.broker.protocol`."
        ),
        define(
            "replica.selector.class", .string, nil, .any, .medium, .readOnly,
            "Class that selects the replica that a consumer fetches from. The default is the "
                + "leader."),
        define(
            "follower.fetch.last.tiered.offset.enable", .boolean, "false", .any, .medium,
            .clusterWide,
            "Lets an empty follower start replicating after the last tiered offset (KIP-1023)."),
    ]
}
