import KafkaRecords
import KafkaWire

/// The source of a segment's largest timestamp.
enum TimestampEvidence {
    /// The time index, or headers whose CRCs were not checked. No deletion may rest on it.
    case unverified
    /// Batches whose CRCs this process has checked, when they were appended or by `TimestampCheck`.
    case verified
    /// A `TimestampCheck` has found batches damaged or missing, so the timestamp may be too low.
    case incomplete

    /// Returns the evidence for a segment whose `size` bytes are known only from its files.
    init(storedBytes size: Int) { self = size > 0 ? .unverified : .verified }
}

/// Reads a segment's largest timestamp from its batches, because the time index has no checksum
/// (ADR 70).
///
/// The log creates it under its lock. The owner calls `run` without the lock, and passes it to
/// `PartitionLog.complete` with the lock.
package struct TimestampCheck {
    /// The number of bytes to read.
    package let size: Int
    /// Belongs to the log's lock, and is only compared by identity.
    fileprivate let segment: LogSegment
    fileprivate let truncationCount: Int
    fileprivate let path: String
    /// The largest timestamp according to the indexes.
    fileprivate let indexed: Int64
    /// The largest timestamp of the intact batches that were read.
    fileprivate private(set) var largest: TimestampEntry
    /// Why `run` did not read all batches, and whether that is a fault of the segment.
    fileprivate private(set) var failure: (error: FileError, isDamage: Bool)?
    private let unwritten: [UInt8]
    private let logStart: Offset
    private let fileSystem: any FileSystem
    private var order: BatchOrder

    fileprivate init(segment index: Int, of log: PartitionLog) throws(FileError) {
        let segment = log.segments[index]
        indexed = try segment.maxTimestamp().timestamp
        largest = TimestampEntry(timestamp: -1, offset: segment.baseOffset)
        size = segment.size
        path = segment.path(.log)
        unwritten = segment.unwritten
        truncationCount = log.truncationCount
        logStart = log.logStartOffset
        self.segment = segment
        fileSystem = log.fileSystem
        order = log.order(ofSegment: index)
    }

    /// Reads the whole segment, without filling the page cache. Blocks. Call it once.
    package mutating func run() {
        let reader = UncachedReader(
            path, written: size - unwritten.count, tail: unwritten, in: fileSystem)
        do throws(FileError) {
            var position = 0
            while position < size { position += try readBatch(at: position, reader) }
            order.next = max(order.next, logStart)
            guard order.isComplete else { throw order.missingRecords(after: path) }
        } catch {
            failure = (error, reader.isDamage(error))
        }
    }

    /// Returns the size of the batch.
    private mutating func readBatch(at position: Int, _ reader: UncachedReader) throws(FileError)
        -> Int
    {
        guard let header = try reader.header(at: position), order.accept(header) else {
            throw .damage(in: path, order.invalidBatch(at: position))
        }
        guard try reader.hasValidCRC(header, at: position) else {
            throw .damage(in: path, "the batch at position \(position) has a wrong checksum")
        }
        var timestamp = header.maxTimestamp
        if header.hasInvalidMaxTimestamp {
            timestamp = try reader.withBytes(header.sizeInBytes, at: position) {
                LogSegment.largestRecordTimestamp(in: $0, header)
            }
        }
        if timestamp > largest.timestamp {
            largest = TimestampEntry(timestamp: timestamp, offset: header.lastOffset)
        }
        return header.sizeInBytes
    }
}

extension LogSegment {
    /// Returns the largest timestamp of a batch's records or, if they cannot be decoded, the latest
    /// one in its header.
    static func largestRecordTimestamp(in batch: RawSpan, _ header: RecordBatchHeader) -> Int64 {
        do throws(BatchError) {
            let limit = LogConfig().maxDecompressedBatchBytes
            return try BatchReader.records(batch, limit: limit)
                .reduce(RecordBatchHeader.noTimestamp) { max($0, $1.timestamp) }
        } catch {
            return header.latestKnownTimestamp
        }
    }
}

