import KafkaRecords
import KafkaWire

/// One segment of a log: a `.log` file of batches and its indexes.
///
/// Files are opened on demand. Not thread-safe: the log's owner synchronizes access. A `.log` file
/// returned to a caller stays open while it is referenced.
final class LogSegment {
    /// The maximum distance from a segment's base offset to its last offset. Indexes store it in 31
    /// bits.
    static let maxOffsetSpan = Int64(Int32.max)

    let baseOffset: Offset
    private(set) var directory: String
    private(set) var state: SegmentFileName.State
    let fileSystem: any FileSystem
    /// The size of all batches in bytes: the `.log` file plus those that only `tail` has.
    private(set) var size: Int
    /// The position below which bytes may have come from the disk instead of from an append.
    private(set) var storedBytes: Int
    /// `index.interval.bytes` at the time of opening.
    let indexIntervalBytes: Int
    /// When the segment was created or opened, in milliseconds since the epoch.
    private(set) var created: Int64
    /// When the `.log` file last changed before it was opened; milliseconds since the epoch.
    private(set) var modified: Int64
    /// Whether batches were appended or removed since `finishIndexes`.
    private(set) var isChanged = false
    private var bytesSinceIndexEntry = 0
    var indexer = OffsetIndexer()
    private(set) var log: (any StorageFile)?
    var tail = SegmentTail()
    private(set) var recent = RecentBatches()
    var upcoming = UpcomingBatches()
    private(set) var indexes: Indexes?
    /// The aborted transaction index. It is loaded separately from the other indexes, because
    /// `read_committed` fetches need only this index from later segments.
    private(set) var aborted: TransactionIndex?
    /// Whether the directory had no `.txnindex` file for this segment when the log was opened.
    var lacksTransactionIndex = false
    /// Whether the segment may have aborted transactions. Reads no file.
    var mayHaveAborts: Bool { aborted.map { $0.count > 0 } ?? !lacksTransactionIndex }
    /// Whether reads may block on the disk. Shared with the log once the segment belongs to one.
    var access = ReadAccess() { didSet { forEachIndexFile { $0.access = access } } }
    private var maxTimestampSoFar: TimestampEntry?
    /// Whether a deletion may rest on `maxTimestamp`.
    private(set) var timestampEvidence: TimestampEvidence
    private var rollingTimestamp: Int64?
    /// The log's `cleaningCount` when the cleaner wrote this segment.
    var revision = 0
    /// Whether a scan has found damage since the files were opened, so that it is not repeated.
    var isDamaged = false
    /// The offset after the last batch that `maxTimestamp` has taken into account.
    private(set) var timestampedEnd = Offset.zero

    /// The segment's offset and time indexes. A class, so that each lookup retains one reference
    /// instead of two.
    final class Indexes {
        let offset: OffsetIndex
        let time: TimeIndex

        init(offset: OffsetIndex, time: TimeIndex) {
            self.offset = offset
            self.time = time
        }
    }

    /// Represents an existing segment with `size` bytes of log data.
    init(
        directory: String, baseOffset: Offset, state: SegmentFileName.State = .live, size: Int,
        modified: Int64, indexIntervalBytes: Int, fileSystem: any FileSystem, now: Int64
    ) {
        self.directory = directory
        self.baseOffset = baseOffset
        self.state = state
        self.size = size
        storedBytes = size
        timestampEvidence = TimestampEvidence(storedBytes: size)
        self.modified = modified
        self.indexIntervalBytes = indexIntervalBytes
        self.fileSystem = fileSystem
        created = now
    }

    /// Creates the files of an empty segment, truncating any existing files with the same names.
    static func create(
        directory: String, baseOffset: Offset, state: SegmentFileName.State = .live,
        indexIntervalBytes: Int, fileSystem: any FileSystem, now: Int64
    ) throws(FileError) -> LogSegment {
        let segment = LogSegment(
            directory: directory, baseOffset: baseOffset, state: state, size: 0, modified: now,
            indexIntervalBytes: indexIntervalBytes, fileSystem: fileSystem, now: now)
        let log = try fileSystem.open(segment.path(.log), .create)
        if try log.size > 0 { try log.truncate(to: 0) }
        segment.log = log
        try segment.createIndexes()
        segment.maxTimestampSoFar = TimestampEntry(timestamp: -1, offset: baseOffset)
        return segment
    }

    private func createIndexes() throws(FileError) {
        let indexes = emptyIndexes()
        self.indexes = indexes
        try indexes.offset.file.finish()
        try indexes.time.file.finish()
        forgetAbortedTransactions()
        if try fileSystem.status(path(.transactionIndex)) != nil {
            try transactionIndex().file.finish()
        }
        closeIndexFiles()
    }

