extension BrokerConfigs {
    /// Keys of replication and leader election.
    static let replication: [ConfigDefinition] = [
        irrelevant(
            "controller.socket.timeout.ms", .int, "30000", .any, .medium, .readOnly,
            "Socket timeout in milliseconds between the controller and a broker."),
        implemented(
            "default.replication.factor", .int, "1", .any, .medium, .readOnly,
            "Default replication factor of a new topic."),
        implemented(
            "replica.lag.time.max.ms", .long, "30000", .any, .high, .readOnly,
            "Milliseconds that a follower may lag behind the leader before it is removed from the "
                + "ISR."),
        implemented(
            "replica.socket.timeout.ms", .int, "30000", .any, .high, .readOnly,
            "Milliseconds that a follower waits for a fetch response."),
        irrelevant(
            "replica.socket.receive.buffer.bytes", .int, "65536", .any, .high, .readOnly,
            "Socket receive buffer (SO_RCVBUF) of replication connections, in bytes."),
        implemented(
            "replica.fetch.max.bytes", .int, "1048576", .atLeast(0), .medium, .readOnly,
            "Maximum bytes per partition in a follower's fetch."),
        implemented(
            "replica.fetch.wait.max.ms", .int, "500", .any, .high, .readOnly,
            "Maximum milliseconds that a follower's fetch waits at the leader for new data. If it "
                + "is not set, followers of quiet partitions wait longer."),
        implemented(
            "replica.fetch.backoff.ms", .int, "1000", .atLeast(0), .medium, .readOnly,
            "Milliseconds that a follower backs off after a fetch error."),
        implemented(
            "replica.fetch.min.bytes", .int, "1", .any, .high, .readOnly,
            "Minimum bytes that a follower's fetch waits for."),
        implemented(
            "replica.fetch.response.max.bytes", .int, "10485760", .atLeast(0), .medium, .readOnly,
            "Maximum bytes in a fetch response to a follower."),
        implemented(
            "num.replica.fetchers", .int, "1", .atLeast(1), .high, .clusterWide,
            "Number of replica fetchers per source broker."),
        implemented(
            "replica.high.watermark.checkpoint.interval.ms", .long, "5000", .any, .high, .readOnly,
            "Milliseconds between updates of the high watermark checkpoint. If it is not set, an "
                + "idle node checks the file only once a minute."),
        irrelevant(
            "fetch.purgatory.purge.interval.requests", .int, "1000", .any, .medium, .readOnly,
            "Number of completed requests after which the fetch purgatory is purged."),
        irrelevant(
            "producer.purgatory.purge.interval.requests", .int, "1000", .any, .medium, .readOnly,
            "Number of completed requests after which the producer purgatory is purged."),
        irrelevant(
            "delete.records.purgatory.purge.interval.requests", .int, "1", .any, .medium, .readOnly,
            "Number of completed requests after which the DeleteRecords purgatory is purged."),
        implemented(
            "auto.leader.rebalance.enable", .boolean, "true", .any, .high, .readOnly,
            "Moves leadership back to preferred replicas automatically."),
        implemented(
            "leader.imbalance.check.interval.seconds", .long, "300", .atLeast(1), .high, .readOnly,
            "Seconds between checks for partitions that are not led by their preferred replica."),
        implemented(
            "unclean.leader.election.interval.ms", .long, "300000", .atLeast(1), .medium, .readOnly,
            "Milliseconds between checks for partitions that need an unclean leader election."
        ).hidden,
        implemented(
            "unclean.leader.election.enable", .boolean, "false", .any, .high, .clusterWide,
            "Allows a replica outside the ISR to become leader as a last resort, which may lose "
                + "records."
        ),
        implemented(
            "security.inter.broker.protocol", .string, "PLAINTEXT", .oneOf(SecurityProtocol.names),
            .medium, .readOnly,
            "Security protocol between brokers. It cannot be set together with "
                + "`inter.broker.listener.name`."),
        implemented(
            "inter.broker.listener.name", .string, nil, .any, .medium, .readOnly,
            "Listener for traffic between brokers. It cannot be set together with "
                + "`security.inter.broker.protocol`."
        ),
        implemented(
            "replica.selector.class", .string, nil, .any, .medium, .readOnly,
            "Class that selects the replica that a consumer fetches from. Only Kafka's "
                + "`RackAwareReplicaSelector` has an effect; the default is the leader."),
        implemented(
            "follower.fetch.last.tiered.offset.enable", .boolean, "false", .any, .medium,
            .clusterWide,
            "Lets an empty follower start replicating after the last tiered offset (KIP-1023). "
                + "Setting `martlet.remote.storage` changes the default to true."),
    ]
}
