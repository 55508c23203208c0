import KafkaWire
import LogStorage

/// The entries of one of a remote segment's indexes, or of a part of it.
struct RemoteIndex: Sendable {
    /// The indexes that reads use.
    enum Kind: Sendable, CaseIterable {
        case offset, timestamp, transaction

        /// The size of an entry in bytes.
        var entryBytes: Int {
            switch self {
            case .offset: 8
            case .timestamp: 12
            case .transaction: 34
            }
        }

        /// The maximum size in bytes of one download.
        var partBytes: Int { RemoteSegment.Indexes.partEntries * entryBytes }
    }

    /// The number of entries to which an offset or time index is thinned out.
    static let maxPoints = 2048

    /// Offsets with positions, or timestamps with offsets. Both increase.
    private var points: [(key: Int64, value: Int64)] = []
    /// The aborted transactions, ordered by the offsets of their markers.
    private(set) var aborted: [AbortedTransaction] = []

    init() {}

    /// The approximate memory use in bytes.
    var memoryBytes: Int { 1024 + 16 * points.count + 32 * aborted.count }

    /// Returns the value of the last point whose key is at most `key`, or of the point that is
    /// `margin` before it.
    func value(atOrBelow key: Int64, margin: Int = 0) -> Int64? {
        let count = points.partitionPoint { $0.key <= key } - margin
        return count > 0 ? points[count - 1].value : nil
    }

    /// Returns the first value that is at least `value`.
    func firstValue(from value: Int64) -> Int64? {
        let count = points.partitionPoint { $0.value < value }
        return count < points.count ? points[count].value : nil
    }

    /// Adds the next entries of an index.
    ///
    /// Offset and time indexes only speed up reads, so entries that are out of order or out of
    /// range, such as padding, are dropped.
    /// - Throws: `corrupt` for an invalid transaction index.
    mutating func append(
        _ bytes: [UInt8], _ kind: Kind, of segment: RemoteSegment
    ) throws(StoreError) {
        let base = segment.offsets.lowerBound
        switch kind {
        case .offset:
            let entries = IndexContents.offsets(bytes[...], baseOffset: base)
            for index in Self.sample(entries.count, of: segment.indexes.offset, kind) {
                let (offset, position) = entries[index]
                guard segment.offsets.contains(offset), position < segment.size else { continue }
                append(key: offset.rawValue, value: Int64(position))
            }
        case .timestamp:
            let entries = IndexContents.timestamps(bytes[...], baseOffset: base)
            for index in Self.sample(entries.count, of: segment.indexes.timestamp, kind) {
                let (timestamp, offset) = entries[index]
                if segment.offsets.contains(offset) {
                    append(key: timestamp, value: offset.rawValue)
                }
            }
        case .transaction: try appendAborted(bytes, of: segment)
        }
    }

    /// Returns the entries to keep among `count` consecutive ones of the index at `whole`.
    private static func sample(_ count: Int, of whole: Range<Int>, _ kind: Kind) -> StrideTo<Int> {
        stride(from: 0, to: count, by: whole.count / kind.entryBytes / maxPoints + 1)
    }

    private mutating func append(key: Int64, value: Int64) {
        if let last = points.last, key <= last.key || value <= last.value { return }
        points.append((key, value))
    }

    private mutating func appendAborted(
        _ bytes: [UInt8], of segment: RemoteSegment
    ) throws(StoreError) {
        let damaged = StoreError(
            .corrupt, "the transaction index in the object \(segment.indexesKey) is corrupt")
        guard bytes.count.isMultiple(of: Kind.transaction.entryBytes),
            stride(from: 0, to: bytes.count, by: Kind.transaction.entryBytes)
                .allSatisfy({ bytes[$0] == 0 && bytes[$0 + 1] == 0 })
        else { throw damaged }
        for entry in IndexContents.abortedTransactions(bytes[...]) {
            guard entry.producerID > .none, segment.offsets.contains(entry.lastOffset),
                entry.firstOffset >= .zero, entry.firstOffset <= entry.lastOffset,
                entry.lastStableOffset <= entry.lastOffset + 1,
                entry.lastOffset > aborted.last?.lastOffset ?? Offset(-1)
            else { throw damaged }
            aborted.append(entry)
        }
    }
}
