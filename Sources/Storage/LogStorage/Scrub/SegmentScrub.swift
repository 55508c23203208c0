import KafkaRecords
package import KafkaWire

/// A file whose contents are wrong.
package struct ScrubFinding: Equatable, Sendable {
    /// The part of a log that is wrong.
    package enum Part: Equatable, Sendable {
        /// The segment's batches. Those below the offset are intact.
        case records(from: Offset)
        /// The offset index or the time index.
        case lookupIndex
        case transactionIndex
        /// The history of leader epochs.
        case epochs
    }
    package let part: Part
    package let path: String
    package let reason: String
}

/// Verifies one segment and its indexes as they were at one moment (ADR 56).
///
/// `PartitionLog.scrub` creates it under the log's lock, and `step` reads without the lock. The
/// findings count only if `PartitionLog.confirms` then shows that the files were not changed.
package final class SegmentScrub {
    /// The segment's base offset, and that of the next segment or the log end offset.
    package let offsets: Range<Offset>
    /// The size of the segment's batches, in bytes.
    package let size: Int
    /// The position of the next batch to verify.
    package private(set) var position = 0
    /// Complete once `step` has returned `false`. Damaged records are the only finding of their
    /// segment, because they also contradict its indexes.
    package private(set) var findings: [ScrubFinding] = []

    // These objects belong to the log's lock, and are only compared by identity.
    fileprivate let segment: LogSegment
    fileprivate let indexes: LogSegment.Indexes?
    fileprivate let aborted: IndexFile?
    fileprivate let generation: Int
    fileprivate let cleaningCount: Int
    fileprivate let directory: String
    private let logStart: Offset
    private var order: BatchOrder
    fileprivate var transactions: TransactionIndexCheck
    /// Whether all batches so far are intact and in format 2, so that the indexes must match them.
    fileprivate var checksIndexes: Bool
    private let isClosed: Bool
    private let reader: UncachedReader
    private var lookups: LookupIndexCheck
    private var epochs: EpochCheck

    fileprivate init(_ log: PartitionLog, _ index: Int, _ history: TransactionIndexCheck.History) {
        let segment = log.segments[index]
        order = log.order(ofSegment: index)
        // The metadata log has no manifest that could rule out gaps, but is never compacted.
        if !log.manifest.isKept {
            order = BatchOrder(gaps: GapRules(denseFrom: .zero), next: order.next, end: order.end)
        }
        offsets = segment.baseOffset..<max(order.end, segment.baseOffset)
        size = segment.size
        checksIndexes = segment.size > 0
        generation = log.unsynced.generation
        cleaningCount = log.tier.cleaningCount
        directory = log.directory
        logStart = log.logStartOffset
        isClosed = segment !== log.active
        reader = UncachedReader(
            segment.path(.log), written: segment.size - segment.tail.unwrittenCount,
            tail: segment.unwritten, in: log.fileSystem)
        lookups = LookupIndexCheck(segment)
        transactions = TransactionIndexCheck(segment, after: history, logStart: logStart)
        epochs = EpochCheck(log.epochs.cache)
        self.segment = segment
        indexes = segment.indexes
        aborted = segment.aborted?.file
    }

    /// The number of bytes requested from the disk so far.
    package var bytesRead: Int {
        reader.bytesRead + lookups.offsets.reader.bytesRead + lookups.times.reader.bytesRead
            + transactions.entries.reader.bytesRead
    }

    /// Verifies the batches of about one read, at least one. Returns whether more remain.
    ///
    /// - Throws: an error that is not evidence of damage, such as a lack of file descriptors.
    package func step() throws(FileError) -> Bool {
        let limit = min(size, position + UncachedReader.chunkBytes)
        do throws(FileError) {
            while position < limit { try verifyBatch() }
            if position < size { return true }
            try finish()
        } catch {
            guard reader.isDamage(error) else { throw error }
            checksIndexes = false
            if try skipDeletedRecords() { return true }
            let first = max(epochs.damagedBatch ?? order.next, logStart)
            findings = [.init(part: .records(from: first), path: error.path, reason: error.message)]
        }
        return false
    }

    private func verifyBatch() throws(FileError) {
        var advanced = order
        guard let header = try reader.header(at: position), advanced.accept(header) else {
            throw .damage(in: reader.path, order.invalidBatch(at: position))
        }
        let isIntact = try reader.hasValidCRC(header, at: position)
        guard isIntact || header.nextOffset <= logStart else {
            throw .damage(in: reader.path, "the batch at position \(position) has a wrong checksum")
        }
        if !isIntact || header.magic < 2 { checksIndexes = false }
        epochs.accept(header)
        let marker = header.isControl && checksIndexes ? try marker(header) : nil
        try check(.lookupIndex) { () throws(FileError) in try lookups.accept(header, at: position) }
        try check(.transactionIndex) { () throws(FileError) in
            if !header.isDense(from: order.next) {
                let end = header.isControl ? header.baseOffset : header.nextOffset
                try transactions.skipGap(from: order.next, upTo: end)
            }
            try transactions.accept(header, marker)
        }
        order = advanced
        position += header.sizeInBytes
    }

    /// Returns `nil` for a control batch that replay would not treat as a marker either.
    private func marker(_ header: RecordBatchHeader) throws(FileError) -> TransactionEnd? {
        try reader.withBytes(header.sizeInBytes, at: position) {
            try? TransactionEnd($0, at: 0, header)
        }
    }

    private func finish() throws(FileError) {
        let next = order.next
        order.next = max(next, logStart)
        guard order.isComplete else { throw order.missingRecords(after: reader.path) }
        if let offset = epochs.damagedBatch {
            throw .damage(in: reader.path, "the batch at offset \(offset) has a wrong leader epoch")
        }
        try check(.lookupIndex) { () throws(FileError) in
            try lookups.finish(at: order.end, isClosed: isClosed)
        }
        try check(.transactionIndex) { () throws(FileError) in
            if next < order.end { try transactions.skipGap(from: next, upTo: order.end) }
            try transactions.finish(at: order.end)
        }
        guard let offset = epochs.wrongHistory else { return }
        findings.append(
            ScrubFinding(
                part: .epochs, path: SmallFile.path(directory, LeaderEpochCache.fileName),
                reason: "the leader epochs do not match the log at offset \(offset)"))
    }

    /// Runs a check of an index, unless that index is already known to be wrong.
    private func check(
        _ part: ScrubFinding.Part, _ body: () throws(FileError) -> Void
    ) throws(FileError) {
        guard checksIndexes, !findings.contains(where: { $0.part == part }) else { return }
        do throws(FileError) {
            try body()
        } catch {
            guard reader.isDamage(error) else { throw error }
            findings.append(ScrubFinding(part: part, path: error.path, reason: error.message))
        }
    }

    /// Continues where a read of the log start offset begins, if that is after the damage. No
    /// replica serves the records before it. Returns whether it does.
    private func skipDeletedRecords() throws(FileError) -> Bool {
        do throws(FileError) {
            guard order.next < logStart, let next = try lookups.skip(below: logStart),
                position < next, next < size, let header = try reader.header(at: next),
                header.baseOffset < logStart
            else { return false }
            position = next
            order.next = header.baseOffset
            return true
        } catch {
            guard reader.isDamage(error) else { throw error }
            return false
        }
    }
}

