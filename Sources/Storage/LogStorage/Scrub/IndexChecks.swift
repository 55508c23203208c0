import KafkaRecords
import KafkaWire

/// A position in the entries of an index file.
struct IndexCursor {
    let reader: UncachedReader
    private let entrySize: Int
    private let isOptional: Bool
    private var position = 0

    /// - Parameter file: the index as the segment has loaded it, if it has.
    init(_ kind: SegmentFileKind, of segment: LogSegment, _ file: IndexFile?, entrySize: Int) {
        reader = UncachedReader(
            segment.path(kind), written: file.map { $0.written * entrySize },
            tail: file?.tail ?? [], in: segment.fileSystem)
        self.entrySize = entrySize
        isOptional = kind == .transactionIndex
    }

    func hasEntry() throws(FileError) -> Bool { try position < reader.size(isOptional: isOptional) }

    /// Returns the integer at `offset` in the current entry.
    func field<T: FixedWidthInteger>(_ type: T.Type, _ offset: Int) throws(FileError) -> Int64 {
        Int64(try reader.integer(type, at: position + offset))
    }

    mutating func advance() { position += entrySize }

    /// Throws `damage` unless `condition` holds for the records at `offset`.
    func require(_ condition: Bool, at offset: Offset) throws(FileError) {
        guard !condition else { return }
        throw .damage(in: reader.path, "the index does not match the log at offset \(offset)")
    }
}

/// Compares a segment's offset and time indexes with its batches.
///
/// The entries depend on the writer and on its restarts, so each one is checked for being true
/// instead of being compared with a rebuilt index.
struct LookupIndexCheck {
    private(set) var offsets: IndexCursor
    private(set) var times: IndexCursor
    private let base: Offset
    /// The offset of the last entry, until its batch is reached. Apache Kafka may pair the position
    /// of an append's first batch with the offset of its last.
    private var awaited: Offset?
    /// The largest timestamp so far; `nil` once a header has not revealed it.
    private var largest: Int64? = -1
    private var largestIndexed: Int64 = -1

    init(_ segment: LogSegment) {
        let loaded = segment.indexes
        base = segment.baseOffset
        offsets = IndexCursor(
            .offsetIndex, of: segment, loaded?.offset.file, entrySize: OffsetIndex.entrySize)
        times = IndexCursor(
            .timeIndex, of: segment, loaded?.time.file, entrySize: TimeIndex.entrySize)
    }

    /// Checks the entries for the next batch.
    mutating func accept(_ header: RecordBatchHeader, at position: Int) throws(FileError) {
        let last = header.lastOffset
        if try offsets.hasEntry(), try offsets.field(Int32.self, 4) <= position {
            try offsets.require(
                offsets.field(Int32.self, 4) == position && awaited == nil, at: last)
            awaited = try base + offsets.field(Int32.self, 0)
            offsets.advance()
        }
        if let offset = awaited, offset <= last {
            try offsets.require(offset == last, at: last)
            awaited = nil
        }
        largest = header.hasInvalidMaxTimestamp ? nil : largest.map { max($0, header.maxTimestamp) }
        while let largest, try times.hasEntry(), try base + times.field(Int32.self, 8) <= last {
            try times.require(times.field(Int32.self, 8) >= 0, at: last)
            try times.require(times.field(Int64.self, 0) == largest, at: last)
            largestIndexed = largest
            times.advance()
        }
    }

    /// Checks that no entry is left. Retention needs the last timestamp of a closed segment.
    func finish(at end: Offset, isClosed: Bool) throws(FileError) {
        try offsets.require(!offsets.hasEntry() && awaited == nil, at: end)
        guard let largest else { return }
        try times.require(!times.hasEntry() && (largestIndexed == largest || !isClosed), at: end)
    }

    /// Returns the position of the last remaining entry below `offset`.
    mutating func skip(below offset: Offset) throws(FileError) -> Int? {
        var position: Int?
        while try offsets.hasEntry(), try base + offsets.field(Int32.self, 0) < offset {
            position = Int(try offsets.field(Int32.self, 4))
            offsets.advance()
        }
        return position
    }
}

