import KafkaRecords
package import KafkaWire

/// One attempt to rewrite a damaged segment from its intact batches and fetched ones (ADR 55).
///
/// `PartitionLog.planRepair` creates it. Its methods block, need no lock, and must not overlap. The
/// log changes only in `PartitionLog.install`.
package final class SegmentRepair {
    /// The result of a step.
    package enum Step: Equatable, Sendable {
        case again
        /// Verification has ended. Call `PartitionLog.confirm`.
        case verified
        /// These offsets, of about this size, must be passed to `offer` or `acceptLoss`.
        case needs(Range<Offset>, bytes: Int)
        /// The new segments are durable. Call `PartitionLog.install`.
        case complete
    }

    /// The number of bytes that one step processes.
    package static let stepBytes = 4 << 20

    /// The damaged segment, and all that are replaced. They may be used only under the log's lock.
    let original: LogSegment
    let replaced: [LogSegment]
    let truncationCount: Int
    /// The offsets of the new segments.
    package let offsets: Range<Offset>
    /// Whether the segments were closed and durable when the repair was planned.
    package let isSealed: Bool
    /// Whether the whole compacted part of the log is fetched.
    package let isWide: Bool
    /// The size of the replaced segments when they were intact.
    package let expectedBytes: Int
    /// The ranges that verification could not read.
    package private(set) var ranges: [Range<Offset>] = []
    /// The ranges whose loss was accepted.
    package private(set) var lost: [Range<Offset>] = []
    /// Whether no other replica can settle a conflict between a batch's leader epoch and the log's
    /// history, or between its offset and the index. The batch then takes the epoch of the history,
    /// and keeps its offset.
    package var isOnlyReplica = false
    let output: RepairedSegments
    private(set) var survey: SegmentSurvey

    private var isVerified = false
    private var hasStarted = false
    /// The holes that remain, and the read position in the original file.
    private var holes: ArraySlice<SegmentSurvey.Hole> = []
    private var position = 0
    /// The batches for the first hole that has offsets, and the offset up to which they fill it.
    private var fetched: (batches: [VerifiedBatch], end: Offset)?
    private var hasFetchedGaps = false
    /// The transactions around the last of `lost`.
    private var outcomes: TransactionOutcomes?
    private let epochs: LeaderEpochCache
    private let denseFrom: Offset
    private let isCompacted: Bool
    private let producers: SnapshotSource
    private let oldAborts: TransactionIndex

    /// The caller holds the log's lock.
    init(segment index: Int, of log: PartitionLog, isWide: Bool) throws(FileError) {
        original = log.segments[index]
        self.isWide = isWide
        epochs = log.epochs.cache
        denseFrom = log.manifest.gaps.denseFrom
        isCompacted = log.config.compact
        truncationCount = log.truncationCount
        let base = log.segments[isWide ? 0 : index].baseOffset
        let last = isWide ? max(index, log.segmentIndex(of: denseFrom - 1)) : index
        let end = log.order(ofSegment: last).end
        offsets = max(base, log.logStartOffset)..<end
        // Records below the log start offset cannot be fetched, so all of them are dropped.
        replaced = Array(log.segments[(isWide || base < log.logStartOffset ? 0 : index)...last])
        isSealed = log.isSealed(upTo: end)
        expectedBytes = log.currentManifest.segments.filter { (base..<end).contains($0.base) }
            .reduce(0) { $0 + $1.size }
        var source = log.snapshotSource(at: base)
        source.skipsLostFiles = true
        source.followsDamage = log.damage.findings.contains { $0.segment < base }
        producers = source
        let aborts = log.segments[isWide ? 0 : index].path(.transactionIndex)
        oldAborts = TransactionIndex(
            file: try .detached(aborts, TransactionIndex.entrySize, log.fileSystem))
        survey = try SegmentSurvey(segment: index, of: log)
        output = RepairedSegments(replacing: original, of: log, from: offsets.lowerBound)
    }

    /// The number of bytes that have been verified or, after that, written.
    package var bytesDone: Int { isVerified ? output.byteCount : survey.position }

    /// Whether the fetched batches were compacted further or less than those that they replace. One
    /// log may then have dropped a tombstone or marker whose earlier records the other still has.
    package var differsInCompaction: Bool {
        guard isCompacted, let first = ranges.first, lost.isEmpty else { return false }
        return (hasFetchedGaps || first.lowerBound < denseFrom) && output.byteCount != expectedBytes
    }

    /// Does a bounded amount of work.
    package func step() throws(FileError) -> Step {
        defer { survey.file.release() }
        guard isVerified else { return try verify() }
        if !hasStarted {
            // A repair without a source must not take disk space.
            let mayKeepBatch =
                isOnlyReplica
                && (wanted?.isDisputed == true || wanted?.header.map(epochs.matches) == false)
            if fetched == nil, lost.isEmpty, !mayKeepBatch, let request { return request }
            try output.loadProducers(from: producers)
            hasStarted = true
        }
        let limit = output.byteCount + Self.stepBytes
        var isWaiting = false
        while output.byteCount < limit, !isWaiting {
            if let hole = holes.first, position >= hole.positions.lowerBound {
                isWaiting = try !fill(hole)
            } else if position < survey.file.size {
                guard let batch = try survey.file.batch(at: position) else {
                    throw .damage(in: survey.file.path, "two reads at position \(position) differ")
                }
                try append(batch)
            } else {
                try output.finish(at: offsets.upperBound, old: oldAborts)
                return .complete
            }
        }
        try output.writePending()
        return isWaiting ? request ?? .again : .again
    }

    /// Returns whether damage reads differently now, as after a transient fault of the disk.
    package func hasDamageChanged() throws(FileError) -> Bool {
        defer { survey.file.release() }
        for hole in survey.holes {
            let found = try survey.file.batch(at: hole.positions.lowerBound)
            if found?.header != hole.header { return true }
        }
        return false
    }

    private func verify() throws(FileError) -> Step {
        guard try survey.advance(by: Self.stepBytes) else { return .again }
        isVerified = true
        holes = survey.holes[...]
        for index in holes.indices {
            if holes[index].offsets.lowerBound < offsets.lowerBound { output.missBatches() }
            holes[index].offsets = holes[index].offsets.clamped(to: offsets)
        }
        ranges = holes.map(\.offsets).filter { !$0.isEmpty }
        if isWide {
            position = survey.file.size
            holes = [.init(offsets: offsets, positions: position..<position)]
        }
        return .verified
    }

    private func append(_ batch: VerifiedBatch) throws(FileError) {
        try output.append(batch)
        position += batch.bytes.count
    }

    /// Advances in the first hole. Returns `false` if that needs more batches.
    private func fill(_ hole: SegmentSurvey.Hole) throws(FileError) -> Bool {
        var next = hole.offsets.lowerBound
        var end = hole.offsets.upperBound
        if next == end {
            position = holes.removeFirst().positions.upperBound
            return true
        }
        if let found = fetched.take() {
            for batch in found.batches { try append(batch) }
            next = found.end
        } else if lost.last == hole.offsets {
            try output.replaceLost(hole.offsets, old: oldAborts, outcomes, epochs)
            next = end
        } else if isOnlyReplica, hole.isDisputed, position == hole.positions.lowerBound,
            let batch = try survey.file.batch(at: position), batch.header == hole.header
        {
            try append(batch)
            next = end
        } else if let batch = try localBatch(in: hole) {
            try append(batch)
            next = batch.header.nextOffset
        } else {
            return false
        }
        if PlantedBug.partialRepair.isPlanted { end = next }
        holes[holes.startIndex].offsets = next..<end
        return true
    }

    /// Returns the batch at the read position, if it can continue the first hole.
    private func localBatch(in hole: SegmentSurvey.Hole) throws(FileError) -> VerifiedBatch? {
        let batch = try survey.file.batch(at: position)
        holes[holes.startIndex].header = batch?.header
        guard let batch, batch.header.baseOffset == hole.offsets.lowerBound,
            batch.header.nextOffset <= hole.offsets.upperBound
        else { return nil }
        // The sizes of the fetched batches may locate one that verification could not find.
        if epochs.matches(batch.header) {
            return position > hole.positions.lowerBound ? batch : nil
        }
        guard isOnlyReplica else { return nil }
        let epoch = max(
            epochs.epoch(of: batch.header.lastOffset), output.epochs.last?.epoch ?? .none)
        var bytes = batch.bytes
        var span = bytes.mutableSpan
        // Bytes have no padding.
        var raw = unsafe span.mutableBytes
        RecordBatchHeader.setPartitionLeaderEpoch(epoch, in: &raw)
        return VerifiedBatch(bytes)
    }

    // MARK: Sources

    private var wanted: SegmentSurvey.Hole? { holes.first { !$0.offsets.isEmpty } }

    private var request: Step? {
        wanted.map {
            let isTail = $0.positions.upperBound == survey.file.size
            return .needs($0.offsets, bytes: isTail ? Self.stepBytes : $0.positions.count)
        }
    }

    /// Takes the usable prefix of the batches that a source has at the needed offset. Returns the
    /// reason if there is none.
    ///
    /// - Parameter isInSync: whether the source is known to have the committed history. Only then
    ///   is a gap in its batches attributed to compaction.
    package func offer(_ bytes: [UInt8], isInSync: Bool) -> String? {
        guard let range = wanted?.offsets else { return "no records are needed" }
        var batches = [VerifiedBatch]()
        var next = range.lowerBound
        var used = 0
        var reason = "its copy is damaged too"
        while next < range.upperBound, let batch = VerifiedBatch(bytes, at: used) {
            if let fault = check(batch.header, for: next..<range.upperBound, isInSync) {
                reason = fault
                break
            }
            if batch.header.baseOffset < range.upperBound { batches.append(batch) }
            next = min(batch.header.nextOffset, range.upperBound)
            used += batch.bytes.count
            if PlantedBug.partialRepair.isPlanted { break }
        }
        guard next > range.lowerBound else { return reason }
        fetched = (batches, next)
        return nil
    }

    /// Returns why a batch cannot be the first one in or after `range`, or `nil` if it can.
    private func check(_ header: RecordBatchHeader, for range: Range<Offset>, _ isInSync: Bool)
        -> String?
    {
        var next = range.lowerBound
        var end = range.upperBound
        // The log may start inside a batch.
        if next == offsets.lowerBound, header.nextOffset > next {
            next = max(min(next, header.baseOffset), replaced[0].baseOffset)
        }
        if header.baseOffset < end {
            guard header.baseOffset >= next, header.nextOffset <= end else {
                return "its batch at offset \(header.baseOffset) overlaps this replica's"
            }
            // An epoch starts too late in a log that has never read its first batches.
            let epoch = header.partitionLeaderEpoch
            let own = epochs.epoch(of: header.lastOffset)
            let isUnseen = isInSync && own < epoch && epoch <= epochs.epoch(of: end)
            guard epochs.matches(header) || isUnseen || header == wanted?.header else {
                return "it has leader epoch \(epoch) at offset \(next), but this replica has \(own)"
            }
            if header.isDense(from: next) { return nil }
            end = header.nextOffset
        }
        guard isCompacted || end <= denseFrom else { return "it lacks offset \(next)" }
        guard isInSync else { return "it has a gap at offset \(next), and is not in sync" }
        hasFetchedGaps = true
        return nil
    }

    /// Continues without the needed offsets. Unlike the other methods, it needs the lock of `log`.
    package func acceptLoss(in log: PartitionLog) throws(FileError) {
        guard let range = wanted?.offsets, log.isCurrent(self) else { return }
        outcomes = try TransactionOutcomes(before: range, in: log)
        lost.append(range)
    }

    /// Deletes the files that were not installed.
    package func discard() throws(FileError) { try output.discard() }
}
