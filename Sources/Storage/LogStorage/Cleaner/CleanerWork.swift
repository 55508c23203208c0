import KafkaRecords
import KafkaWire

/// One cleaning pass of one log, in steps that each do a bounded amount of I/O.
///
/// States: mapping (reads the dirty segments and records each key's last offset) → cleaning (copies
/// a group without its superseded records) → waiting for the lock (the new segment is complete on
/// disk) → swapping → swapped → cleaning the next group … → done. Only the swap modifies the log
/// and needs the partition's lock. Groups are swapped one at a time, oldest first, so a pass can
/// safely stop after any group. The first transactional batch suspends mapping or cleaning for an
/// `AbortScan`.
public final class CleanerWork {
    /// The caller's next action.
    public enum Step: Sendable, Equatable {
        /// Call `step` again. `bytes` is the amount read or written, for throttling.
        case again(bytes: Int)
        /// Call `PartitionLog.swap` with this work under the partition's lock, then `step`.
        case needsLock
        /// The pass is complete.
        case done(CleaningResult)
    }

    enum State {
        case mapping(index: Int, walk: SegmentWalk?)
        case cleaning(group: Int, index: Int, walk: SegmentWalk?)
        case sealing(group: Int)
        case waiting(group: Int)
        case swapping(group: Int)
        case swapped(group: Int)
        case done
    }

    /// Whether the pass knows which transactions were aborted.
    private enum Outcomes {
        /// No transactional batch has been read.
        case unknown
        case scanning(AbortScan)
        case known
    }

    let input: CleanerInput
    private let settings: CleanerSettings
    private(set) var state: State
    private var map: OffsetMap
    private var mapTransactions = CleanedTransactions()
    private var outcomes = Outcomes.unknown
    private var cleaner: BatchCleaner
    /// The groups of segments that each become one cleaned segment, as index ranges of
    /// `input.segments`.
    private(set) var groups: [Range<Int>] = []
    private(set) var writer: CleanedSegmentWriter?
    /// The log may have gaps between segments below this offset (`GapLimit`).
    private(set) var gapLimit: Offset?
    /// Whether cleaning has dropped or rewritten a batch in the current group of segments.
    private var isChanged = false
    private var result: CleaningResult

    /// - Parameters:
    ///   - now: milliseconds since the epoch.
    ///   - expiryMs: the time by which tombstones and markers expire; by default `now`.
    ///   - generator: generates the secret for hashing keys.
    public init(
        _ input: CleanerInput, settings: CleanerSettings, now: Int64, expiryMs: Int64? = nil,
        using generator: inout some RandomNumberGenerator
    ) {
        self.input = input
        self.settings = settings
        gapLimit = input.gapLimit
        let firstDirty = input.range.firstDirtyOffset
        let dirty = input.range.firstUncleanableOffset - firstDirty
        map = OffsetMap(
            memoryLimit: settings.dedupeBufferBytes, loadFactor: settings.dedupeBufferLoadFactor,
            keys: Int(max(0, dirty)), secret: KeyHash.Secret(using: &generator))
        cleaner = BatchCleaner(
            rules: BatchCleaner.Rules(
                now: now, deleteRetentionMs: input.config.deleteRetentionMs,
                decompressionLimit: input.config.maxDecompressedBatchBytes,
                highWatermark: input.highWatermark, producers: input.producers,
                expiryMs: expiryMs,
                unmapped: min(input.logStartOffset, firstDirty)..<firstDirty))
        result = CleaningResult(endOffset: firstDirty)
        let first = input.segments.lastIndex { $0.baseOffset <= firstDirty }
        state = .mapping(index: first ?? 0, walk: nil)
    }

    /// Performs one step. Call it on an I/O thread, without the partition's lock.
    ///
    /// After an error, call `cancel`. The log is then unchanged or cleaned up to some group.
    public func step() throws(CleanerError) -> Step {
        if case .scanning(let scan) = outcomes { return try continueScan(scan) }
        switch state {
        case .mapping(let index, let walk): return try mapChunk(index, walk)
        case .cleaning(let group, let index, let walk): return try cleanChunk(group, index, walk)
        case .sealing(let group): return try seal(group)
        case .waiting: return .needsLock
        case .swapping: preconditionFailure("only log recovery can finish a failed segment swap")
        case .swapped(let group): return try finishSwap(group)
        case .done:
            let end = cleaner.firstUnmappedTombstone ?? result.endOffset
            return .done(CleaningResult(endOffset: end))
        }
    }

    /// Aborts the pass and deletes the segment being written. A segment whose swap failed midway is
    /// kept for recovery to install, because its source segments may already be marked as deleted.
    public func cancel() throws(CleanerError) {
        var isInUse = PlantedBug.discardedSwap.isPlanted ? false : isSwapping
        switch state {
        case .mapping(_, let walk), .cleaning(_, _, let walk): walk?.close()
        case .swapped: isInUse = true
        case .sealing, .waiting, .swapping, .done: break
        }
        if case .scanning(var scan) = exchange(&outcomes, with: .unknown) { scan.close() }
        state = .done
        guard let writer, !isInUse else { return }
        sometimes(.cleaningGivenUp)
        self.writer = nil
        try Self.io { () throws(FileError) in try writer.discard() }
    }

