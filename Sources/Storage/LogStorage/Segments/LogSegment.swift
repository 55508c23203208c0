import KafkaRecords
import KafkaWire

/// One segment of a log: a `.log` file of batches and the indexes over it.
///
/// Files are opened when they are needed. Not for several threads: the owner of the log guards it.
/// A `.log` file that was handed out stays open for as long as somebody holds it.
final class LogSegment {
    /// How far above its base offset a segment's last offset may be: indexes have it in 31 bits.
    static let maxOffsetSpan = Int64(Int32.max)

    let baseOffset: Offset
    private(set) var directory: String
    private(set) var state: SegmentFileName.State
    let fileSystem: any FileSystem
    /// Bytes of its batches: of the `.log` file, and `unwritten`.
    private(set) var size: Int
    /// `index.interval.bytes` at the time of opening.
    let indexIntervalBytes: Int
    /// When the segment was made or opened, in milliseconds since the epoch.
    private(set) var created: Int64
    /// When the `.log` file last changed before it was opened; milliseconds since the epoch.
    private(set) var modified: Int64
    /// Appended to since `finishIndexes`.
    private(set) var isChanged = false
    private var bytesSinceIndexEntry = 0
    private var log: (any StorageFile)?
    /// The last batches, whose write was deferred (ADR 23).
    private var unwritten: [UInt8] = []
    /// Most bytes of those: to copy more would cost more than the calls that it saves.
    static let mostUnwritten = 16_384
    private(set) var recent = RecentBatches()
    private var indexes: Indexes?
    /// Apart from the others, since readers of committed records ask later segments for it alone.
    private var aborted: TransactionIndex?
    /// That of its log, once it is part of one.
    var access = ReadAccess() { didSet { forEachIndexFile { $0.access = access } } }
    private var maxTimestampSoFar: TimestampEntry?
    private var rollingTimestamp: Int64?

    /// A class, so that each look-up counts one reference, not two.
    final class Indexes {
        let offset: OffsetIndex
        let time: TimeIndex

        init(offset: OffsetIndex, time: TimeIndex) {
            self.offset = offset
            self.time = time
        }
    }

    /// A segment whose files exist, `size` bytes of log.
    init(
        directory: String, baseOffset: Offset, state: SegmentFileName.State = .live, size: Int,
        modified: Int64, indexIntervalBytes: Int, fileSystem: any FileSystem, now: Int64
    ) {
        self.directory = directory
        self.baseOffset = baseOffset
        self.state = state
        self.size = size
        self.modified = modified
        self.indexIntervalBytes = indexIntervalBytes
        self.fileSystem = fileSystem
        created = now
    }

    /// Makes the files of an empty segment; what is there under its names is emptied.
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
        do throws(FileError) {
            try segment.createIndexes()
        } catch {
            // The log continues in its previous segment, which this file would cut short at the
            // next start.
            if error.isOutOfDescriptors { try fileSystem.remove(segment.path(.log)) }
            throw error
        }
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

    /// The `.log` file, opened and with all batches.
    func file() throws(FileError) -> any StorageFile {
        try writeDeferred()
        return try openFile()
    }

    var hasUnwritten: Bool { !unwritten.isEmpty }

    /// After a failure the next call writes the same bytes to the same place.
    func writeDeferred() throws(FileError) {
        guard hasUnwritten else { return }
        let (file, position, bytes) = (try openFile(), size - unwritten.count, unwritten)
        // Bytes have no padding.
        try unsafe file.write(bytes.span.bytes, at: position)
        unwritten = []
    }

    private func openFile() throws(FileError) -> any StorageFile {
        if let log { return log }
        let file = try fileSystem.open(path(.log), .readWrite)
        log = file
        return file
    }

    /// Lets go of all descriptors, and of what only a segment in use needs.
    func closeFiles() {
        log = nil
        recent = RecentBatches()
        closeIndexFiles()
    }

    private func closeIndexFiles() { forEachIndexFile { $0.closeFile() } }

