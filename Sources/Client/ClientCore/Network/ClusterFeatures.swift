import KafkaProtocol

/// The cluster's finalized feature levels, by feature name (KIP-584).
struct ClusterFeatures: Sendable, Equatable {
    /// The epoch of the finalized features, which increases with each change; -1 if unknown.
    var epoch: Int64 = -1
    var levels: [String: Int16] = [:]

    init() {}

    init(_ response: ApiVersionsResponse) {
        epoch = response.finalizedFeaturesEpoch
        for feature in response.finalizedFeatures { levels[feature.name] = feature.maxVersionLevel }
    }

    /// Whether brokers add partitions to transactions implicitly, and bump the producer epoch at
    /// the end of each transaction (KIP-890, `transaction.version` 2).
    var raisesEpochs: Bool { levels["transaction.version", default: 0] >= 2 }
}
