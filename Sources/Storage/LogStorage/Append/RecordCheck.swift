import KafkaProtocol
import KafkaRecords
import KafkaWire

/// Determines the largest timestamp of a producer's batch, and validates the records if the topic's
/// configuration requires it.
///
/// The header's value is unreliable: some clients leave it at -1 or use the first or last record's
/// timestamp. Retention and timestamp lookups depend on it, so the leader derives it from the
/// records. An uncompressed batch is scanned. A compressed batch is decompressed if a wrong header
/// could do harm, or if the cost is negligible (ADR 14).
struct RecordCheck {
    let config: AppendConfig
    /// Milliseconds since the epoch.
    let now: Int64

    /// The maximum distance from the leader's clock at which the header's largest timestamp is
    /// trusted without reading the records.
    static let trustedSkewMs: Int64 = 60_000
    /// The size in bytes up to which a compressed batch with several records is always decompressed
    /// to find its largest timestamp.
    static let smallBytes = 1024

    private static let defaultAfterMaxMs = LogConfig().timestampAfterMaxMs

    /// Returns the maximum timestamp to store in the header of the batch at `position`.
    func largestTimestamp(
        _ header: RecordBatchHeader, _ batches: RawSpan, at position: Int
    ) throws(AppendError) -> Int64 {
        if config.timestampType == .logAppendTime {
            if config.compact { _ = try validate(header, batches, at: position) }
            return now
        }
        if !validatesEveryRecord {
            if header.compression == .none {
                let records = batches.extracting(
                    position + RecordBatchHeader.byteCount..<position + header.sizeInBytes)
                let largest = header.largestTimestamp(in: records)
                if let largest, largest <= latest { return largest }
            } else if isHeaderTrusted(header) {
                return header.maxTimestamp
            }
        }
        // Decompresses the batch and identifies any rejected records.
        return try validate(header, batches, at: position)
    }

    /// Validates every record. Returns the largest timestamp.
    func validate(
        _ header: RecordBatchHeader, _ batches: RawSpan, at position: Int
    ) throws(AppendError) -> Int64 {
        do throws(BatchRejection) {
            return try validator.validateRecords(batches, at: position, header: header, now: now)
                .maxTimestamp
        } catch {
            if case .unreadable(.compression(.tooLarge)) = error, !validatesEveryRecord {
                return min(header.latestKnownTimestamp, latest)
            }
            throw AppendError(error)
        }
    }

    /// Whether the topic's configuration requires reading every record, to check keys or explicitly
    /// configured timestamp bounds.
    private var validatesEveryRecord: Bool {
        config.compact || config.timestampBeforeMaxMs < .max
            || config.timestampAfterMaxMs < Self.defaultAfterMaxMs
    }

    /// The latest timestamp that the topic accepts.
    private var latest: Int64 { now.saturatingSum(max(0, config.timestampAfterMaxMs)) }

    /// Returns whether the header of a compressed batch can be trusted without decompressing it.
    private func isHeaderTrusted(_ header: RecordBatchHeader) -> Bool {
        let largest = header.maxTimestamp
        guard header.baseTimestamp >= 0, header.baseTimestamp <= largest, largest <= latest,
            largest >= now.saturatingDifference(Self.trustedSkewMs),
            largest <= now.saturatingSum(Self.trustedSkewMs)
        else { return false }
        return header.recordCount == 1
            ? largest == header.baseTimestamp : header.sizeInBytes > Self.smallBytes
    }

    private var validator: BatchValidator {
        BatchValidator(
            timestampType: config.timestampType,
            timestampBeforeMaxMs: config.timestampBeforeMaxMs,
            timestampAfterMaxMs: config.timestampAfterMaxMs, requiresKeys: config.compact,
            decompressedLimit: config.maxDecompressedBatchBytes)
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
        case .unreadable(let error): self = .kafka(.corruptMessage, "\(error)")
        case .invalidRecords(let records):
            let isForTime = records.contains {
                if case .timestampOutOfRange = $0.reason { true } else { false }
            }
            self = .invalidRecords(isForTime ? .invalidTimestamp : .invalidRecord, records)
        }
    }
}
