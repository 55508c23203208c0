/// A timestamp of ListOffsets that selects an offset by its role.
package enum SpecialTimestamp: Int64, Sendable {
    case latest = -1
    case earliest = -2
    /// The record with the largest timestamp (KIP-734).
    case maxTimestamp = -3
    /// The first offset on the leader's disk (KIP-405).
    case earliestLocal = -4
    /// The last offset in the remote store (KIP-1005).
    case latestTiered = -5
    /// The first offset that has not been uploaded (KIP-1023).
    case earliestPendingUpload = -6

    /// The first version of ListOffsets that supports it.
    package var firstVersion: Int16 {
        switch self {
        case .latest, .earliest: 1
        case .maxTimestamp: 7
        case .earliestLocal: 8
        case .latestTiered: 9
        case .earliestPendingUpload: 11
        }
    }
}

/// The replica IDs with which a client sends Fetch, ListOffsets or OffsetForLeaderEpoch.
package enum SpecialReplicaID {
    /// A consumer, which reads committed records.
    package static let consumer: Int32 = -1
    /// A tool that may query any replica, up to its log end offset.
    package static let debugging: Int32 = -2
}