    func path(_ kind: SegmentFileKind) -> String {
        let name = SegmentFileName(baseOffset: baseOffset, kind: kind, state: state)
        return directory + "/" + name.text
    }

    /// Returns the open `.log` file, after writing any deferred batches.
    func file() throws(FileError) -> any StorageFile {
        try writeDeferred()
        return try openFile()
    }

    /// Returns the open `.log` file, which may lack the last batches.
    func openFile() throws(FileError) -> any StorageFile {
        if let log { return log }
        let file = try fileSystem.open(path(.log), .readWrite)
        log = file
        return file
    }

    /// Releases all descriptors and the caches that only a segment in use needs.
    func closeFiles() {
        log = nil
        isDamaged = false
        forgetBatches()
        closeIndexFiles()
    }

    /// Drops the cached batch positions, so that the next read checks the headers in the file.
    func forgetBatches() {
        recent = RecentBatches()
        upcoming = UpcomingBatches()
    }

    /// Records that the page cache has lost data. The disk may return other bytes than those that
    /// were appended or checked.
    func markEvicted() {
        forgetBatches()
        storedBytes = size
    }

    private func closeIndexFiles() { forEachIndexFile { $0.closeFile() } }

    private func forEachIndexFile(_ body: (IndexFile) -> Void) {
        if let indexes {
            body(indexes.offset.file)
            body(indexes.time.file)
        }
        if let aborted { body(aborted.file) }
    }

    // MARK: Non-blocking lookups

    /// Records a cache miss for the log data at `position`, and returns the error to throw.
    func notCached(_ file: any StorageFile, _ position: Int) -> FileError {
        markEvicted()
        // A read also needs the header of the batch after its last one.
        let wanted = min(max(access.readAhead ?? 0, 65_536), 4 << 20) + Self.walkBytes
        let count = min(size - position, wanted)
        return access.miss(FileSlice(file: file, position: position, count: count), of: path(.log))
    }

    /// Runs `body`, which reads the log around `position` to compute a value that the caller
    /// caches, such as the segment's largest timestamp.
    ///
    /// One lookup may do this for thousands of segments. Their files are therefore not left open,
    /// and a non-blocking lookup releases the lock after a few segments, even if all data is in
    /// memory.
    private func survey<T>(
        at position: Int, _ body: () throws(FileError) -> T
    ) throws(FileError) -> T {
        let wasOpen = log != nil
        defer { if !wasOpen { closeFiles() } }
        if !access.maySurvey { throw notCached(try openFile(), position) }
        let found = try body()
        access.markSurveyed()
        return found
    }

    // MARK: Indexes

    private func indexFile(_ kind: SegmentFileKind, _ entrySize: Int, _ count: Int) -> IndexFile {
        IndexFile(
            path: path(kind), entrySize: entrySize, count: count, fileSystem: fileSystem,
            access: access)
    }

    private func emptyIndexes(offset: Int = 0, time: Int = 0) -> Indexes {
        Indexes(
            offset: OffsetIndex(
                baseOffset: baseOffset, file: indexFile(.offsetIndex, OffsetIndex.entrySize, offset)
            ),
            time: TimeIndex(
                baseOffset: baseOffset, file: indexFile(.timeIndex, TimeIndex.entrySize, time)))
    }

    /// Returns the index of the transactions aborted in this segment. A trailing partial entry is
    /// ignored.
    func transactionIndex() throws(FileError) -> TransactionIndex {
        if let aborted { return aborted }
        let size = try fileSystem.status(path(.transactionIndex))?.size ?? 0
        return keepAbortedTransactions(size / TransactionIndex.entrySize)
    }

    func forgetAbortedTransactions() { keepAbortedTransactions(0) }

    @discardableResult
    private func keepAbortedTransactions(_ count: Int) -> TransactionIndex {
        let index = TransactionIndex(
            file: indexFile(.transactionIndex, TransactionIndex.entrySize, count))
        aborted = index
        return index
    }

