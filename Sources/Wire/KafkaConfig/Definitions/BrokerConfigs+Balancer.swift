extension BrokerConfigs {
    /// The keys of the balancer (ADR 95).
    package static let balancer: [ConfigDefinition] = [
        implemented(
            "martlet.balance", .string, "off", .oneOf(["off", "advise", "on"]), .high, .clusterWide,
            "Whether the cluster replaces, fills, drains and balances its brokers by itself. "
                + "`advise` only reports the moves, in `martlet rebalance status`."),
        implemented(
            "martlet.balance.bytes.per.second", .long, "52428800", .between(1024, 1 << 40), .medium,
            .clusterWide,
            "Maximum rate at which the balancer's moves copy old records to or from one broker. "
                + "They yield to producers that slow down, to as little as a sixteenth of this."),
        implemented(
            "martlet.balance.disk.percent", .int, "85", .between(10, 100), .medium, .clusterWide,
            "Usage of a disk above which the balancer moves replicas off it. No move fills a disk "
                + "beyond five points less."),
        implemented(
            "martlet.balance.interval.ms", .long, "60000", .between(500, 86_400_000), .medium,
            .clusterWide, "Milliseconds between two examinations of the cluster by the balancer."),
        implemented(
            "martlet.balance.leader.rack", .string, nil, .any, .low, .clusterWide,
            "The rack whose replicas the balancer prefers as leaders."),
        implemented(
            "martlet.balance.max.moves", .int, "20", .between(1, 100), .low, .clusterWide,
            "Maximum number of partitions that the balancer moves at the same time."),
        implemented(
            "martlet.balance.paused", .boolean, "false", .any, .low, .clusterWide,
            "Whether the balancer cancels its moves and starts none. `martlet rebalance pause` "
                + "and `resume` set it."),
        implemented(
            "martlet.balance.remove.brokers", .list, nil, .any, .medium, .clusterWide,
            "IDs of the brokers that are marked for removal. They receive no replicas of new "
                + "partitions, and the balancer drains them."),
        implemented(
            "martlet.balance.replace.after.ms", .long, "1800000", .between(1000, 1 << 40), .medium,
            .clusterWide,
            "Milliseconds for which a broker must be offline before the balancer rebuilds its "
                + "replicas on other brokers."),
        implemented(
            "martlet.balance.state", .string, nil, .any, .low, .clusterWide,
            "The balancer's moves in progress. Only the controller sets it."
        ).hidden,
    ]
}
