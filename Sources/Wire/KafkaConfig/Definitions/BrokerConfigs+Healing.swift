extension BrokerConfigs {
    /// The keys that control how a cluster detects faults and recovers from them.
    static let healing: [ConfigDefinition] = [
        implemented(
            "martlet.disk.min.free.bytes", .long, "-1", .atLeast(-1), .medium, .clusterWide,
            "Free space below which a log directory rejects produce requests with a retriable "
                + "error. -1 is the smaller of 1 GiB and 5% of the file system; 0 disables the "
                + "limit."),
        implemented(
            "martlet.disk.stall.ms", .long, "10000", .between(0, 3_600_000), .medium, .readOnly,
            "Milliseconds that a sync may take before the broker hands over the partitions of its "
                + "log directory and fails /ready; 0 disables this."),
        implemented(
            "martlet.repair.accepted.loss", .list, nil, .any, .low, .perBroker,
            "Damaged offset ranges that the broker may discard. `martlet scrub` sets it."),
        implemented(
            "martlet.replica.slow.ms", .long, "200", .between(0, 3_600_000), .medium, .clusterWide,
            "Milliseconds from which a sync or a replication round trip is slow. A replica "
                + "withdraws if it stays that slow, and far slower than its peers; 0 disables this."
        ),
        implemented(
            "martlet.scrub.bytes.per.second", .long, "8388608", .atLeast(1024), .low, .clusterWide,
            "Maximum rate at which a node reads its logs to verify them."),
        implemented(
            "martlet.scrub.interval.ms", .long, "604800000", .atLeast(0), .low, .clusterWide,
            "Milliseconds between two verifications of all logs of a node; 0 verifies them only "
                + "on request."),
        implemented(
            "martlet.scrub.request", .string, nil, .any, .low, .clusterWide,
            "The latest request to verify logs immediately. `martlet scrub` sets it."),
        implemented(
            "martlet.tombstone.grace.ms", .long, "604800000", .atLeast(1000), .low, .clusterWide,
            "Milliseconds beyond delete.retention.ms for which compaction keeps tombstones and "
                + "transaction markers while a replica is out of sync. A new replica must copy a "
                + "compacted log within the sum of both."),
    ]
}