extension PartitionLog {
    /// Starts to verify the segment that holds `offset`, or the first one with records that are not
    /// deleted. Performs no I/O. Returns `nil` at the log end, and for a failed or deleted log.
    ///
    /// - Parameter previous: the finished scrub of the segment before, whose transactions may end
    ///   in this one.
    package func scrub(from offset: Offset, after previous: SegmentScrub?) -> SegmentScrub? {
        let start = max(offset, localStartOffset)
        guard failure == nil, start < logEndOffset else { return nil }
        let index = segmentIndex(of: start)
        guard let previous, index > 0, previous.segment === segments[index - 1],
            previous.checksIndexes, previous.findings.isEmpty, previous.position == previous.size,
            previous.offsets.upperBound == segments[index].baseOffset,
            previous.generation == unsynced.generation, previous.cleaningCount == tier.cleaningCount
        else { return SegmentScrub(self, index, .init()) }
        return SegmentScrub(self, index, previous.transactions.history)
    }

    /// Returns whether the segment of `scrub` is still part of the log, and has at most grown.
    package func retains(_ scrub: SegmentScrub) -> Bool {
        failure == nil && segments[segmentIndex(of: scrub.offsets.lowerBound)] === scrub.segment
            && unsynced.generation == scrub.generation && directory == scrub.directory
    }

    /// Returns whether the findings of `scrub` apply to the log as it is now. Otherwise the segment
    /// must be verified again.
    package func confirms(_ scrub: SegmentScrub) -> Bool {
        guard retains(scrub) else { return false }
        let segment = scrub.segment
        return scrub.findings.allSatisfy { finding in
            switch finding.part {
            case .records(let first): first >= logStartOffset
            case .lookupIndex: segment.indexes === scrub.indexes
            case .transactionIndex: segment.aborted?.file === scrub.aborted
            case .epochs: true
            }
        }
    }
}
