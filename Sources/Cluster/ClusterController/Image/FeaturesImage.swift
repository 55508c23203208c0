import KafkaProtocol

/// The cluster's finalized feature levels.
public struct FeaturesImage: Equatable, Sendable {
    /// `nil` before the first record of a new cluster.
    public private(set) var metadataVersion: MetadataVersion?
    /// The finalized levels of the enabled features other than `metadata.version`, by name.
    public private(set) var levels: [String: Int16] = [:]

    /// Returns the level of `feature`, or 0 if it is disabled.
    public func level(of feature: Feature) -> Int16 { levels[feature.rawValue] ?? 0 }

    /// Whether partitions keep eligible leader replicas (KIP-966).
    public var keepsEligibleLeaders: Bool { level(of: .eligibleLeaderReplicas) >= 1 }

    /// All levels including `metadata.version`, sorted by name, as ApiVersions reports them.
    public var finalized: [(name: String, level: Int16)] {
        var all = levels.map { (name: $0.key, level: $0.value) }
        if let metadataVersion {
            all.append((MetadataVersion.featureName, metadataVersion.rawValue))
        }
        return all.sorted { $0.name < $1.name }
    }

    mutating func apply(_ record: FeatureLevelRecord) throws(ReplayError) {
        switch record.name {
        case MetadataVersion.featureName:
            guard let version = MetadataVersion(rawValue: record.featureLevel) else {
                throw .unknownMetadataVersion(record.featureLevel)
            }
            metadataVersion = version
        case Feature.kraft.rawValue:
            // Ignore the record: control records hold `kraft.version`, but old logs may also have a
            // feature level record for it (KAFKA-18979).
            break
        default:
            levels[record.name] = record.featureLevel == 0 ? nil : record.featureLevel
        }
    }
}