/// Compares a segment's index of aborted transactions with its markers.
struct TransactionIndexCheck {
    /// The transactions in the batches read so far. Forgetting some only weakens the check.
    struct History {
        /// The first offset with data of each open transaction.
        fileprivate var open: [ProducerID: Offset] = [:]
        fileprivate var lastMarkers: [ProducerID: Offset] = [:]
    }
    private static let maxProducers = 100_000

    private(set) var entries: IndexCursor
    private(set) var history: History
    private let logStart: Offset

    init(_ segment: LogSegment, after history: History, logStart: Offset) {
        entries = IndexCursor(
            .transactionIndex, of: segment, segment.aborted?.file,
            entrySize: TransactionIndex.entrySize)
        self.history = history
        self.logStart = logStart
    }

    /// Passes offsets from which compaction or an accepted loss may have removed markers.
    mutating func skipGap(from start: Offset, upTo end: Offset) throws(FileError) {
        history = History()
        while try entries.hasEntry(), try (start..<end) ~= Offset(entries.field(Int64.self, 18)) {
            entries.advance()
        }
    }

    /// Checks the entry for the next batch, which contains `marker`.
    mutating func accept(_ header: RecordBatchHeader, _ marker: TransactionEnd?) throws(FileError) {
        guard header.hasProducerID, header.isTransactional || header.isControl else { return }
        let producer = header.producerID
        let offset = header.lastOffset
        if history.open.count + history.lastMarkers.count > Self.maxProducers { history = .init() }
        guard header.isControl else {
            if header.recordCount > 0, offset >= logStart, history.open[producer] == nil {
                history.open[producer] = header.baseOffset
            }
            return
        }
        let first = history.open.removeValue(forKey: producer)
        defer { if marker != nil { history.lastMarkers[producer] = offset } }
        guard try entries.hasEntry(), try entries.field(Int64.self, 18) == offset.rawValue else {
            // A transaction without data, as after compaction, needs no entry.
            return try entries.require(first == nil || marker?.isAbort != true, at: offset)
        }
        let version = try entries.field(Int16.self, 0)
        let owner = try entries.field(Int64.self, 2)
        let start = Offset(try entries.field(Int64.self, 10))
        let stable = Offset(try entries.field(Int64.self, 26))
        let previous = history.lastMarkers[producer] ?? Offset(-1)
        try entries.require(version == 0 && owner == producer.rawValue, at: offset)
        try entries.require(marker?.isAbort != false, at: offset)
        try entries.require(previous < start && start <= first ?? offset, at: offset)
        try entries.require(stable <= history.open.values.min() ?? offset + 1, at: offset)
        entries.advance()
    }

    /// Checks that no entry is left.
    func finish(at end: Offset) throws(FileError) {
        try entries.require(!entries.hasEntry(), at: end)
    }
}

/// Compares the leader epochs of batches, which no checksum covers, with the log's history.
///
/// A single batch that differs is damaged. Consecutive batches that agree with each other outweigh
/// the history.
struct EpochCheck {
    private var upcoming: ArraySlice<EpochStart>
    private var expected = LeaderEpoch.none
    private var previous = LeaderEpoch.none
    /// The latest batch, if it differs from both the history and its predecessor.
    private var suspect: Offset?
    /// The first batch with a wrong epoch. It is known only once the next batch was seen.
    private var outlier: Offset?
    /// The first offset for which the history is wrong.
    private(set) var wrongHistory: Offset?

    init(_ history: LeaderEpochCache) { upcoming = history.entries[...] }

    /// The offset of the first damaged batch, once all have been accepted.
    var damagedBatch: Offset? { outlier ?? suspect }

    mutating func accept(_ header: RecordBatchHeader) {
        while let next = upcoming.first, next.startOffset <= header.lastOffset {
            expected = upcoming.removeFirst().epoch
        }
        let epoch = header.partitionLeaderEpoch
        let differs = epoch != expected && epoch != .none && expected != .none
        let earlier = suspect.take()
        if differs, let earlier, epoch == previous { wrongHistory = wrongHistory ?? earlier }
        previous = epoch
        guard wrongHistory == nil else { return }
        outlier = outlier ?? earlier
        if differs { suspect = header.baseOffset }
    }
}
