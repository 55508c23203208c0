extension BrokerConfigs {
    /// Keys of the node: identity, roles, threads, metadata log and quorum.
    static let node: [ConfigDefinition] = [
        implemented(
            "process.roles", .list, nil, .list(of: ["broker", "controller"], allowsEmpty: false),
            .high, .readOnly,
            "Roles of this node: `broker`, `controller` or both."),
        implemented(
            "node.id", .int, nil, .atLeast(0), .high, .readOnly,
            "ID of this node, unique in the cluster."),
        implemented(
            "initial.broker.registration.timeout.ms", .int, "60000", .any, .medium, .readOnly,
            "Milliseconds that a starting broker tries to register with the controller before it "
                + "exits. If the key is not set, the time starts once a controller is known."),
        implemented(
            "broker.heartbeat.interval.ms", .int, "2000", .any, .medium, .readOnly,
            "Milliseconds between heartbeats of a broker."),
        implemented(
            "broker.session.timeout.ms", .int, "9000", .any, .medium, .readOnly,
            "Milliseconds without a heartbeat after which a broker is fenced."),
        implemented(
            "controller.listener.names", .list, nil, .list(of: [], allowsEmpty: false), .high,
            .readOnly,
            "Names of the controller listeners. Brokers connect to the first."),
        implemented(
            "sasl.mechanism.controller.protocol", .string, "GSSAPI", .any, .high, .readOnly,
            "SASL mechanism for connections to controllers."),
        irrelevant(
            "controller.performance.sample.period.ms", .long, "60000", .atLeast(100), .medium,
            .readOnly,
            "Milliseconds between log messages about controller event processing times."
        ).hidden,
        irrelevant(
            "controller.performance.always.log.threshold.ms", .long, "2000", .atLeast(0), .medium,
            .readOnly,
            "Processing time in milliseconds above which a controller event is always logged."
        ).hidden,
        irrelevant(
            "server.max.startup.time.ms", .long, "9223372036854775807", .atLeast(0), .medium,
            .readOnly,
            "Maximum milliseconds that the node may take to start."
        ).hidden,
        implemented(
            "broker.id", .int, "-1", .any, .high, .readOnly,
            "Deprecated name of `node.id`. If both are set, they must be equal."),
        implemented(
            "num.io.threads", .int, "8", .atLeast(1), .high, .clusterWide,
            "Number of threads for request processing that may block, such as disk I/O."),
        irrelevant(
            "num.replica.alter.log.dirs.threads", .int, nil, .any, .high, .readOnly,
            "Number of threads that move replicas between log directories. The default is one per "
                + "directory."
        ),
        irrelevant(
            "background.threads", .int, "10", .atLeast(1), .high, .clusterWide,
            "Number of threads for background tasks."),
        implemented(
            "request.timeout.ms", .int, "30000", .any, .high, .readOnly,
            "Milliseconds that this node waits for the response to a request that it sends."),
        irrelevant(
            "socket.connection.setup.timeout.ms", .long, "10000", .any, .medium, .readOnly,
            "Initial timeout in milliseconds for connecting to another node."),
        irrelevant(
            "socket.connection.setup.timeout.max.ms", .long, "30000", .any, .medium, .readOnly,
            "Maximum timeout in milliseconds for connecting to another node."),
        implemented(
            "config.providers", .list, "", .list(of: [], allowsEmpty: true), .low, .clusterWide,
            "Aliases of the config providers that resolve `${…}` variables."),
        implemented(
            "authorizer.class.name", .string, "", .any, .low, .readOnly,
            "Class name of the authorizer. If it is empty, all requests are allowed."),
        irrelevant(
            "early.start.listeners", .list, nil, .list(of: [], allowsEmpty: true), .high, .readOnly,
            "Listeners that open before the authorizer has loaded its ACLs. In Martlet, these are "
                + "always the controller listeners."),
        implemented(
            "broker.rack", .string, nil, .any, .medium, .readOnly,
            "Rack of this broker, used for replica placement and for fetching from the closest "
                + "replica."),
        irrelevant(
            "controlled.shutdown.enable", .boolean, "true", .any, .medium, .readOnly,
            "Moves partition leadership to other brokers before this broker shuts down. Martlet "
                + "always does."),
        implemented(
            "delete.topic.enable", .boolean, "true", .any, .high, .readOnly,
            "Allows topics to be deleted."),
        implemented(
            "max.incremental.fetch.session.cache.slots", .int, "1000", .atLeast(0), .medium,
            .readOnly,
            "Maximum number of cached incremental fetch sessions."),
        implemented(
            "fetch.max.bytes", .int, "57671680", .atLeast(1024), .medium, .readOnly,
            "Maximum bytes in a fetch response. The first batch is returned even if it is larger."),
        implemented(
            "max.request.partition.size.limit", .int, "2000", .atLeast(1), .medium, .readOnly,
            "Maximum number of partitions in one DescribeTopicPartitions response."),
        irrelevant(
            "unstable.api.versions.enable", .boolean, "false", .any, .high, .readOnly,
            "Advertises unstable API versions."
        ).hidden,
        implemented(
            "unstable.feature.versions.enable", .boolean, "false", .any, .high, .readOnly,
            "Allows the node and `martlet storage format` to use unstable feature versions."
        ).hidden,
        implemented(
            "metadata.log.max.record.bytes.between.snapshots", .long, "20971520", .atLeast(1),
            .high, .readOnly,
            "Bytes of new metadata records that trigger a snapshot."),
        implemented(
            "metadata.log.max.snapshot.interval.ms", .long, "3600000", .atLeast(0), .high,
            .readOnly,
            "Milliseconds after which new metadata records trigger a snapshot; 0 disables "
                + "time-based snapshots."),
        implemented(
            "metadata.log.dir", .string, nil, .any, .high, .readOnly,
            "Directory of the metadata log. The default is the first log directory."),
        implemented(
            "metadata.log.segment.bytes", .int, "1073741824", .atLeast(8388608), .high, .readOnly,
            "Maximum size in bytes of a metadata log segment."),
        implemented(
            "metadata.log.segment.ms", .long, "604800000", .any, .high, .readOnly,
            "Milliseconds after which a segment of the metadata log rolls."),
        implemented(
            "metadata.max.retention.bytes", .long, "104857600", .any, .high, .readOnly,
            "Maximum total bytes of the metadata log and its snapshots before old ones are "
                + "deleted."),
        implemented(
            "metadata.max.retention.ms", .long, "604800000", .any, .high, .readOnly,
            "Milliseconds that metadata log segments and snapshots are retained."),
        implemented(
            "metadata.max.idle.interval.ms", .int, "500", .atLeast(0), .low, .readOnly,
            "Milliseconds between the no-op records that an idle controller writes; 0 disables "
                + "them. If it is not set and all nodes are Martlet, they are a minute apart."),
        irrelevant(
            "internal.metadata.log.segment.bytes", .int, nil, .any, .low, .readOnly,
            "Segment size of the metadata log for tests."
        ).hidden,
        irrelevant(
            "internal.metadata.max.batch.size.in.bytes", .int, "8388608", .any, .low, .readOnly,
            "Maximum size in bytes of a metadata batch, for tests."
        ).hidden,
        irrelevant(
            "internal.metadata.delete.delay.millis", .long, "60000", .any, .low, .readOnly,
            "Milliseconds before old metadata files are unlinked, for tests."
        ).hidden,
        implemented(
            "controller.quorum.voters", .list, "", .quorumVoters, .high, .readOnly,
            "Static voters of the metadata quorum, as id@host:port."),
        implemented(
            "controller.quorum.bootstrap.servers", .list, "", .bootstrapServers, .high, .readOnly,
            "Controllers to contact to discover the metadata quorum, as host:port (KIP-853)."),
        implemented(
            "controller.quorum.election.timeout.ms", .int, "1000", .atLeast(0), .high, .readOnly,
            "Milliseconds without a leader after which a voter starts an election."),
        implemented(
            "controller.quorum.fetch.timeout.ms", .int, "2000", .atLeast(0), .high, .readOnly,
            "Milliseconds without a successful fetch from the leader after which a voter starts "
                + "an election."),
        implemented(
            "controller.quorum.election.backoff.max.ms", .int, "1000", .atLeast(0), .high,
            .readOnly,
            "Maximum milliseconds that a voter waits before it starts an election after the leader "
                + "resigns. The leader's preferred successors wait less."),
        irrelevant(
            "controller.quorum.append.linger.ms", .int, "25", .atLeast(0), .medium, .readOnly,
            "Milliseconds that the leader accumulates metadata writes before syncing them."),
        implemented(
            "controller.quorum.request.timeout.ms", .int, "2000", .atLeast(0), .medium, .readOnly,
            "Milliseconds that a quorum request waits for its response. If it is not set, a "
                + "broker's idle metadata fetch waits up to 10 seconds longer."),
        implemented(
            "controller.quorum.retry.backoff.ms", .int, "20", .atLeast(0), .low, .readOnly,
            "Milliseconds before a failed quorum request is retried. If it is not set, a broker's "
                + "backoff grows to at most a second in large clusters and long outages."),
        implemented(
            "controller.quorum.auto.join.enable", .boolean, "false", .any, .low, .readOnly,
            "Lets a controller add itself to the quorum's voters automatically."),
        implemented(
            "controller.quorum.fetch.snapshot.max.bytes", .int, "1048576", .atLeast(1), .low,
            .readOnly,
            "Maximum bytes in one FetchSnapshot response."),
        implemented(
            "controller.quorum.fetch.max.bytes", .int, "1048576", .atLeast(1), .low, .readOnly,
            "Maximum bytes in one fetch of the metadata log. The first batch is returned even if "
                + "it is larger."),
    ]
}
