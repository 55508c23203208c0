/// A client's request for a `StatusKey`, with the type of its result. The messages between brokers
/// are declared with their features.
package struct StatusQuery<Status: Sendable>: Sendable {
    package let key: StatusKey
    /// The resource's name if it is a group; `nil` for the broker that receives the request.
    package let group: String?
    private let arguments: [String]
    /// Parses the values of the response's entries, and skips those that are malformed. Returns
    /// `nil` if the broker has nothing to report, or does not know the key.
    package let decode: @Sendable ([String]) -> Status?

    private init(
        _ key: StatusKey, group: String? = nil, _ arguments: [String] = [],
        decode: @escaping @Sendable ([String]) -> Status?
    ) {
        self.key = key
        self.group = group
        self.arguments = arguments
        self.decode = decode
    }

    /// The configuration keys of the request.
    package var keys: [String] { key.keys(arguments) }
}

extension StatusQuery<[SharePartitionStatus]> {
    /// Returns the query for the loaded share-partitions of a group.
    package static func shares(of group: String) -> Self {
        Self(.share, group: group) { $0.compactMap(SharePartitionStatus.init(json:)).unlessEmpty }
    }
}

extension StatusQuery<[PartitionTierStatus]> {
    /// The query for the tiered partitions that the broker leads.
    package static var tiers: Self {
        Self(.tier) { $0.compactMap(PartitionTierStatus.init(json:)).unlessEmpty }
    }
}

extension StatusQuery<RecoveryPointStatus> {
    /// The query for the cluster's recovery points, which only the broker that takes them reports.
    package static var recoveryPoint: Self {
        Self(.recoveryPoint) { $0.first.flatMap(RecoveryPointStatus.init(json:)) }
    }
}

extension StatusQuery<BackupStatus> {
    /// Returns the request for a new recovery point. Repeating it with the same random `id` only
    /// returns the progress.
    package static func backup(id: String) -> Self {
        Self(.backup, [id]) { values in
            values.first.flatMap(RecoveryPointStatus.init(json:)).map {
                (status: $0, waitingFor: values.dropFirst().first)
            }
        }
    }
}

extension StatusQuery<BalancerStatus> {
    /// The query for the balancer, which only the broker that runs it reports.
    package static var balancer: Self { Self(.balancer) { BalancerStatus(entries: $0) } }
}

extension StatusQuery<ScrubStatus> {
    /// The query for the broker's scrubber, repairs and comparisons.
    package static var scrub: Self { Self(.scrub) { ScrubStatus(entries: $0) } }
}

extension StatusQuery<[BrokerLinkStatus]> {
    /// Returns the query for the broker's part of the links.
    ///
    /// - Parameters:
    ///   - name: `nil` for all links.
    ///   - topics: the topics of that link whose partitions are listed; empty for all.
    package static func links(named name: String? = nil, topics: [String] = []) -> Self {
        Self(.link, name.map { [$0] + topics } ?? []) { BrokerLinkStatus.parse($0).unlessEmpty }
    }
}

extension StatusQuery<BrokerLinkStatus> {
    /// Returns the query for the findings of a link with these settings, which is not stored.
    package static func dryRun(link: String, values: [String: String]) -> Self {
        Self(.linkDryRun, [link] + values.map { "\($0.key)=\($0.value)" }.sorted()) {
            BrokerLinkStatus.parse($0).first
        }
    }
}

extension Array {
    fileprivate var unlessEmpty: Self? { isEmpty ? nil : self }
}
