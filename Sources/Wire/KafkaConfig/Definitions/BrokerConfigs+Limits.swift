extension BrokerConfigs {
    /// The limits on the state that clients create. None has a default.
    static let limits: [ConfigDefinition] = [
        implemented(
            "martlet.acls.max", .int, nil, .atLeast(1), .low, .clusterWide,
            "Maximum number of ACLs in the cluster. The active controller rejects requests that "
                + "would create more."),
        implemented(
            "martlet.client.ids.max", .int, nil, .atLeast(1), .low, .clusterWide,
            "Maximum number of quotas whose usage a broker tracks. Beyond it, new client ids "
                + "share one quota."),
        implemented(
            "martlet.groups.max", .int, nil, .atLeast(1), .low, .clusterWide,
            "Number of groups from which a broker, as their coordinator, rejects new ones."),
        implemented(
            "martlet.producer.ids.max", .int, nil, .atLeast(1), .low, .clusterWide,
            "Number of producer ids, summed over a broker's replicas, from which the broker "
                + "rejects new idempotent producers."),
        implemented(
            "martlet.transactional.ids.max", .int, nil, .atLeast(1), .low, .clusterWide,
            "Number of transactional ids from which a broker, as their coordinator, rejects new "
                + "ones."),
    ]
}
