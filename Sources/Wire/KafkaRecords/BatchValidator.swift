import KafkaWire

/// The reason that a leader rejects a producer's batch.
public enum BatchRejection: Error, Equatable, Sendable {
    /// The batch as a whole is invalid (`INVALID_RECORD`).
    case invalidBatch(String)
    /// The batch's timestamps are invalid (`INVALID_TIMESTAMP`).
    case invalidTimestamp(String)
    /// Individual records are invalid; at most `BatchValidator.rejectionsListed` are listed. The
    /// code is `INVALID_TIMESTAMP` if any has an invalid timestamp, otherwise `INVALID_RECORD`.
    case invalidRecords([RecordRejection])
    /// The bytes are corrupt (`CORRUPT_MESSAGE`), are structurally invalid (`BatchError.invalid`,
    /// `INVALID_RECORD`), or exceed the decompression limit.
    case unreadable(BatchError)
}

/// A record that a leader rejects.
public struct RecordRejection: Equatable, Sendable {
    public enum Reason: Equatable, Sendable {
        /// A compacted topic requires every record to have a key.
        case missingKey
        /// The record's timestamp is outside the range that the topic allows. Both are in
        /// milliseconds since the epoch.
        case timestampOutOfRange(Int64, ClosedRange<Int64>)
    }
    /// The record's zero-based index in its batch.
    public var index: Int
    public var reason: Reason
}

extension RecordRejection: CustomStringConvertible {
    public var description: String {
        switch reason {
        case .missingKey: "a compacted topic cannot accept a record without a key"
        case .timestampOutOfRange(let timestamp, let bounds):
            "timestamp \(timestamp) is outside the allowed range \(bounds.lowerBound) to "
                + "\(bounds.upperBound)"
        }
    }
}

/// A leader's validation of a format-2 batch, apart from its checksum. It has two steps: the
/// header, which is always validated, and the records, which requires decompressing them.
public struct BatchValidator: Sendable {
    /// Maximum number of rejected records listed in one response.
    public static let rejectionsListed = 100

    /// The topic's `message.timestamp.type`.
    public var timestampType: TimestampType
    /// `message.timestamp.before.max.ms` and `message.timestamp.after.max.ms`.
    public var timestampBeforeMaxMs: Int64
    public var timestampAfterMaxMs: Int64
    /// Whether the topic is compacted.
    public var requiresKeys: Bool
    /// Whether a client sent the batch; coordinators and the quorum may write control batches.
    public var isFromClient: Bool
    /// Maximum decompressed size of the records, in bytes.
    public var decompressedLimit: Int
    /// Maximum total number of record headers. Exceeding it is reported like `decompressedLimit`.
    package var headerLimit = Int.max

    public init(
        timestampType: TimestampType = .createTime, timestampBeforeMaxMs: Int64 = .max,
        timestampAfterMaxMs: Int64 = 3_600_000, requiresKeys: Bool = false,
        isFromClient: Bool = true, decompressedLimit: Int
    ) {
        self.timestampType = timestampType
        self.timestampBeforeMaxMs = timestampBeforeMaxMs
        self.timestampAfterMaxMs = timestampAfterMaxMs
        self.requiresKeys = requiresKeys
        self.isFromClient = isFromClient
        self.decompressedLimit = decompressedLimit
    }

    /// The statistics collected while validating a batch's records.
    public struct Summary: Equatable, Sendable {
        public var recordCount = 0
        /// The total number of record headers.
        package var headerCount = 0
        /// The largest record timestamp, or -1 for none. The leader writes it to the header
        /// (`RecordBatchHeader.setMaxTimestamp`), since the producer's value may be wrong.
        public var maxTimestamp = RecordBatchHeader.noTimestamp
        /// The offset delta of the first record with `maxTimestamp`.
        public var offsetDeltaOfMaxTimestamp: Int32 = -1
        /// The decompressed size of the records.
        public var uncompressedBytes = 0
    }

    /// Validates the header: the format, the record count against the offsets, and the maximum
    /// timestamp against the topic's bounds. A client must not write control batches or set
    /// log-append time, and must send a sequence with a producer id.
    public func validate(_ header: RecordBatchHeader, now: Int64) throws(BatchRejection) {
        guard header.magic == 2 else { throw .unreadable(.unsupportedMagic(header.magic)) }
        guard isFromClient else { return }
        guard header.lastOffsetDelta >= 0 else {
            throw .invalidBatch(
                "the batch's last offset delta \(header.lastOffsetDelta) is negative")
        }
        guard header.recordCount > 0,
            Int64(header.recordCount) == Int64(header.lastOffsetDelta) + 1
        else {
            throw .invalidBatch(
                "the record count \(header.recordCount) does not match the batch's last offset "
                    + "delta \(header.lastOffsetDelta)")
        }
        guard !header.isControl else {
            throw .invalidBatch("clients may not write control records")
        }
        guard !header.hasProducerID || header.baseSequence >= 0 else {
            throw .invalidBatch(
                "producer \(header.producerID) sent a batch without a sequence number")
        }
        guard header.timestampType == .createTime else {
            throw .invalidTimestamp("a producer may not set the timestamp type to LogAppendTime")
        }
        let bounds = timestampBounds(now: now)
        guard
            timestampType == .logAppendTime || header.maxTimestamp < 0
                || header.maxTimestamp <= bounds.upperBound
        else {
            throw .invalidTimestamp(
                "the batch's maximum timestamp \(header.maxTimestamp) is later than the allowed "
                    + "\(bounds.upperBound)")
        }
    }

    /// Validates every record of the batch at `position`: its structure, key and timestamp. For
    /// clients, offset deltas must be consecutive from 0. The records are decompressed in parts.
    public func validateRecords(
        _ bytes: RawSpan, at position: Int = 0, header: RecordBatchHeader, now: Int64
    ) throws(BatchRejection) -> Summary {
        guard header.magic == 2 else { throw .unreadable(.unsupportedMagic(header.magic)) }
        let remaining = bytes.byteCount - position
        guard header.sizeInBytes <= remaining else {
            throw .unreadable(.truncated(needed: header.sizeInBytes, remaining: remaining))
        }
        let stored = bytes.extracting(
            position + RecordBatchHeader.byteCount..<position + header.sizeInBytes)
        var scanner = RecordScanner(header, rules: self, bounds: timestampBounds(now: now))
        if header.compression == .none {
            scanner.consume(stored)
        } else if header.recordCount != 0 {
            do throws(CompressionError) {
                try CodecBuffer.decompress(
                    stored, from: header.compression, limit: decompressedLimit, into: &scanner)
            } catch {
                throw .unreadable(scanner.failure ?? .compression(error))
            }
        }
        return try scanner.finish()
    }

    /// Returns the range of timestamps that the topic accepts at `now`.
    private func timestampBounds(now: Int64) -> ClosedRange<Int64> {
        let earliest = now.saturatingDifference(max(0, timestampBeforeMaxMs))
        return earliest...now.saturatingSum(max(0, timestampAfterMaxMs))
    }
}
