/// The features other than `metadata.version` whose levels are finalized cluster-wide (KIP-584,
/// KIP-1022).
public enum Feature: String, CaseIterable, Sendable {
    /// KRaft's own version: 1 allows voters to change (KIP-853). Kept in control records of the
    /// log, never in a `FeatureLevelRecord`.
    case kraft = "kraft.version"
    /// The transaction protocol: level 1 writes flexible transaction log records, and level 2 bumps
    /// the producer epoch with each transaction (KIP-890).
    case transaction = "transaction.version"
    /// The group protocol: level 1 enables the consumer rebalance protocol (KIP-848).
    case group = "group.version"
    /// Eligible leader replicas (KIP-966).
    case eligibleLeaderReplicas = "eligible.leader.replicas.version"
    /// Share groups: level 1 enables them (KIP-932), and level 2 adds dead letter queues
    /// (KIP-1191).
    case share = "share.version"
    /// Streams groups (KIP-1071).
    case streams = "streams.version"

    /// The lowest `metadata.version` levels at which a new cluster defaults to level 1, 2, and so
    /// on of this feature.
    private var bootstrapLevels: [Int16] {
        switch self {
        case .kraft: [21]
        case .transaction: [24, 24]
        case .group: [22]
        case .eligibleLeaderReplicas: [26]
        case .share: [28, 31]
        case .streams: [29]
        }
    }

    /// The highest known level.
    public var latest: Int16 { Int16(bootstrapLevels.count) }

    /// Returns the default level for a new cluster at `metadataVersion`, as in Apache Kafka.
    public func defaultLevel(at metadataVersion: MetadataVersion) -> Int16 {
        Int16(bootstrapLevels.prefix { $0 <= metadataVersion.rawValue }.count)
    }

    /// Returns the `metadata.version` that `level` requires, or `nil` if it has no requirement.
    func requiredMetadataLevel(at level: Int16) -> Int16? {
        self == .eligibleLeaderReplicas && level >= 1 ? 23 : nil
    }

    /// Returns the reason that `level` cannot be set at `metadataVersion`, or `nil` if it can.
    func unmetDependency(level: Int16, metadataVersion: MetadataVersion) -> String? {
        guard let needed = requiredMetadataLevel(at: level), metadataVersion.rawValue < needed
        else { return nil }
        return "\(rawValue) could not be set to \(level) because it depends on "
            + "\(MetadataVersion.featureName) level \(needed)"
    }
}

/// The feature levels that a node supports.
public enum SupportedFeatures {
    /// The feature that Martlet nodes add to their registrations, with the levels 0 to 1, to show
    /// that they apply the `martlet.share.` group configs. It is never finalized.
    public static let shareExtensions = "martlet.share.extensions"
    /// Registered by the Martlet brokers that have a remote store of their own. Never finalized.
    public static let tieredStorage = "martlet.tiered.storage"
    /// Registered by those of them that take part in recovery points (ADR 61). Never finalized.
    public static let recoveryPoints = "martlet.recovery.points"
    /// Registered by the Martlet nodes that send and serve fetches with long waits, and that do not
    /// depend on frequent no-op records (ADR 48, ADR 49). Never finalized.
    public static let longPolls = "martlet.long.polls"
    /// Registered by the Martlet brokers that have `martlet.remote.source`. Never finalized.
    public static let remoteSource = "martlet.remote.source"

    /// Returns the ranges that this build registers, by feature name.
    ///
    /// - Parameter allowUnstable: Whether `unstable.feature.versions.enable` is set, which allows
    ///   `metadata.version` levels above the stable ones.
    public static func ranges(allowUnstable: Bool) -> [String: VersionRange] {
        let top: MetadataVersion = allowUnstable ? .latest : .latestProduction
        var ranges = [
            MetadataVersion.featureName:
                VersionRange(MetadataVersion.minimum.rawValue, top.rawValue)
        ]
        for feature in Feature.allCases {
            ranges[feature.rawValue] = VersionRange(0, feature.latest)
        }
        return ranges
    }
}