extension PartitionLog {
    /// Returns the checks that must complete before `largestTimestamp(ofSegmentAt:)` justifies a
    /// deletion. The first call for a segment reads its indexes.
    package func timestampChecks(ofSegmentAt offset: Offset) throws(LogError) -> [TimestampCheck] {
        try reading { () throws(FileError) in try checks(for: [segmentIndex(of: offset)]) }
    }

    /// Returns the checks without which retention keeps segments that seem to have expired.
    ///
    /// - Parameter end: the offset below which `expire` may advance the log start offset.
    package func timestampChecksAwaitedByRetention(
        now: Int64, highWatermark: Offset, expiringUpTo end: Offset
    ) throws(LogError) -> [TimestampCheck] {
        var aged: [Int] = []
        if expiresOwnRecords { aged += try plan(config, now: now, upTo: end).agedSegments }
        if config.tiering?.mode == .tiered {
            aged += try localRetentionPlan(now: now, highWatermark: highWatermark).agedSegments
        }
        return try reading { () throws(FileError) in try checks(for: aged) }
    }

    /// Applies the result of a check, unless its segment was removed, moved or truncated meanwhile.
    /// A wrong index or a damaged batch becomes a finding, which the owner must report.
    package func complete(_ check: TimestampCheck) throws(LogError) {
        let segment = check.segment
        guard failure == nil, segments[segmentIndex(of: segment.baseOffset)] === segment,
            truncationCount == check.truncationCount, segment.path(.log) == check.path
        else { return }
        if let failed = check.failure, !failed.isDamage { throw .io(failed.error) }
        var largest = check.largest
        if check.failure != nil || segment.size > check.size {
            let known = try reading { () throws(FileError) in try segment.maxTimestamp() }
            if known.timestamp > largest.timestamp { largest = known }
        }
        segment.adopt(largest, check.failure == nil ? .verified : .incomplete)
        if let error = check.failure?.error {
            let reason = "\(error.path): \(error.message)"
            suspect(at: segment.baseOffset, reason: reason, rewrites: true)
        } else if check.largest.timestamp != check.indexed {
            let reason =
                "the index gives \(check.indexed) as the largest timestamp, but the batches have "
                + "\(check.largest.timestamp)"
            suspect(file: segment.path(.timeIndex), reason: reason, rewrites: true)
        }
    }

    /// Returns `plan` up to the first segment that would expire by an unverified timestamp.
    func verifiedPart(of plan: RetentionPlan) throws(LogError) -> RetentionPlan {
        var plan = plan
        for index in plan.agedSegments {
            let unverified = try reading { () throws(FileError) in
                try unverifiedSegments(dating: index)
            }
            if unverified.isEmpty { continue }
            plan.reasons = Array(plan.reasons[..<index])
            plan.rollsActiveSegment = false
            break
        }
        return plan
    }

    private func checks(for aged: [Int]) throws(FileError) -> [TimestampCheck] {
        var indexes: Set<Int> = []
        for index in aged { indexes.formUnion(try unverifiedSegments(dating: index)) }
        var checks: [TimestampCheck] = []
        for index in indexes.sorted() { checks.append(try .init(segment: index, of: self)) }
        return checks
    }

    /// Returns the indexes of the unverified segments on which `retentionTimestamp` depends.
    private func unverifiedSegments(dating index: Int) throws(FileError) -> [Int] {
        if PlantedBug.trustedTimeIndex.isPlanted { return [] }
        var sources = [index]
        if try hasUnknownTimestamps(segment: index), let next = segmentWithRecords(after: index) {
            sources.append(next)
        }
        return sources.filter { segments[$0].timestampEvidence == .unverified }
    }
}

extension RetentionPlan {
    /// The indexes of the segments that are deleted for their age.
    fileprivate var agedSegments: [Int] { reasons.indices.filter { reasons[$0] == .time } }
}
