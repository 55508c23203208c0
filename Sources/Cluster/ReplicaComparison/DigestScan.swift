import KafkaRecords
import KafkaWire
import LogStorage
import RecordDigests

/// Computes the digests of a local log, which it reads without the lock. It starts again whenever
/// the stored batches change under it.
final class DigestScan: @unchecked Sendable {
    // Sendable: its owner runs one step at a time, and does not use it during a step.

    /// The result of a step.
    enum Outcome: Sendable {
        case again
        /// The high watermark has not reached the end of the query.
        case behind
        case damaged(at: Offset, reason: String)
        case failed(reason: String)
        case complete(LogDigests)
    }

    /// The reasons for which a log cannot be read.
    static let offline = "its log is offline"
    static let damaged = "its log is damaged"

    private let log: any ComparedLog
    private let query: DigestQuery
    private var builder: DigestBuilder
    private var version: ContentVersion?
    /// `nil` at the end of a pass.
    private var scan: BatchScan?
    private var next = Offset.zero
    /// The offset below which records were deleted before a pass reached them.
    private var start = Offset.zero
    private var decompressionLimit = 0

    /// Performs no I/O.
    init(_ log: any ComparedLog, _ query: DigestQuery) {
        self.log = log
        self.query = query
        builder = DigestBuilder(query)
    }

    /// Digests about `maxBytes` of batches, at least one. Also returns the bytes that it has read.
    func step(maxBytes: Int) -> (outcome: Outcome, bytes: Int) {
        guard let obstacle = log.withLog(locate) else { return (.failed(reason: Self.offline), 0) }
        if let obstacle { return (obstacle, 0) }
        guard let scan else { return (finishPass(), 0) }
        let before = scan.bytesRead
        let outcome = read(scan, maxBytes: maxBytes)
        return (outcome, scan.bytesRead - before)
    }

    /// Validates the earlier steps, and finds the batches to read next. Returns why it cannot.
    private func locate(in log: PartitionLog, highWatermark: Offset) -> Outcome? {
        guard !log.hasDamage else { return .failed(reason: Self.damaged) }
        if version != log.contentVersion {
            version = log.contentVersion
            builder = DigestBuilder(query)
            scan = nil
            next = .zero
            start = .zero
        }
        guard min(highWatermark, log.logEndOffset) >= query.end else { return .behind }
        decompressionLimit = log.config.maxDecompressedBatchBytes
        var wanted = builder.nextOffset(from: next)
        if let offset = wanted, offset < log.localStartOffset {
            start = log.localStartOffset
            wanted = builder.nextOffset(from: start)
        }
        if let scan, !scan.isFinished, scan.next == wanted, log.retains(scan) { return nil }
        scan = wanted.map(log.scan)
        return nil
    }

    private func read(_ scan: BatchScan, maxBytes: Int) -> Outcome {
        defer { next = scan.next }
        var count = 0
        while count < maxBytes, builder.nextOffset(from: scan.next) == scan.next {
            let batch: (bytes: [UInt8], header: RecordBatchHeader)?
            do throws(FileError) { batch = try scan.nextBatch() } catch {
                return failure(error, of: scan)
            }
            guard let batch else { break }
            do throws(BatchError) {
                try builder.add(batch.bytes, batch.header, limit: decompressionLimit)
            } catch {
                return .failed(
                    reason: "it cannot read the batch at \(batch.header.baseOffset): \(error)")
            }
            count += batch.bytes.count
        }
        return .again
    }

    /// An error counts only if no other job has changed or deleted the file.
    private func failure(_ error: FileError, of scan: BatchScan) -> Outcome {
        let isCurrent = log.withLog { log, _ in log.contentVersion == version && log.retains(scan) }
        self.scan = nil
        guard isCurrent == true else { return .again }
        return scan.isDamage(error)
            ? .damaged(at: scan.next, reason: "\(error.path): \(error.message)")
            : .failed(reason: error.description)
    }

    private func finishPass() -> Outcome {
        next = .zero
        if builder.finishPass() { return .again }
        return .complete(
            LogDigests(
                ranges: builder.digests, start: start, hasKeylessRecords: builder.hasKeylessRecords)
        )
    }
}