    /// Returns the indexes, rebuilding them from the log if a file is missing or corrupt.
    func loadedIndexes() throws(FileError) -> Indexes {
        if let indexes { return indexes }
        func count(_ kind: SegmentFileKind, _ entrySize: Int) throws(FileError) -> Int? {
            guard let size = try fileSystem.status(path(kind))?.size else { return nil }
            return size.isMultiple(of: entrySize) ? size / entrySize : nil
        }
        let offsets = try count(.offsetIndex, OffsetIndex.entrySize)
        let times = try count(.timeIndex, TimeIndex.entrySize)
        let found = emptyIndexes(offset: offsets ?? 0, time: times ?? 0)
        let isUsable = offsets != nil && times != nil ? try isPlausible(found) : false
        indexes = found
        guard isUsable else {
            try rebuildIndexes()
            return indexes ?? found
        }
        return found
    }

    /// Returns whether the last entries of the indexes are plausible for this segment.
    private func isPlausible(_ found: Indexes) throws(FileError) -> Bool {
        let last = found.offset.count - 1
        if last >= 0 {
            try found.offset.file.keepInMemory(max(last - 1, 0)...last)
            let position = try found.offset.position(last)
            guard position >= 0, position < size, try found.offset.offset(last) >= baseOffset
            else { return false }
            if last > 0 {
                guard try found.offset.position(last - 1) < position,
                    try found.offset.offset(last - 1) < found.offset.offset(last)
                else { return false }
            }
        }
        let lastTime = found.time.count - 1
        guard lastTime >= 0 else { return true }
        try found.time.file.keepInMemory(max(lastTime - 1, 0)...lastTime)
        let entry = try found.time.last()
        guard entry.offset >= baseOffset, entry.timestamp >= 0 else { return false }
        guard lastTime > 0 else { return true }
        return try found.time.timestamp(lastTime - 1) < entry.timestamp
    }

    /// Rebuilds the offset and time indexes from the batch headers in the log.
    ///
    /// - Parameter end: the base offset of the next segment, if it is known.
    func rebuildIndexes(end: Offset = .zero) throws(FileError) {
        try access.waiting { () throws(FileError) in
            resetIndexes()
            try walk(from: 0, to: size) { header, position throws(FileError) in
                try note(header, at: position)
                return true
            }
            try noteEnd(at: end)
            try finishIndexes()
        }
    }

    /// Empties the offset and time index, for `note` to fill them.
    func resetIndexes() {
        indexes = emptyIndexes()
        indexer = OffsetIndexer()
        bytesSinceIndexEntry = 0
        adopt(TimestampEntry(timestamp: -1, offset: baseOffset), .init(storedBytes: size))
        rollingTimestamp = nil
    }

    /// Indexes the batch at `position`: updates the largest timestamp, and adds an index entry
    /// every `indexIntervalBytes` and around each gap. Batches must be passed in log order.
    func note(_ header: RecordBatchHeader, at position: Int) throws(FileError) {
        let indexes = try loadedIndexes()
        var largest = try maxTimestamp()
        let timestamp = try largestTimestamp(of: header, at: position)
        if timestamp > largest.timestamp {
            largest = TimestampEntry(timestamp: timestamp, offset: header.lastOffset)
            maxTimestampSoFar = largest
        }
        if rollingTimestamp == nil && position == 0 { rollingTimestamp = timestamp }
        let isDue = bytesSinceIndexEntry > indexIntervalBytes
        if isDue { try makeIndexRoom(indexes) }
        let next = position == 0 ? baseOffset : timestampedEnd
        indexer.add(header, at: position, from: next, isDue: isDue, to: indexes)
        if isDue {
            try indexes.time.appendIfLater(largest)
            bytesSinceIndexEntry = 0
        }
        bytesSinceIndexEntry += header.sizeInBytes
        timestampedEnd = header.nextOffset
    }

    private func makeIndexRoom(_ indexes: Indexes) throws(FileError) {
        try indexes.offset.file.makeRoom()
        try indexes.time.file.makeRoom()
    }

    /// Adds the final time index entry and writes the indexes. Returns their open files, to be
    /// synced without the lock.
    @discardableResult
    func finishIndexes() throws(FileError) -> [any StorageFile] {
        let indexes = try loadedIndexes()
        if size > 0 { try indexes.time.appendIfLater(try maxTimestamp()) }
        isChanged = false
        var files = [try indexes.offset.file.finish(), try indexes.time.file.finish()]
        let transactions = try transactionIndex().file
        let exists = try fileSystem.status(path(.transactionIndex)) != nil
        if exists || transactions.count > 0 { files.append(try transactions.finish()) }
        return files
    }

    /// Loads the transaction index and makes room in it, so that recording an abort opens no file.
    func prepareForAbort() throws(FileError) { try transactionIndex().file.makeRoom() }

    /// Records an aborted transaction whose marker is in this segment.
    func note(_ aborted: AbortedTransaction) throws(FileError) {
        let index = try transactionIndex()
        try index.file.makeRoom()
        index.append(aborted)
    }