    private var isSwapping: Bool { if case .swapping = state { true } else { false } }

    /// Records that the swap is about to rename files.
    func willSwap() {
        guard case .waiting(let group) = state else {
            preconditionFailure("no cleaned segment is ready to be swapped in")
        }
        state = .swapping(group: group)
    }

    /// Records that the cleaned segment has replaced its source segments in the log.
    func didSwap() {
        guard case .swapping(let group) = state else {
            preconditionFailure("no segment swap is in progress")
        }
        sometimes(.segmentSwapped)
        state = .swapped(group: group)
    }

    /// The cleaned segment that is ready to be swapped in, and the segments that it replaces.
    var readySegment: (writer: CleanedSegmentWriter, replaced: ArraySlice<CleanerSegment>) {
        guard case .waiting(let group) = state, let writer else {
            preconditionFailure("no cleaned segment is ready to be swapped in")
        }
        return (writer, input.segments[groups[group]])
    }

    static func io<T>(_ body: () throws(FileError) -> T) throws(CleanerError) -> T {
        do throws(FileError) {
            return try body()
        } catch {
            if error.isUnreadable { throw .corrupt(path: error.path, reason: error.description) }
            // A missing file is not a disk failure: retention has removed the segment, or the
            // partition's directory is gone.
            throw error.isNotFound ? .superseded : .io(error)
        }
    }

    // MARK: Reading

    private func continueScan(_ scan: AbortScan) throws(CleanerError) -> Step {
        var scan = scan
        defer { outcomes = scan.isDone ? .known : .scanning(scan) }
        let bytes = try scan.step(reading: settings.ioBufferBytes)
        if scan.isDone {
            mapTransactions.add(scan.aborted)
            cleaner.transactions.add(scan.aborted)
        }
        return .again(bytes: bytes)
    }

    /// Passes the next batches of `walk` to `body`, and returns the number of bytes read. Stops
    /// before a transactional batch until the outcomes are known.
    private func readChunk(
        of walk: inout SegmentWalk,
        _ body: (RawSpan, RecordBatchHeader) throws(CleanerError) -> Bool
    ) throws(CleanerError) -> Int {
        guard !walk.isAtEnd else { return 0 }
        walk.pausesAtTransactions = if case .known = outcomes { false } else { true }
        let bytes = try walk.next(settings.ioBufferBytes, body)
        if walk.isPaused { outcomes = .scanning(AbortScan(input)) }
        return bytes
    }

    private func reopen(_ open: SegmentWalk?, _ index: Int) throws(CleanerError) -> SegmentWalk {
        if let open { return open }
        return try input.walk(ofSegment: index)
    }

    // MARK: Mapping

    private func mapChunk(_ index: Int, _ open: SegmentWalk?) throws(CleanerError) -> Step {
        guard index < input.segments.count else { return try beginCleaning() }
        var walk = try reopen(open, index)
        let path = walk.path
        var isFull = false
        let bytes = try readChunk(of: &walk) { (batch, header) throws(CleanerError) in
            isFull = try !self.map(batch, header, path)
            return !isFull
        }
        if isFull {
            walk.close()
            return try beginCleaning()
        }
        guard walk.isAtEnd else {
            state = .mapping(index: index, walk: walk)
            return .again(bytes: bytes)
        }
        walk.close()
        // Advance the offset map to the segment's end: any offsets missing there were removed by an
        // earlier pass.
        map.advance(to: input.end(ofSegment: index) - 1)
        state = .mapping(index: index + 1, walk: nil)
        return .again(bytes: bytes)
    }

    /// Adds a batch's keys to the offset map. Returns false if the map fills up before the batch
    /// ends.
    private func map(
        _ bytes: RawSpan, _ header: RecordBatchHeader, _ path: String
    ) throws(CleanerError) -> Bool {
        let start = input.range.firstDirtyOffset
        if header.isControl {
            let type = try read(path) { () throws(BatchError) in
                try BatchCleaner.controlType(bytes, header)
            }
            _ = mapTransactions.end(header, type: type)
        } else if !mapTransactions.isAborted(header), header.lastOffset >= start {
            let limit = cleaner.rules.decompressionLimit
            let records = try read(path) { () throws(BatchError) in
                try BatchReader.records(bytes, limit: limit)
            }
            for record in records where record.offset >= start {
                guard let key = record.key else { continue }
                guard map.put(key, record.offset) else { return false }
            }
        }
        if header.lastOffset >= start { map.advance(to: header.lastOffset) }
        return true
    }

    private func read<T>(
        _ path: String, _ body: () throws(BatchError) -> T
    ) throws(CleanerError) -> T {
        do throws(BatchError) {
            return try body()
        } catch {
            throw .corrupt(path: path, reason: "\(error)")
        }
    }

    // MARK: Cleaning

