import KafkaWire

/// `.index`: one entry about every `index.interval.bytes`, with a batch's last offset relative to
/// the segment's base offset (int32) and its position in the `.log` file (int32). Each batch next
/// to a gap has an entry too (`ShiftCheck`).
struct OffsetIndex {
    static let entrySize = 8
    let baseOffset: Offset
    let file: IndexFile

    var count: Int { file.count }

    func offset(_ index: Int) throws(FileError) -> Offset {
        baseOffset + Int64(try file.integer(Int32.self, entry: index, at: 0))
    }
    func position(_ index: Int) throws(FileError) -> Int {
        Int(try file.integer(Int32.self, entry: index, at: 4))
    }

    /// Appends an entry. An offset too far from the base offset, which only corruption can cause,
    /// is skipped. The caller must ensure that the position fits.
    func append(_ offset: Offset, at position: Int) {
        let distance = offset.rawValue - baseOffset.rawValue
        guard (0...LogSegment.maxOffsetSpan).contains(distance) else { return }
        file.append {
            $0.appendBigEndian(UInt32(distance))
            $0.appendBigEndian(UInt32(position))
        }
    }

    /// Returns the index of the last entry at or below `target`, or -1 if there is none.
    func entry(atOrBelow target: Offset) throws(FileError) -> Int {
        try file.lastIndex { index throws(FileError) in try offset(index) <= target }
    }

    /// Drops the entries at or above `offset`.
    func truncate(to offset: Offset) throws(FileError) {
        try file.truncate(toCount: try entry(atOrBelow: offset - 1) + 1)
    }
}

/// A timestamp in milliseconds since the epoch, and the last offset of the batch that has it.
struct TimestampEntry: Equatable, Sendable {
    var timestamp: Int64
    var offset: Offset
}

/// `.timeindex`: the largest timestamp so far (int64) and the last offset of its batch, relative to
/// the segment's base offset (int32). Both increase from entry to entry.
final class TimeIndex {
    static let entrySize = 12
    let baseOffset: Offset
    let file: IndexFile
    /// The last entry, once it is known. Appends compare with it, and must not read the file.
    private var cachedLast: TimestampEntry?

    init(baseOffset: Offset, file: IndexFile) {
        self.baseOffset = baseOffset
        self.file = file
    }

    var count: Int { file.count }

    func timestamp(_ index: Int) throws(FileError) -> Int64 {
        try file.integer(Int64.self, entry: index, at: 0)
    }
    func offset(_ index: Int) throws(FileError) -> Offset {
        baseOffset + Int64(try file.integer(Int32.self, entry: index, at: 8))
    }
    func entry(_ index: Int) throws(FileError) -> TimestampEntry {
        TimestampEntry(timestamp: try timestamp(index), offset: try offset(index))
    }

    /// Returns the last entry, or timestamp -1 at the base offset if the index is empty.
    func last() throws(FileError) -> TimestampEntry {
        if let cachedLast { return cachedLast }
        guard count > 0 else { return TimestampEntry(timestamp: -1, offset: baseOffset) }
        let last = try entry(count - 1)
        cachedLast = last
        return last
    }

    /// Appends an entry if it is later than the last one. An entry too far from the base offset,
    /// which only corruption can cause, is skipped; lookups then scan more of the segment.
    func appendIfLater(_ entry: TimestampEntry) throws(FileError) {
        let last = try last()
        guard entry.timestamp > last.timestamp, entry.offset >= last.offset,
            entry.offset.rawValue - baseOffset.rawValue <= LogSegment.maxOffsetSpan
        else { return }
        file.append {
            $0.appendBigEndian(UInt64(bitPattern: entry.timestamp))
            $0.appendBigEndian(UInt32(entry.offset - baseOffset))
        }
        cachedLast = entry
    }

    /// Returns the last entry whose timestamp is at most `target`.
    func entry(atOrBelow target: Int64) throws(FileError) -> TimestampEntry {
        let index = try file.lastIndex { index throws(FileError) in
            try timestamp(index) <= target
        }
        return index < 0
            ? TimestampEntry(timestamp: -1, offset: baseOffset) : try entry(index)
    }

    /// Drops the entries at or above `offset`.
    func truncate(to offset: Offset) throws(FileError) {
        let kept = try file.lastIndex { index throws(FileError) in
            try self.offset(index) < offset
        }
        cachedLast = nil
        try file.truncate(toCount: kept + 1)
    }
}

/// `.txnindex`: the aborted transactions whose marker is in the segment, each as version 0 (int16),
/// producer id, first offset, last offset, last stable offset (int64 each).
struct TransactionIndex {
    static let entrySize = 34
    let file: IndexFile

    var count: Int { file.count }

    func append(_ aborted: AbortedTransaction) {
        file.append {
            $0.appendBigEndian(UInt16(0))
            $0.appendBigEndian(UInt64(bitPattern: aborted.producerID.rawValue))
            $0.appendBigEndian(UInt64(bitPattern: aborted.firstOffset.rawValue))
            $0.appendBigEndian(UInt64(bitPattern: aborted.lastOffset.rawValue))
            $0.appendBigEndian(UInt64(bitPattern: aborted.lastStableOffset.rawValue))
        }
    }

    func entry(_ index: Int) throws(FileError) -> AbortedTransaction {
        // Cache the page, because entries are read sequentially and with all their fields.
        try file.keepInMemory(index...index)
        return AbortedTransaction(
            producerID: ProducerID(try file.integer(Int64.self, entry: index, at: 2)),
            firstOffset: Offset(try file.integer(Int64.self, entry: index, at: 10)),
            lastOffset: try lastOffset(index),
            lastStableOffset: Offset(try file.integer(Int64.self, entry: index, at: 26)))
    }

    private func lastOffset(_ index: Int) throws(FileError) -> Offset {
        Offset(try file.integer(Int64.self, entry: index, at: 18))
    }

    /// Returns the number of transactions that end below `offset`. They form a prefix of the index.
    func count(below offset: Offset) throws(FileError) -> Int {
        try 1 + file.lastIndex { index throws(FileError) in try lastOffset(index) < offset }
    }

    /// Drops the transactions that end at or above `offset`.
    func truncate(to offset: Offset) throws(FileError) {
        try file.truncate(toCount: try count(below: offset))
    }
}
