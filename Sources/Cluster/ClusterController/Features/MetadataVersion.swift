/// A level of the feature `metadata.version`: which records the metadata log may hold and in which
/// versions (KIP-584, KIP-778).
///
/// Levels 7 to 33 exist in Apache Kafka 4.4. A level is written as a release with an internal
/// version, `4.0-IV3`; a release alone means the newest level of it.
public struct MetadataVersion: RawRepresentable, Hashable, Comparable, Sendable {
    /// The feature's level, 7 to 33.
    public let rawValue: Int16

    /// The feature's name in records and requests.
    public static let featureName = "metadata.version"

    /// Creates a version from its level, or returns `nil` if this build does not know the level.
    public init?(rawValue: Int16) {
        guard Self.minimum.rawValue...Self.latest.rawValue ~= rawValue else { return nil }
        self.rawValue = rawValue
    }

    private init(level: Int16) { rawValue = level }

    /// The oldest level that Kafka 4.x supports, `3.3-IV3`.
    public static let minimum = MetadataVersion(level: 7)
    /// The newest level that is declared stable on Kafka's branch 4.4, `4.3-IV0`.
    public static let latestProduction = MetadataVersion(level: 30)
    /// The newest known level, `4.4-IV2`. Requires `unstable.feature.versions.enable`.
    public static let latest = MetadataVersion(level: 33)

    /// Every known `metadata.version` level, oldest first.
    public static var all: [MetadataVersion] {
        (minimum.rawValue...latest.rawValue).map { MetadataVersion(level: $0) }
    }

    public static func < (a: MetadataVersion, b: MetadataVersion) -> Bool {
        a.rawValue < b.rawValue
    }

    /// Whether a cluster may use this level without `unstable.feature.versions.enable`.
    public var isProduction: Bool { self <= .latestProduction }
}

/// The release and internal version that make up the name of one `metadata.version` level.
private struct Level {
    let release: String
    let internalVersion: Int
    /// Whether records or their versions changed: a downgrade below such a level loses metadata.
    let changesRecords: Bool

    init(_ release: String, _ internalVersion: Int, _ changesRecords: Bool) {
        self.release = release
        self.internalVersion = internalVersion
        self.changesRecords = changesRecords
    }
}

/// The `metadata.version` levels from 7 on, in order.
private let levels = [
    Level("3.3", 3, true), Level("3.4", 0, true), Level("3.5", 0, false), Level("3.5", 1, false),
    Level("3.5", 2, true), Level("3.6", 0, false), Level("3.6", 1, true), Level("3.6", 2, true),
    Level("3.7", 0, true), Level("3.7", 1, false), Level("3.7", 2, true), Level("3.7", 3, false),
    Level("3.7", 4, false), Level("3.8", 0, false), Level("3.9", 0, false), Level("4.0", 0, false),
    Level("4.0", 1, true), Level("4.0", 2, false), Level("4.0", 3, false), Level("4.1", 0, false),
    Level("4.1", 1, false), Level("4.2", 0, false), Level("4.2", 1, false), Level("4.3", 0, true),
    Level("4.4", 0, false), Level("4.4", 1, true), Level("4.4", 2, true),
]

extension MetadataVersion: CustomStringConvertible {
    private var row: Level { levels[Int(rawValue - Self.minimum.rawValue)] }

    /// The release that introduced the level, `4.0`.
    public var release: String { row.release }

    /// The level's full name, `4.0-IV3`.
    public var description: String { "\(row.release)-IV\(row.internalVersion)" }

    /// Parses a release or a full name: `4.0`, `4.0.1`, `4.0-IV3`.
    ///
    /// As in Kafka, anything after the second dot is ignored. A release alone means its newest
    /// stable level. Returns `nil` for an unknown name, and for an unstable level unless
    /// `allowUnstable` is set.
    public init?(name: String, allowUnstable: Bool) {
        let parts = name.split(separator: ".", omittingEmptySubsequences: false)
        let key = parts.count > 2 ? parts.prefix(2).joined(separator: ".") : name
        let byName = Self.all.first { $0.description == key }
        let byRelease = Self.all.last { $0.release == key && $0.isProduction }
        guard let found = byName ?? byRelease, found.isProduction || allowUnstable else {
            return nil
        }
        self = found
    }

    /// Returns whether any record format differs between this level and `other`. If so, a downgrade
    /// from the higher to the lower could lose metadata.
    public func recordsDiffer(from other: MetadataVersion) -> Bool {
        let low = min(self, other)
        let high = max(self, other)
        return Self.all.contains { $0 > low && $0 <= high && $0.row.changesRecords }
    }
}

extension MetadataVersion {
    /// SCRAM credentials are kept in the metadata log (KIP-900).
    public var supportsScram: Bool { rawValue >= 11 }
    /// Whether shrinking the ISR bumps the leader epoch, as it did before KAFKA-15021.
    public var bumpsLeaderEpochOnShrink: Bool { rawValue < 12 }
    /// Records may be grouped in metadata transactions (KIP-868).
    public var supportsTransactions: Bool { rawValue >= 13 }
    /// Delegation tokens are kept in the metadata log.
    public var supportsDelegationTokens: Bool { rawValue >= 14 }
    /// Controllers register themselves (KIP-919).
    public var supportsControllerRegistration: Bool { rawValue >= 15 }
    /// Partitions record the log directory of each replica (KIP-858).
    public var supportsDirectories: Bool { rawValue >= 17 }
    /// Whether partition records can store eligible leader replicas (KIP-966). A separate feature,
    /// `eligible.leader.replicas.version`, enables their use.
    public var supportsEligibleLeaderReplicas: Bool { rawValue >= 23 }
    /// Brokers report cordoned log directories (KIP-1066).
    public var supportsCordonedDirectories: Bool { rawValue >= 30 }
    /// ACLs may specify host ranges.
    public var supportsHostRanges: Bool { rawValue >= 32 }
    /// A controller's registration can be removed (KIP-1312).
    public var supportsControllerUnregistration: Bool { rawValue >= 33 }

    /// The version of `RegisterBrokerRecord` to write.
    public var registerBrokerVersion: Int16 {
        if supportsCordonedDirectories { return 4 }
        if supportsDirectories { return 3 }
        return rawValue >= 8 ? 2 : 1
    }

    /// The version of `PartitionRecord` and `PartitionChangeRecord` to write.
    public var partitionVersion: Int16 {
        if supportsEligibleLeaderReplicas { return 2 }
        return supportsDirectories ? 1 : 0
    }
}
