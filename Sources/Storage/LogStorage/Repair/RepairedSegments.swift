import KafkaRecords
import KafkaWire

/// Writes the segments of a repair, with their indexes, to a directory of their own.
final class RepairedSegments {
    let directory: String
    private(set) var segments: [LogSegment] = []
    /// The offset after the last batch.
    private(set) var next: Offset
    /// The batches have no gaps from this offset on.
    private(set) var denseFrom = Offset.zero
    /// The leader epochs of the batches.
    private(set) var epochs: [EpochStart] = []
    /// The size of all batches, including those that were dropped below the log start offset.
    private(set) var byteCount = 0
    /// Whether a producer snapshot was written at the first base offset.
    private(set) var hasSnapshot = false
    private var producers = ProducerTable(endOffset: .zero)
    /// Whether `producers` may lack the start or the end of a transaction.
    private var hasMissedBatches = false
    /// Why the producers that precede the first batch are unknown.
    private var producerFault: FileError?
    private var aborted: [AbortedTransaction] = []
    private var pending: [UInt8] = []
    private let fileSystem: any FileSystem
    private let indexIntervalBytes: Int
    private let maxSegmentBytes: Int
    private let now: Int64

    /// Prepares to write the records from `start` in place of `original`. Creates no file.
    init(replacing original: LogSegment, of log: PartitionLog, from start: Offset) {
        directory = RepairCommit.stagingDirectory(original.baseOffset, in: log.directory)
        fileSystem = log.fileSystem
        now = log.now
        next = start
        indexIntervalBytes = log.config.indexIntervalBytes
        maxSegmentBytes = max(log.config.segmentBytes, original.size)
    }

    /// Loads the producers that precede the first batch, unless earlier damage hides them.
    func loadProducers(from source: SnapshotSource) throws(FileError) {
        do throws(FileError) {
            for state in try decode(source.read()) { producers.store(state) }
        } catch {
            guard error.isLostData || error.isDamage else { throw error }
            producerFault = error
            missBatches()
        }
    }

    private func decode(_ snapshot: [UInt8]) throws(FileError) -> [ProducerState] {
        do {
            return try ProducerSnapshot.decode(snapshot)
        } catch {
            throw .damage(in: directory, "the rebuilt producer snapshot is invalid: \(error)")
        }
    }

    /// Records that some batches are not passed to `append`.
    func missBatches() { hasMissedBatches = true }

    /// Adds the next batch. One below the log start offset only updates the producers.
    func append(_ batch: VerifiedBatch) throws(FileError) {
        let header = batch.header
        let bytes = batch.bytes
        byteCount += bytes.count
        if header.nextOffset > next {
            next = min(next, header.baseOffset)
            try makeRoom(for: header)
            if !header.isDense(from: next) { denseFrom = header.nextOffset }
            if header.partitionLeaderEpoch > epochs.last?.epoch ?? .none {
                epochs.append(
                    .init(epoch: header.partitionLeaderEpoch, startOffset: header.baseOffset))
            }
            pending += bytes
            next = header.nextOffset
        }
        guard header.hasProducerID else { return }
        // An index entry that starts too late would expose aborted records. Bytes have no padding.
        if let producerFault, header.isControl,
            unsafe ProducerReplay.marker(header, bytes.span.bytes, at: 0)?.isAbort == true
        {
            throw producerFault
        }
        // Bytes have no padding.
        aborted += unsafe ProducerReplay.take(header, bytes.span.bytes, at: 0, &producers)
        producers.forgetEnded(below: next)
    }

