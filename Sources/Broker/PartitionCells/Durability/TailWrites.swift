import KafkaReplication
import LogStorage

/// The memory of one log directory for batches that their segments lack
/// (`martlet.journal.buffer.bytes`).
package final class TailMemory: TailBudget, @unchecked Sendable {
    // Sendable: `used` is accessed only with `lock` held.

    /// The memory is at most one part in this many of the volume, so that the space that the node
    /// reserves can take the batches if another process fills the disk (ADR 60).
    private static let volumeParts: Int64 = 160

    private let lock: any PartitionLock
    private let limit: Int
    private var used = 0

    /// - Parameter volumeBytes: the size of the directory's file system, if it is known.
    package init(maxBytes: Int, volumeBytes: Int64?, lock: any PartitionLock) {
        limit = min(maxBytes, Int((volumeBytes ?? .max) / Self.volumeParts))
        self.lock = lock
    }

    /// The bytes in use.
    package var usedBytes: Int { lock.locked { used } }

    package func take(_ bytes: Int) -> Bool {
        lock.locked {
            guard used + bytes <= limit else { return false }
            used += bytes
            return true
        }
    }

    package func release(_ bytes: Int) { lock.locked { used -= bytes } }
}

/// Schedules the writes of the batches that partitions keep in memory (ADR 93). Times are
/// monotonic, in ns.
///
/// Invariant: a partition that held memory when it was last staged is in `holders`, or its write
/// has been returned since.
struct TailWrites {
    typealias Write = GroupCommit.Write

    /// The longest time for which a partition holds its memory.
    static let maxAgeNs: Int64 = 1_000_000_000
    /// All partitions are written once the directory has had no append for this long.
    static let quietNs: Int64 = 50_000_000
    /// Partitions that are due within this time share a wakeup of the writing thread.
    private static let slackNs: Int64 = 50_000_000

    /// Ordered by time.
    private var holders: [(cell: PartitionCell, since: Int64)] = []
    private var holderIDs: Set<CellID> = []
    /// The partitions that have gathered a large piece.
    private var ripe: [PartitionCell] = []
    private var lastStaged: Int64 = 0

    /// Records that a partition holds memory.
    mutating func staged(_ cell: PartitionCell, hasLargePiece: Bool, now: Int64) {
        lastStaged = now
        if holderIDs.insert(CellID(cell)).inserted { holders.append((cell, now)) }
        if hasLargePiece { ripe.append(cell) }
    }

    /// When `takeDue` has work; `nil` if no partition holds memory.
    var nextDue: Int64? {
        guard let first = holders.first else { return nil }
        return ripe.isEmpty ? min(first.since + Self.maxAgeNs, lastStaged + Self.quietNs) : 0
    }

    /// Removes and returns the writes that are due.
    mutating func takeDue(now: Int64) -> [Write] {
        guard let due = nextDue, due <= now else { return [] }
        var writes = ripe.map { Write(cell: $0, releases: false) }
        ripe.removeAll(keepingCapacity: true)
        let isQuiet = now >= lastStaged + Self.quietNs
        let old = holders.prefix { isQuiet || $0.since + Self.maxAgeNs <= now + Self.slackNs }
        for (cell, _) in old {
            holderIDs.remove(CellID(cell))
            writes.append(Write(cell: cell, releases: true))
        }
        holders = Array(holders[old.endIndex...])
        return writes
    }
}

extension PartitionCell {
    /// Writes the batches that the segment lacks, without holding the partition's lock. Blocks. An
    /// error fails the log.
    ///
    /// - Parameter releasing: whether to free their memory, from which readers are served too.
    package func writeTail(releasing: Bool) throws(FileError) {
        try betweenFlushes { () throws(FileError) in
            do throws(FileError) {
                let write = try beginTailWrite()
                try write?.run()
                locked { replica in
                    if let write { replica.log.complete(write) }
                    if releasing { replica.log.releaseTail() }
                }
            } catch {
                locked { $0.log.markFailed(error) }
                throw error
            }
        }
    }

    private func beginTailWrite() throws(FileError) -> TailWrite? {
        let replica = enter()
        defer { leave() }
        return try replica.log.beginTailWrite()
    }
}
