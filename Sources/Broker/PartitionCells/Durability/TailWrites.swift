import DequeModule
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

    /// The share of the limit that is in use.
    var usage: Double { Double(usedBytes) / Double(max(limit, 1)) }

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

    /// A partition that has held its memory for this long is written.
    static let maxAgeNs: Int64 = 5_000_000_000
    /// All partitions are written once the directory has had no append for this long.
    static let quietNs: Int64 = 50_000_000
    /// Until then, old partitions are written in steps that are this far apart, so that the writes
    /// do not compete with requests in bursts. All are reached within `stepsForAll` steps.
    private static let stepNs: Int64 = 20_000_000
    private static let stepsForAll = 50
    private static let minPartitionsInStep = 4
    /// From the first share of the memory, the oldest partitions are written whatever their age.
    /// From the second, the steps are `hurry` times as large.
    private static let scarceUsage = 0.5...0.75
    private static let hurry = 4

    /// Ordered by time.
    private var holders = Deque<(cell: PartitionCell, since: Int64)>()
    private var holderIDs: Set<CellID> = []
    /// The partitions that have gathered a large piece.
    private var ripe: [PartitionCell] = []
    private var lastStaged: Int64 = 0
    private var nextStep = Int64.min

    /// Records that a partition holds memory.
    mutating func staged(_ cell: PartitionCell, hasLargePiece: Bool, now: Int64) {
        lastStaged = now
        if holderIDs.insert(CellID(cell)).inserted { holders.append((cell, now)) }
        if hasLargePiece { ripe.append(cell) }
    }

    /// When `takeDue` has work without a further round; `nil` if no partition holds memory.
    var nextDue: Int64? { holders.isEmpty ? nil : ripe.isEmpty ? lastStaged + Self.quietNs : 0 }

    /// Removes and returns the writes that are due.
    ///
    /// - Parameter usage: the share of the memory that is in use.
    mutating func takeDue(now: Int64, usage: Double) -> [Write] {
        var writes = ripe.map { Write(cell: $0, releases: false) }
        ripe.removeAll(keepingCapacity: true)
        for _ in 0..<dueCount(now: now, usage: usage) {
            let cell = holders.removeFirst().cell
            holderIDs.remove(CellID(cell))
            writes.append(Write(cell: cell, releases: true))
            nextStep = now + Self.stepNs
        }
        return writes
    }

    /// Returns how many of the oldest holders must release their memory.
    private func dueCount(now: Int64, usage: Double) -> Int {
        guard now < lastStaged + Self.quietNs else { return holders.count }
        guard now >= nextStep else { return 0 }
        let size = max(Self.minPartitionsInStep, holders.count / Self.stepsForAll)
        let step = holders.prefix(usage > Self.scarceUsage.upperBound ? Self.hurry * size : size)
        guard usage <= Self.scarceUsage.lowerBound else { return step.count }
        return step.prefix { $0.since + Self.maxAgeNs <= now }.count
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
