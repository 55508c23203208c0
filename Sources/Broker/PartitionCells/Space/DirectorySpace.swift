import KafkaWire

/// The reason for a write, which determines how much free space must remain after it.
package enum SpaceUse {
    /// A copy of a replica that is moving to the directory. It never makes the directory full.
    case move
    /// Produced records, and those that a withdrawn follower fetches.
    case records
    /// Records that any other follower fetches. Its leader has accepted them, and transaction
    /// markers commit only after them.
    case inSyncRecords
    /// Records of an internal topic that a follower fetches.
    case internalRecords
    /// A copy that replaces existing segments, as in compaction.
    case rewrite
}

/// The free space of one directory's file system, and whether the directory is full (ADR 60).
package struct DirectorySpace {
    /// The largest default of `martlet.disk.min.free.bytes`.
    package static let maxDefaultLimit: Int64 = 1 << 30
    /// A rejected batch makes a directory full only if it is within this size or the limit.
    private static let maxWantedBytes: Int64 = 2 << 20

    package let path: String
    /// The free bytes below which the directory is full; 0 if there is no limit or no measurement.
    package private(set) var limit: Int64 = 0
    /// The free bytes at the last measurement.
    package private(set) var usable: Int64 = 0
    package private(set) var isFull = false
    private var total: Int64 = 0
    /// The bytes that the node had written before that measurement.
    private var writtenBefore: Int64 = 0
    /// The size of the batch that did not fit. Smaller ones must not overtake it.
    private var wanted: Int64 = 0

    package init(path: String) { self.path = path }

    /// Returns the limit that a value of `martlet.disk.min.free.bytes` sets on a file system.
    package static func limit(configured: Int64, total: Int64) -> Int64 {
        guard total > 0 else { return 0 }
        return configured < 0 ? min(maxDefaultLimit, total / 20) : min(configured, total)
    }

    /// The free bytes from which a full directory accepts records again.
    package var resumeBytes: Int64 { limit.saturatingSum(limit / 4 + wanted) }

    /// Applies `martlet.disk.min.free.bytes`. A new limit applies without hysteresis.
    package mutating func configure(_ configured: Int64) {
        let new = Self.limit(configured: configured, total: total)
        limit = new
        wanted = 0
        isFull = usable < new
    }

    /// Records a measurement that started when the node had written `written` bytes.
    package mutating func measured(
        _ space: (total: Int64, usable: Int64)?, configured: Int64, written: Int64
    ) {
        (total, usable) = space ?? (0, 0)
        writtenBefore = written
        limit = Self.limit(configured: configured, total: total)
        // So close to the limit, writes to other disks would cause one rejection after another.
        let margin = wanted > 0 ? wanted + limit / 8 : 0
        if limit > 0, usable - margin < limit { isFull = true }
        if !isFull { wanted = 0 }
    }

    /// Accepts records again if enough space has been freed.
    package mutating func resumeIfFreed() {
        guard isFull, limit == 0 || usable >= resumeBytes, !PlantedBug.foreverFull.isPlanted
        else { return }
        isFull = false
        wanted = 0
    }

    /// Returns the estimated bytes that `use` may still take. Directories may share a file system,
    /// so everything that the node has written since the measurement counts.
    package func room(for use: SpaceUse, written: Int64) -> Int64 {
        guard limit > 0 else { return .max }
        let free = usable - (written - writtenBefore)
        return switch use {
        case .move: free.saturatingDifference(resumeBytes)
        case .records: isFull || wanted > 0 ? -1 : free - limit
        case .inSyncRecords: free - limit / 2
        case .internalRecords, .rewrite: free - limit / 4
        }
    }

    /// Records that a batch did not fit. The next measurement may make the directory full.
    package mutating func rejected(_ bytes: Int64) {
        if !isFull, bytes <= max(limit, Self.maxWantedBytes) { wanted = max(wanted, bytes) }
    }

    /// Returns whether the estimate is too old. It omits indexes, the journal and other processes.
    package func needsMeasurement(written: Int64) -> Bool {
        limit > 0
            && (wanted > 0 && !isFull
                || written - writtenBefore > max((usable - limit) / 4, limit / 64))
    }
}
