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
    private var aborted: [AbortedTransaction] = []
    private var pending: [UInt8] = []
    private let fileSystem: any FileSystem
    private let indexIntervalBytes: Int
    private let maxSegmentBytes: Int
    private let now: Int64

    /// Prepares to write the records from `start` in place of `original`. Creates no file.
    init(replacing original: LogSegment, of log: PartitionLog, from start: Offset) {
        directory = RepairCommit.stagingDirectory(original.baseOffset, in: log.directory)
        (fileSystem, now, next) = (log.fileSystem, log.now, start)
        indexIntervalBytes = log.config.indexIntervalBytes
        maxSegmentBytes = max(log.config.segmentBytes, original.size)
    }

    /// Loads the producers that precede the first batch; `nil` if they cannot be determined.
    func loadProducers(from source: SnapshotSource?) throws(FileError) {
        do throws(FileError) {
            guard let bytes = try source?.read(), let states = try? ProducerSnapshot.decode(bytes)
            else { return missBatches() }
            for state in states { producers.store(state) }
        } catch {
            guard error.isLostData else { throw error }
            missBatches()
        }
    }

    /// Records that some batches are not passed to `append`.
    func missBatches() { hasMissedBatches = true }

    /// Adds the next batch. One below the log start offset only updates the producers.
    func append(_ batch: VerifiedBatch) throws(FileError) {
        let (header, bytes) = (batch.header, batch.bytes)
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
        // Bytes have no padding.
        aborted += unsafe ProducerReplay.take(header, bytes.span.bytes, at: 0, &producers)
        producers.forgetEnded(below: next)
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
                with: ProducerSnapshot.encode(producers.sorted))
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
