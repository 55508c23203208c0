import KafkaRecords
import KafkaWire

/// Recovers the segments that may not have reached the disk before a crash.
///
/// A power failure may preserve a segment but lose the unsynced tail of its predecessor. Above the
/// recovery point, a segment is therefore accepted only if it starts where the previous one ends,
/// and the log ends at the first gap. Three kinds of gap are allowed: those a cleaner may have left
/// (`GapLimit`), those below the log start offset, where nothing is read, and those too wide for
/// the previous segment to hold the next batch, which only a replicated gap can cause.
///
/// Data beyond the recovered log end may be more than crash debris, so it is set aside.
struct SegmentRecovery {
    let loader: SegmentLoader
    var segments: [LogSegment]
    var snapshots: [Offset]
    var epochs = LeaderEpochCache()
    private(set) var producers: ProducerTable?
    private(set) var aside: SetAsideFiles
    /// The bad blocks of the segments that were kept without a scan, for a repair.
    private(set) var skipped: [FileError] = []

    init(loader: SegmentLoader, segments: [LogSegment], snapshots: [Offset]) {
        self.loader = loader
        self.segments = segments
        self.snapshots = snapshots
        aside = SetAsideFiles(directory: loader.directory, fileSystem: loader.fileSystem)
    }

    /// Recovers the segments from index `first` until one is partly invalid or is not continued by
    /// the next. Later segments are set aside.
    ///
    /// The truncation is durable on return. Otherwise a second power failure could restore the
    /// removed data, which might appear to continue the records appended since.
    mutating func run(from first: Int) throws(FileError) {
        let base = segments[first].baseOffset
        let logStart = max(loader.logStartOffset, segments[0].baseOffset)
        var kept = snapshots.filter { $0 <= base }
        let later = snapshots.filter { $0 > base }
        let table = try ProducerReplay(loader: loader).table(
            upTo: base, Array(segments[..<first]), from: segments[0].baseOffset, &kept)
        snapshots = kept
        var found = SegmentScan.Found(next: base, producers: table, epochs: epochs)
        found.epochs.truncate(fromEnd: base)
        var index = first
        while index < segments.count,
            try continues(segments[index], found, logStart, index > first)
        {
            // No gap that compaction has left reaches into the next segment.
            let end = loader.manifest == nil ? nil : segments.dropFirst(index + 1).first?.baseOffset
            let scan = SegmentScan(
                segment: segments[index], end: end, shift: try shift(in: segments[index], end),
                trustedBelow: loader.trustedBelow,
                denseFrom: min(loader.gaps.denseFrom, end ?? Offset(.max)),
                largestBatch: loader.config.maxMessageBytes)
            var isWhole = true
            do throws(FileError) {
                isWhole = try scan.run(&found, &aside)
            } catch {
                try skip(index, after: error, later, &found)
            }
            segments[index].closeFiles()
            index += 1
            if !isWhole { break }
        }
        for stray in later where !snapshots.contains(stray) { try loader.remove(stray) }
        for segment in segments[index...] { try aside.take(segment, behind: found.next) }
        if index < segments.count || aside.result != nil { try aside.sync() }
        segments.removeSubrange(index...)
        producers = found.producers
        epochs = found.epochs
    }

    /// Returns whether a segment has a bad block. It is durable, and a flush could not read it.
    func isSkipped(_ segment: LogSegment) -> Bool {
        skipped.contains { SegmentFileName(path: $0.path)?.baseOffset == segment.baseOffset }
    }

    /// Continues after a segment with a bad block, if the manifest proves it closed and synced.
    /// Its indexes, the epochs and the snapshot at its end were synced with it.
    ///
    /// - Parameter later: the snapshots that are deleted unless they are adopted here.
    /// - Throws: `error`, unless the segment can be skipped.
    private mutating func skip(
        _ index: Int, after error: FileError, _ later: [Offset], _ found: inout SegmentScan.Found
    ) throws(FileError) {
        let old = segments[index]
        guard error.isUnreadable, let end = segments.dropFirst(index + 1).first?.baseOffset,
            let listed = loader.manifest?.segments.first(where: { $0.base == old.baseOffset }),
            listed.end == end, listed.size == old.size
        else { throw error }
        // The scan has emptied the indexes in memory.
        segments[index] = LogSegment(
            directory: old.directory, baseOffset: old.baseOffset, size: old.size,
            modified: old.modified, indexIntervalBytes: old.indexIntervalBytes,
            fileSystem: old.fileSystem, now: loader.now)
        if later.contains(end) { snapshots.append(end) }
        var kept = snapshots
        found.producers = try ProducerReplay(loader: loader).table(
            upTo: end, Array(segments[...index]), from: segments[0].baseOffset, &kept)
        snapshots = kept
        for entry in epochs.entries where entry.startOffset < end {
            if entry.epoch > found.epochs.latest {
                found.epochs.assign(entry.epoch, at: entry.startOffset)
            }
        }
        found.next = end
        found.hasGaps = false
        skipped.append(error)
    }