    private func forEachIndexFile(_ body: (IndexFile) -> Void) {
        if let indexes {
            body(indexes.offset.file)
            body(indexes.time.file)
        }
        if let aborted { body(aborted.file) }
    }

    // MARK: Lookups that do not wait for the disk

    /// Notes that a lookup needs the log from `position` on.
    func notCached(_ file: any StorageFile, _ position: Int) -> FileError {
        let count = min(size - position, min(max(access.readAhead ?? 0, 65_536), 4 << 20))
        return access.miss(FileSlice(file: file, position: position, count: count), of: path(.log))
    }

    /// Finds out, from the log around `position`, something that is remembered from then on.
    ///
    /// One lookup may do so for thousands of segments. So their files are not left open, and one
    /// that may not wait gives the lock up after each, even where all is in memory.
    private func survey<T>(
        at position: Int, _ body: () throws(FileError) -> T
    ) throws(FileError) -> T {
        let wasOpen = log != nil
        defer { if !wasOpen { closeFiles() } }
        if access.hasSurveyed { throw notCached(try openFile(), position) }
        let found = try body()
        access.noteSurvey()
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

    /// The transactions that were aborted in this segment. Bytes behind the last whole entry do not
    /// count.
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

    /// The indexes; those of a file that is missing or lies are built anew from the log.
    func loadedIndexes() throws(FileError) -> Indexes {
        if let indexes { return indexes }
        func count(_ kind: SegmentFileKind, _ entrySize: Int) throws(FileError) -> Int? {
            guard let size = try fileSystem.status(path(kind))?.size else { return nil }
            return size.isMultiple(of: entrySize) ? size / entrySize : nil
        }
        let offsets = try count(.offsetIndex, OffsetIndex.entrySize)
        let times = try count(.timeIndex, TimeIndex.entrySize)
        let found = emptyIndexes(offset: offsets ?? 0, time: times ?? 0)
        let isUsable = offsets != nil && times != nil ? try isSane(found) : false
        indexes = found
        guard isUsable else {
            try rebuildIndexes()
            return indexes ?? found
        }
        return found
    }

    /// Whether first and last entries are such as this segment can have.
    private func isSane(_ found: Indexes) throws(FileError) -> Bool {
        let last = found.offset.count - 1
        if last >= 0 {
            let position = try found.offset.position(last)
            guard position > 0, position < size, try found.offset.offset(last) >= baseOffset
            else { return false }
            if last > 0 {
                guard try found.offset.position(last - 1) < position,
                    try found.offset.offset(last - 1) < found.offset.offset(last)
                else { return false }
            }
        }
        let lastTime = found.time.count - 1
        guard lastTime >= 0 else { return true }
        let entry = try found.time.entry(lastTime)
        guard entry.offset >= baseOffset, entry.timestamp >= 0 else { return false }
        guard lastTime > 0 else { return true }
        return try found.time.timestamp(lastTime - 1) < entry.timestamp
    }

    /// Builds the offset and time index anew from the headers in the log.
    func rebuildIndexes() throws(FileError) {
        try access.waiting { () throws(FileError) in
            resetIndexes()
            try walk(from: 0, to: size) { header, position throws(FileError) in
                try note(header, at: position)
                return true
            }
            try finishIndexes()
        }
    }

    /// Empties the offset and time index, for `note` to fill them.
    func resetIndexes() {
        indexes = emptyIndexes()
        bytesSinceIndexEntry = 0
        maxTimestampSoFar = TimestampEntry(timestamp: -1, offset: baseOffset)
        rollingTimestamp = nil
    }

    /// Takes the batch at `position` into account, in the order of the log: the largest timestamp,
    /// and an index entry every so many bytes.
    func note(_ header: RecordBatchHeader, at position: Int) throws(FileError) {
        let indexes = try loadedIndexes()
        var largest = try maxTimestamp()
        let timestamp = try largestTimestamp(of: header, at: position)
        if timestamp > largest.timestamp {
            largest = TimestampEntry(timestamp: timestamp, offset: header.lastOffset)
            maxTimestampSoFar = largest
        }
        if rollingTimestamp == nil && position == 0 { rollingTimestamp = timestamp }
        if bytesSinceIndexEntry > indexIntervalBytes {
            try makeIndexRoom(indexes)
            indexes.offset.append(header.lastOffset, at: position)
            try indexes.time.appendIfLater(largest)
            bytesSinceIndexEntry = 0
        }
        bytesSinceIndexEntry += header.sizeInBytes
    }

    private func makeIndexRoom(_ indexes: Indexes) throws(FileError) {
        try indexes.offset.file.makeRoom()
        try indexes.time.file.makeRoom()
    }

    /// Adds the time index's last entry, and hands the indexes over to the operating system. Their
    /// open files, for a sync off the lock.
    @discardableResult
    func finishIndexes() throws(FileError) -> [any StorageFile] {
        let indexes = try loadedIndexes()
        if size > 0 { try indexes.time.appendIfLater(try maxTimestamp()) }
        isChanged = false
        var files = [try indexes.offset.file.finish(), try indexes.time.file.finish()]
        let transactions = try transactionIndex().file
        let isThere = try fileSystem.status(path(.transactionIndex)) != nil
        if isThere || transactions.count > 0 { files.append(try transactions.finish()) }
        return files
    }

    /// Loads the transaction index and makes room in it, so that recording an abort opens no file.
    func prepareForAbort() throws(FileError) { try transactionIndex().file.makeRoom() }

    /// Notes an aborted transaction whose marker is in this segment.
    func note(_ aborted: AbortedTransaction) throws(FileError) {
        let index = try transactionIndex()
        try index.file.makeRoom()
        index.append(aborted)
    }

    /// The largest timestamp and where it is; -1 when no batch has one.
    func maxTimestamp() throws(FileError) -> TimestampEntry {
        if let maxTimestampSoFar { return maxTimestampSoFar }
        return try survey(at: max(0, size - 1)) { () throws(FileError) in try findMaxTimestamp() }
    }

    private func findMaxTimestamp() throws(FileError) -> TimestampEntry {
        let indexes = try loadedIndexes()
        // `loadedIndexes` may have found it while it built the indexes anew.
        if let maxTimestampSoFar { return maxTimestampSoFar }
        // Time indexes exist that pass over batches whose header is silent: the last ones show it.
        let index = indexes.offset.count - 1
        let largest = try largestTimestamp(
            after: try indexes.time.last(), from: index < 0 ? 0 : try indexes.offset.position(index)
        )
        maxTimestampSoFar = largest
        return largest
    }

    // MARK: Growing and shrinking

    /// Writes batches at the end, and indexes them. When the write fails the file is cut back to
    /// what it was; `isIntact` tells whether that worked.
    ///
    /// - Parameter mayDefer: small batches may stay in memory until the file is next used.
    func append(
        _ bytes: RawSpan, mayDefer: Bool = false, isIntact: inout Bool
    ) throws(FileError) {
        let indexes = try loadedIndexes()
        _ = try maxTimestamp()
        try makeIndexRoom(indexes)
        // Once the batches are written, a file that cannot be opened would fail the log.
        try indexes.time.file.openForLastEntry()
        let start = size
        if mayDefer, unwritten.count + bytes.byteCount <= Self.mostUnwritten {
            unsafe bytes.withUnsafeBytes { unsafe unwritten.append(contentsOf: $0) }
        } else {
            try write(bytes, isIntact: &isIntact)
        }
        size = start + bytes.byteCount
        isChanged = true
        var position = 0
        while position < bytes.byteCount {
            guard let header = Self.header(bytes, at: position) else {
                preconditionFailure("only whole, checked batches are appended")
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

    /// Cuts off the batches from the one that holds `offset` on.
    func truncate(to offset: Offset, now: Int64) throws(FileError) {
        recent = RecentBatches()
        let found = try batch(holding: offset)
        let indexes = try loadedIndexes()
        try indexes.offset.truncate(to: offset)
        try indexes.time.truncate(to: offset)
        let transactions = try transactionIndex()
        if transactions.count > 0 { try transactions.truncate(to: offset) }
        if let found {
            let file = try file()
            try file.truncate(to: found.position)
            try file.sync()
            size = found.position
        }
        bytesSinceIndexEntry = 0
        if size == 0 {
            created = now
            rollingTimestamp = nil
        }
        let last = try indexes.time.last()
        let index = try indexes.offset.entry(atOrBelow: last.offset)
        maxTimestampSoFar = try largestTimestamp(
            after: last, from: index < 0 ? 0 : try indexes.offset.position(index))
    }

    /// Cuts the `.log` file to its valid bytes, durably, after a recovery scan that has filled the
    /// indexes.
    func cut(to validBytes: Int) throws(FileError) {
        recent = RecentBatches()
        let file = try file()
        if try file.size != validBytes {
            try file.truncate(to: validBytes)
            try file.sync()
        }
        size = validBytes
    }

    /// `known`, or a larger timestamp of the batches from `position` on.
    private func largestTimestamp(
        after known: TimestampEntry, from position: Int
    ) throws(FileError) -> TimestampEntry {
        var largest = known
        try walk(from: position, to: size) { header, position throws(FileError) in
            let timestamp = try largestTimestamp(of: header, at: position)
            if timestamp > largest.timestamp {
                largest = TimestampEntry(timestamp: timestamp, offset: header.lastOffset)
            }
            return true
        }
        return largest
    }

    /// Gives all files another state in their name. Those that are absent are passed over.
    func rename(to newState: SegmentFileName.State) throws(FileError) {
        for kind in SegmentFileKind.allCases where kind != .producerSnapshot {
            let new = SegmentFileName(baseOffset: baseOffset, kind: kind, state: newState)
            let old = path(kind)
            // A `.log` that is not there is an error; of the others none need be.
            let isThere = try fileSystem.status(old) != nil
            if isThere || kind == .log {
                try fileSystem.rename(old, to: directory + "/" + new.text)
            }
        }
        state = newState
        moved(to: directory)
    }

    /// Takes note that the directory has been renamed.
    func moved(to directory: String) {
        self.directory = directory
        indexes?.offset.file.moved(to: path(.offsetIndex))
        indexes?.time.file.moved(to: path(.timeIndex))
        aborted?.file.moved(to: path(.transactionIndex))
    }

    // MARK: Rolling

    /// Whether the next append of `byteCount` bytes is to go to a new segment.
    func shouldRoll(
        _ config: AppendConfig, jitterMs: Int64, byteCount: Int, lastOffset: Offset,
        maxTimestamp: Int64, now: Int64
    ) throws(FileError) -> Bool {
        if lastOffset - baseOffset > Self.maxOffsetSpan { return true }
        guard size > 0 else { return false }
        if size > config.segmentBytes - byteCount { return true }
        if try timeWaited(maxTimestamp, now) > config.segmentMs - jitterMs { return true }
        let indexes = try loadedIndexes()
        return indexes.offset.count >= config.segmentIndexBytes / OffsetIndex.entrySize
            || indexes.time.count >= config.segmentIndexBytes / TimeIndex.entrySize - 1
    }

    /// Milliseconds that the segment has taken records for: by the timestamps of its first batch
    /// and the next one, or, when the first has none, since the segment was made.
    private func timeWaited(_ timestamp: Int64, _ now: Int64) throws(FileError) -> Int64 {
        let first = try firstTimestamp()
        guard let first, first >= 0 else { return now &- created }
        return timestamp.saturatingDifference(first)
    }

    /// The largest timestamp of the first batch; -1 when it has none, `nil` when there is no batch.
    func firstTimestamp() throws(FileError) -> Int64? {
        if rollingTimestamp == nil && size > 0 {
            rollingTimestamp = try survey(at: 0) { () throws(FileError) in
                try header(at: 0)?.latestKnownTimestamp ?? -1
            }
        }
        return rollingTimestamp
    }
}