    /// Returns the largest timestamp and its offset. The timestamp is -1 if no batch has one.
    func maxTimestamp() throws(FileError) -> TimestampEntry {
        if let maxTimestampSoFar { return maxTimestampSoFar }
        return try survey(at: max(0, size - 1)) { () throws(FileError) in try findMaxTimestamp() }
    }

    /// Replaces the largest timestamp in memory.
    func adopt(_ largest: TimestampEntry, _ evidence: TimestampEvidence) {
        maxTimestampSoFar = largest
        timestampEvidence = evidence
        access.timestamps = TimestampSummary()
    }

    private func findMaxTimestamp() throws(FileError) -> TimestampEntry {
        let indexes = try loadedIndexes()
        // `loadedIndexes` may have computed it while rebuilding the indexes.
        if let maxTimestampSoFar { return maxTimestampSoFar }
        // Also scan the batches from the last offset index entry: some existing time indexes omit
        // batches whose header has no maximum timestamp.
        let index = indexes.offset.count - 1
        let largest = try largestTimestamp(
            after: try indexes.time.last(), from: index < 0 ? 0 : try indexes.offset.position(index)
        )
        maxTimestampSoFar = largest
        return largest
    }

    // MARK: Growing and shrinking

    /// Starts to load the first batch header without waiting for it, so that the disk reads it
    /// together with the end of the segment.
    func readAheadFirstBatch() throws(FileError) {
        if size > 0 { _ = try file().isCached(at: 0, count: 1) }
    }

    /// Loads the state that appends need: the indexes, and the first and the largest timestamp.
    /// It stays in memory when the files are closed, so appends, which run on event loops, read
    /// nothing.
    func prepareForAppends() throws(FileError) {
        if size == 0, indexes == nil { resetIndexes() }
        if aborted == nil, lacksTransactionIndex { forgetAbortedTransactions() }
        _ = try transactionIndex()
        _ = try loadedIndexes().time.last()
        _ = try maxTimestamp()
        _ = try firstTimestamp()
    }

    /// Appends and indexes batches. If the write fails, the file is truncated to its previous size,
    /// and `isIntact` reports whether that succeeded.
    ///
    /// - Parameters:
    ///   - mayDefer: whether small batches may stay in memory until the file is next used.
    ///   - budget: if given, any batches that fit into it may.
    func append(
        _ bytes: RawSpan, mayDefer: Bool = false, budget: (any TailBudget)? = nil,
        isIntact: inout Bool
    ) throws(FileError) {
        let indexes = try loadedIndexes()
        _ = try maxTimestamp()
        try makeIndexRoom(indexes)
        let start = size
        var isKept = (mayDefer || budget != nil) && tail.append(bytes, at: start, budget: budget)
        if !isKept, budget != nil, hasUnwritten {
            try writeDeferred()
            isKept = tail.append(bytes, at: start, budget: budget)
        }
        if !isKept { try write(bytes, isIntact: &isIntact) }
        size = start + bytes.byteCount
        isChanged = true
        var position = 0
        while position < bytes.byteCount {
            guard let header = Self.header(bytes, at: position) else {
                preconditionFailure("only complete, validated batches can be appended")
            }
            do throws(FileError) {
                try note(header, at: start + position)
            } catch {
                isIntact = false
                throw error
            }
            recent.add(BatchExtent(header, at: start + position))
            position += header.sizeInBytes
        }
    }

    private func write(_ bytes: RawSpan, isIntact: inout Bool) throws(FileError) {
        let file = try file()
        tail.release()
        do throws(FileError) {
            try file.write(bytes, at: size)
        } catch {
            do throws(FileError) {
                try file.truncate(to: size)
            } catch {
                isIntact = false
            }
            throw error
        }
    }

    private static func header(_ bytes: RawSpan, at position: Int) -> RecordBatchHeader? {
        do throws(BatchError) {
            return try RecordBatchHeader(bytes, at: position)
        } catch {
            return nil
        }
    }

