import KafkaProtocol
import KafkaRecords
import KafkaWire

/// A producer's batch that has passed `RecordCheck`.
package struct CheckedBatch: Sendable {
    /// The largest record timestamp. Some clients write another value in the header.
    let maxTimestamp: Int64
    /// The batch to store instead, if it was recompressed.
    var rewritten: [UInt8]?
}

/// Validates a producer's batch and all of its records, and recompresses it if necessary. It needs
/// neither the log nor its lock (ADR 14).
package struct RecordCheck: Sendable {
    /// The maximum decompressed size of a batch that the broker need not hold in memory. An
    /// uncompressed batch cannot be larger either.
    static let maxStreamedBytes = Int(Int32.max)

    let config: AppendConfig
    /// Milliseconds since the epoch.
    let now: Int64

    /// Validates exactly one batch, unless that takes more work than `budget` allows.
    ///
    /// - Parameter budget: in the units of `ValidationCost`. It is reduced by the work done, and to
    ///   0 by a batch that is invalid or exceeds it.
    /// - Returns: `nil` if the budget is insufficient.
    package func check(_ batch: RawSpan, budget: inout Int) throws(AppendError) -> CheckedBatch? {
        let available = exchange(&budget, with: 0)
        let header = try checkedHeader(batch)
        let target = targetCompression(header, batch)
        let cost = ValidationCost(header, target: target, level: config.compressionLevel)
        var validator = validator(isRewriting: target != nil)
        guard cost.restrict(&validator, to: available, payload(of: batch)) else { return nil }
        let summary: BatchValidator.Summary
        do throws(BatchRejection) {
            summary = try validator.validateRecords(batch, header: header, now: now)
        } catch {
            if case .unreadable(.compression(.tooLarge)) = error { return nil }
            throw AppendError(error)
        }
        let checked = try finish(batch, header, summary, as: target)
        budget = max(0, available - cost.total(summary))
        return checked
    }

    /// Validates exactly one batch, however long that takes. Also returns the work done.
    package func check(_ batch: RawSpan) throws(AppendError) -> (batch: CheckedBatch, work: Int) {
        let header = try checkedHeader(batch)
        let target = targetCompression(header, batch)
        let summary: BatchValidator.Summary
        do throws(BatchRejection) {
            summary = try validator(isRewriting: target != nil)
                .validateRecords(batch, header: header, now: now)
        } catch {
            throw AppendError(error)
        }
        let cost = ValidationCost(header, target: target, level: config.compressionLevel)
        return (try finish(batch, header, summary, as: target), cost.total(summary))
    }

    /// Validates consecutive batches. Returns them as they are to be stored, except for offsets,
    /// leader epochs and log-append times.
    func checkAll(_ batches: RawSpan) throws(AppendError) -> [UInt8] {
        var output: [UInt8] = []
        var position = 0
        repeat {
            let size = try BatchCheck.header(batches, at: position).sizeInBytes
            let batch = batches.extracting(position..<position + size)
            let checked = try check(batch).batch
            let start = output.count
            // The span is read within the call, and bytes have no padding.
            let original = unsafe batch.withUnsafeBytes { unsafe Array($0) }
            output += checked.rewritten ?? original
            var span = output.mutableSpan
            var bytes = unsafe span.mutableBytes
            RecordBatchHeader.setMaxTimestamp(
                checked.maxTimestamp, type: .createTime, in: &bytes, at: start)
            position += size
        } while position < batches.byteCount
        return output
    }

    private func checkedHeader(_ batch: RawSpan) throws(AppendError) -> RecordBatchHeader {
        let header = try BatchCheck.header(batch, at: 0)
        try BatchCheck.check(header, batch, at: 0, .client, config)
        guard header.sizeInBytes == batch.byteCount else {
            throw .kafka(
                .corruptMessage,
                "\(batch.byteCount - header.sizeInBytes) unexpected bytes follow the record batch")
        }
        return header
    }

    @_lifetime(copy batch) private func payload(of batch: RawSpan) -> RawSpan {
        batch.extracting(RecordBatchHeader.byteCount..<batch.byteCount)
    }

    /// Returns the codec with which the batch must be rewritten; `nil` if it is stored as it is.
    private func targetCompression(_ header: RecordBatchHeader, _ batch: RawSpan)
        -> CompressionType?
    {
        let target = config.compressionType ?? header.compression
        guard target == header.compression else { return target }
        return Compression.isPortable(payload(of: batch), as: target) ? nil : target
    }

    private func finish(
        _ batch: RawSpan, _ header: RecordBatchHeader, _ summary: BatchValidator.Summary,
        as target: CompressionType?
    ) throws(AppendError) -> CheckedBatch {
        guard let target else { return CheckedBatch(maxTimestamp: summary.maxTimestamp) }
        let rewritten = try BatchRewriting.recompress(batch, header, as: target, config)
        // The new batch may exceed `max.message.bytes`. Bytes have no padding.
        let stored = try checkedHeader(unsafe rewritten.span.bytes)
        return CheckedBatch(maxTimestamp: stored.maxTimestamp, rewritten: rewritten)
    }

    /// The cleaner and recompression hold all of a batch's records in memory.
    private func validator(isRewriting: Bool) -> BatchValidator {
        BatchValidator(
            timestampType: config.timestampType,
            timestampBeforeMaxMs: config.timestampBeforeMaxMs,
            timestampAfterMaxMs: config.timestampAfterMaxMs, requiresKeys: config.compact,
            decompressedLimit: config.compact || isRewriting
                ? config.maxDecompressedBatchBytes : Self.maxStreamedBytes)
    }
}

extension AppendError {
    /// Creates the error that the producer receives for a rejected batch.
    init(_ rejection: BatchRejection) {
        switch rejection {
        case .invalidBatch(let reason): self = .kafka(.invalidRecord, reason)
        case .invalidTimestamp(let reason): self = .kafka(.invalidTimestamp, reason)
        case .unreadable(.invalid(let reason)): self = .kafka(.invalidRecord, reason)
        case .unreadable(.compression(.tooLarge(let limit))):
            self = .kafka(
                .messageTooLarge,
                "the batch's records decompress to more than the limit of \(limit) bytes")
        // The CRC was correct, so a retry, which CORRUPT_MESSAGE invites, would fail too.
        case .unreadable(.compression(.corrupt(let reason))):
            self = .kafka(.invalidRecord, "cannot decompress the batch's records: \(reason)")
        case .unreadable(let error): self = .kafka(.corruptMessage, "\(error)")
        case .invalidRecords(let records):
            let isForTime = records.contains {
                if case .timestampOutOfRange = $0.reason { true } else { false }
            }
            self = .invalidRecords(isForTime ? .invalidTimestamp : .invalidRecord, records)
        }
    }
}