    /// Compares a segment's durable gaps with its index, before the scan replaces that.
    private func shift(in segment: LogSegment, _ end: Offset?) throws(FileError)
        -> ShiftCheck.Shift?
    {
        let base = segment.baseOffset
        let limit = loader.gaps.denseFrom
        guard loader.manifest != nil, base < limit else { return nil }
        let index = try OffsetIndex(ofSegment: base, in: loader.directory, loader.fileSystem)
        return try segment.firstShift(in: index, below: limit, end: end)
    }

    /// Returns whether the segment validly follows the segments recovered so far.
    private func continues(
        _ segment: LogSegment, _ found: SegmentScan.Found, _ logStart: Offset, _ hasEarlier: Bool
    ) throws(FileError) -> Bool {
        let base = segment.baseOffset
        if base == found.next || !hasEarlier { return true }
        if PlantedBug.joinedHole.isPlanted { return base > found.next }
        let gapsBelow = max(
            loader.trustedBelow, logStart, loader.cleanedOffset, loader.gapLimit ?? .zero)
        guard base > found.next, base <= max(loader.gaps.denseFrom, loader.trustedBelow, logStart)
        else { return false }
        if base <= gapsBelow || loader.mayHaveGaps(behind: found) {
            sometimes(.compactionGapKept, when: base > max(loader.trustedBelow, logStart))
            return true
        }
        guard let header = try segment.header(at: 0) else { return false }
        return header.lastOffset - found.next > LogSegment.maxOffsetSpan
    }
}

/// Scans one segment from its start, rebuilds its indexes, and truncates any invalid tail.
struct SegmentScan {
    /// The state accumulated from the segments scanned so far.
    struct Found {
        /// The offset after the last batch.
        var next: Offset
        var producers: ProducerTable
        var epochs: LeaderEpochCache
        /// Whether the segment scanned last has offset gaps, or uses a legacy format in which they
        /// cannot be detected.
        var hasGaps = false
    }

    let segment: LogSegment
    /// The base offset of the next segment, if the log has one and a manifest.
    let end: Offset?
    /// A batch that contradicts the old index. The scan follows the index, so that reads still
    /// detect the batch, and the log does not end after it.
    let shift: ShiftCheck.Shift?
    /// Batches below this offset are known to be durable, so their CRC is not checked.
    let trustedBelow: Offset
    /// A batch that leaves a gap at or above this offset is damaged.
    let denseFrom: Offset
    /// `max.message.bytes`
    let largestBatch: Int
    private static let chunkBytes = 1 << 20

    /// Runs the scan. Returns whether the entire segment was valid.
    func run(_ found: inout Found, _ aside: inout SetAsideFiles) throws(FileError) -> Bool {
        let size = segment.size
        segment.resetIndexes()
        segment.forgetAbortedTransactions()
        found.next = segment.baseOffset
        found.hasGaps = false
        let trusted = try walkTrusted(&found)
        let valid = try scan(from: trusted, &found)
        if valid < size {
            sometimes(.tornTailCut)
            try aside.copyEnd(
                of: segment, from: valid, behind: found.next, largestBatch: largestBatch)
            try segment.cut(to: valid)
        } else if let end, end <= denseFrom {
            try segment.noteEnd(at: end)
        }
        try segment.finishIndexes()
        segment.closeFiles()
        return valid == size
    }

