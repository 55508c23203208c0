import KafkaRecords
import KafkaWire

/// Detects a batch that a damaged base offset has shifted within a gap (ADR 55). Neither its CRC
/// nor its neighbors reveal that, so the offset index has an entry for each batch next to a gap.
///
/// The index is read only at gaps. It may be the damaged file instead; a repair settles that.
struct ShiftCheck {
    /// A batch that also fits between its neighbors at the different offset of its index entry.
    struct Shift: Equatable {
        let position: Int
        /// The batch's last offset according to the index.
        let indexed: Offset

        var reason: String {
            "the batch at position \(position) does not end at offset \(indexed), as its index "
                + "entry requires"
        }
    }

    let index: OffsetIndex
    /// The last batch that was passed, and the end of its predecessor.
    private var previous: BatchExtent?
    private var previousStart = Offset.zero
    /// The position of the last lookup, and the first entry at or after it.
    private var cursor = (position: Int.max, entry: 0)

    init(_ index: OffsetIndex) { self.index = index }

    /// Passes the next batch, whose predecessor ends at `next`. The result may be either of them.
    @inline(__always)
    mutating func accept(_ header: RecordBatchHeader, at position: Int, from next: Offset)
        throws(FileError) -> Shift?
    {
        // The legacy formats do not reveal their gaps.
        let batch = header.magic >= 2 ? BatchExtent(header, at: position) : nil
        defer {
            previous = batch
            previousStart = next
        }
        guard let batch, batch.baseOffset > next else { return nil }
        if let shift = try finish(at: batch.baseOffset) { return shift }
        return try shift(of: batch, from: next, upTo: batch.nextOffset)
    }

    /// Checks the last batch that was passed, after which the offsets up to `end` have no batch.
    mutating func finish(at end: Offset) throws(FileError) -> Shift? {
        guard let previous else { return nil }
        return try shift(of: previous, from: previous.baseOffset, upTo: end)
    }

    /// Checks the last batch that was passed, which overlaps its successor. Without an entry it had
    /// no gap, so it is the shifted one if it exactly fills the offsets between its neighbors.
    mutating func overlap(with successor: RecordBatchHeader) throws(FileError) -> Shift? {
        guard let previous, try indexedOffset(at: previous.position) == nil else { return nil }
        let last = previousStart + (previous.lastOffset - previous.baseOffset)
        guard last + 1 == successor.baseOffset else { return nil }
        return Shift(position: previous.position, indexed: last)
    }

    /// Checks the only batch among the offsets from `start` up to `end`.
    ///
    /// An entry that does not fit there is not evidence: Apache Kafka may pair the position of an
    /// append's first batch with the offset of its last.
    mutating func shift(of batch: BatchExtent, from start: Offset, upTo end: Offset)
        throws(FileError) -> Shift?
    {
        guard start < batch.baseOffset || batch.nextOffset < end,
            let indexed = try indexedOffset(at: batch.position), indexed != batch.lastOffset,
            indexed < end, indexed >= start, indexed - start >= batch.lastOffset - batch.baseOffset
        else { return nil }
        return Shift(position: batch.position, indexed: indexed)
    }

    /// Returns the offset in the entry for `position`, if the index has a readable one.
    mutating func indexedOffset(at position: Int) throws(FileError) -> Offset? {
        do throws(FileError) {
            guard let entry = try seek(to: position) else { return nil }
            // Apache Kafka pads an index with zeros.
            if position == 0, entry + 1 < index.count, try index.position(entry + 1) == 0 {
                return nil
            }
            return try index.offset(entry)
        } catch {
            // Lookups and the scrubber report a lost index, which must not hide intact batches.
            guard error.isDamage || error.isLostData else { throw error }
            cursor = (0, index.count)
            return nil
        }
    }

    private mutating func seek(to position: Int) throws(FileError) -> Int? {
        let index = index
        if position < cursor.position {
            let before = try index.file.lastIndex { entry throws(FileError) in
                try index.position(entry) < position
            }
            cursor.entry = before + 1
        }
        cursor.position = position
        while cursor.entry < index.count {
            try index.file.keepInMemory(cursor.entry...cursor.entry)
            let found = try index.position(cursor.entry)
            if found >= position { return found == position ? cursor.entry : nil }
            cursor.entry += 1
        }
        return nil
    }
}

/// Adds a segment's batches to its offset index, including those that `ShiftCheck` needs.
struct OffsetIndexer {
    /// Gaps add no entries to an index of this size, so that a segment of the default size stays
    /// within the default `segment.index.bytes`.
    static let maxGapEntries = 1_000_000

    /// The segment's last batch, unless it has an entry.
    var unindexed: BatchExtent?

    /// Passes the next batch, whose predecessor ends at `next`.
    ///
    /// - Parameter isDue: whether `index.interval.bytes` requires an entry.
    @inline(__always)
    mutating func add(
        _ header: RecordBatchHeader, at position: Int, from next: Offset, isDue: Bool,
        to indexes: LogSegment.Indexes
    ) {
        let followsGap = header.baseOffset > next && header.magic >= 2
        if followsGap { gap(upTo: header.baseOffset, in: indexes.offset) }
        unindexed = BatchExtent(header, at: position)
        if isDue || followsGap && indexes.offset.count < Self.maxGapEntries {
            appendLast(to: indexes.offset)
        }
    }

    /// Records that the offsets after the last batch, up to `end`, have no batch.
    mutating func gap(upTo end: Offset, in index: OffsetIndex) {
        guard let unindexed, unindexed.nextOffset < end, index.count < Self.maxGapEntries
        else { return }
        appendLast(to: index)
    }

    private mutating func appendLast(to index: OffsetIndex) {
        guard let batch = unindexed.take() else { return }
        index.append(batch.lastOffset, at: batch.position)
    }
}

extension LogSegment {
    /// Records that the next segment starts at `end`. Call it before `finishIndexes`.
    func noteEnd(at end: Offset) throws(FileError) {
        let index = try loadedIndexes().offset
        indexer.gap(upTo: end, in: index)
    }

    /// Returns the first shifted batch that ends below `limit`, according to `index`.
    ///
    /// - Parameter end: the base offset of the next segment, if there is one.
    func firstShift(in index: OffsetIndex, below limit: Offset, end: Offset?) throws(FileError)
        -> ShiftCheck.Shift?
    {
        guard baseOffset < limit else { return nil }
        var check = ShiftCheck(index)
        var next = baseOffset
        var shift: ShiftCheck.Shift?
        let stop = try walk(from: 0, to: size) { header, position throws(FileError) in
            if header.baseOffset < next {
                shift = try check.overlap(with: header)
                return false
            }
            guard header.nextOffset <= limit else {
                shift = try check.finish(at: min(header.baseOffset, limit))
                return false
            }
            shift = try check.accept(header, at: position, from: next)
            next = header.nextOffset
            return shift == nil
        }
        guard stop == size, let end else { return shift }
        return try check.finish(at: min(end, limit))
    }
}

extension OffsetIndex {
    /// Opens the written entries of a live segment's index, for use without the log's lock.
    init(ofSegment base: Offset, in directory: String, _ fileSystem: any FileSystem)
        throws(FileError)
    {
        let name = SegmentFileName(baseOffset: base, kind: .offsetIndex)
        let path = SmallFile.path(directory, name.text)
        self.init(baseOffset: base, file: try .detached(path, Self.entrySize, fileSystem))
    }
}
