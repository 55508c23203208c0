import KafkaRecords
package import KafkaWire

/// One attempt to rewrite a damaged segment from its intact batches and fetched ones (ADR 55).
///
/// `PartitionLog.planRepair` creates it. Its methods block, need no lock, and must not overlap. The
/// log changes only in `PartitionLog.install`.
///
/// It is `verifying` the segment, then `planned` until it has something to put in the first hole,
/// then `writing` the new segments in offset order, and finally `complete`. Only `step` changes
/// the state, and only in that order. After an error, the repair must be discarded.
///
/// - Only a verified repair can be confirmed, because a partial survey would pass for an intact
///   segment and dismiss the finding.
/// - A `planned` repair has written nothing, so one that waits for a source cannot fill the disk.
/// - It holds at most one `Supply`, which belongs to the first hole that has offsets. Batches or an
///   accepted loss therefore never apply to offsets for which they were not checked.
/// - It is `complete` only when no hole remains and the new segments are durable, and only then can
///   it be installed. Otherwise intact records would be replaced by a part of them.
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

    private enum State {
        case verifying
        case planned(Rewrite)
        case writing(Rewrite)
        case complete
    }

    /// The progress through the original file.
    private struct Rewrite {
        /// The holes that remain.
        var holes: ArraySlice<SegmentSurvey.Hole>
        /// The read position.
        var position = 0
        /// The contents for `wanted`.
        var supply: Supply?

        /// The first hole that has offsets.
        var wanted: SegmentSurvey.Hole? { holes.first { !$0.offsets.isEmpty } }
    }

    /// The caller's response to `Step.needs`.
    private enum Supply {
        /// Fetched batches, and the offset up to which they fill the hole.
        case batches([VerifiedBatch], end: Offset)
        /// The hole's records are lost. The transactions around them are `nil` if unknown.
        case loss(TransactionOutcomes?)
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

    private var state = State.verifying
    /// Whether a source's batches had gaps, which were attributed to compaction.
    private var hasFetchedGaps = false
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

    /// Whether the whole segment has been read, so that `survey` and `ranges` are final.
    var isVerified: Bool { if case .verifying = state { false } else { true } }
    /// Whether the new segments are durable.
    var isComplete: Bool { if case .complete = state { true } else { false } }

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
        let step: Step
        (state, step) = try advance()
        return step
    }

    /// Does the work of the present state, and returns the next one.
    private func advance() throws(FileError) -> (State, Step) {
        switch state {
        case .verifying:
            guard try survey.advance(by: Self.stepBytes) else { return (state, .again) }
            return (.planned(plan()), .verified)
        case .planned(let rewrite):
            precondition(output.byteCount == 0, "a repair without a source must not take space")
            if let hole = rewrite.wanted, rewrite.supply == nil, !mayKeepBatch(in: hole) {
                return (state, request(for: hole))
            }
            try output.loadProducers(from: producers)
            return try write(rewrite)
        case .writing(let rewrite): return try write(rewrite)
        case .complete: return (state, .complete)
        }
    }

    /// Returns whether the hole's own batch may be usable, because no replica can contradict it.
    private func mayKeepBatch(in hole: SegmentSurvey.Hole) -> Bool {
        isOnlyReplica && (hole.isDisputed || hole.header.map(epochs.matches) == false)
    }

    private func write(_ start: Rewrite) throws(FileError) -> (State, Step) {
        var rewrite = start
        let limit = output.byteCount + Self.stepBytes
        var missing: SegmentSurvey.Hole?
        while output.byteCount < limit, missing == nil {
            if let hole = rewrite.holes.first, rewrite.position >= hole.positions.lowerBound {
                if try !fill(hole, &rewrite) { missing = hole }
            } else if rewrite.position < survey.file.size {
                guard let batch = try survey.file.batch(at: rewrite.position) else {
                    let reason = "two reads at position \(rewrite.position) differ"
                    throw .damage(in: survey.file.path, reason)
                }
                try append(batch, &rewrite)
            } else {
                precondition(rewrite.holes.isEmpty, "a complete repair must have filled every hole")
                try output.finish(at: offsets.upperBound, old: oldAborts)
                return (.complete, .complete)
            }
        }
        try output.writePending()
        return (.writing(rewrite), missing.map(request) ?? .again)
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

    /// Applies the finished survey.
    private func plan() -> Rewrite {
        var holes = survey.holes[...]
        for index in holes.indices {
            if holes[index].offsets.lowerBound < offsets.lowerBound { output.missBatches() }
            holes[index].offsets = holes[index].offsets.clamped(to: offsets)
        }
        ranges = holes.map(\.offsets).filter { !$0.isEmpty }
        guard isWide else { return Rewrite(holes: holes) }
        let end = survey.file.size
        return Rewrite(holes: [.init(offsets: offsets, positions: end..<end)], position: end)
    }

    private func append(_ batch: VerifiedBatch, _ rewrite: inout Rewrite) throws(FileError) {
        try output.append(batch)
        rewrite.position += batch.bytes.count
    }

    /// Advances in the first hole. Returns `false` if that needs more batches.
    private func fill(_ hole: SegmentSurvey.Hole, _ rewrite: inout Rewrite) throws(FileError)
        -> Bool
    {
        guard !hole.offsets.isEmpty else {
            rewrite.position = rewrite.holes.removeFirst().positions.upperBound
            return true
        }
        let next: Offset
        switch rewrite.supply.take() {
        case .batches(let batches, let end)?:
            for batch in batches { try append(batch, &rewrite) }
            next = end
        case .loss(let outcomes)?:
            precondition(lost.last == hole.offsets, "only an accepted loss may be skipped")
            try output.replaceLost(hole.offsets, old: oldAborts, outcomes, epochs)
            next = hole.offsets.upperBound
        case nil:
            if let batch = try disputedBatch(in: hole, at: rewrite.position) {
                try append(batch, &rewrite)
                next = hole.offsets.upperBound
            } else if let batch = try localBatch(in: hole, &rewrite) {
                try append(batch, &rewrite)
                next = batch.header.nextOffset
            } else {
                return false
            }
        }
        let end = PlantedBug.partialRepair.isPlanted ? next : hole.offsets.upperBound
        rewrite.holes[rewrite.holes.startIndex].offsets = next..<end
        return true
    }

    /// Returns the only replica's batch whose offset conflicts with the index, if it is unchanged.
    private func disputedBatch(in hole: SegmentSurvey.Hole, at position: Int) throws(FileError)
        -> VerifiedBatch?
    {
        guard isOnlyReplica, hole.isDisputed, position == hole.positions.lowerBound,
            let batch = try survey.file.batch(at: position), batch.header == hole.header
        else { return nil }
        return batch
    }

    /// Returns the batch at the read position, if it can continue the first hole.
    private func localBatch(in hole: SegmentSurvey.Hole, _ rewrite: inout Rewrite)
        throws(FileError) -> VerifiedBatch?
    {
        let batch = try survey.file.batch(at: rewrite.position)
        rewrite.holes[rewrite.holes.startIndex].header = batch?.header
        guard let batch, batch.header.baseOffset == hole.offsets.lowerBound,
            batch.header.nextOffset <= hole.offsets.upperBound
        else { return nil }
        // The sizes of the fetched batches may locate one that verification could not find.
        if epochs.matches(batch.header) {
            return rewrite.position > hole.positions.lowerBound ? batch : nil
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

    private var wanted: SegmentSurvey.Hole? {
        switch state {
        case .planned(let rewrite), .writing(let rewrite): rewrite.wanted
        case .verifying, .complete: nil
        }
    }

    private func request(for hole: SegmentSurvey.Hole) -> Step {
        let isTail = hole.positions.upperBound == survey.file.size
        return .needs(hole.offsets, bytes: isTail ? Self.stepBytes : hole.positions.count)
    }

    private func receive(_ supply: Supply) {
        switch state {
        case .planned(var rewrite):
            rewrite.supply = supply
            state = .planned(rewrite)
        case .writing(var rewrite):
            rewrite.supply = supply
            state = .writing(rewrite)
        case .verifying, .complete: preconditionFailure("no records are needed")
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
        receive(.batches(batches, end: next))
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
        receive(.loss(try TransactionOutcomes(before: range, in: log)))
        lost.append(range)
    }

    /// Deletes the files that were not installed.
    package func discard() throws(FileError) { try output.discard() }
}