    /// Removes the offsets from `offset`, whose first batch is `found`.
    func truncate(to offset: Offset, at found: Found?, now: Int64) throws(FileError) {
        forgetBatches()
        let indexes = try loadedIndexes()
        try indexes.offset.truncate(to: offset)
        try indexes.time.truncate(to: offset)
        let transactions = try transactionIndex()
        if transactions.count > 0 { try transactions.truncate(to: offset) }
        if let found {
            let file = try file()
            tail.release()
            try file.truncate(to: found.position)
            try file.sync()
            size = found.position
        }
        bytesSinceIndexEntry = 0
        indexer = OffsetIndexer()
        isChanged = true
        if size == 0 {
            created = now
            rollingTimestamp = nil
        }
        let last = try indexes.time.last()
        let index = try indexes.offset.entry(atOrBelow: last.offset)
        let largest = try largestTimestamp(
            after: last, from: index < 0 ? 0 : try indexes.offset.position(index))
        adopt(largest, .init(storedBytes: size))
        try prepareForAppends()
    }

    /// Durably truncates the `.log` file to its valid bytes, after a recovery scan has filled the
    /// indexes.
    func cut(to validBytes: Int) throws(FileError) {
        forgetBatches()
        let file = try file()
        if try file.size != validBytes {
            try file.truncate(to: validBytes)
            try file.sync()
        }
        size = validBytes
    }

    /// Returns the largest timestamp among `known` and the batches from `position` onward.
    private func largestTimestamp(
        after known: TimestampEntry, from position: Int
    ) throws(FileError) -> TimestampEntry {
        var largest = known
        let index = try loadedIndexes().offset
        let indexed = index.count > 0 ? try index.offset(index.count - 1) : Offset(-1)
        try walk(from: position, to: size) { header, position throws(FileError) in
            let timestamp = try largestTimestamp(of: header, at: position)
            if timestamp > largest.timestamp {
                largest = TimestampEntry(timestamp: timestamp, offset: header.lastOffset)
            }
            timestampedEnd = header.nextOffset
            if header.lastOffset > indexed { indexer.unindexed = BatchExtent(header, at: position) }
            return true
        }
        return largest
    }

    /// Renames all of the segment's files to `newState`, skipping missing indexes.
    func rename(to newState: SegmentFileName.State) throws(FileError) {
        for kind in SegmentFileKind.allCases where kind != .producerSnapshot {
            let new = SegmentFileName(baseOffset: baseOffset, kind: kind, state: newState)
            let old = path(kind)
            // A missing `.log` file is an error unless it is obsolete. The others are optional.
            let exists = try fileSystem.status(old) != nil
            if exists || kind == .log && newState != .deleted {
                try fileSystem.rename(old, to: directory + "/" + new.text)
            }
        }
        state = newState
        moved(to: directory)
    }

    /// Updates the paths after the directory was renamed.
    func moved(to directory: String) {
        self.directory = directory
        indexes?.offset.file.moved(to: path(.offsetIndex))
        indexes?.time.file.moved(to: path(.timeIndex))
        aborted?.file.moved(to: path(.transactionIndex))
    }

    // MARK: Rolling

    /// Returns when the segment was created or, if it was opened later, when it had last changed.
    func startMs(now: Int64) -> Int64 {
        // A follower derives the time from record timestamps, which may lie in the future.
        created = min(created, now)
        return min(created, modified)
    }

    /// Returns whether the next append of `byteCount` bytes requires a new segment.
    func shouldRoll(
        _ config: AppendConfig, jitterMs: Int64, byteCount: Int, lastOffset: Offset,
        maxTimestamp: Int64, now: Int64
    ) throws(FileError) -> Bool {
        if lastOffset - baseOffset > Self.maxOffsetSpan { return true }
        guard size > 0 else { return false }
        // Records after damage could not be found.
        if isDamaged { return true }
        if size > config.segmentBytes - byteCount { return true }
        if try timeWaited(maxTimestamp, now) > config.segmentMs - jitterMs { return true }
        let indexes = try loadedIndexes()
        return indexes.offset.count >= config.segmentIndexBytes / OffsetIndex.entrySize
            || indexes.time.count >= config.segmentIndexBytes / TimeIndex.entrySize - 1
    }

    /// Returns the segment's age in milliseconds: from its first batch's timestamp to `timestamp`,
    /// or since its creation if the first batch has no timestamp.
    private func timeWaited(_ timestamp: Int64, _ now: Int64) throws(FileError) -> Int64 {
        let first = try firstTimestamp()
        guard let first, first >= 0 else { return now &- created }
        return timestamp.saturatingDifference(first)
    }

    /// Returns the largest timestamp of the first batch: -1 if it has none, `nil` if the segment is
    /// empty.
    func firstTimestamp() throws(FileError) -> Int64? {
        if rollingTimestamp == nil && size > 0 {
            rollingTimestamp = try survey(at: 0) { () throws(FileError) in
                try header(at: 0)?.latestKnownTimestamp ?? -1
            }
        }
        return rollingTimestamp
    }
}
