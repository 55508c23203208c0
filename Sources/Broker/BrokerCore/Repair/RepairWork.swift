import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// The disk work of one segment's repair. It plans again whenever the log has changed under it.
final class RepairWork: @unchecked Sendable {
    // Sendable: its `RepairJob` runs one step at a time, and does not use it during a step.

    /// The input of a step.
    enum Input: Sendable {
        case records([UInt8], isInSync: Bool)
        case acceptedLoss
        /// All sources have failed, so the local file is tried again too.
        case retry
        /// No source has the whole compacted part of the log, so only the damage is fetched.
        case narrow
        /// The source of the compacted part has failed, so another one must supply all of it.
        case otherSource
    }

    /// The result of a step.
    enum Outcome: Sendable {
        case again
        case needs(Range<Offset>, bytes: Int)
        /// The records of the input are unusable.
        case rejected(String)
        case blocked(String)
        /// The segment is intact, or has been deleted.
        case unnecessary
        case installed(lost: [Range<Offset>], kept: SetAside?)
    }

    private enum Scope { case segment, wide, narrow }

    private let cell: PartitionCell
    private let segment: Offset
    private(set) var repair: SegmentRepair?
    /// Whether verification has found that the segment must be rewritten.
    private(set) var isConfirmed = false
    private var scope = Scope.segment
    /// The step of `repair` whose result must still be applied to the log.
    private var unapplied: SegmentRepair.Step?

    init(_ cell: PartitionCell, segment: Offset) {
        self.cell = cell
        self.segment = segment
    }

    /// Does a bounded amount of work. Blocks.
    func step(_ input: Input?, _ view: BrokerView, _ effects: inout BackgroundEffects) -> Outcome {
        do throws(FileError) {
            if case .narrow = input { try restart(in: .narrow) }
            if case .otherSource = input { try restart(in: scope) }
            if case .retry = input, try repair?.hasDamageChanged() == true {
                try restart(in: .segment)
            }
            if let repair, cell.locked({ $0.log.isCurrent(repair) }) {
                return try advance(repair, input, view, &effects)
            }
            try restart(in: scope)
            repair = try withLog { log throws(FileError) in
                try log.planRepair(of: segment, isWide: scope == .wide)
            }
            return repair == nil ? .unnecessary : .again
        } catch {
            if cell.locked({ $0.log.failure == error && !$0.log.isRetired }) {
                effects.failures.append((cell.logDirectory, error))
            }
            if error.isLostData {
                // The repair may depend on an earlier segment whose damage is not known yet.
                cell.locked {
                    $0.log.suspect(file: error.path, reason: error.message, rewrites: false)
                }
            }
            // The first error is reported, and the next attempt removes any files that remain.
            try? restart(in: scope)
            return .blocked(error.description)
        }
    }

    private func restart(in scope: Scope) throws(FileError) {
        self.scope = scope
        unapplied = nil
        try repair.take()?.discard()
    }

    private func withLog<T>(_ body: (PartitionLog) throws(FileError) -> T) throws(FileError) -> T {
        let replica = cell.enter()
        defer { cell.leave() }
        return try body(replica.log)
    }

    /// Runs `body` while no flush or truncation is running, unless `repair` is out of date.
    private func change<T>(
        for repair: SegmentRepair, _ body: (PartitionLog) throws(FileError) -> T
    ) throws(FileError) -> T? {
        try cell.betweenFlushes { () throws(FileError) in
            try withLog { log throws(FileError) in log.isCurrent(repair) ? try body(log) : nil }
        }
    }

    private func advance(
        _ repair: SegmentRepair, _ input: Input?, _ view: BrokerView,
        _ effects: inout BackgroundEffects
    ) throws(FileError) -> Outcome {
        switch input {
        case .records(let bytes, let isInSync):
            if let reason = repair.offer(bytes, isInSync: isInSync) { return .rejected(reason) }
        case .acceptedLoss:
            try withLog { log throws(FileError) in try repair.acceptLoss(in: log) }
        case .retry: repair.isOnlyReplica = view.partition(ReplicaKey(cell))?.replicas.count == 1
        case .narrow, .otherSource, nil: break
        }
        let bytes = min(repair.expectedBytes, SegmentRepair.stepBytes)
        if isConfirmed, !view.directories.space.permits(bytes, in: cell.logDirectory, for: .rewrite)
        {
            // An unfinished copy must not keep the directory full.
            try restart(in: scope)
            return noSpace
        }
        let step = if let known = unapplied.take() { known } else { try repair.step() }
        switch step {
        case .again: return .again
        case .needs(let offsets, let bytes): return .needs(offsets, bytes: bytes)
        case .verified: return try confirm(repair, view, &effects)
        case .complete: return try install(repair, view)
        }
    }

    private var noSpace: Outcome {
        .blocked("\(cell.logDirectory) has no space for a copy of the segment")
    }

    /// Rejects a copy that cannot be completed, because each attempt would fill the directory.
    private func checkSpace(_ repair: SegmentRepair, _ view: BrokerView) -> Outcome? {
        // Missing segments take no space if their loss is accepted.
        let limit = repair.isWide ? .max : cell.locked { $0.log.config.segmentBytes }
        let bytes = min(repair.expectedBytes, limit)
        return view.directories.space.fits(bytes, in: cell.logDirectory, for: .rewrite)
            ? nil : noSpace
    }

    private func confirm(
        _ repair: SegmentRepair, _ view: BrokerView, _ effects: inout BackgroundEffects
    ) throws(FileError) -> Outcome {
        let isDamaged = try change(for: repair) { log throws(FileError) in try log.confirm(repair) }
        guard let isDamaged else { return .again }
        guard isDamaged else { return .unnecessary }
        isConfirmed = true
        if let obstacle = cell.locked({ $0.log.isMoving }) ? Self.moving : checkSpace(repair, view)
        {
            unapplied = .verified
            return obstacle
        }
        try repair.discard()
        try change(for: repair) { log throws(FileError) in try log.prepare(repair) }
        effects.wakes += try cell.flush(view.settings.durability) { $0.log.failure == nil }
        // Recovery would end the log at the damage, or at a gap in the new segments.
        try view.directories.checkpoint(.recoveryPoint, of: cell.logDirectory)
        if !repair.isSealed { try restart(in: scope) }
        return .again
    }

    private static let moving = Outcome.blocked("the replica is moving to another log directory")

    private func install(_ repair: SegmentRepair, _ view: BrokerView) throws(FileError) -> Outcome {
        if scope == .segment, repair.differsInCompaction {
            try restart(in: .wide)
            return .again
        }
        if scope != .segment { try cleanAgain(from: repair.offsets.lowerBound, view.directories) }
        let outcome = try change(for: repair) { log throws(FileError) -> Outcome in
            log.isMoving
                ? Self.moving : .installed(lost: repair.lost, kept: try log.install(repair))
        }
        unapplied = .complete
        return outcome ?? .again
    }

    /// Lowers the cleaner's checkpoint, because the fetched records may be less compacted.
    private func cleanAgain(from offset: Offset, _ directories: any DirectoryAccess)
        throws(FileError)
    {
        let partition = cell.topicPartition
        let directory = cell.logDirectory
        guard let cleaned = directories.cleanedOffset(of: partition, in: directory),
            cleaned > offset
        else { return }
        directories.recordCleaned(partition, to: offset, in: directory)
        try directories.checkpoint(.cleaner, of: directory)
    }
}
