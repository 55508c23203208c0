import KafkaRecords
import KafkaWire

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// One of the two clusters of a link.
enum LinkSide: CaseIterable, Sendable {
    case source, copy

    /// The opposite side.
    var other: LinkSide { self == .source ? .copy : .source }
    /// The side as an adverbial phrase for messages.
    var location: String { self == .source ? "at the source" : "here" }
}

/// The offsets that bound one cluster's log of a partition.
struct LogBounds: Equatable {
    var start: Int64
    /// The last stable offset. All transactions below it are complete.
    var stable: Int64
    /// The high watermark.
    var end: Int64
}

/// Reads a range of one log from fetch responses, of which it holds one at a time.
struct LogCursor {
    /// The state of a record's transaction. A record without one is committed.
    enum Outcome: String {
        case committed, aborted, open
    }

    /// A record with the properties of its batch.
    struct Entry {
        let record: Record
        let header: RecordBatchHeader
        let outcome: Outcome

        var offset: Int64 { record.offset.rawValue }
        /// Whether `read_committed` consumers receive the record, or may do so later.
        var isVisible: Bool { !header.isControl && outcome != .aborted }
    }

    /// A transaction that a fetch response lists as aborted.
    typealias Aborted = (producerID: Int64, firstOffset: Int64)

    private struct Batch {
        let header: RecordBatchHeader
        let range: Range<Int>
        let outcome: Outcome
    }

    /// The maximum size of a batch's decompressed records, which is that of our consumer.
    static let maxBatchBytes = 256 << 20

    private(set) var bounds: LogBounds
    /// The offset of the next fetch.
    private(set) var position: Int64
    /// The end of the range.
    private(set) var limit: Int64
    /// The offset of the last fetch, before which its first batch may start.
    private var floor: Int64 = 0
    private var bytes: [UInt8] = []
    /// The unread batches, and the unread records of the batch before them, both last first.
    private var batches: [Batch] = []
    private var entries: [Entry] = []

    init(_ bounds: LogBounds, _ range: Range<Int64>) {
        self.bounds = bounds
        position = max(range.lowerBound, bounds.start)
        limit = range.upperBound
    }

    /// Whether the range continues beyond the fetched records, which have all been read.
    var needsFetch: Bool { batches.isEmpty && entries.isEmpty && position < limit }
    /// Whether the next fetch is `read_committed`, whose response lists the aborted transactions.
    var readsCommitted: Bool { position < bounds.stable }
    /// The next record, if `decode` has returned `false`.
    var next: Entry? { entries.last }

    /// Discards the fetched records, and continues with another range.
    mutating func seek(from offset: Int64, to limit: Int64) {
        self = LogCursor(bounds, offset..<max(offset, limit))
    }

    /// Applies a log start offset that has risen since the bounds were read.
    mutating func raiseStart(to offset: Int64) {
        bounds.start = max(bounds.start, offset)
        position = max(position, offset)
    }

    /// Takes the response to a fetch at `position` with the isolation of `readsCommitted`.
    ///
    /// - Throws: `BatchError` for a malformed batch or a wrong checksum. `position` is then the
    ///   end of the last valid batch.
    mutating func receive(_ data: [UInt8], aborted: [Aborted], stable: Int64) throws(BatchError) {
        let isStable = readsCommitted
        var later = aborted.sorted { $0.firstOffset > $1.firstOffset }
        var aborting: Set<Int64> = []
        var found: [Batch] = []
        floor = position
        var iterator = BatchIterator(data.span.bytes)
        while position < limit, let element = try iterator.next() {
            let header = element.header
            try RecordBatchHeader.verifyCRC(
                data.span.bytes, at: element.range.lowerBound, header: header)
            while let first = later.last, first.firstOffset <= header.lastOffset.rawValue {
                aborting.insert(later.removeLast().producerID)
            }
            var outcome = Outcome.committed
            if header.isControl {
                aborting.remove(header.producerID.rawValue)
            } else if header.isTransactional {
                let isAborted = aborting.contains(header.producerID.rawValue)
                outcome = !isStable ? .open : isAborted ? .aborted : .committed
            }
            found.append(Batch(header: header, range: element.range, outcome: outcome))
            position = max(position, header.nextOffset.rawValue)
        }
        bytes = data
        batches = found.reversed()
        bounds.stable = max(bounds.stable, stable)
    }

    /// Decodes the next batch if no record is left. Returns whether it has done so.
    mutating func decode() throws(BatchError) -> Bool {
        guard entries.isEmpty, let batch = batches.popLast() else { return false }
        let data = bytes
        let records = try BatchReader.records(
            data.span.bytes, at: batch.range.lowerBound, limit: Self.maxBatchBytes)
        for record in records.reversed()
        where record.offset.rawValue >= floor && record.offset.rawValue < limit {
            entries.append(Entry(record: record, header: batch.header, outcome: batch.outcome))
        }
        return true
    }

    /// Moves past `next`.
    mutating func drop() { entries.removeLast() }

    /// Moves both cursors past their next batches if those are identical, without decoding them.
    ///
    /// - Returns: the number of records other than markers; `nil` if nothing was skipped.
    mutating func skipBatch(sharedWith other: inout LogCursor) -> Int? {
        guard let own = wholeBatch, let theirs = other.wholeBatch, own.outcome == theirs.outcome,
            own.header.baseOffset == theirs.header.baseOffset,
            bytes[own.range].isIdentical(toBytes: other.bytes[theirs.range])
        else { return nil }
        batches.removeLast()
        other.batches.removeLast()
        return own.header.isControl ? 0 : Int(own.header.recordCount)
    }

    /// The next batch, if all of it is in the range. The old formats have no first offset.
    private var wholeBatch: Batch? {
        guard entries.isEmpty, let batch = batches.last, batch.header.magic == 2,
            batch.header.baseOffset.rawValue >= floor, batch.header.lastOffset.rawValue < limit
        else { return nil }
        return batch
    }
}

extension LogCursor.Entry {
    /// Returns the names of the fields that differ from those of a record at the same offset.
    func differingFields(from other: Self) -> [String] {
        func isSame(_ one: [UInt8]?, _ two: [UInt8]?) -> Bool {
            guard let one, let two else { return one == nil && two == nil }
            return one[...].isIdentical(toBytes: two[...])
        }
        guard header.isControl == other.header.isControl else { return ["record type"] }
        var fields: [String] = []
        if !isSame(record.key, other.record.key) { fields.append("key") }
        if !isSame(record.value, other.record.value) { fields.append("value") }
        if record.headers != other.record.headers { fields.append("headers") }
        if record.timestamp != other.record.timestamp
            || header.timestampType != other.header.timestampType
        {
            fields.append("timestamp")
        }
        return fields
    }
}

extension ArraySlice<UInt8> {
    /// Compares with `memcmp`, because this module is not optimized.
    fileprivate func isIdentical(toBytes other: Self) -> Bool {
        guard count == other.count else { return false }
        // Both buffers have `count` bytes, and are used only inside their closures.
        return withUnsafeBytes { own in
            other.withUnsafeBytes { theirs in
                guard let one = own.baseAddress, let two = theirs.baseAddress else { return true }
                return memcmp(one, two, own.count) == 0
            }
        }
    }
}