    /// Returns whether the batch's offsets are valid for the next batch in this segment.
    private func follows(_ header: RecordBatchHeader, _ next: Offset) -> Bool {
        let first = header.magic >= 2 ? header.baseOffset : header.lastOffset
        return first >= next && header.lastOffsetDelta >= 0
            && header.lastOffset - segment.baseOffset <= LogSegment.maxOffsetSpan
            && (header.nextOffset <= denseFrom || header.isDense(from: next))
    }

    private func take(
        _ header: RecordBatchHeader, _ bytes: RawSpan, at offset: Int, position: Int,
        _ found: inout Found
    ) throws(FileError) {
        var header = header
        if let shift, shift.position == position {
            header.baseOffset = shift.indexed - Int64(header.lastOffsetDelta)
        }
        try segment.note(header, at: position)
        if !header.isDense(from: found.next) { found.hasGaps = true }
        found.next = header.nextOffset
        guard header.magic >= 2 else { return }
        if header.partitionLeaderEpoch > found.epochs.latest {
            found.epochs.assign(header.partitionLeaderEpoch, at: header.baseOffset)
        }
        // Replay the batch into the producer state unless the state already covers all of its
        // offsets.
        if header.hasProducerID, header.nextOffset > found.producers.endOffset {
            for aborted in ProducerReplay.take(header, bytes, at: offset, &found.producers) {
                try segment.note(aborted)
            }
        }
        found.producers.endOffset = max(found.producers.endOffset, header.nextOffset)
    }

    /// Scans the headers of the batches known to be durable. Returns the position after them.
    private func walkTrusted(_ found: inout Found) throws(FileError) -> Int {
        var walked = found
        let end = try segment.walk(from: 0, to: segment.size) {
            header, position throws(FileError) in
            guard header.nextOffset <= trustedBelow, follows(header, walked.next) else {
                return false
            }
            var bytes: [UInt8] = []
            if header.isControl {
                bytes = try segment.file().readBytes(at: position, count: header.sizeInBytes)
            }
            // Bytes have no padding.
            try unsafe take(header, bytes.span.bytes, at: 0, position: position, &walked)
            return true
        }
        found = walked
        return end
    }

    /// Reads and validates all batches from `start`. Returns the position after the last valid one.
    private func scan(from start: Int, _ found: inout Found) throws(FileError) -> Int {
        guard start < segment.size else { return start }
        var position = start
        var chunk = [UInt8](repeating: 0, count: min(Self.chunkBytes, segment.size - start))
        while position < segment.size {
            let count = try segment.read(at: position, into: &chunk)
            let (used, needed) = try take(
                chunk, min(count, segment.size - position), at: position, &found)
            position += used
            if used == 0 {
                // Either the batch is larger than the chunk, or it is not valid.
                guard needed > chunk.count, needed <= segment.size - position else { break }
                chunk = [UInt8](repeating: 0, count: needed)
            }
        }
        return position
    }

    /// Processes the valid batches at the start of `chunk`. Returns their total size, and the size
    /// of the next batch if it is incomplete.
    private func take(
        _ chunk: [UInt8], _ count: Int, at position: Int, _ found: inout Found
    ) throws(FileError) -> (used: Int, needed: Int) {
        // Bytes have no padding.
        let bytes = unsafe chunk.span.bytes.extracting(0..<count)
        var used = 0
        var needed = 0
        while let header = batch(bytes, used, found.next, &needed) {
            try take(header, bytes, at: used, position: position + used, &found)
            used += header.sizeInBytes
        }
        return (used, needed)
    }

    /// Returns the header of the batch at `offset`, or `nil` if the batch is invalid or incomplete.
    /// For an incomplete batch, sets `needed` to its size.
    private func batch(
        _ bytes: RawSpan, _ offset: Int, _ next: Offset, _ needed: inout Int
    ) -> RecordBatchHeader? {
        guard offset < bytes.byteCount else { return nil }
        do throws(BatchError) {
            let header = try RecordBatchHeader(bytes, at: offset)
            guard follows(header, next) else { return nil }
            guard header.sizeInBytes <= bytes.byteCount - offset else {
                needed = header.sizeInBytes
                return nil
            }
            if PlantedBug.uncheckedRecovery.isPlanted { return header }
            try RecordBatchHeader.verifyCRC(bytes, at: offset, header: header)
            return header
        } catch {
            sometimes(.recoveryRefusesBatch)
            return nil
        }
    }
}