    /// Adds the batches that stand for lost offsets.
    ///
    /// The abort markers that `old` lists are written again. Without one, consumers and the cleaner
    /// would also drop the producer's later transactions. So are commit markers, while offsets
    /// remain. Without one, a replay would leave the transaction open, or abort it with the next.
    func replaceLost(
        _ range: Range<Offset>, old: TransactionIndex, _ outcomes: TransactionOutcomes?,
        _ history: LeaderEpochCache
    ) throws(FileError) {
        missBatches()
        var commits = (outcomes?.committed(among: producers.sorted) ?? [])[...]
        func commit(below end: Offset) throws(FileError) {
            while max(next, range.lowerBound) < end, let id = commits.popFirst() {
                try appendMarker(of: id, isCommit: true, at: max(next, range.lowerBound), history)
            }
        }
        for index in 0..<old.count {
            let entry = try old.entry(index)
            guard range.contains(entry.lastOffset), entry.lastOffset >= next else { continue }
            try commit(below: entry.lastOffset)
            try appendMarker(of: entry.producerID, isCommit: false, at: entry.lastOffset, history)
        }
        try commit(below: range.upperBound)
        guard next < range.upperBound else { return }
        // As in compaction, an empty batch lets readers advance even if no record follows.
        let last = range.upperBound - 1
        let header = RecordBatchHeader(
            baseOffset: last, partitionLeaderEpoch: history.epoch(of: last))
        if let empty = VerifiedBatch(RecordBatchBuilder.emptyBatch(like: header)) {
            try append(empty)
        }
    }

    private func appendMarker(
        of id: ProducerID, isCommit: Bool, at offset: Offset, _ history: LeaderEpochCache
    ) throws(FileError) {
        let state = producers[id] ?? ProducerState(producerID: id)
        let marker = TransactionMarker(
            isCommit: isCommit, coordinatorEpoch: max(0, state.coordinatorEpoch))
        let bytes: [UInt8]
        do {
            bytes = try marker.batch(
                producerID: id, producerEpoch: max(0, state.producerEpoch),
                timestamp: max(0, state.lastTimestamp), baseOffset: offset,
                partitionLeaderEpoch: history.epoch(of: offset))
        } catch {
            throw .damage(in: directory, "cannot encode the marker at offset \(offset): \(error)")
        }
        if let batch = VerifiedBatch(bytes) { try append(batch) }
    }

    private func makeRoom(for header: RecordBatchHeader) throws(FileError) {
        if segments.isEmpty { try roll(at: next) }
        let last = segments[segments.count - 1]
        let size = last.size + pending.count
        if header.lastOffset - last.baseOffset > LogSegment.maxOffsetSpan {
            try roll(at: header.baseOffset)
        } else if size > 0, size + header.sizeInBytes > maxSegmentBytes {
            try roll(at: next)
        }
    }

    private func roll(at base: Offset) throws(FileError) {
        try writePending()
        if segments.isEmpty, !hasMissedBatches, base > .zero {
            try fileSystem.replaceFile(
                SnapshotFiles.path(base, in: directory),
                with: ProducerSnapshot.encode(producers.producers, count: producers.producers.count)
            )
            hasSnapshot = true
        }
        segments.append(
            try LogSegment.create(
                directory: directory, baseOffset: base, indexIntervalBytes: indexIntervalBytes,
                fileSystem: fileSystem, now: now))
    }

    /// Writes the buffered batches, and closes the files.
    func writePending() throws(FileError) {
        guard let last = segments.last else { return }
        defer { last.closeFiles() }
        guard !pending.isEmpty else { return }
        let batches = pending
        // After an error, all files are deleted.
        var isIntact = true
        // Bytes have no padding.
        try last.append(unsafe batches.span.bytes, isIntact: &isIntact)
        // A single sync of a whole segment would delay those that producers wait for.
        try last.file().sync()
        pending = []
    }

    /// Completes and syncs the files, which cover the offsets up to `end`.
    ///
    /// - Parameter old: the original transaction index, which prevails if batches were missed.
    func finish(at end: Offset, old: TransactionIndex) throws(FileError) {
        if segments.isEmpty { try roll(at: next) }
        if next < end { denseFrom = end }
        try writePending()
        try segments.last?.noteEnd(at: end)
        var kept: [AbortedTransaction] = []
        for index in 0..<old.count where hasMissedBatches {
            let entry = try old.entry(index)
            let isInOrder = entry.lastOffset > kept.last?.lastOffset ?? .zero
            if isInOrder, entry.lastOffset < end { kept.append(entry) }
        }
        for entry in kept + aborted.filter({ $0.lastOffset > kept.last?.lastOffset ?? .zero }) {
            try segments.last { $0.baseOffset <= entry.lastOffset }?.note(entry)
        }
        for segment in segments {
            for index in try segment.finishIndexes() { try index.sync() }
            segment.closeFiles()
        }
    }

    /// Deletes the directory.
    func discard() throws(FileError) { try fileSystem.removeTree(directory) }
}