    private func beginCleaning() throws(CleanerError) -> Step {
        result.endOffset = max(result.endOffset, map.latestOffset + 1)
        var segments: [GroupableSegment] = []
        for segment in input.segments where segment.baseOffset < result.endOffset {
            segments.append(
                GroupableSegment(
                    baseOffset: segment.baseOffset, logBytes: segment.logBytes,
                    offsetIndexBytes: try indexBytes(.offsetIndex, segment),
                    timeIndexBytes: try indexBytes(.timeIndex, segment)))
        }
        groups = SegmentGrouping.groups(
            segments,
            maxLogBytes: input.config.segmentBytes, maxIndexBytes: input.config.segmentIndexBytes,
            end: input.range.firstUncleanableOffset)
        begin(group: 0)
        return .again(bytes: 0)
    }

    private func indexBytes(
        _ kind: SegmentFileKind, _ segment: CleanerSegment
    ) throws(CleanerError) -> Int {
        let name = SegmentFileName(baseOffset: segment.baseOffset, kind: kind)
        return try Self.io { () throws(FileError) in
            let path = SmallFile.path(input.directory, name.text)
            return try input.fileSystem.status(path)?.size ?? 0
        }
    }

    private func begin(group: Int) {
        writer = nil
        isChanged = false
        guard group < groups.count else {
            state = .done
            return
        }
        state = .cleaning(group: group, index: groups[group].lowerBound, walk: nil)
    }

    private func cleanChunk(
        _ group: Int, _ index: Int, _ open: SegmentWalk?
    ) throws(CleanerError) -> Step {
        guard index < groups[group].upperBound else {
            state = .sealing(group: group)
            return .again(bytes: 0)
        }
        let writer = try makeWriter(group)
        var walk = try reopen(open, index)
        let path = walk.path
        keepLegacyTombstones(in: index)
        let before = writer.count
        let bytes = try readChunk(of: &walk) { (batch, header) throws(CleanerError) in
            try self.clean(batch, header, path, writer)
            return true
        }
        let written = writer.count - before
        if walk.isAtEnd {
            walk.close()
            state = .cleaning(group: group, index: index + 1, walk: nil)
        } else {
            state = .cleaning(group: group, index: index, walk: walk)
        }
        return .again(bytes: bytes + written)
    }

    private func makeWriter(_ group: Int) throws(CleanerError) -> CleanedSegmentWriter {
        if let writer { return writer }
        let made = try Self.io { () throws(FileError) in
            try CleanedSegmentWriter(
                input.segments[groups[group].lowerBound].baseOffset, in: input.directory,
                config: input.config, fileSystem: input.fileSystem, now: cleaner.rules.now)
        }
        writer = made
        return made
    }

    /// Decides whether to keep legacy-format tombstones, by the segment's age relative to the last
    /// clean segment.
    private func keepLegacyTombstones(in index: Int) {
        let clean = input.segments.prefix { $0.baseOffset < input.range.firstDirtyOffset }
        let modified = clean.last?.modified ?? .min
        let horizon = modified.saturatingDifference(input.config.deleteRetentionMs)
        cleaner.keepsLegacyTombstones = input.segments[index].modified > horizon
    }

    private func clean(
        _ bytes: RawSpan, _ header: RecordBatchHeader, _ path: String,
        _ writer: CleanedSegmentWriter
    ) throws(CleanerError) {
        let outcome = try read(path) { () throws(BatchError) in
            try cleaner.clean(bytes, header, map)
        }
        let listed = cleaner.listed
        cleaner.listed.removeAll()
        try Self.io { () throws(FileError) in
            for transaction in listed { try writer.list(transaction) }
            switch outcome {
            case .dropped: isChanged = true
            case .kept: try writer.append(bytes)
            case .rewritten(let batch, _):
                isChanged = true
                // Bytes have no padding; the array outlives the call.
                try writer.append(unsafe batch.span.bytes)
            }
        }
    }

    // MARK: Swapping

    private func seal(_ group: Int) throws(CleanerError) -> Step {
        guard let writer else {
            preconditionFailure("cannot seal a segment group that has no writer")
        }
        if !isChanged, groups[group].count == 1 {
            // Nothing was removed, so keep the original segment.
            try Self.io { () throws(FileError) in try writer.discard() }
            begin(group: group + 1)
            return .again(bytes: 0)
        }
        sometimes(.segmentEmptied, when: writer.count == 0)
        try Self.io { () throws(FileError) in
            try raiseGapLimit()
            try writer.seal(end: input.end(ofSegment: groups[group].upperBound - 1))
        }
        state = .waiting(group: group)
        return .needsLock
    }

    /// Records on disk the offset below which compaction may leave gaps between segments, so that
    /// recovery does not mistake them for data loss. The segment writer syncs the directory next.
    private func raiseGapLimit() throws(FileError) {
        let limit = max(input.range.firstUncleanableOffset, gapLimit ?? input.flushedOffset)
        guard limit != gapLimit else { return }
        try GapLimit.write(limit, in: input.directory, input.fileSystem)
        gapLimit = limit
    }

    private func finishSwap(_ group: Int) throws(CleanerError) -> Step {
        try Self.io { () throws(FileError) in
            try input.fileSystem.syncDirectory(input.directory)
        }
        begin(group: group + 1)
        return .again(bytes: 0)
    }
}
